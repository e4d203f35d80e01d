/**
 * The ACLs with which a cutover blocks writes at its source. An ACL cannot carry a label, so each has a marker: a
 * second ACL that matches no client. Every link that reads this source, from any cluster, recognizes the block by its
 * markers.
 */

import type { Uuid } from '../../core/uuid.ts'
import { aclText } from './acl-names.ts'
import type { AclBinding } from './acl-ports.ts'

const TOPIC = 2
const TRANSACTIONAL_ID = 5
const LITERAL = 3
const ALL = 2
const WRITE = 4
const DENY = 2
const ALLOW = 3
const MARKER_PRINCIPAL = 'User:lockstep-cutover'
const MARKER_PREFIX = 'lockstep-cutover:'

export const denyWrites = (topic: string): AclBinding => ({
  resourceType: TOPIC,
  resourceName: topic,
  patternType: LITERAL,
  principal: 'User:*',
  host: '*',
  operation: WRITE,
  permissionType: DENY,
})

/** The first ACL on a topic ends allow.everyone.if.no.acl.found. This entry keeps it readable, also for the link. */
export const allowEveryone = (topic: string): AclBinding => ({
  ...denyWrites(topic),
  operation: ALL,
  permissionType: ALLOW,
})

/** A marker is on a resource of its own, because it must not be the topic's first ACL either. */
export const markerOf = (acl: AclBinding): AclBinding => ({
  ...acl,
  resourceType: TRANSACTIONAL_ID,
  resourceName: MARKER_PREFIX + acl.resourceName,
  principal: MARKER_PRINCIPAL,
  permissionType: DENY,
})

/**
 * Every link writes the same markers. This one names its link, and shows whose request has arrived. No topic has a slash
 * in its name, so ACL sync skips it as the marker of nothing.
 */
export const receiptOf = (topic: string, linkId: Uuid): AclBinding => markerOf(denyWrites(`${topic}/${linkId}`))

/** True if `acls` hold the marker of this entry. */
export function isWriteBlock(entry: AclBinding, acls: readonly AclBinding[]): boolean {
  const marker = markerOf(entry)
  return acls.some(acl => acl.resourceName === marker.resourceName && aclText(acl) === aclText(marker))
}

/** `recorded` are the link's own blocks. They are recognized even if a tool at the source has deleted their markers. */
export function withoutWriteBlocks(
  acls: readonly AclBinding[],
  recorded: readonly {
    readonly sourceTopic: string
    readonly createsDeny: boolean
    readonly createsAllow: boolean
  }[] = [],
): readonly AclBinding[] {
  const blocks = new Set<string>()
  for (const { sourceTopic, createsDeny, createsAllow } of recorded) {
    if (createsDeny) blocks.add(aclText(denyWrites(sourceTopic)))
    if (createsAllow) blocks.add(aclText(allowEveryone(sourceTopic)))
  }
  for (const acl of acls) {
    if (acl.principal !== MARKER_PRINCIPAL || !acl.resourceName.startsWith(MARKER_PREFIX)) continue
    const topic = acl.resourceName.slice(MARKER_PREFIX.length)
    blocks.add(aclText(acl)).add(aclText(acl.operation === WRITE ? denyWrites(topic) : allowEveryone(topic)))
  }
  return blocks.size === 0 ? acls : acls.filter(acl => !blocks.has(aclText(acl)))
}
