/** Encodes and decodes state records. A value is its version (int16) and a body. Newer versions are unreadable. */
import type { IdRange } from '../../../core/id-ranges.ts'
import { aclText } from '../../ports/acl-names.ts'
import type { StateRecord } from '../../ports/index.ts'
import {
  type ClearedOffsetsRecord,
  clearedOffsetsVersion,
  decodeClearedOffsets,
  encodeClearedOffsets,
} from './cleared-offsets-record.ts'
import { type CutRecord, cutVersion, decodeCut, encodeCut } from './cut-record.ts'
import {
  decodeGroupConfigs,
  encodeGroupConfigs,
  type GroupConfigsRecord,
  groupConfigsVersion,
} from './group-configs-record.ts'
import {
  decodeGroupOffsets,
  encodeGroupOffsets,
  type GroupOffsetsRecord,
  groupOffsetsVersion,
} from './group-offsets-record.ts'
import { decodeKeptAcl, encodeKeptAcl, type KeptAclRecord, keptAclVersion } from './kept-acl-record.ts'
import {
  decodeKeptOffsets,
  encodeKeptOffsets,
  type KeptOffsetsRecord,
  keptOffsetsVersion,
} from './kept-offsets-record.ts'
import { decodeKeyed, type Undecoded, versioned } from './keyed-record.ts'
import { decodeLinkRecord, encodeLinkRecord, type LinkRecord, linkRecordVersion } from './link-record.ts'
import {
  decodeMirrorCreation,
  encodeMirrorCreation,
  type MirrorCreationRecord,
  mirrorCreationVersion,
} from './mirror-creation-record.ts'
import type { MirrorRecord } from './mirror-record.ts'
import { decodeMirrorRecord, encodeMirrorRecord, mirrorRecordVersion } from './mirror-record-codec.ts'
import { decodeOwnedAcl, encodeOwnedAcl, type OwnedAclRecord, ownedAclVersion } from './owned-acl-record.ts'
import { decodeRecovery, encodeRecovery, type RecoveryRecord, recoveryVersion } from './recovery-record.ts'
import { decodeReservedIds, encodeReservedIds, reservedIdsVersion } from './reserved-ids-record.ts'
import {
  decodeSourceEpochs,
  encodeSourceEpochs,
  type SourceEpochsRecord,
  sourceEpochsVersion,
} from './source-epochs-record.ts'
import {
  CLEARED_OFFSETS_KEY_PREFIX,
  COMMON_ACL_KEY_PREFIX,
  CUT_KEY_PREFIX,
  clearedOffsetsKey,
  commonAclKey,
  coordinatorKey,
  cutKey,
  encodeStateKey,
  FIRST_SKIPPABLE_KIND,
  GROUP_CONFIGS_KEY_PREFIX,
  groupConfigsKey,
  groupOffsetsKey,
  KEPT_ACL_KEY_PREFIX,
  KEPT_OFFSETS_KEY_PREFIX,
  keptAclKey,
  keptOffsetsKey,
  linkKey,
  mirrorCreationKey,
  mirrorKey,
  ownedAclKey,
  recordKinds,
  recoveryKey,
  reservedIdsKey,
  type StateKey,
  sourceEpochsKey,
} from './state-key.ts'

/** One replayed record. */
export type StateChangeRecord =
  /** `keyId` identifies the key that encrypts the cluster's secrets. Undefined if the coordinator recorded none. */
  | { readonly kind: 'coordinator'; readonly keyId: string | undefined }
  | { readonly kind: 'reserved-ids'; readonly ranges: readonly IdRange[] }
  | { readonly kind: 'recovery'; readonly record: RecoveryRecord }
  | { readonly kind: 'cut'; readonly record: CutRecord }
  | { readonly kind: 'link'; readonly record: LinkRecord }
  | { readonly kind: 'mirror'; readonly record: MirrorRecord }
  | { readonly kind: 'mirror-creation'; readonly record: MirrorCreationRecord }
  | { readonly kind: 'source-epochs'; readonly record: SourceEpochsRecord }
  | { readonly kind: 'group-offsets'; readonly record: GroupOffsetsRecord }
  | { readonly kind: 'group-configs'; readonly record: GroupConfigsRecord }
  | { readonly kind: 'cleared-offsets'; readonly record: ClearedOffsetsRecord }
  | { readonly kind: 'kept-offsets'; readonly record: KeptOffsetsRecord }
  | { readonly kind: 'owned-acl'; readonly record: OwnedAclRecord }
  | { readonly kind: 'common-acl'; readonly record: OwnedAclRecord }
  | { readonly kind: 'kept-acl'; readonly record: KeptAclRecord }
  /** The link that an unreadable record belongs to must stop acting. */
  | Undecoded

const record = (key: StateKey, version: number, body: Buffer): StateRecord => ({
  key: encodeStateKey(key),
  value: versioned(version, body),
})

export const linkStateRecord = (link: LinkRecord): StateRecord =>
  record(linkKey(link.linkId), linkRecordVersion, encodeLinkRecord(link))

export const mirrorStateRecord = (mirror: MirrorRecord): StateRecord =>
  record(mirrorKey(mirror.linkId, mirror.mirrorTopic), mirrorRecordVersion, encodeMirrorRecord(mirror))

export const mirrorCreationStateRecord = (creation: MirrorCreationRecord): StateRecord =>
  record(
    mirrorCreationKey(creation.linkId, creation.mirrorTopic),
    mirrorCreationVersion,
    encodeMirrorCreation(creation),
  )

export const sourceEpochsStateRecord = (epochs: SourceEpochsRecord): StateRecord =>
  record(
    sourceEpochsKey(epochs.topicId, epochs.partition, epochs.sourceClusterId),
    sourceEpochsVersion,
    encodeSourceEpochs(epochs),
  )

export const groupOffsetsStateRecord = (group: GroupOffsetsRecord): StateRecord =>
  record(groupOffsetsKey(group.linkId, group.group), groupOffsetsVersion, encodeGroupOffsets(group))

export function groupConfigsStateRecord(configs: GroupConfigsRecord): StateRecord {
  const key = groupConfigsKey(configs.linkId, configs.group)
  return configs.owned.size > 0 ? record(key, groupConfigsVersion, encodeGroupConfigs(configs)) : tombstone(key)
}

export function clearedOffsetsStateRecord(cleared: ClearedOffsetsRecord): StateRecord {
  const key = clearedOffsetsKey(cleared.linkId, cleared.group)
  return cleared.offsets.length > 0 ? record(key, clearedOffsetsVersion, encodeClearedOffsets(cleared)) : tombstone(key)
}

export const keptOffsetsStateRecord = (kept: KeptOffsetsRecord): StateRecord =>
  record(keptOffsetsKey(kept), keptOffsetsVersion, encodeKeptOffsets(kept))

export const ownedAclStateRecord = (owned: OwnedAclRecord): StateRecord =>
  record(ownedAclKey(owned.linkId, aclText(owned.acl)), ownedAclVersion, encodeOwnedAcl(owned))

export const commonAclStateRecord = (common: OwnedAclRecord): StateRecord =>
  record(commonAclKey(common.linkId, aclText(common.acl)), ownedAclVersion, encodeOwnedAcl(common))

export const keptAclStateRecord = (kept: KeptAclRecord): StateRecord =>
  record(keptAclKey(kept.linkId, aclText(kept.acl)), keptAclVersion, encodeKeptAcl(kept))

/** The no-op that a new coordinator commits before it decides anything. Version 1 carries the secret key id. */
export const coordinatorStateRecord = (keyId?: string): StateRecord =>
  record(coordinatorKey, keyId === undefined ? 0 : 1, Buffer.from(keyId ?? ''))

export const reservedIdsStateRecord = (ranges: readonly IdRange[]): StateRecord =>
  record(reservedIdsKey, reservedIdsVersion, encodeReservedIds(ranges))

export const recoveryStateRecord = (recovery: RecoveryRecord): StateRecord =>
  record(recoveryKey(recovery.linkId), recoveryVersion, encodeRecovery(recovery))

export const cutStateRecord = (cut: CutRecord): StateRecord =>
  record(cutKey(cut.linkId, cut.set), cutVersion, encodeCut(cut))

export const tombstone = (key: StateKey): StateRecord => ({ key: encodeStateKey(key), value: null })

/** Never throws: an unreadable record is returned with its key. */
export const decodeStateRecord = (record: StateRecord): StateChangeRecord =>
  decodeKeyed(record, 'state record', decodeValue)

const NO_OP: StateChangeRecord = { kind: 'coordinator', keyId: undefined }

function decodeValue(key: StateKey, value: Buffer): StateChangeRecord {
  const version = value.readInt16BE(0)
  const body = value.subarray(2)
  const newest = newestVersions[key.kind]
  if (newest === undefined && key.kind >= FIRST_SKIPPABLE_KIND) return NO_OP
  if (newest === undefined)
    return {
      kind: 'unreadable',
      key,
      reason: `this version of Lockstep does not support state records of kind ${key.kind}`,
    }
  if (version < 0 || version > newest) {
    const reason = `its state record has version ${version}, but this version of Lockstep supports up to ${newest}`
    return { kind: 'unreadable', key, reason }
  }
  const ofMirror = { linkId: key.scope, mirrorTopic: key.name }
  switch (key.kind) {
    case recordKinds.link:
      return { kind: 'link', record: decodeLinkRecord(body, key.scope) }
    case recordKinds.mirror:
      return { kind: 'mirror', record: decodeMirrorRecord(body, ofMirror, version) }
    case recordKinds.mirrorCreation:
      return { kind: 'mirror-creation', record: decodeMirrorCreation(body, ofMirror) }
    case recordKinds.sourceEpochs: {
      const ofEpochs = { topicId: key.scope, partition: key.partition, sourceClusterId: key.name }
      return { kind: 'source-epochs', record: decodeSourceEpochs(body, ofEpochs, version) }
    }
    case recordKinds.groupOffsets:
      return { kind: 'group-offsets', record: decodeGroupOffsets(body, { linkId: key.scope, group: key.name }) }
    case recordKinds.ownedAcl:
      return { kind: 'owned-acl', record: decodeOwnedAcl(body, key.scope) }
    default:
      if (key.name === reservedIdsKey.name) return { kind: 'reserved-ids', ranges: decodeReservedIds(body) }
      if (key.name === recoveryKey(key.scope).name) return { kind: 'recovery', record: decodeRecovery(body, key.scope) }
      if (key.name.startsWith(COMMON_ACL_KEY_PREFIX))
        return { kind: 'common-acl', record: decodeOwnedAcl(body, key.scope) }
      if (key.name.startsWith(KEPT_ACL_KEY_PREFIX)) return { kind: 'kept-acl', record: decodeKeptAcl(body, key.scope) }
      if (key.name.startsWith(GROUP_CONFIGS_KEY_PREFIX)) {
        const group = key.name.slice(GROUP_CONFIGS_KEY_PREFIX.length)
        return { kind: 'group-configs', record: decodeGroupConfigs(body, { linkId: key.scope, group }) }
      }
      if (key.name.startsWith(CLEARED_OFFSETS_KEY_PREFIX)) {
        const group = key.name.slice(CLEARED_OFFSETS_KEY_PREFIX.length)
        return { kind: 'cleared-offsets', record: decodeClearedOffsets(body, { linkId: key.scope, group }) }
      }
      if (key.name.startsWith(KEPT_OFFSETS_KEY_PREFIX))
        return { kind: 'kept-offsets', record: decodeKeptOffsets(body, key.scope) }
      if (key.name.startsWith(CUT_KEY_PREFIX))
        return {
          kind: 'cut',
          record: decodeCut(body, { linkId: key.scope, set: key.name.slice(CUT_KEY_PREFIX.length) }),
        }
      return { kind: 'coordinator', keyId: version === 0 ? undefined : body.toString() }
  }
}

const newestVersions: Readonly<Record<number, number>> = {
  [recordKinds.coordinator]: 1,
  [recordKinds.link]: linkRecordVersion,
  [recordKinds.mirror]: mirrorRecordVersion,
  [recordKinds.mirrorCreation]: mirrorCreationVersion,
  [recordKinds.sourceEpochs]: sourceEpochsVersion,
  [recordKinds.groupOffsets]: groupOffsetsVersion,
  [recordKinds.ownedAcl]: ownedAclVersion,
}
