/**
 * Reads what a WriteTxnMarkers request has appended, without a further round trip. A broker serves a connection in
 * order, so reads that are sent right behind that request see its result.
 */
import {
  DEBUGGING_REPLICA,
  fetchPartitions,
  LATEST,
  listOffsets,
  type TopicPartition,
} from '../../../../kafka/client/partition-requests.ts'
import type { Connection, SharedApi } from '../../../../kafka/client/shared-requests.ts'

/** A marker takes 78 bytes. */
export const MARKER_BYTES_MAX = 128

/** The markers of one partition, which must take `count` offsets from `offset` on. */
export interface MarkedRange {
  readonly target: TopicPartition
  readonly offset: number
  readonly count: number
}

/** A part is undefined if it was not read. The cursor then reads it with a request of its own. */
export interface MarkedLog {
  readonly logEnd: number | undefined
  /** The log from the first marker up to the HW. A single marker is not read, because its response proves it. */
  readonly bytes: Buffer | undefined
}

/** Sends its requests before it first yields. Never rejects. */
export async function readMarked(
  connection: Connection,
  ranges: readonly MarkedRange[],
): Promise<(range: MarkedRange) => MarkedLog> {
  const endOf = ({ target }: MarkedRange) => ({ ...target, timestamp: LATEST, replicaId: DEBUGGING_REPLICA })
  const fetchOf = ({ target, offset, count }: MarkedRange) =>
    ({ ...target, offset, maxBytes: count * MARKER_BYTES_MAX, roomBytes: 0, servedBy: 'leader' }) as const
  const [logEndOf, fetchedOf] = await Promise.all([
    attempt(connection, listOffsets, ranges.map(endOf)),
    attempt(connection, fetchPartitions, ranges.filter(({ count }) => count > 1).map(fetchOf)),
  ])
  return range => {
    const fetched = range.count > 1 ? fetchedOf(fetchOf(range)) : undefined
    const hasRecords = typeof fetched === 'object' && fetched.records.length > 0
    return { logEnd: logEndOf(endOf(range)), bytes: hasRecords ? fetched.records : undefined }
  }
}

async function attempt<Item, Result>(
  connection: Connection,
  api: SharedApi<Item, Result>,
  [first, ...rest]: readonly Item[],
): Promise<(item: Item) => Result | undefined> {
  const resultOf = first === undefined ? undefined : await api.send(connection, [first, ...rest]).catch(() => undefined)
  return item => {
    try {
      return resultOf?.(item)
    } catch {
      return undefined
    }
  }
}
