/**
 * A source that mirrors from this cluster creates the ACLs of a write fence before it publishes them: for a new mirror,
 * and in client mode for each new grant. A copy would keep producers out of the writable topic. The source would then
 * sync that copy back as an operator's ACL, and both clusters would keep it.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { aclOperations, aclPatternTypes, aclResourceTypes } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import type { SourceStatusView } from '../../remote/status/source-chain.ts'
import type { EngineParts } from '../engine-parts.ts'
import { isDeny } from './withheld-acls.ts'

const EVERYONE = 'User:*'
/** What a client-mode fence allows everyone where access needs no ACL. */
const KEPT_OPERATIONS: readonly string[] = ['READ', 'DELETE', 'ALTER', 'ALTER_CONFIGS']

/**
 * True for an ACL of the source that may be such a fence's, and that the link must not create. `isNew` means that the
 * previous round has not seen it.
 */
export type UnpublishedFences = (acl: AclBinding, isNew: boolean) => boolean

export function unpublishedFences(
  { desired, destination }: Pick<EngineParts, 'desired' | 'destination'>,
  linkId: Uuid,
  view: SourceStatusView,
): UnpublishedFences {
  const linksBack =
    view.kind === 'read' && view.contents.links().some(link => link.remoteClusterId === destination.clusterId)
  if (desired.link(linkId)?.mode !== 'BIDIRECTIONAL' && !linksBack) return () => false
  const peer = view.kind === 'read' ? view.contents.cluster : undefined
  const mayBeClientMode = peer === undefined || peer.rebatches === true
  return (acl, isNew) => {
    const topic = acl.resourceName
    if (!hasFenceShape(acl, mayBeClientMode) || desired.ownsAcl(linkId, acl)) return false
    // A broker that lags does not list a new topic yet, so a topic counts as absent only in the second round.
    if (!destination.topic(topic) && !isNew) return false
    const state = desired.mirror(linkId, topic)?.state
    // ACL sync withholds and lists what would reduce the access to a stopped mirror.
    return state === undefined || (state === 'STOPPED' && !isDeny(acl) && acl.principal === EVERYONE)
  }
}

export function hasFenceShape(acl: AclBinding, ofClientMode: boolean): boolean {
  const isOnTopic = aclResourceTypes[acl.resourceType] === 'TOPIC' && aclPatternTypes[acl.patternType] === 'LITERAL'
  if (!isOnTopic || acl.host !== '*') return false
  const operation = aclOperations[acl.operation] ?? ''
  if (operation === (isDeny(acl) ? 'WRITE' : 'ALL')) return ofClientMode || acl.principal === EVERYONE
  return ofClientMode && !isDeny(acl) && acl.principal === EVERYONE && KEPT_OPERATIONS.includes(operation)
}
