/**
 * Recognizes the ACLs with which a Lockstep cluster fences its mirrors. They last only as long as the mirror, so ACL
 * sync does not copy them.
 */
import { type AclBinding, type ExternalFence, type FenceAcl, fenceAllowOf } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { allowEveryone, denyWrites } from './write-block-acls.ts'

const TOPIC = 2
const LITERAL = 3
const WRITE = 4
const ALL = 2
const DENY = 2

/** The principals that the write fence of a topic denies by name. Undefined if the topic is not a mirror. */
export type FenceOf = (topic: string) => readonly string[] | undefined

export const withoutFenceAcls = (acls: readonly AclBinding[], fenceOf: FenceOf): readonly AclBinding[] =>
  acls.filter(acl => !isOfFence(acl, fenceOf))

const ENTRIES = { allow: allowEveryone, deny: denyWrites }

/** The entries that a link has synced, and that a fence of this cluster also puts on the topic. */
const syncedFenceAcls = (desired: DesiredState, topic: string): FenceAcl[] =>
  (['allow', 'deny'] as const).filter(name =>
    desired.links().some(({ linkId }) => desired.ownsAcl(linkId, ENTRIES[name](topic))),
  )

/** The entries that must outlast the mirror's fence, because they are an operator's or synced too. */
export const keptFenceAcls = (
  desired: DesiredState,
  { mirrorTopic, operatorAcls = [] }: Pick<MirrorRecord, 'mirrorTopic' | 'operatorAcls'>,
): FenceAcl[] => [...new Set([...operatorAcls, ...syncedFenceAcls(desired, mirrorTopic)])]

/** For a stop and its dry run, because the operator expects a writable topic. */
export function keptDenyWarnings(
  desired: DesiredState,
  fence: ExternalFence | undefined,
  record: MirrorRecord,
): string[] {
  const isKept = record.fence === 'forwarding' || keptFenceAcls(desired, record).includes('deny')
  if (!isKept || !fence?.forwarding?.presentAcls(record.mirrorTopic).includes('deny')) return []
  return [
    'the topic has a DENY WRITE for User:* that was created by an operator or synced from the source, and that stays. ' +
      'Delete it with kafka-acls.sh if clients are to write',
  ]
}

/** An operator's entries that equal the fence's. Kafka merges equal ACLs, so call it before the fence has any. */
export function operatorAclsOf(desired: DesiredState, fence: ExternalFence | undefined, topic: string): FenceAcl[] {
  const present = fence?.forwarding?.presentAcls(topic) ?? []
  if (present.length === 0) return []
  // The fence of a deleted mirror is removed just before its record.
  const records = [...desired.links()].flatMap(({ linkId }) => desired.mirror(linkId, topic) ?? [])
  const fenced = records.find(({ state, fence: kind }) => state !== 'STOPPED' && kind !== 'forwarding')
  if (fenced) return present.filter(name => fenced.operatorAcls?.includes(name))
  return present.filter(name => !syncedFenceAcls(desired, topic).includes(name))
}

/** A fence has DENY WRITE or ALLOW ALL for every principal, or entries for those that it names. */
function isOfFence(acl: AclBinding, fenceOf: FenceOf): boolean {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = acl
  if (resourceType !== TOPIC || patternType !== LITERAL || host !== '*') return false
  const denied = fenceOf(resourceName)
  // An ALLOW for a named principal is ALLOW ALL. Its other entries on the topic may be synced ones.
  const mayBeAllow = permissionType !== DENY && (principal === 'User:*' || operation === ALL)
  if (mayBeAllow && denied?.includes(fenceAllowOf(principal))) return true
  if (operation !== (permissionType === DENY ? WRITE : ALL)) return false
  return denied !== undefined && (principal === 'User:*' || (permissionType === DENY && denied.includes(principal)))
}
