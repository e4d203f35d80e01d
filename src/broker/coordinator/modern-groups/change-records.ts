/** Converts the changes of a modern group to and from its records in `__consumer_offsets`. */
import {
  decodeRecordKey,
  decodeRecordValue,
  encodeRecordKey,
  encodeRecordValue,
} from '../../../kafka/protocol/coordinator-records/registry.ts'
import type { Message } from '../../../kafka/protocol/schema/message.ts'
import type { StateRecord } from '../runtime/load-records.ts'
import type { GroupEpoch, TargetEpoch } from './modern-group.ts'
import { type Partitions, partitionsOf, type TopicPartitions, topicPartitions } from './partition-sets.ts'

/** Any further fields of a change are the fields of its record's key. */
export interface AnyChange {
  readonly kind: string
  readonly value: unknown
}

interface RecordType<Key, Value> {
  readonly key: Message<Key & { readonly groupId: string }, never>
  encode(value: Value): Buffer | null
  decode(bytes: Buffer): Value
}

interface Conversion<Value, Read, Written> {
  toRecord(value: Value): Written
  fromRecord(read: Read): Value
}

export const recordType = <Key extends { readonly groupId: string }, Value, Read, Written>(
  key: Message<Key, never>,
  table: Message<Read, Written>,
  { toRecord, fromRecord }: Conversion<Value, NoInfer<Read>, NoInfer<Written>>,
): RecordType<Key, Value> => ({
  key,
  encode: value => encodeRecordValue(table, toRecord(value), 0),
  decode: bytes => fromRecord(decodeRecordValue(table, bytes).value),
})

export class ChangeRecords<Change extends AnyChange> {
  readonly #types: ReadonlyMap<string, RecordType<unknown, unknown>>

  constructor(types: { [C in Change as C['kind']]: RecordType<Omit<C, keyof AnyChange>, NonNullable<C['value']>> }) {
    this.#types = new Map(Object.entries(types))
  }

  recordOf(groupId: string, change: Change): StateRecord {
    const { key, encode } = this.#types.get(change.kind) as RecordType<unknown, unknown>
    return {
      key: encodeRecordKey(key, { groupId, ...change } as never),
      value: change.value === undefined ? null : encode(change.value),
    }
  }

  /** Undefined for a record of another type. Throws DecodeError. */
  changeOf(type: number, record: StateRecord): { readonly groupId: string; readonly change: Change } | undefined {
    for (const [kind, { key, decode }] of this.#types) {
      if (key.apiKey !== type) continue
      const { groupId, ...fields } = decodeRecordKey(key, record.key)
      const value = record.value === null ? undefined : decode(record.value)
      return { groupId, change: { kind, ...fields, value } as Change }
    }
    return undefined
  }
}

export const EPOCH = {
  toRecord: ({ epoch, hash }: GroupEpoch) => ({ epoch, metadataHash: hash }),
  fromRecord: (read: { epoch: number; metadataHash: bigint }): GroupEpoch => ({
    epoch: read.epoch,
    hash: read.metadataHash,
  }),
}

export const TARGET_EPOCH = {
  toRecord: ({ epoch, timestampMs = 0 }: TargetEpoch) => ({
    assignmentEpoch: epoch,
    assignmentTimestamp: BigInt(timestampMs),
  }),
  fromRecord: (read: { assignmentEpoch: number; assignmentTimestamp: bigint }): TargetEpoch => ({
    epoch: read.assignmentEpoch,
    timestampMs: read.assignmentTimestamp > 0n ? Number(read.assignmentTimestamp) : undefined,
  }),
}

export const TARGET = {
  toRecord: (target: Partitions) => ({ topicPartitions: topicPartitions(target) }),
  fromRecord: (read: { topicPartitions: readonly TopicPartitions[] }): Partitions => partitionsOf(read.topicPartitions),
}
