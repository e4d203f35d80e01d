/**
 * One source partition of the simulation: its log, its leader epochs, and every history that it ever had. Driven by the
 * random actions.
 */
import type { Clock } from '../../../src/core/async/clock.ts'
import type { Random } from '../../../src/core/async/random.ts'
import { readBatchHeader } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../src/kafka/protocol/batches/control-batch.ts'
import { restampBatch } from '../../../src/kafka/protocol/batches/restamp-batch.ts'
import { openTransactionsOf, type StoredBatch } from './consumer-view.ts'
import { cleaned } from './source-cleaner.ts'

/** Everything between two unclean elections, what retention deleted included. */
export interface History {
  readonly batches: StoredBatch[]
  /** The largest log start of that time. */
  deletedBelow: number
}

export interface NewBatch {
  readonly count: number
  /** Offsets left out before it, as compaction does. */
  readonly gap: number
  readonly kind: 'plain' | 'idempotent' | 'transactional' | 'abort' | 'commit'
  /** Makes the content unique. */
  readonly serial: number
  /** By default, one of a few. */
  readonly producerId?: bigint
}

export interface Sample {
  readonly fromMs: number
  readonly highWatermark: number
  readonly lastStable: number
  /** The end of those readable batches that later unclean elections have kept. */
  keptEnd: number
}

export interface Compaction {
  readonly deleteRetentionMs: number
  readonly clock: Clock
  /** Draws keys and tombstones. */
  readonly random: Random
}

/** The first of two. */
const transactionalProducer = 700n
/** Of a compacted partition. */
const keys = 12
/** How long a new leader may lag behind in what it knows to be committed. */
const electionMs = 3000

export class SourceLog {
  logStartOffset = 0
  logEndOffset = 0
  /** What consumers may read; behind the log end for a while after appends and elections. */
  highWatermark = 0
  leaderEpoch = 0
  /** A fetch response was damaged on its way. */
  wasDamaged = false
  /** The lowest offset at which an unclean election has truncated the log. */
  truncatedAt = Number.POSITIVE_INFINITY
  /** High watermark before the last election, and when that was. */
  #committed = 0
  #electedMs = 0
  #cleanedBelow = 0
  /** As in Kafka's leader-epoch cache: cut at both ends with the log. */
  #epochs: { readonly epoch: number; startOffset: number }[] = [{ epoch: 0, startOffset: 0 }]
  /** Since the creation; the last one is the present. */
  readonly histories: History[] = [{ batches: [], deletedBelow: 0 }]
  /** What could be read from when on; the last one holds now. */
  readonly samples: Sample[] = [{ fromMs: 0, highWatermark: 0, lastStable: 0, keptEnd: 0 }]
  readonly compaction: Compaction | undefined
  #cleaned: StoredBatch[] | undefined
  #stable = { highWatermark: 0, leaderEpoch: 0, offset: 0 }

  constructor(compaction: Compaction | undefined) {
    this.compaction = compaction
  }

  /** The present history, as it was written. */
  get batches(): readonly StoredBatch[] {
    return this.histories.at(-1)?.batches ?? []
  }

  /** The largest log start that there ever was. */
  get highestLogStart(): number {
    return Math.max(...this.histories.map(({ deletedBelow }) => deletedBelow))
  }

  /** What the cleaner has left of the present history. */
  get stored(): readonly StoredBatch[] {
    return this.#cleaned ?? this.batches
  }

  /** True if retention or the cleaner has removed anything. */
  get hasRemoved(): boolean {
    return this.highestLogStart > 0 || this.#cleaned !== undefined
  }

  /** Where the first open transaction begins, or the high watermark. */
  get lastStableOffset(): number {
    const { highWatermark, leaderEpoch } = this
    if (this.#stable.highWatermark !== highWatermark || this.#stable.leaderEpoch !== leaderEpoch) {
      const [open] = openTransactionsOf(this.batches.filter(({ header }) => header.lastOffset < highWatermark))
      this.#stable = { highWatermark, leaderEpoch, offset: open?.firstOffset ?? highWatermark }
    }
    return this.#stable.offset
  }

  /** True if a copy has a batch below `end` that an unclean election has replaced, where the log can still show that. */
  hasReplaced(copy: readonly Pick<StoredBatch, 'header'>[], end: number): boolean {
    if (this.histories.length === 1) return false
    const key = ({ header }: Pick<StoredBatch, 'header'>) => `${header.baseOffset} ${header.crc}`
    const present = new Set(this.batches.map(key))
    const lost = new Set(this.histories.flatMap(({ batches }) => batches.map(key)).filter(each => !present.has(each)))
    const start = this.highestLogStart
    return copy.some(batch => batch.header.baseOffset >= start && batch.header.baseOffset < end && lost.has(key(batch)))
  }

  sample(nowMs: number): void {
    const { highWatermark, lastStableOffset: lastStable } = this
    const last = this.samples.at(-1)
    if (last?.highWatermark === highWatermark && last.keptEnd === highWatermark && last.lastStable === lastStable)
      return
    this.samples.push({ fromMs: nowMs, highWatermark, lastStable, keptEnd: highWatermark })
  }

  /** What could be read at the moments since `sinceMs`. */
  samplesSince(sinceMs: number): readonly Sample[] {
    return this.samples.slice(
      Math.max(
        0,
        this.samples.findLastIndex(({ fromMs }) => fromMs < sinceMs),
      ),
    )
  }

  /** A marker ends the oldest open transaction, if there is one. */
  append({ count, gap, kind, serial, producerId: id }: NewBatch): void {
    const { compaction, leaderEpoch } = this
    const baseOffset = this.logEndOffset + gap
    // The serial number makes the markers of different histories differ.
    const timestamp = BigInt(compaction?.clock.nowMs() ?? serial)
    if (kind === 'abort' || kind === 'commit') {
      const producerId = openTransactionsOf(this.batches)[0]?.producerId ?? transactionalProducer
      const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 0, timestamp, leaderEpoch }
      this.#store(buildEndMarker({ ...marker, type: kind, offset: baseOffset }))
      return
    }
    const transactional = kind === 'transactional'
    const producerId = id ?? (transactional ? transactionalProducer + BigInt(serial % 2) : BigInt(serial % 5))
    const producer = kind === 'plain' ? {} : { producerId, producerEpoch: 0, baseSequence: 0, transactional }
    const records = Array.from({ length: count }, (_, offsetDelta) => ({
      offsetDelta,
      timestamp,
      key: compaction ? Buffer.from(`key-${Math.floor(compaction.random() * keys)}`) : null,
      value: compaction && compaction.random() < 0.3 ? null : Buffer.from(`value ${serial}.${offsetDelta}`),
    }))
    this.#store(buildBatch({ baseOffset, leaderEpoch, ...producer, records }))
  }

  /** Appends a client's batch and replicates it, unless it is a retry. Returns its offset. */
  produce(bytes: Buffer): number {
    const { producerId, baseSequence } = readBatchHeader(bytes, 0)
    const last =
      producerId < 0n ? undefined : this.batches.findLast(({ header }) => header.producerId === producerId)?.header
    const baseOffset = last?.baseSequence === baseSequence ? last.baseOffset : this.logEndOffset
    if (baseOffset === this.logEndOffset) {
      restampBatch(bytes, 0, { baseOffset, leaderEpoch: this.leaderEpoch })
      this.#store(bytes)
    }
    this.settleHighWatermark()
    return baseOffset
  }

  #store(bytes: Buffer): void {
    const batch = { header: readBatchHeader(bytes, 0), bytes }
    this.histories.at(-1)?.batches.push(batch)
    this.#cleaned?.push(batch)
    this.logEndOffset = batch.header.lastOffset + 1
  }

  /** One pass of the cleaner, which leaves out the active segment. Here that is the last batch. */
  clean(): void {
    const { compaction, lastStableOffset, logStartOffset } = this
    const firstUncleanableOffset = this.batches.findLast(one => one.header.baseOffset <= lastStableOffset)?.header
      .baseOffset
    if (!compaction || firstUncleanableOffset === undefined) return
    const retained = this.stored.filter(({ header }) => header.lastOffset >= logStartOffset)
    this.#cleanedBelow = Math.max(this.#cleanedBelow, firstUncleanableOffset)
    this.#cleaned = cleaned(retained, { ...compaction, firstUncleanableOffset, nowMs: compaction.clock.nowMs() })
  }

  /** A clean election: nothing is lost, but the new leader may not know yet how far it may be read. */
  elect(behind: number, nowMs: number): void {
    this.#committed = this.highWatermark
    this.#electedMs = nowMs
    this.leaderEpoch++
    this.#epochs.push({ epoch: this.leaderEpoch, startOffset: this.logEndOffset })
    const known = this.batches.findLast(({ header }) => header.lastOffset < this.highWatermark - behind)
    // The model has one log for all replicas, and no replica cleans beyond its own high watermark.
    this.highWatermark = Math.max(this.logStartOffset, this.#cleanedBelow, (known?.header.lastOffset ?? -1) + 1)
  }

  /** An unclean election: what reaches beyond `offset` is gone, and another history begins. */
  truncateTo(offset: number): void {
    this.#committed = 0
    this.truncatedAt = Math.min(this.truncatedAt, offset)
    const kept = this.batches.filter(batch => batch.header.lastOffset < offset)
    const keptEnd = (kept.at(-1)?.header.lastOffset ?? -1) + 1
    for (const sample of this.samples) sample.keptEnd = Math.min(sample.keptEnd, keptEnd)
    this.logEndOffset = Math.max(offset, keptEnd)
    this.highWatermark = Math.min(this.highWatermark, this.logEndOffset)
    this.logStartOffset = Math.min(this.logStartOffset, this.logEndOffset)
    this.histories.push({ batches: [...kept], deletedBelow: this.logStartOffset })
    this.#epochs = this.#epochs.filter(({ startOffset }) => startOffset < this.logEndOffset)
    this.leaderEpoch++
    this.#epochs.push({ epoch: this.leaderEpoch, startOffset: this.logEndOffset })
  }

  /** Retention, or DeleteRecords. */
  raiseLogStart(offset: number): void {
    this.logStartOffset = Math.max(this.logStartOffset, Math.min(offset, this.highWatermark))
    const present = this.histories.at(-1)
    if (present) present.deletedBelow = this.logStartOffset
    const covering = this.#epochs.findLastIndex(({ startOffset }) => startOffset <= this.logStartOffset)
    if (covering < 0) return
    const [first, ...rest] = this.#epochs.slice(covering)
    if (first) this.#epochs = [{ ...first, startOffset: this.logStartOffset }, ...rest]
  }

  /** A new leader then refuses to report its latest offset, which would have moved back (KIP-207). */
  get lacksHighWatermark(): boolean {
    return this.highWatermark < this.#committed
  }

  /** Followers catch up soon after an election. Returns true if that has raised the high watermark. */
  settleAfterElection(nowMs: number): boolean {
    if (nowMs - this.#electedMs < electionMs || this.highWatermark >= this.#committed) return false
    this.highWatermark = this.#committed
    return true
  }

  settleHighWatermark(): void {
    this.highWatermark = this.logEndOffset
  }

  /** Kafka's answer to OffsetForLeaderEpoch. */
  endOfEpoch(requested: number): { epoch: number; endOffset: number } {
    const unknown = { epoch: -1, endOffset: -1 }
    const latest = this.#epochs.at(-1)
    const first = this.#epochs[0]
    if (!latest || !first || requested > latest.epoch) return unknown
    if (requested === latest.epoch) return { epoch: requested, endOffset: this.logEndOffset }
    const higher = this.#epochs.find(({ epoch }) => epoch > requested)
    if (!higher) return unknown
    if (requested < first.epoch) return { epoch: requested, endOffset: first.startOffset }
    const floor = this.#epochs.findLast(({ epoch }) => epoch <= requested)
    return { epoch: floor?.epoch ?? -1, endOffset: higher.startOffset }
  }

  /** At most `count` batches from `offset` on, below the high watermark. */
  read(offset: number, count: number): Buffer {
    const found: Buffer[] = []
    for (const { header, bytes } of this.stored) {
      if (header.lastOffset < Math.max(offset, this.logStartOffset)) continue
      if (header.lastOffset >= this.highWatermark || found.length === count) break
      found.push(bytes)
    }
    return Buffer.concat(found)
  }
}
