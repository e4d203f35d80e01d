/**
 * Remembers the transactional producers that a mirror partition has received last, for the report of a failover. In
 * client mode, the log does not keep them.
 */
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import type { RecentWriters, TransactionRun } from '../../api/node-api.ts'
import type { ProducerName, TransactionalIds } from './transactional-ids.ts'
import type { VerifiedBatches } from './verify-batches.ts'

const WRITERS_MAX = 100
const RUNS_MAX = 8
/** The transactions that begin within this time share a run. */
const RUN_MS = 1000
/** Runs above this age are merged first, because a recovery point is rarely as old. */
const OLD_MS = 3_600_000

interface Writer {
  lastOffset: number
  isOpen: boolean
  /** When the last run began. */
  begunMs: number
  name: ProducerName
  readonly runs: { firstOffset: number; timeMs: number }[]
}

interface Arrival {
  /** Undefined if the log is empty. */
  readonly logEndOffset: number | undefined
  readonly timeMs: number
  readonly transactionalIds: Pick<TransactionalIds, 'of'>
}

export class TransactionalWriters {
  /** By producer id, the least recent first. */
  readonly #writers = new Map<bigint, Writer>()
  #sinceMs: number | undefined
  #nextOffset = 0

  /** Takes every verified response. */
  note(records: Buffer, verified: VerifiedBatches, arrival: Arrival): void {
    const { logEndOffset, timeMs } = arrival
    // An earlier process or another node has mirrored the batches in between.
    if (logEndOffset !== undefined && logEndOffset > this.#nextOffset) this.#sinceMs = timeMs
    this.#sinceMs ??= 0
    this.#nextOffset = verified.nextOffset
    if (!verified.hasTransactions) return
    const cursor = new BatchCursor()
    for (let position = 0; position < verified.bytes; position += cursor.sizeBytes) {
      cursor.moveTo(records, position)
      if (cursor.isTransactional) this.#noteBatch(cursor, arrival)
    }
    for (const [producerId, writer] of this.#writers) {
      if (this.#writers.size <= WRITERS_MAX) break
      this.#writers.delete(producerId)
      this.#sinceMs = Math.max(this.#sinceMs, timeOf(writer) + 1)
    }
  }

  #noteBatch({ producerId, baseOffset, lastOffset, isControl }: BatchCursor, arrival: Arrival): void {
    const { timeMs, transactionalIds } = arrival
    const writer = this.#writers.get(producerId) ?? { lastOffset, isOpen: false, begunMs: 0, name: {}, runs: [] }
    this.#writers.delete(producerId)
    this.#writers.set(producerId, writer)
    const last = writer.runs.at(-1)
    if (last && (writer.isOpen || timeMs - writer.begunMs < RUN_MS)) last.timeMs = timeMs
    else {
      writer.runs.push({ firstOffset: baseOffset, timeMs })
      writer.begunMs = timeMs
      if (writer.runs.length > RUNS_MAX) mergeTwo(writer.runs, timeMs)
      if (writer.name.transactionalId === undefined) writer.name = transactionalIds.of(producerId)
    }
    writer.lastOffset = lastOffset
    writer.isOpen = !isControl
  }

  /** Undefined before the first response. */
  report(): RecentWriters | undefined {
    if (this.#sinceMs === undefined) return undefined
    const writers = [...this.#writers].map(([producerId, writer]) => ({
      producerId: String(producerId),
      lastOffset: writer.lastOffset,
      timeMs: timeOf(writer),
      runs: writer.runs.map(run => ({ ...run })),
      ...(writer.name.transactionalId !== undefined && { transactionalId: writer.name.transactionalId }),
    }))
    return { sinceMs: this.#sinceMs, endOffset: this.#nextOffset, writers }
  }
}

const timeOf = ({ runs }: Writer): number => runs.at(-1)?.timeMs ?? 0

/** Merges the two runs that cover the least time for their age. A merge can only make a reported range begin earlier. */
function mergeTwo(runs: TransactionRun[], nowMs: number): void {
  const endOf = (index: number): number => runs[index]?.timeMs ?? nowMs
  const cost = (index: number): number => (endOf(index + 1) - endOf(index - 1)) / (nowMs - endOf(index + 1) + RUN_MS)
  let best = 1
  for (let index = 2; index < runs.length - 1; index++) if (cost(index) < cost(best)) best = index
  if (nowMs - endOf(1) > OLD_MS) best = 0
  runs.splice(best, 2, { firstOffset: runs[best]?.firstOffset ?? 0, timeMs: endOf(best + 1) })
}
