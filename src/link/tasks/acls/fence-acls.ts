/**
 * Recognizes the ACLs with which a Lockstep cluster fences its mirrors. They last only as long as the mirror, so ACL
 * sync does not copy them.
 */
import { aclText } from '../../ports/acl-names.ts'
import {
  type AclBinding,
  type Destination,
  type ExternalFence,
  type FenceAcl,
  fenceAllowOf,
} from '../../ports/index.ts'
import { allowEveryone, denyWrites, isWriteBlock } from '../../ports/write-block-acls.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { admitsWriters, isReleased } from '../../state/fenced-mirror.ts'
import { isFenced } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

const TOPIC = 2
const LITERAL = 3
const WRITE = 4
const ALL = 2
const DENY = 2

/** The principals that the write fence of a topic denies by name. Undefined if the topic is not a mirror. */
export type FenceOf = (topic: string) => readonly string[] | undefined

/** How `FenceOf` names this ACL, if it belongs to a fence. */
export const fenceEntryOf = ({ permissionType, principal }: AclBinding): string =>
  permissionType === DENY ? principal : fenceAllowOf(principal)

export const withoutFenceAcls = (acls: readonly AclBinding[], fenceOf: FenceOf): readonly AclBinding[] =>
  acls.filter(acl => !isOfFence(acl, fenceOf))

const ENTRIES = { allow: allowEveryone, deny: denyWrites }

/** The entries that a link has synced, and that a fence of this cluster also puts on the topic. */
const syncedFenceAcls = (desired: DesiredState, topic: string): FenceAcl[] =>
  (['allow', 'deny'] as const).filter(name =>
    desired.links().some(({ linkId }) => desired.ownsAcl(linkId, ENTRIES[name](topic))),
  )

/** False if the record's fence has no ACLs, or does not exist yet. */
const hasFenceAcls = (record: MirrorRecord): boolean => record.fence !== 'forwarding' && !admitsWriters(record)

/** The entries that must outlast the mirror's fence, because they are an operator's or synced too. */
export const keptFenceAcls = (desired: DesiredState, record: MirrorRecord): FenceAcl[] =>
  hasFenceAcls(record)
    ? [...new Set([...(record.operatorAcls ?? []), ...syncedFenceAcls(desired, record.mirrorTopic)])]
    : ['allow', 'deny']

/** The warning about a DENY that stays, because the operator expects a writable topic. */
export const keptDenyText = (subject: string): string =>
  `${subject} has a DENY WRITE for User:* that was created by an operator or synced from the source, and that stays. ` +
  'Delete it with kafka-acls.sh if clients are to write'

/** Those of the topics that have a DENY WRITE for `User:*` on this cluster. */
export function writeDeniedTopics(destination: Pick<Destination, 'acls'>, topics: readonly string[]): string[] {
  const here = topics.length > 0 ? destination.acls() : undefined
  const denies = new Set(here?.kind === 'acls' ? here.acls.filter(acl => acl.permissionType === DENY).map(aclText) : [])
  return topics.filter(topic => denies.has(aclText(denyWrites(topic))))
}

/** For a stop and its dry run. */
export function keptDenyWarnings(
  desired: DesiredState,
  fence: ExternalFence | undefined,
  record: MirrorRecord,
): string[] {
  const isPresent = fence?.forwarding?.presentAcls(record.mirrorTopic).includes('deny')
  const stays = isReleased(fence, record) || keptFenceAcls(desired, record).includes('deny')
  return isPresent && stays ? [keptDenyText('the topic')] : []
}

interface Parts {
  readonly desired: DesiredState
  readonly destination: Pick<Destination, 'fence' | 'acls'>
}

/**
 * An operator's entries that equal the fence's. Kafka merges equal ACLs, so record them before a fence adds its own.
 * Lockstep has created the entries of an earlier fence or of a cutover's write block, and they end with the mirror.
 */
export function operatorAclsOf({ desired, destination }: Parts, topic: string): FenceAcl[] {
  const fence = destination.fence?.forwarding
  const present = fence?.presentAcls(topic) ?? []
  if (present.length === 0) return []
  // The fence of a deleted mirror is removed just before its record.
  const running = [...desired.links()]
    .flatMap(({ linkId }) => desired.mirror(linkId, topic) ?? [])
    .filter(({ state }) => state !== 'STOPPED')
  const fenced = running.find(record => hasFenceAcls(record) && !isReleased(destination.fence, record))
  if (fenced) return present.filter(name => fenced.operatorAcls?.includes(name))
  if (running.every(admitsWriters) && fence?.hasSizeLimit(topic)) return []
  const here = destination.acls()
  const markers = here.kind === 'acls' ? here.acls : []
  const synced = syncedFenceAcls(desired, topic)
  return present.filter(name => !synced.includes(name) && !isWriteBlock(ENTRIES[name](topic), markers))
}

/** The ACLs of this cluster once these mirrors have stopped. Only a fence with `forwarding` has entries among them. */
export function afterRelease(
  { desired, destination: { fence } }: Parts,
  mirrors: readonly MirrorRecord[],
  acls: readonly AclBinding[],
): readonly AclBinding[] {
  if (!fence?.forwarding) return acls
  const created: readonly FenceAcl[] = fence.forwarding.lacksAllow() ? ['deny'] : ['allow', 'deny']
  const removed = mirrors
    .filter(record => record.state !== 'STOPPED' && !isReleased(fence, record))
    .flatMap(record => {
      const kept = keptFenceAcls(desired, record)
      return created.filter(name => !kept.includes(name)).map(name => aclText(ENTRIES[name](record.mirrorTopic)))
    })
  const texts = new Set(removed)
  return acls.filter(acl => !texts.has(aclText(acl)))
}

/** The obsolete ALLOW entries that a fence has created. An equal one that an operator had before is not among them. */
export function obsoleteFenceAllows({ desired, destination }: Parts): AclBinding[] {
  const isOfOperator = (topic: string): boolean =>
    desired.links().some(({ linkId }) => {
      const record = desired.mirror(linkId, topic)
      return record && record.state !== 'STOPPED' && record.operatorAcls?.includes('allow')
    })
  return (destination.fence?.obsoleteAllows() ?? []).filter(({ resourceName }) => !isOfOperator(resourceName))
}

/** True if the entry is the DENY that a standard fence has created, and no operator had it before. */
export function isStandardFenceDeny({ desired, destination }: Parts, acl: AclBinding): boolean {
  const topic = acl.resourceName
  if (aclText(acl) !== aclText(denyWrites(topic))) return false
  if (!destination.fence?.forwarding?.presentAcls(topic).includes('deny')) return false
  return desired.links().some(({ linkId }) => {
    const record = desired.mirror(linkId, topic)
    return (
      record &&
      isFenced(record) &&
      !isReleased(destination.fence, record) &&
      (record.fence ?? 'standard') === 'standard' &&
      !record.operatorAcls?.includes('deny')
    )
  })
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
