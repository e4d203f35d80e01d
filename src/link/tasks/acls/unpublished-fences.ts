/**
 * The peer of a bidirectional link creates the ACLs of a write fence before it publishes them: for a new mirror, and in
 * client mode for each new grant. A copy would keep producers out of the writable topic. The peer would then sync that
 * copy back as an operator's ACL, and both clusters would keep it.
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

/** The result is true for an ACL of the source that may be such a fence's, and that the link must not create. */
export function unpublishedFences(
  { desired, destination }: Pick<EngineParts, 'desired' | 'destination'>,
  linkId: Uuid,
  view: SourceStatusView,
): (acl: AclBinding) => boolean {
  if (desired.link(linkId)?.mode !== 'BIDIRECTIONAL') return () => false
  const peer = view.kind === 'read' ? view.contents.cluster : undefined
  const mayBeClientMode = peer === undefined || peer.rebatches === true
  return acl => {
    const topic = acl.resourceName
    if (!hasFenceShape(acl, mayBeClientMode) || !destination.topic(topic) || desired.ownsAcl(linkId, acl)) return false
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
