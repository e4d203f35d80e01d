/**
 * The intent to create a mirror. It is durable before the topic exists, and the write gate rejects writes to that name
 * until it is removed. Otherwise a client could write to the new topic before it is bound to its mirror.
 */

import type { Uuid } from '../../../core/uuid.ts'
import { bool, int32, string, struct, uuid } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import { long, longs, optional, stringMap } from './stored-fields.ts'

export interface MirrorCreationRecord {
  readonly linkId: Uuid
  readonly mirrorTopic: string
  readonly sourceTopic: string
  readonly sourceTopicId: Uuid
  readonly sourceClusterId: string
  readonly sinceMs: number
  /** -1 = the cluster's default. */
  readonly replicationFactor: number
  readonly configs: ReadonlyMap<string, string>
  /** Index = partition; as many as the source has partitions. */
  readonly startOffsets: readonly number[]
  /** The fenced topic of this name that the request deletes first. Only releases up to 0.6.0 read `endOffsets`. */
  readonly replaces?: { readonly topicId: Uuid; readonly endOffsets: readonly number[] }
  /** True if auto-create has selected the topic. Releases up to 0.4.0 do not record that. */
  readonly isAutomatic: boolean
}

/** Newest version that is written and understood. */
export const mirrorCreationVersion = 0

const table = message({
  name: 'LockstepMirrorCreationValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    sourceTopic: string(),
    sourceTopicId: uuid(),
    sourceClusterId: string(),
    sinceMs: long(),
    replicationFactor: int32(),
    configs: stringMap(),
    startOffsets: longs(),
    replaces: optional(struct({ topicId: uuid(), endOffsets: longs() }), { tag: 0 }),
    isAutomatic: bool({ tag: 1 }),
  },
})

export const encodeMirrorCreation = (record: MirrorCreationRecord): Buffer =>
  table.encode(record, mirrorCreationVersion)

/** Throws DecodeError. */
export function decodeMirrorCreation(body: Buffer, key: { linkId: Uuid; mirrorTopic: string }): MirrorCreationRecord {
  const { replaces, ...value } = table.decode(body, mirrorCreationVersion)
  return { ...key, ...value, ...(replaces && { replaces }) }
}
