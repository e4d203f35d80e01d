/** The keys of `__lockstep_state`. Their layout never changes, so that every release can read every key. */
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { int16, int32, string, uuid } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'

/**
 * These numbers are stored, so they must never change or be reused. Several records share the kind `coordinator`, and
 * differ in the key's name. Add none to them (docs/decisions/0004).
 */
export const recordKinds = {
  coordinator: 0,
  link: 1,
  mirror: 2,
  mirrorCreation: 3,
  sourceEpochs: 4,
  groupOffsets: 5,
  ownedAcl: 6,
} as const

/** A release skips an unknown kind from this number on. A lower unknown kind stops the record's link. */
export const FIRST_SKIPPABLE_KIND = 1000

/** One key. Fields that a kind does not use have their zero value. */
export interface StateKey {
  readonly kind: number
  /** The link's id; the destination topic's id for kinds about a partition's log. */
  readonly scope: Uuid
  /** The mirror topic's name, the source cluster's id (source epochs), the local group id, or the ACL as text. */
  readonly name: string
  readonly partition: number
}

const keyTable = message({
  name: 'LockstepStateKey',
  versions: '0',
  fields: { kind: int16(), scope: uuid(), name: string(), partition: int32() },
})

export const encodeStateKey = (key: StateKey): Buffer => keyTable.encode(key, 0)

/** Throws DecodeError. */
export const decodeStateKey = (key: Buffer): StateKey => keyTable.decode(key, 0)

export const coordinatorKey: StateKey = { kind: recordKinds.coordinator, scope: ZERO_UUID, name: '', partition: -1 }

export const reservedIdsKey: StateKey = { ...coordinatorKey, name: 'reserved-producer-ids' }

export const recoveryKey = (linkId: Uuid): StateKey => ({ ...coordinatorKey, scope: linkId, name: 'recovery-points' })

export const CUT_KEY_PREFIX = 'cut/'

export const cutKey = (linkId: Uuid, set: string): StateKey => ({
  ...coordinatorKey,
  scope: linkId,
  name: CUT_KEY_PREFIX + set,
})

export const linkKey = (linkId: Uuid): StateKey => ({ kind: recordKinds.link, scope: linkId, name: '', partition: -1 })

export const mirrorKey = (linkId: Uuid, mirrorTopic: string): StateKey => ({
  kind: recordKinds.mirror,
  scope: linkId,
  name: mirrorTopic,
  partition: -1,
})

export const mirrorCreationKey = (linkId: Uuid, mirrorTopic: string): StateKey => ({
  kind: recordKinds.mirrorCreation,
  scope: linkId,
  name: mirrorTopic,
  partition: -1,
})

/** Epochs belong to the log (topic id, partition) and the cluster that they came from, never to a link's name. */
export const sourceEpochsKey = (topicId: Uuid, partition: number, sourceClusterId: string): StateKey => ({
  kind: recordKinds.sourceEpochs,
  scope: topicId,
  name: sourceClusterId,
  partition,
})

export const groupOffsetsKey = (linkId: Uuid, group: string): StateKey => ({
  kind: recordKinds.groupOffsets,
  scope: linkId,
  name: group,
  partition: -1,
})

/** `acl`: the ACL as text. */
export const ownedAclKey = (linkId: Uuid, acl: string): StateKey => ({
  kind: recordKinds.ownedAcl,
  scope: linkId,
  name: acl,
  partition: -1,
})

export const COMMON_ACL_KEY_PREFIX = 'common-acl/'

export const commonAclKey = (linkId: Uuid, acl: string): StateKey => ({
  ...coordinatorKey,
  scope: linkId,
  name: COMMON_ACL_KEY_PREFIX + acl,
})

export const KEPT_ACL_KEY_PREFIX = 'kept-acl/'

export const keptAclKey = (linkId: Uuid, acl: string): StateKey => ({
  ...coordinatorKey,
  scope: linkId,
  name: KEPT_ACL_KEY_PREFIX + acl,
})

export const GROUP_CONFIGS_KEY_PREFIX = 'group-configs/'

export const groupConfigsKey = (linkId: Uuid, group: string): StateKey => ({
  ...coordinatorKey,
  scope: linkId,
  name: GROUP_CONFIGS_KEY_PREFIX + group,
})

export const CLEARED_OFFSETS_KEY_PREFIX = 'cleared-offsets/'

export const clearedOffsetsKey = (linkId: Uuid, group: string): StateKey => ({
  ...coordinatorKey,
  scope: linkId,
  name: CLEARED_OFFSETS_KEY_PREFIX + group,
})

export const KEPT_OFFSETS_KEY_PREFIX = 'kept-offsets/'

/** No topic name contains a slash. */
export const keptOffsetsKey = (of: {
  readonly linkId: Uuid
  readonly topic: string
  readonly group: string
}): StateKey => ({
  ...coordinatorKey,
  scope: of.linkId,
  name: `${KEPT_OFFSETS_KEY_PREFIX}${of.topic}/${of.group}`,
})

/** The key as text, for maps and messages. */
export const stateKeyText = (key: StateKey): string => `${key.kind}/${key.scope}/${key.name}/${key.partition}`
