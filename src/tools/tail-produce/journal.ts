/**
 * The compacted topic that records which exported records were produced. The produced records cannot serve as that
 * evidence, because retention and compaction remove them, and neither can group offsets, which expire.
 *
 * Before a batch is sent, the key `ID` lists the digests of its records. Afterwards, the key `ID/written` confirms the
 * entry, or a tombstone withdraws it. An entry without either is settled by a search for the batch.
 */

import { isConfigRefusal } from '../../adapters/destination/accepted-configs.ts'
import { countKafkaBrokers } from '../../adapters/destination/client/members/kafka-brokers.ts'
import { systemClock } from '../../core/async/clock.ts'
import { randomUuid } from '../../core/uuid.ts'
import { createTopics } from '../../kafka/client/topic-requests.ts'
import type { Producer } from '../../kafka/client/transaction-requests.ts'
import { isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { type DecodedRecord, recordsOf } from '../../kafka/protocol/batches/records-of.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { checkResult, type HostCluster, transientError } from '../host-cluster/host-cluster.ts'
import type { OutgoingRecord } from './export-file.ts'
import { type FencedProducer, nameOf, type Place } from './fenced-producer.ts'
import { batchesUpTo, offsetOf, type SentBatch } from './log-searches.ts'

export const JOURNAL: Place = { topic: '__lockstep_tail_produced', partition: 0 }

const VERSION = 1
const WRITTEN = '/written'

interface StoredEntry {
  readonly version: number
  readonly topic: string
  readonly topic_id: string
  readonly partition: number
  /** Offsets of the export. */
  readonly first_offset: number
  readonly last_offset: number
  readonly producer_id: string
  readonly producer_epoch: number
  readonly sequence: number
  readonly search_from: number
  readonly digests: readonly string[]
}

/** An entry without its digests, which are fetched when they are needed. */
export interface Entry extends SentBatch {
  readonly id: string
  readonly firstOffset: number
  readonly lastOffset: number
  readonly journalOffset: number
  /** `sent` until it is settled. The journal stores only `written`. */
  state: 'sent' | 'written' | 'absent' | 'uncertain'
}

const REPLICAS = 3

/** Without the journal, a second run would write every record again. The brokers' default may be one replica. */
export async function createJournal(cluster: HostCluster): Promise<void> {
  const create = async (replicationFactor: number, ...more: [string, string][]) => {
    const configs = new Map([['cleanup.policy', 'compact'], ...more])
    const topics = [{ name: JOURNAL.topic, partitions: 1, replicationFactor, configs }]
    const results = await cluster.send('any', to => createTopics(to, topics, { validateOnly: false }))
    return results.find(({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
  }
  const { running, replicasMax } = await countKafkaBrokers({ client: cluster.kafka, clock: systemClock })
  const attempts = [
    ...(replicasMax >= REPLICAS && running > 1 ? [() => create(REPLICAS, ['min.insync.replicas', '2'])] : []),
    ...[REPLICAS, 2].filter(replicas => replicas <= replicasMax).map(replicas => () => create(replicas)),
    () => create(-1),
  ]
  for (const attempt of attempts) {
    const failure = await attempt()
    if (!failure) return
    const isRefused = isConfigRefusal(failure.errorCode) || failure.errorCode === ErrorCode.INVALID_REPLICATION_FACTOR
    if (!isRefused || attempt === attempts.at(-1))
      checkResult(failure, `create the topic ${JOURNAL.topic}, which needs one partition and cleanup.policy=compact`)
  }
}

export class Journal {
  readonly #cluster: HostCluster
  /** By partition and id. */
  readonly #entries = new Map<string, Map<string, Entry>>()

  constructor(cluster: HostCluster) {
    this.#cluster = cluster
  }

  /** Keeps the entries of these partitions. */
  async load(places: readonly Place[], fence: Producer | undefined): Promise<void> {
    const wanted = new Set(places.map(nameOf))
    const byId = new Map<string, Entry>()
    const from = await offsetOf(this.#cluster, JOURNAL, 'earliest')
    for await (const { buffer, header } of batchesUpTo(this.#cluster, JOURNAL, { from, fence }))
      for (const record of isControl(header) ? [] : recordsOf(buffer, header)) {
        const key = String(record.key)
        if (record.value === null) byId.delete(key)
        else if (key.endsWith(WRITTEN))
          Object.assign(byId.get(key.slice(0, -WRITTEN.length)) ?? {}, { state: 'written' })
        else {
          const stored = decodeEntry(record)
          if (wanted.has(nameOf(stored))) byId.set(key, entryOf(key, stored, record.offset))
        }
      }
    for (const entry of byId.values()) this.#add(entry)
  }

  entries(place: Place): Entry[] {
    return [...(this.#entries.get(nameOf(place))?.values() ?? [])]
  }

  /** By digest, what is known of the records of this partition between these offsets of their exports. */
  async statesOf(place: Place, firstOffset: number, lastOffset: number): Promise<Map<string, Entry['state']>> {
    const states = new Map<string, Entry['state']>()
    for (const entry of this.entries(place)) {
      if (entry.state === 'absent' || entry.lastOffset < firstOffset || entry.firstOffset > lastOffset) continue
      for (const digest of await this.#digestsOf(entry)) states.set(digest, entry.state)
    }
    return states
  }

  /** Records the intent to send these records. */
  async begin(producer: FencedProducer, batch: SentBatch, records: readonly OutgoingRecord[]): Promise<Entry> {
    const id = randomUuid()
    const stored: StoredEntry = {
      version: VERSION,
      topic: batch.topic,
      topic_id: batch.topicId,
      partition: batch.partition,
      first_offset: records[0]?.offset ?? 0,
      last_offset: records.at(-1)?.offset ?? 0,
      producer_id: String(batch.stamp.producerId),
      producer_epoch: batch.stamp.producerEpoch,
      sequence: batch.stamp.sequence,
      search_from: batch.searchFrom,
      digests: records.map(({ digest }) => digest),
    }
    const entry = entryOf(id, stored, await append(producer, id, JSON.stringify(stored)))
    this.#add(entry)
    return entry
  }

  async settle(producer: FencedProducer, entry: Entry, state: 'written' | 'absent'): Promise<void> {
    await (state === 'written' ? append(producer, entry.id + WRITTEN, '{}') : append(producer, entry.id, null))
    entry.state = state
  }

  #add(entry: Entry): void {
    const entries = this.#entries.get(nameOf(entry)) ?? new Map<string, Entry>()
    this.#entries.set(nameOf(entry), entries.set(entry.id, entry))
  }

  async #digestsOf({ journalOffset: offset }: Entry): Promise<readonly string[]> {
    const { records: bytes } = await this.#cluster.kafka.readBatches(JOURNAL.topic, 0, { offset, maxBytes: 1 })
    const [header] = batchesIn(bytes)
    const record = header && recordsOf(bytes, header).find(found => found.offset === offset)
    if (!record) throw transientError(`${JOURNAL.topic} no longer has its record at offset ${offset}`)
    return decodeEntry(record).digests
  }
}

function append(producer: FencedProducer, key: string, value: string | null): Promise<number> {
  const record = {
    timestamp: BigInt(Date.now()),
    key: Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
  }
  return producer.append(JOURNAL, buildBatch({ records: [record] }))
}

function decodeEntry({ offset, value }: DecodedRecord): StoredEntry {
  try {
    const stored: StoredEntry = JSON.parse(String(value))
    if (stored.version === VERSION && Array.isArray(stored.digests)) return stored
  } catch {
    // The error below covers this too.
  }
  throw new Error(
    `the record at offset ${offset} of ${JOURNAL.topic} cannot be read, so it is unknown what was produced. ` +
      'Use the Lockstep version that wrote it',
  )
}

const entryOf = (id: string, stored: StoredEntry, journalOffset: number): Entry => ({
  id,
  topic: stored.topic,
  topicId: stored.topic_id,
  partition: stored.partition,
  firstOffset: stored.first_offset,
  lastOffset: stored.last_offset,
  stamp: { producerId: BigInt(stored.producer_id), producerEpoch: stored.producer_epoch, sequence: stored.sequence },
  searchFrom: stored.search_from,
  journalOffset,
  state: 'sent',
})
