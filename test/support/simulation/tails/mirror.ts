/** One mirror partition. It does the link engine's part at the node that leads, and remembers what it has appended. */

import { MirrorReclaim } from '../../../../src/adapters/destination/joined/mirror-reclaim.ts'
import { LocalMirrorLog } from '../../../../src/adapters/destination/mirror-log.ts'
import type { Partition } from '../../../../src/broker/replica/partition.ts'
import { PartitionUnavailable } from '../../../../src/broker/replica/partition-unavailable.ts'
import type { Replica } from '../../../../src/broker/replica/replica.ts'
import { ByteBudget } from '../../../../src/core/async/byte-budget.ts'
import { messageOf } from '../../../../src/core/errors.ts'
import { evidenceToTruncate } from '../../../../src/core/vocabulary/lost-range.ts'
import { MirrorLogConflict } from '../../../../src/link/ports/index.ts'
import { NODES, type Site } from './site.ts'
import { BATCH_BYTES_MAX, type Batch, historyOf, outcomesOf, SourcePartition } from './source-partition.ts'

const POLL_MS = 250

export class Mirror {
  readonly index: number
  readonly source: SourcePartition
  readonly isQuiet: boolean
  /** Why the last attempt has failed. */
  problem: string | undefined
  readonly #site: Site
  /** The last batch that was given to the leader of each epoch. */
  readonly #lastByEpoch = new Map<number, Batch>()
  /** The first batch that each truncation has removed. */
  readonly #firstTruncated = new Set<Batch>()
  readonly #reclaim: MirrorReclaim
  /** The last batch that a leader's high watermark has passed. */
  #committed: Batch | undefined
  #deletableOffset = 0

  constructor(site: Site, index: number) {
    this.#site = site
    this.index = index
    this.isQuiet = index === 0 && site.has('quietPartition')
    const shape = { hasTransactions: site.has('transactions'), valueBytesMax: this.isQuiet ? 10 : 200 }
    this.source = new SourcePartition(site.random, shape)
    const unexpected = async (_: unknown, { reason }: { readonly reason: string }): Promise<void> =>
      site.demand(false, () => `partition ${index} reports: ${reason}`)
    this.#reclaim = new MirrorReclaim({
      leadershipOf: () => ({ kind: 'mirror', ledEpochs: new Set(this.#lastByEpoch.keys()) }),
      catchUp: async () => {},
      writtenByOthers: unexpected,
      onMarkersTruncated: unexpected,
      onRecordsLost: unexpected,
      exports: { pathOf: () => '', write: () => unexpected(undefined, { reason: 'an export' }) },
      clock: { nowMs: () => 0 },
      bumpEpoch: () => this.#beginEpoch(),
      endEpoch: () => this.#beginEpoch(),
    })
  }

  /** What the replica must have up to its log end, including the batches below its log start offset. */
  batchesOf({ log }: Replica): Batch[] {
    const { logStartOffset, logEndOffset } = log
    const epoch = logStartOffset === logEndOffset ? undefined : log.epochAt(logEndOffset - 1)
    const all = epoch === undefined ? this.#historyUpTo(logEndOffset) : historyOf(this.#lastByEpoch.get(epoch))
    return all.filter(({ lastOffset }) => lastOffset < logEndOffset)
  }

  /**
   * For a log that retention has emptied, perhaps of batches that the source has replaced. It has no epochs, also if a
   * crash has moved its start offset back.
   */
  #historyUpTo(endOffset: number): readonly Batch[] {
    const newestFirst = [...this.#lastByEpoch.values()].reverse().map(historyOf)
    return newestFirst.find(all => all.some(({ lastOffset }) => lastOffset === endOffset - 1)) ?? this.source.batches
  }

  /** True if the batch's transaction has ended like this in any leader epoch, also before a truncation. */
  hasEverEnded(batch: Batch, outcome: 'commit' | 'abort'): boolean {
    return this.#lastByEpoch.values().some(last => outcomesOf(historyOf(last)).get(batch) === outcome)
  }

  /** The highest log start offset that the source or the mirror's own retention has allowed so far. */
  get deletableOffset(): number {
    const { retentionMs, retentionBytes } = this.#site.retention
    const oldestMs = retentionMs < 0 ? Number.NEGATIVE_INFINITY : this.#site.time.nowMs() - retentionMs
    this.#deletableOffset = Math.max(this.#deletableOffset, this.source.logStartOffset)
    for (const last of retentionMs < 0 && retentionBytes < 0 ? [] : this.#lastByEpoch.values()) {
      const batches = historyOf(last)
      let leftBytes = batches.reduce((sum, { bytes }) => sum + bytes.length, 0)
      const kept = batches.flatMap(({ baseOffset, bytes, timestamps }) => {
        leftBytes -= bytes.length
        if (retentionBytes >= 0 && leftBytes >= retentionBytes) return []
        return timestamps.flatMap((timestamp, delta) => (timestamp >= oldestMs ? baseOffset + delta : []))
      })
      const first = kept.find(offset => offset >= this.#deletableOffset) ?? last.lastOffset + 1
      this.#deletableOffset = Math.max(this.#deletableOffset, first)
    }
    return this.#deletableOffset
  }

  async run(): Promise<void> {
    const site = this.#site
    while (!site.isOver) {
      const leader = site.leadingNode(this.index)
      try {
        if (leader) await this.#follow(leader)
        else await this.#electNode()
      } catch (error) {
        const isExpected = error instanceof MirrorLogConflict || error instanceof PartitionUnavailable
        site.demand(isExpected || leader?.unavailable !== undefined, () => `partition ${this.index}: ${error}`)
        this.#noteProblem(messageOf(error))
      }
      await site.pass(POLL_MS)
    }
  }

  async #electNode(): Promise<void> {
    const { cluster } = this.#site
    const { leader, isr } = cluster.assignment(this.index)
    const node = isr.find(id => NODES.includes(id) && cluster.running.includes(id))
    if (node === undefined || NODES.includes(leader)) return
    this.#site.note(`node ${node} takes partition ${this.index} from broker ${leader}`)
    await cluster.elect(node, this.index)
  }

  async #beginEpoch(): Promise<void> {
    const site = this.#site
    const leader = site.leadingNode(this.index)
    if (!leader) throw new MirrorLogConflict('the leader has changed')
    const { leaderEpoch, assignment } = leader
    await site.cluster.elect(assignment.leader, this.index)
    while (leader.leaderEpoch === leaderEpoch && !leader.unavailable) await site.pass(POLL_MS)
    if (site.leadingNode(this.index) !== leader) throw new MirrorLogConflict('the leader has changed')
  }

  /** Returns when the leader or its epoch has changed, or the log was truncated. */
  async #follow(leader: Partition): Promise<void> {
    const site = this.#site
    const replicas = site.cluster.replicas(leader.assignment.leader)
    if (!replicas) return
    const log = new LocalMirrorLog(leader, replicas, { reclaim: this.#reclaim, diskSlots: new ByteBudget(1) })
    const { leaderEpoch } = leader
    const leads = () => site.leadingNode(this.index) === leader && leader.leaderEpoch === leaderEpoch && !site.isOver
    if (await this.#reclaimLog(leader, log)) return
    const last = await log.lastBatch()
    if (!leads()) return
    this.#checkResumption(leader, last?.crc)
    for (; leads(); await site.pass(POLL_MS)) {
      if ((await this.#reclaimLog(leader, log)) || !leads()) return
      const batches = this.batchesOf(leader)
      this.#checkCommitted(leader, batches)
      const replaced = batches.find((batch, index) => batch !== this.source.batches[index])
      if (replaced) return await this.#truncate(log, replaced)
      const sourceLogStart = this.source.logStartOffset
      if (sourceLogStart > leader.log.logStartOffset)
        await log.raiseLogStart(sourceLogStart, { reason: 'source_log_start', sourceLogStart })
      for (let count = batches.length; leads() && this.source.batches[count]?.previous === batches.at(-1);) {
        const next = this.#fetch(count)
        if (next.length === 0) break
        await this.#append(log, next)
        count = batches.push(...next)
      }
      this.problem = undefined
    }
  }

  /** Resolves to true if the log had to go back to the Kafka brokers. */
  async #reclaimLog(leader: Partition, log: LocalMirrorLog): Promise<boolean> {
    const site = this.#site
    await log.reclaim()
    const { lostRange } = log.state()
    if (!lostRange) return false
    // A node can be elected before it has followed a truncation that the brokers have.
    const firstLost = this.batchesOf(leader).find(({ lastOffset }) => lastOffset >= lostRange.from)
    site.demand(
      site.hasHadPowerCut || (firstLost !== undefined && this.#firstTruncated.has(firstLost)),
      () => `partition ${this.index} reports a loss, although a broker has kept its data`,
    )
    site.note(`partition ${this.index} goes back to its brokers: ${JSON.stringify(lostRange)}`)
    await log.truncate(lostRange.from, evidenceToTruncate(lostRange))
    site.count('returns to the brokers')
    return true
  }

  #fetch(from: number): Batch[] {
    let bytes = 0
    return this.source.batches.slice(from, from + 1 + this.#site.below(16)).filter(batch => {
      bytes += batch.bytes.length
      return bytes <= BATCH_BYTES_MAX
    })
  }

  async #append(log: LocalMirrorLog, batches: readonly Batch[]): Promise<void> {
    const { logEndOffset: expectedEndOffset, leaderEpoch } = log.state()
    for (const batch of batches) this.#lastByEpoch.set(leaderEpoch, batch)
    const result = await log.append(Buffer.concat(batches.map(({ bytes }) => bytes)), {
      expectedEndOffset,
      leaderEpoch,
    })
    if (result.kind === 'appended') return
    if (result.reason.includes('lockstep.log.local.max.bytes')) this.#site.count('appends refused at the limit')
    throw new MirrorLogConflict(result.reason)
  }

  /** An offset inside the batch must remove all of it, and the offset gap before it. */
  async #truncate(log: LocalMirrorLog, batch: Batch): Promise<void> {
    const site = this.#site
    const { baseOffset, lastOffset, previous } = batch
    const { logStartOffset } = log.state()
    const isWhole =
      baseOffset <= logStartOffset || site.retention.retentionMs >= 0 || site.retention.retentionBytes >= 0
    const offset = isWhole ? baseOffset : baseOffset + site.below(lastOffset - baseOffset + 1)
    const isDropped = offset < (site.leadingNode(this.index)?.log.tail.startOffset ?? 0)
    site.note(`partition ${this.index} is truncated to ${offset}`)
    const truncated = await log.truncate(offset, {
      reason: 'source_divergence',
      sharedEnd: offset,
      policy: 'truncate',
    })
    this.#firstTruncated.add(batch)
    const expected = Math.min(baseOffset, Math.max((previous?.lastOffset ?? -1) + 1, truncated.logStartOffset))
    site.demand(
      truncated.logEndOffset === expected,
      () => `a truncation to ${offset} ends at ${truncated.logEndOffset}, not ${expected}`,
    )
    site.count(isDropped ? 'truncations below the tail' : 'truncations in the tail')
  }

  /** The engine compares the last batch with the source, and a stop aborts the open transactions. */
  #checkResumption(leader: Partition, lastCrc: number | undefined): void {
    const site = this.#site
    const { log, name } = leader
    const batches = this.batchesOf(leader).filter(({ lastOffset }) => lastOffset >= log.logStartOffset)
    const last = batches.at(-1)
    site.demand(!last || last.crc === lastCrc, () => `the last batch of ${name} is not that at ${last?.baseOffset}`)
    const open = [...outcomesOf(this.batchesOf(leader))].flatMap(([batch, outcome]) =>
      outcome === 'open' ? batch : [],
    )
    const known = log.openTransactions()
    for (const { producerId, firstOffset } of known)
      site.demand(
        open.some(batch => batch.producerId === producerId && batch.baseOffset === firstOffset),
        () => `${name} has an open transaction of producer ${producerId} from ${firstOffset} on, unlike the source`,
      )
    // The node has its producers from a broker, where retention may have deleted more than the node knows.
    const deletedEnd = Math.max(
      ...site.brokers.map(id => site.cluster.replica(id, this.index)?.log.logStartOffset ?? 0),
    )
    const isKept = (batch: Batch) => batches.includes(batch) && batch.lastOffset >= deletedEnd
    for (const { producerId, baseOffset } of open.filter(isKept))
      site.demand(
        known.some(each => each.producerId === producerId && each.firstOffset <= baseOffset),
        () => `${name} does not know the open transaction of producer ${producerId} at offset ${baseOffset}`,
      )
    if (known.some(({ firstOffset }) => firstOffset < log.tail.startOffset)) site.count('transactions below the tail')
  }

  #checkCommitted({ name, highWatermark }: Partition, batches: readonly Batch[]): void {
    const site = this.#site
    const needed = historyOf(this.#committed).findLast((batch, index) => batch === this.source.batches[index])
    const isKept = !needed || batches.includes(needed) || site.hasHadPowerCut
    site.demand(isKept, () => `${name} has lost the committed batch at offset ${needed?.baseOffset}`)
    const committed = batches.findLast(({ lastOffset }) => lastOffset < highWatermark)
    this.#committed = (committed?.lastOffset ?? -1) > (needed?.lastOffset ?? -1) ? committed : needed
  }

  #noteProblem(problem: string): void {
    if (problem !== this.problem) this.#site.note(`partition ${this.index} waits: ${problem}`)
    this.problem = problem
  }
}
