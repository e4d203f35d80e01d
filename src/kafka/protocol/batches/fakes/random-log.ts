/** A seeded source log with interleaved transactions, compaction and every codec, and its committed records. */
import type { Random } from '../../../../core/async/random.ts'
import { compressionNames, isControl, readBatchHeader } from '../batch-header.ts'
import { batchesIn } from '../batch-iteration.ts'
import { buildBatch } from '../build-batch.ts'
import type { AbortedTransaction } from '../committed-batches.ts'
import { buildEndMarker } from '../control-batch.ts'
import { type DecodedRecord, recordsOf } from '../records-of.ts'

/** An entry of a broker's transaction index. */
export interface IndexedAbort extends AbortedTransaction {
  readonly markerOffset: number
}

export interface RandomLog {
  readonly batches: readonly Buffer[]
  readonly aborts: readonly IndexedAbort[]
  readonly committed: readonly DecodedRecord[]
  readonly end: number
}

export interface LogShape {
  readonly batches: number
  readonly isCompacted?: boolean
  readonly valueBytesMax?: number
}

/** Every transaction has ended, and every key is unique. */
export function randomLog(random: Random, shape: LogShape): RandomLog {
  const below = (bound: number): number => Math.floor(random() * bound)
  const batches: Buffer[] = []
  const aborts: IndexedAbort[] = []
  const committed: DecodedRecord[] = []
  const open = new Map<bigint, { readonly firstOffset: bigint; readonly records: DecodedRecord[] }>()
  let [end, leaderEpoch] = [0, 0]
  const endTransaction = (producerId: bigint): void => {
    const { firstOffset = 0n, records = [] } = open.get(producerId) ?? {}
    const type = below(2) === 0 ? 'abort' : 'commit'
    if (type === 'abort') aborts.push({ producerId, firstOffset, markerOffset: end })
    else committed.push(...records)
    const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 0, timestamp: 1n, leaderEpoch }
    batches.push(buildEndMarker({ ...marker, type, offset: end++ }))
    open.delete(producerId)
  }
  while (batches.length < shape.batches) {
    if (below(10) === 0) leaderEpoch++
    if (shape.isCompacted && below(5) === 0) end += below(6)
    const producerId = BigInt(below(5))
    const transactional = producerId < 3n
    if (open.has(producerId) && below(2) === 0) {
      endTransaction(producerId)
      continue
    }
    const { records, ...form } = randomBatch(below, end, shape)
    const producer = { producerId, producerEpoch: 0, baseSequence: 0, transactional }
    const inputs = records.map(record => ({ ...record, offsetDelta: record.offset - end }))
    batches.push(buildBatch({ ...form, ...producer, baseOffset: end, leaderEpoch, records: inputs }))
    const seen = records.map(record => ({ ...record, timestamp: form.logAppendTime ?? record.timestamp }))
    if (transactional && !open.has(producerId)) open.set(producerId, { firstOffset: BigInt(end), records: [] })
    ;(open.get(producerId)?.records ?? committed).push(...seen)
    end += form.lastOffsetDelta + 1
  }
  for (const producerId of open.keys()) endTransaction(producerId)
  return { batches, aborts, committed: committed.sort((a, b) => a.offset - b.offset), end }
}

function randomBatch(below: (bound: number) => number, baseOffset: number, shape: LogShape) {
  const count = 1 + below(8)
  const isThinned = shape.isCompacted === true && below(3) === 0
  const bytes = (): Buffer => Buffer.alloc(below(shape.valueBytesMax ?? 60)).map(() => below(256)) as Buffer
  const records = Array.from({ length: count }, (_, index) => ({
    offset: baseOffset + index,
    timestamp: below(20) === 0 ? -1n : BigInt(below(2 ** 42)),
    key: Buffer.from(`key-${baseOffset + index}`),
    value: below(8) === 0 ? null : bytes(),
    headers: below(3) === 0 ? [{ key: 'größe', value: below(2) === 0 ? null : bytes() }] : [],
  }))
  return {
    records: records.filter(() => !isThinned || below(2) === 0),
    lastOffsetDelta: count - 1,
    compression: compressionNames[below(compressionNames.length)] ?? 'none',
    deleteHorizon: isThinned ? BigInt(below(2 ** 42)) : undefined,
    ...(below(8) === 0 ? { logAppendTime: BigInt(below(2 ** 42)) } : {}),
  }
}

/** A broker's response to a read_committed fetch: at least one batch, and maybe a part of the last. */
export function fetchCommitted(
  { batches, aborts }: Pick<RandomLog, 'batches' | 'aborts'>,
  { offset, maxBytes = Number.POSITIVE_INFINITY, lastStableOffset = Number.POSITIVE_INFINITY }: CommittedFetch,
): { records: Buffer; abortedTransactions: AbortedTransaction[] } {
  const wanted = batches.filter(batch => {
    const { lastOffset } = readBatchHeader(batch, 0)
    return lastOffset >= offset && lastOffset < lastStableOffset
  })
  return {
    records: Buffer.concat(wanted).subarray(0, Math.max(maxBytes, wanted[0]?.length ?? 0)),
    abortedTransactions: aborts.filter(({ markerOffset }) => markerOffset >= offset),
  }
}

interface CommittedFetch {
  readonly offset: number
  readonly maxBytes?: number
  readonly lastStableOffset?: number | undefined
}

/** The records of all whole data batches. */
export const recordsOfAll = (batches: Buffer): DecodedRecord[] =>
  [...batchesIn(batches)].flatMap(header => (isControl(header) ? [] : recordsOf(batches, header)))
