/**
 * Fills a topic of the source with batches of one size, as fast as the source takes them; called before a copy is
 * measured.
 */
import { randomBytes } from 'node:crypto'
import type { Compression } from '../../src/kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../src/kafka/protocol/batches/build-batch.ts'
import type { Assignment, ClusterClient } from './cluster-client.ts'
import { jsonEvent } from './json-event.ts'

export const RECORD_BYTES = 1000

/** What a topic holds. */
export interface Backlog {
  readonly topic: string
  readonly partitions: number
  readonly recordsPerBatch: number
  /** Of the average batch, header included. */
  readonly batchBytes: number
  readonly batches: number
}

export const backlogBytes = (backlog: Backlog): number => backlog.batches * backlog.batchBytes
export const backlogRecords = (backlog: Backlog): number => backlog.batches * backlog.recordsPerBatch

/** Batches of one request; a request holds at most one for each partition. */
const REQUEST_BATCHES_MAX = 64
const REQUESTS_IN_FLIGHT_MAX = 8
/** A copier that recompresses would find repeats within a shorter cycle, and send much less than it read. */
const DISTINCT_BYTES = 4_000_000

export interface BacklogSize {
  readonly partitions: number
  readonly recordsPerBatch: number
  readonly bytes: number
  readonly assignment?: Assignment
  readonly compression?: Compression
  /** The size of each value. Default: 1,000. */
  readonly recordBytes?: number
  /** Default: random bytes. */
  readonly values?: 'json'
}

/** Creates the topic and fills its partitions evenly with about `bytes`. */
export async function fillTopic(source: ClusterClient, topic: string, size: BacklogSize): Promise<Backlog> {
  const { partitions, recordsPerBatch } = size
  const distinct = size.compression && size.compression !== 'none' ? DISTINCT_BYTES : 1
  const length = Math.ceil(distinct / recordsPerBatch / (size.recordBytes ?? RECORD_BYTES))
  const cycle = Array.from({ length }, () => batchOf(size))
  const batchBytes = cycle.reduce((sum, batch) => sum + batch.length, 0) / length
  const rounds = Math.ceil(size.bytes / batchBytes / partitions)
  await source.createTopic(topic, partitions, size.assignment)
  const requests: number[][] = []
  for (let first = 0; first < partitions; first += REQUEST_BATCHES_MAX)
    requests.push(Array.from({ length: Math.min(REQUEST_BATCHES_MAX, partitions - first) }, (_, i) => first + i))
  const inFlight = new Set<Promise<void>>()
  for (let round = 0; round < rounds; round++) {
    const records = cycle[round % length] as Buffer
    for (const targets of requests) {
      const sent = source.produce(
        topic,
        targets.map(partition => ({ partition, records })),
      )
      inFlight.add(sent)
      void sent.finally(() => inFlight.delete(sent)).catch(() => {})
      if (inFlight.size >= REQUESTS_IN_FLIGHT_MAX) await Promise.race(inFlight)
    }
  }
  await Promise.all(inFlight)
  return { topic, partitions, recordsPerBatch, batchBytes, batches: rounds * partitions }
}

/** With compression, random values are half zeros, so that they shrink by half. */
function batchOf({ recordsPerBatch, compression = 'none', recordBytes = RECORD_BYTES, values }: BacklogSize): Buffer {
  const timestamp = BigInt(Date.now())
  const records = Array.from({ length: recordsPerBatch }, (_, offsetDelta) => ({
    offsetDelta,
    timestamp,
    key: null,
    value:
      values === 'json'
        ? jsonEvent(recordBytes)
        : randomBytes(recordBytes).fill(0, compression === 'none' ? recordBytes : recordBytes / 2),
  }))
  return buildBatch({ records, compression })
}
