/**
 * Decides which of a mirror's open transactions ended at offsets that the source has removed. Changes nothing.
 *
 * Kafka's cleaner keeps a marker as long as any batch of its transaction exists. Once the batches are gone, the
 * producer's next marker may belong to a later transaction, and following it could commit aborted records.
 */
import { type BatchHeader, isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import type { OpenTransaction } from '../../ports/index.ts'
import { markerOf } from '../partition/batch-reader.ts'
import { FreeOffsets, type LogScan } from './log-scan.ts'

export interface LostMarkers {
  /** Transactions to abort, in the order in which they must take free offsets. */
  readonly aborts: readonly OpenTransaction[]
  /** False if a producer continues before there is a free offset for its ABORT marker. */
  readonly fits: boolean
  /** Producers whose open transaction the source commits. */
  readonly committed: ReadonlySet<bigint>
  /** Offsets of the source's markers that this result relies on. */
  readonly reliesOn: readonly number[]
}

/** What the source has of a producer above the mirror's log end. */
interface Continuation {
  readonly first: BatchHeader
  /** Offsets below `first` that can have held a marker. */
  readonly room: number
  marker?: { readonly type: 'abort' | 'commit'; readonly offset: number }
}

export interface Exposure {
  /** The source has deleted everything from the mirror's log end to this offset. */
  readonly deletedTo?: number
  /** False if too little time has passed for the cleaner to remove a marker. */
  readonly mayHaveExpired: boolean
}

export async function findLostMarkers(scan: LogScan, exposure: Exposure): Promise<LostMarkers> {
  const ended = await endedAtSource(scan)
  const vanished = await withoutBatches(scan, ended)
  const { continuations, roomMax } = await findContinuations(scan, ended, exposure)
  const next = ({ producerId }: OpenTransaction) => continuations.get(producerId)
  const roomOf = (transaction: OpenTransaction) => next(transaction)?.room ?? roomMax
  const inOrder = (transactions: OpenTransaction[]) => transactions.toSorted((a, b) => roomOf(a) - roomOf(b))
  const haveRoom = (transactions: OpenTransaction[]) => inOrder(transactions).every((one, index) => index < roomOf(one))

  const lost = vanished.filter(one => roomOf(one) > 0 && isCertainlyLost(one, next(one)))
  const isExposed = exposure.mayHaveExpired || lost.length > 0
  // Every lost marker left an offset of its own, so a marker for which none remains was not lost.
  const doubtful = vanished.filter(
    one => isExposed && !lost.includes(one) && isInDoubt(one, next(one), scan) && haveRoom([...lost, one]),
  )
  const aborts = inOrder([...lost, ...doubtful])
  const intact = ended.filter(one => !aborts.includes(one))
  return {
    aborts,
    fits: haveRoom(aborts),
    committed: new Set(intact.filter(one => next(one)?.marker?.type === 'commit').map(one => one.producerId)),
    reliesOn: intact.flatMap(one => next(one)?.marker?.offset ?? []),
  }
}

/** Retention and DeleteRecords can pass a transaction that is still open. Its marker is yet to come. */
async function endedAtSource(scan: LogScan): Promise<readonly OpenTransaction[]> {
  const { copies, sourceStart, mirrorEnd, openTransactions: open } = scan
  const { source, sourceTopic, partition, signal } = copies
  if (open.every(({ firstOffset }) => firstOffset >= sourceStart)) return open
  const { transactions: ongoing, error } = await source.openTransactions(sourceTopic, [partition], signal)
  // An abort cannot be undone, so a refused request is retried. A source that lacks the API will never report the
  // outcome, and the incident says that it is unknown.
  if (error && error.failure !== 'unsupported-version' && !(await haveAllEnded(scan))) throw error
  return open.filter(
    one => !ongoing.some(other => other.producerId === one.producerId && other.startOffset < mirrorEnd),
  )
}

/** An open transaction holds the last stable offset at its first offset or the log start, whichever is higher. */
async function haveAllEnded({ copies, openTransactions }: LogScan): Promise<boolean> {
  const { source, sourceTopic, partition, signal } = copies
  const offsetOf = async (spec: 'latest' | 'earliest') =>
    (await source.listOffsets(sourceTopic, [partition], { spec, isolation: 'read_committed', signal })).get(partition)
  const lastStable = (await offsetOf('latest')) ?? -1
  const logStart = (await offsetOf('earliest')) ?? lastStable
  return openTransactions.every(({ firstOffset }) => lastStable > Math.max(firstOffset, logStart))
}

/** The transactions of which the source has none of the mirrored batches. */
async function withoutBatches(scan: LogScan, transactions: readonly OpenTransaction[]): Promise<OpenTransaction[]> {
  const left = new Map(transactions.map(one => [one.producerId, one]))
  for await (const { header } of scan.behind(Math.min(...transactions.map(one => one.firstOffset)))) {
    const transaction = left.get(header.producerId)
    if (transaction && !isControl(header) && header.lastOffset >= transaction.firstOffset)
      left.delete(header.producerId)
    if (left.size === 0) break
  }
  return [...left.values()]
}

async function findContinuations(
  scan: LogScan,
  transactions: readonly OpenTransaction[],
  { deletedTo = 0 }: Exposure,
): Promise<{ continuations: ReadonlyMap<bigint, Continuation>; roomMax: number }> {
  const continuations = new Map<bigint, Continuation>()
  const waiting = new Set(transactions.map(one => one.producerId))
  const free = new FreeOffsets(scan.mirrorEnd)
  free.skipTo(deletedTo)
  // Any of the transactions can have ended in a deleted range of this size, whatever follows it.
  if (waiting.size === 0 || free.forMarkers > waiting.size) return { continuations, roomMax: free.forMarkers }
  // The cleaner removes batches of a transaction only after its end, so its marker is below the source's present end.
  for await (const batch of scan.ahead({ follows: false })) {
    const { header } = batch
    free.pass(header)
    if (!waiting.has(header.producerId)) continue
    const found: Continuation = continuations.get(header.producerId) ?? { first: header, room: free.forMarkers }
    const type = markerOf(batch)
    if (isControl(header) && type === undefined) continue
    continuations.set(header.producerId, found)
    if (type === undefined) continue
    found.marker = { type, offset: header.baseOffset }
    waiting.delete(header.producerId)
    if (waiting.size === 0) break
  }
  return { continuations, roomMax: free.forMarkers }
}

/** The records of a transaction share one producer epoch. Its marker has that epoch or the next (KIP-890). */
function isCertainlyLost({ producerEpoch }: OpenTransaction, next: Continuation | undefined): boolean {
  return !next || next.first.producerEpoch > producerEpoch + (isControl(next.first) ? 1 : 0)
}

/** Even a COMMIT marker right after one free offset may end a later transaction, which has no record in this partition. */
function isInDoubt({ firstOffset }: OpenTransaction, next: Continuation | undefined, scan: LogScan): boolean {
  if (!next || !isControl(next.first)) return true
  // Aborting records that compaction has removed hides nothing that the source shows.
  return next.marker?.type !== 'abort' || firstOffset < scan.sourceStart
}
