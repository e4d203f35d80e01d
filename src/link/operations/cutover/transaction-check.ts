/** The readiness check of open transactions. A cutover waits for each, so one that does not end makes it time out. */

import { sleep } from '../../../core/async/clock.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { SourceTransaction } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { CutoverLink } from './cutover-link.ts'

/** A transaction that was written this recently is in use. */
const IN_USE_MS = 1000
/** Producers choose their timestamps, so an old one counts only if the transaction stays open for this long. */
const WATCH_MS = 6000
const SAMPLE_MS = 250
/** The default transaction.max.timeout.ms, within which a coordinator ends every transaction that it knows. */
const TRANSACTION_MS_MAX = 900_000

type OpenTransaction = Pick<SourceTransaction, 'partition' | 'startOffset'> & Partial<SourceTransaction>

export async function checkTransactions(link: CutoverLink, timeoutMs: number): Promise<Finding[]> {
  const byTopic = link.mirrors.map(async mirror => {
    const open = await openTransactions(link, mirror)
    const idleMs = ({ lastWriteMs }: OpenTransaction): number => link.clock.nowMs() - (lastWriteMs ?? Number.NaN)
    const isInUse = (transaction: OpenTransaction): boolean => Math.abs(idleMs(transaction)) < IN_USE_MS
    const stuck = await stillOpen(
      link,
      mirror,
      open.filter(each => !isInUse(each)),
    )
    return open.map(transaction => {
      const { partition, startOffset, transactionalId: id, state } = transaction
      const subject = `${mirror.mirrorTopic}-${partition}`
      const text = `A transaction${id ? ` of "${id}"` : ''} is open since offset ${startOffset}`
      if (!stuck.includes(transaction)) return finding('INFO', subject, `${text}.`)
      const remedy = 'End it in its producer, or abort it with kafka-transactions.'
      if (state !== undefined && !/^(Ongoing|Prepare)/.test(state))
        return finding('FAILED', subject, `${text}. It hangs, because its coordinator reports ${state}. ${remedy}`)
      const ms = idleMs(transaction)
      return ms > Math.min(timeoutMs, TRANSACTION_MS_MAX)
        ? finding(
            'FAILED',
            subject,
            `${text}, and idle for ${Math.round(ms / 1000)} s. The cutover would time out. ${remedy}`,
          )
        : finding(
            'WARNING',
            subject,
            `${text}, and did not end within ${WATCH_MS / 1000} s. The cutover waits for it. ${remedy}`,
          )
    })
  })
  return (await Promise.all(byTopic)).flat()
}

/** The oldest of each partition. Offsets reveal it on every Kafka version, and DescribeProducers adds its producer. */
async function openTransactions(
  { source, signal }: CutoverLink,
  { sourceTopic, startOffsets }: MirrorRecord,
): Promise<OpenTransaction[]> {
  const all = [...startOffsets.keys()]
  const ends = await source.listOffsets(sourceTopic, all, { spec: 'latest', isolation: 'read_uncommitted', signal })
  const stable = await source.listOffsets(sourceTopic, all, { spec: 'latest', isolation: 'read_committed', signal })
  const open = all.filter(partition => (stable.get(partition) ?? 0) < (ends.get(partition) ?? 0))
  const described = open.length > 0 ? (await source.openTransactions(sourceTopic, open, signal)).transactions : []
  return open.map(partition => {
    const startOffset = stable.get(partition) ?? 0
    return (
      described.find(each => each.partition === partition && each.startOffset === startOffset) ?? {
        partition,
        startOffset,
      }
    )
  })
}

/** Returns as soon as all have ended. */
async function stillOpen(
  { source, clock, signal }: CutoverLink,
  { sourceTopic }: MirrorRecord,
  transactions: readonly OpenTransaction[],
): Promise<readonly OpenTransaction[]> {
  const untilMs = clock.monotonicMs() + WATCH_MS
  let open = transactions
  while (open.length > 0 && clock.monotonicMs() < untilMs) {
    await sleep(clock, SAMPLE_MS, signal)
    signal.throwIfAborted()
    const partitions = open.map(({ partition }) => partition)
    const stable = await source.listOffsets(sourceTopic, partitions, {
      spec: 'latest',
      isolation: 'read_committed',
      signal,
    })
    open = open.filter(({ partition, startOffset }) => stable.get(partition) === startOffset)
  }
  return open
}
