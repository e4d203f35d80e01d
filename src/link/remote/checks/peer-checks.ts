/** The preflight check of bidirectional links: whether the remote cluster publishes the other half. */
import type { Uuid } from '../../../core/uuid.ts'
import type { CheckList } from '../../api/check-list.ts'
import { linkError } from '../../api/errors.ts'
import { type OwnHalf, peerLinkOf, supportedPeer } from '../status/peer-link.ts'
import type { SourceStatusView } from '../status/source-chain.ts'

/** Returns the id of the other half, if any. A half that is created later adopts the id of this one. */
export function checkPeerLink(checks: CheckList, view: SourceStatusView, own: OwnHalf): Uuid | undefined {
  const found = supportedPeer(peerLinkOf(view, { ...own, linkId: undefined }))
  if (found.kind === 'linked') {
    const { linkId } = found.link
    if (own.linkId !== undefined && own.linkId !== linkId)
      checks.failed('PEER_LINK', linkError('LINK_ID_MISMATCH', { given: own.linkId, found: linkId, link: own.name }))
    else checks.passed('PEER_LINK', `The remote cluster has the other side of link '${own.name}'.`)
    return linkId
  }
  if (found.why === 'missing')
    checks.warn(
      'PEER_LINK',
      `The remote cluster has no link named '${own.name}' yet.`,
      'On the remote cluster, create a link with the same name that points to this cluster.',
    )
  else checks.failed('PEER_LINK', linkError('LINK_PEER_UNFIT', { link: own.name, problem: found.message }))
  return undefined
}
