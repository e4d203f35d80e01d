/**
 * Finds the other half of a bidirectional link in the remote status topic. Used by link creation, the peer check and
 * actions that need both sides.
 */
import { messageOf } from '../../../core/errors.ts'
import { releaseProblem, UNNAMED_RELEASE } from '../../../core/oldest-release.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { SourceStatusView } from './source-chain.ts'
import type { StatusContents } from './status-contents.ts'
import type { LinkStatus } from './status-records.ts'

/** Why the other half is unusable. `code` is a task error code. */
export interface PeerProblem {
  readonly kind: 'problem'
  readonly why: 'absent' | 'refused' | 'failed' | 'missing' | 'mismatch' | 'outdated'
  readonly code: string
  /** A clause, without a full stop. */
  readonly message: string
  /** Set if the link id is the only mismatch. */
  readonly other?: OtherHalf
}

interface OtherHalf {
  readonly linkId: Uuid
  readonly hasMirrors: boolean
}

export type PeerLink =
  { readonly kind: 'linked'; readonly link: LinkStatus; readonly contents: StatusContents } | PeerProblem

/** One half of a bidirectional link; without an id it does not exist yet. */
export interface OwnHalf {
  readonly name: string
  readonly linkId: Uuid | undefined
  /** Id of this cluster. */
  readonly clusterId: string
}

export function peerLinkOf(view: SourceStatusView, own: OwnHalf): PeerLink {
  switch (view.kind) {
    case 'absent':
      return problem('absent', 'MISCONFIGURATION_ERROR', noLockstep)
    case 'refused':
      return problem('refused', 'AUTHORIZATION_ERROR', view.message)
    case 'failed':
      return problem('failed', 'INTERNAL_ERROR', `__lockstep_status cannot be read: ${messageOf(view.error)}`)
    case 'read':
      return judged(view.contents, own)
  }
}

const noLockstep = 'the remote cluster publishes no __lockstep_status: both sides of a bidirectional link need Lockstep'

function judged(contents: StatusContents, { name, linkId, clusterId }: OwnHalf): PeerLink {
  const links = contents.links()
  const link = links.find(candidate => candidate.name === name)
  if (!link) {
    const renamed = links.find(candidate => linkId !== undefined && candidate.linkId === linkId)
    const what = renamed ? `; the link with this id is named '${renamed.name}' there` : ''
    const message = `the remote cluster has no link named '${name}'${what}`
    return problem('missing', 'REMOTE_LINK_NOT_FOUND_ERROR', message)
  }
  const mismatch = mismatchOf(link, clusterId)
  if (mismatch !== undefined)
    return problem('mismatch', 'MISCONFIGURATION_ERROR', `link '${name}' of the remote cluster ${mismatch}`)
  if (linkId === undefined || link.linkId === linkId) return { kind: 'linked', link, contents }
  const other = { linkId: link.linkId, hasMirrors: contents.mirrorTopicsOf(link.linkId).length > 0 }
  return { ...problem('mismatch', 'MISCONFIGURATION_ERROR', otherId(link, linkId)), other }
}

const otherId = ({ name, linkId }: LinkStatus, own: Uuid) =>
  `link '${name}' has the id ${linkId} on the remote cluster and ${own} on this cluster, and both have had ` +
  'mirrors: delete and recreate one of them'

function mismatchOf(link: LinkStatus, clusterId: string): string | undefined {
  if (link.mode !== 'BIDIRECTIONAL') return `has link.mode ${link.mode}, not BIDIRECTIONAL`
  if (link.remoteClusterId !== undefined && link.remoteClusterId !== clusterId)
    return `belongs to cluster ${link.remoteClusterId}, not to this one (${clusterId})`
  return undefined
}

/**
 * True if this half must adopt the other's id, after both were created concurrently. A half with mirrors keeps its id.
 * If neither has any, the smaller id wins. Both sides evaluate the same facts, so they never swap ids.
 */
export const takesOtherId = (own: OtherHalf, other: OtherHalf): boolean =>
  !own.hasMirrors && (other.hasMirrors || other.linkId < own.linkId)

const problem = (why: PeerProblem['why'], code: string, message: string): PeerProblem => {
  return { kind: 'problem', why, code, message }
}

/** The other half of a link that exists. */
export const peerOf = (view: SourceStatusView, link: LinkRecord, clusterId: string): PeerLink =>
  peerLinkOf(view, { name: link.name, linkId: link.linkId, clusterId })

/**
 * Refuses a peer whose release is too old. Only the checks of a link and the start of a reverse or a restore call this.
 * Mirroring, a failover and an operation in flight continue beside any peer, because stopping them could lose records.
 */
export function supportedPeer(peer: PeerLink): PeerLink {
  const cluster = peer.kind === 'linked' ? peer.contents.cluster : undefined
  if (!cluster) return peer
  // Release 0.6.0 publishes no number, so every status that it could have written counts as its own. It never refuses
  // reverses without a reason.
  const { takesReverses, reverseBlocker } = cluster
  const release = cluster.release ?? (takesReverses || reverseBlocker !== undefined ? '0.6.0' : UNNAMED_RELEASE)
  const message = releaseProblem('the remote cluster', release)
  return message === undefined ? peer : problem('outdated', 'MISCONFIGURATION_ERROR', message)
}
