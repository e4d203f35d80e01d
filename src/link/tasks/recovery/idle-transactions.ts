/**
 * Finds the rounds that a mirror lacks only because of transactions that were not being committed. A group's commit
 * becomes visible only once its transaction is being committed, so such a transaction has no output of the round's commits.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import { isControl, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import { scanBatches } from '../../../kafka/protocol/batches/batch-scan.ts'
import type { SourceCluster, SourceTransaction } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { MirroredOffsets } from './mirrored-offsets.ts'

interface PendingRound {
  readonly timeMs: number
  readonly ends: readonly PartitionEnd[]
}

/** The batches below `next` belong to the transactions in `key`. A check that times out continues there. */
interface Scan {
  readonly key: string
  next: number
}

interface Query {
  readonly source: SourceCluster
  readonly signal: AbortSignal
}

/** Most transactions end sooner, and need no request. */
export const ROUND_AGE_MS_MIN = 1000
const PERIOD_MS = 10_000
/**
 * The link may not see a transaction's state, and a hanging one has none. A commit writes its markers within this time,
 * even if its coordinator moves.
 */
const COMMIT_MS_MAX = 60_000
const READ_BYTES = 1 << 20

/** The source's open transactions that were not being committed `ageMsMin` ago, or at any time before that. */
export async function findIdle(
  topic: string,
  partitions: readonly number[],
  { source, signal }: Query,
): Promise<{ readonly transactions: readonly SourceTransaction[]; readonly ageMsMin: number }> {
  const read = async (): Promise<readonly SourceTransaction[]> =>
    (await source.openTransactions(topic, partitions, signal)).transactions
  const first = (await read()).filter(({ state = 'Ongoing' }) => state === 'Ongoing')
  // The state may have been that of the producer's next transaction, unless this one is still open afterwards.
  const second = first.length > 0 ? await read() : []
  const transactions = first.filter(one =>
    second.some(
      ({ partition, producerId, startOffset }) =>
        partition === one.partition && producerId === one.producerId && startOffset === one.startOffset,
    ),
  )
  return { transactions, ageMsMin: first.every(({ state }) => state !== undefined) ? ROUND_AGE_MS_MIN : COMMIT_MS_MAX }
}

/** True if the producer's record at this offset belongs to one of a partition's transactions. */
const isAmong = (transactions: readonly SourceTransaction[], producerId: bigint, offset: number): boolean =>
  transactions.some(open => open.producerId === producerId && open.startOffset <= offset)

export class IdleTransactions {
  readonly #mirrored: MirroredOffsets
  readonly #clock: Clock
  readonly #scans = new WeakMap<MirrorRecord, Map<number, Scan>>()
  readonly #checkedMs = new WeakMap<MirrorRecord, number>()

  constructor(mirrored: MirroredOffsets, clock: Clock) {
    this.#mirrored = mirrored
    this.#clock = clock
  }

  /** `rounds` are the oldest first. Rejects if a cluster cannot be read. */
  async newestPassed<Round extends PendingRound>(
    record: MirrorRecord,
    rounds: readonly Round[],
    query: Query,
  ): Promise<Round | undefined> {
    const nowMs = this.#clock.nowMs()
    const olderThan = (ageMs: number) => rounds.findLast(({ timeMs }) => nowMs - timeMs >= ageMs)
    const newest = olderThan(ROUND_AGE_MS_MIN)
    const partitions = newest && this.#mirrored.lacking(record, newest.ends)
    if (!partitions?.length || nowMs - (this.#checkedMs.get(record) ?? 0) < PERIOD_MS) return undefined
    this.#checkedMs.set(record, nowMs)
    const found = await findIdle(record.sourceTopic, partitions, query)
    const round = olderThan(found.ageMsMin)
    const lacking = round && this.#mirrored.lacking(record, round.ends)
    const idle = found.transactions
    if (!round || !lacking?.every(partition => idle.some(open => open.partition === partition))) return undefined
    const results = await mapAll(lacking, partition => {
      const transactions = idle.filter(open => open.partition === partition)
      return this.#lacksOnly(record, { partition, end: round.ends[partition]?.offset ?? 0, transactions }, query)
    })
    return results.every(Boolean) ? round : undefined
  }

  /** A mirror that holds only committed records ends before the first open transaction, and may lack later ones. */
  async #lacksOnly(
    record: MirrorRecord,
    { partition, end, transactions }: { partition: number; end: number; transactions: readonly SourceTransaction[] },
    { source, signal }: Query,
  ): Promise<boolean> {
    const { offset, open } = await this.#mirrored.durableEnd(record, partition)
    if (
      !open.every(({ producerId, firstOffset }) => firstOffset >= end || isAmong(transactions, producerId, firstOffset))
    )
      return false
    if (offset >= end) return true
    if (!transactions.some(({ startOffset }) => startOffset <= offset)) return false
    const key = `${offset} ${transactions.map(({ producerId, startOffset }) => `${producerId}@${startOffset}`)}`
    const scans = this.#scans.get(record) ?? new Map<number, Scan>()
    const known = scans.get(partition)
    const scan = known?.key === key ? known : { key, next: offset }
    this.#scans.set(record, scans.set(partition, scan))
    const read = (offset: number): Promise<Buffer> =>
      source.readBatches(record.sourceTopic, partition, { offset, maxBytes: READ_BYTES, signal })
    for await (const { header } of scanBatches({ from: scan.next, to: end, read, emptyRead: 'no-more-batches' })) {
      if (!isTransactional(header) || isControl(header) || !isAmong(transactions, header.producerId, header.baseOffset))
        return false
      scan.next = header.lastOffset + 1
    }
    return scan.next >= end
  }
}
