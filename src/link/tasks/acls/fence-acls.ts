/**
 * Recognizes the ACLs with which a Lockstep cluster fences its mirrors. They last only as long as the mirror, so ACL
 * sync does not copy them.
 */
import type { AclBinding } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { allowEveryone } from './write-block-acls.ts'

const TOPIC = 2
const LITERAL = 3
const WRITE = 4
const ALL = 2
const DENY = 2

/** The principals that the write fence of a topic denies by name. Undefined if the topic is not a mirror. */
export type FenceOf = (topic: string) => readonly string[] | undefined

export const withoutFenceAcls = (acls: readonly AclBinding[], fenceOf: FenceOf): readonly AclBinding[] =>
  acls.filter(acl => !isOfFence(acl, fenceOf))

/** True if a link has synced the same ALLOW entry that a fence of this cluster puts on the topic. */
export const hasSyncedAllow = (desired: DesiredState, topic: string): boolean =>
  desired.links().some(({ linkId }) => desired.ownsAcl(linkId, allowEveryone(topic)))

/** A fence has DENY WRITE or ALLOW ALL for every principal, or DENY WRITE for those that it names. */
function isOfFence(acl: AclBinding, fenceOf: FenceOf): boolean {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = acl
  if (resourceType !== TOPIC || patternType !== LITERAL || host !== '*') return false
  if (operation !== (permissionType === DENY ? WRITE : ALL)) return false
  const denied = fenceOf(resourceName)
  return denied !== undefined && (principal === 'User:*' || (permissionType === DENY && denied.includes(principal)))
}
