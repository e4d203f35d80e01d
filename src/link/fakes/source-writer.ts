/** Writes transactions and offset commits to a fake source, which then reports them as a broker would. */
import { partitionForKey } from '../../broker/coordinator/runtime/key-partition.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { OffsetCommitKey, OffsetCommitValue } from '../../kafka/protocol/coordinator-records/group-01-offset-commit.ts'
import { encodeRecordKey, encodeRecordValue } from '../../kafka/protocol/coordinator-records/registry.ts'
import type { FakeSource } from './fake-source.ts'
import type { FakeSourcePartition } from './fake-source-partition.ts'

export const OFFSETS_TOPIC = '__consumer_offsets'
export const OFFSETS_PARTITIONS = 3

export interface Place {
  readonly topic: string
  readonly partition: number
}

export interface Commit extends Place {
  readonly group: string
  readonly offset: number
}

export interface Producer {
  readonly id: number
  readonly epoch: number
}

export const offsetsPlace = (group: string): Place => ({
  topic: OFFSETS_TOPIC,
  partition: partitionForKey(group, OFFSETS_PARTITIONS),
})

const timestamp = 1_700_000_000_000n
const placeOf = ({ topic, partition }: Place): string => `${topic}/${partition}`

export class SourceWriter {
  /** Of the records that are written from now on. */
  timestampMs = Number(timestamp)
  readonly #source: FakeSource
  #open: { log: FakeSourcePartition; producerId: number; first: number; commits: readonly Commit[] }[] = []

  constructor(source: FakeSource) {
    this.#source = source
    source.addTopic(OFFSETS_TOPIC, OFFSETS_PARTITIONS)
  }

  log(place: Place): FakeSourcePartition {
    const log = this.#source.topics.get(place.topic)?.partitions[place.partition]
    if (!log) throw new Error(`the source has no partition ${placeOf(place)}`)
    return log
  }

  /** Appends one batch with this number of records, or with these commits. With a producer, it is transactional. */
  write(place: Place, content: number | readonly Commit[], producer?: Producer): void {
    const log = this.log(place)
    const { highWatermark: baseOffset, leaderEpoch } = log
    const commits = typeof content === 'number' ? [] : content
    const filler = { key: Buffer.from('key'), value: Buffer.from('value') }
    const all = typeof content === 'number' ? Array.from({ length: content }, () => filler) : content.map(recordOf)
    const records = all.map((record, offsetDelta) => ({ ...record, offsetDelta, timestamp: BigInt(this.timestampMs) }))
    const ofProducer = producer && { producerId: BigInt(producer.id), producerEpoch: producer.epoch, baseSequence: 0 }
    log.append(buildBatch({ baseOffset, leaderEpoch, records, ...ofProducer, transactional: producer !== undefined }))
    if (producer) this.#open.push({ log, producerId: producer.id, first: baseOffset, commits })
    this.#changed(log, producer ? [] : commits)
  }

  /** With transaction version 2, a marker has the epoch after that of its records. */
  mark(place: Place, type: 'commit' | 'abort', { id, epoch: producerEpoch }: Producer): void {
    const log = this.log(place)
    const { highWatermark: offset, leaderEpoch } = log
    const marker = { type, producerId: BigInt(id), producerEpoch, coordinatorEpoch: 0, offset, timestamp, leaderEpoch }
    log.append(buildEndMarker(marker))
    const ended = this.#open.filter(open => open.log === log && open.producerId === id)
    this.#open = this.#open.filter(open => !ended.includes(open))
    this.#changed(log, type === 'commit' ? ended.flatMap(({ commits }) => commits) : [])
  }

  #changed(log: FakeSourcePartition, committed: readonly Commit[]): void {
    const { groups } = this.#source
    for (const commit of committed) {
      const offsets = groups.get(commit.group) ?? new Map()
      groups.set(commit.group, offsets.set(placeOf(commit), { offset: commit.offset, metadata: '' }))
    }
    const oldest = this.#open.find(open => open.log === log)
    log.openSince = oldest?.first
    if (oldest) log.transaction = { ...log.transaction, producerId: BigInt(oldest.producerId) }
    const pending = Map.groupBy(
      this.#open.flatMap(({ commits }) => commits),
      ({ group }) => group,
    )
    this.#source.pendingCommits = new Map([...pending].map(([group, commits]) => [group, commits.map(placeOf)]))
  }
}

function recordOf({ offset, ...key }: Commit): { key: Buffer; value: Buffer } {
  const value = { offset: BigInt(offset), metadata: '', commitTimestamp: timestamp }
  return { key: encodeRecordKey(OffsetCommitKey, key), value: encodeRecordValue(OffsetCommitValue, value, 3) }
}
