/** Finds where a follower that is far behind continues, instead of fetching records that it would drop again. */
import { searchByTime } from '../../../kafka/client/time-search.ts'
import { batchesIn, completeBytes } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { EpochEntry } from '../../log/leader-epochs.ts'
import type { TailStart } from '../../log/truncate-log.ts'
import type { TailedReplica, TailPeers } from './tailed-replica.ts'

export interface LeaderEnd {
  readonly logStartOffset: number
  readonly highWatermark: number
}

/**
 * The default `delivery.timeout.ms`. A forwarded producer can retry its batches for that long, and only the batches
 * themselves let this node recognize them after a promote.
 */
const RETRIED_MS = 120_000
const SEARCHED_BYTES = 1024 * 1024

/** Undefined if there is nothing to skip. Rejects if the leader does not respond, or is in another epoch. */
export async function findTailStart(
  replica: TailedReplica,
  { logStartOffset, highWatermark }: LeaderEnd,
  { client, kindOf, nowMs }: Pick<TailPeers, 'client' | 'kindOf'> & { readonly nowMs: number },
): Promise<TailStart | undefined> {
  const { topic, index: partition, log } = replica
  const { leader, leaderEpoch } = replica.assignment
  const of = { topic, partition, leaderEpoch }
  let offset = highWatermark
  if (kindOf(topic) === 'forwarding-mirror') {
    const read = async (from: number, maxBytes = SEARCHED_BYTES): Promise<Buffer> => {
      const { records } = await client.fetch(leader, { ...of, offset: from, maxBytes, servedBy: 'leader' })
      if (records.length === 0) throw new Error(`the leader has returned no records at offset ${from}`)
      return records.subarray(0, completeBytes(records))
    }
    const list = (timestamp: bigint) => client.findRecord(leader, { ...of, timestamp })
    const range = async () => ({ startOffset: logStartOffset, endOffset: highWatermark })
    const recent = await searchByTime({ list, range, read }, BigInt(Math.max(0, Math.floor(nowMs - RETRIED_MS))))
    if (recent.kind === 'unknown') throw new Error(recent.reason)
    if (recent.kind === 'found') {
      const [batch] = batchesIn(await read(recent.offset, 1))
      offset = Math.min(offset, batch?.baseOffset ?? -1)
    }
  }
  if (offset <= Math.max(logStartOffset, log.logEndOffset)) return undefined
  // Each response gives the start of one epoch, and names the epoch before it.
  const epochs: EpochEntry[] = []
  for (let epoch = leaderEpoch; (epochs.at(-1)?.startOffset ?? Infinity) > logStartOffset;) {
    const before = epoch === 0 ? undefined : await client.endOfEpoch(leader, { ...of, epoch: epoch - 1 })
    if (before && before.endOffset < 0) throw new Error(`the leader does not know where epoch ${epoch} begins`)
    const startOffset = Math.max(logStartOffset, before?.endOffset ?? 0)
    // Below its first epoch, a leader repeats that epoch's start.
    if (startOffset === epochs.at(-1)?.startOffset) break
    epochs.push({ epoch, startOffset })
    epoch = before?.epoch ?? 0
  }
  return epochs.some(({ startOffset }) => startOffset < offset)
    ? { logStartOffset, offset, epochs: epochs.reverse() }
    : undefined
}
