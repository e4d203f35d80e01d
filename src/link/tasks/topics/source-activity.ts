/**
 * Finds out whether producers still write to a source topic, so that a promote or a cutover can wait for them. The
 * evidence is the growth of the source's high watermarks. Record timestamps only cover the time before the first sample,
 * because producers can set them freely. Forwarded writes do not count, because a promote holds them.
 */

import type { Clock } from '../../../core/async/clock.ts'
import { scanPeriodMs } from '../../../core/async/scan-period.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { UNCONFIRMED_MS_MAX } from '../../mirror/partition/lag-clock.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { BlockPhase } from '../../state/records/cutover-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { HISTORY_MS, paceOf, withoutSilence } from './write-pace.ts'

const SAMPLE_MS = 2000
/** A longer period only loosens the bound on the age of the last write. */
export const activityPeriodMs = (mirrors: number): number => scanPeriodMs(SAMPLE_MS, mirrors)

/** A write is recent for this long. */
const RECENT_MS = 60_000
/** While the source responds, requests and samples confirm it this often. A longer gap may hide an outage. */
const CONFIRMED_MS = { request: 1000, sample: SAMPLE_MS + 500 }
/** The search by timestamp halves this time before the last write, until it has dated each write within a slot. */
const RECALL_MS = 128_000
const SLOT_MS = 4000
/** A fetcher can know an older high watermark than a request. After this time, a lower one means a truncation. */
const STALE_END_MS = 10_000
/** A producer may exit on the error of a write block. It has this long to return once the block is lifted. */
const RESTART_MS = 30_000

type Source = Pick<SourceCluster, 'listOffsets'>

interface Facts {
  /** The time for which the source topic is known to have received only forwarded writes. */
  directQuietMsOf(mirror: MirrorRecord): number | undefined
  blockOf(mirror: MirrorRecord): BlockPhase | undefined
}

/** What the last fetch response of a partition has shown. Its time is from the leader's clock, so only a change counts. */
export interface FetchedEnd {
  readonly highWatermark: number
  readonly timeMs: number | null
}

/** What the caller has just read at the source. */
export interface SourceEnds {
  readonly highWatermarks: ReadonlyMap<number, number>
  readonly hasOpenTransaction?: boolean
}

/** Times are monotonic, and an end is the sum of the source's high watermarks. */
interface Observation {
  readonly first: { readonly end: number; readonly atMs: number }
  end: number
  lastSampleMs: number
  directQuietMs: number | undefined
  /** When the last request found an open transaction. Undefined if it found none. */
  openAtMs: number | undefined
  /** When writes were noticed, ascending. */
  writesMs: number[]
  /** The last write came after this time. Undefined if none is known. */
  writtenAfterMs: number | undefined
  /** Silence counts from the last write, but not before this time. Each period that the node has not observed raises it. */
  quietFromMs: number
  isRecalled: boolean
  /** When the source last responded for every partition, and the times of those fetch responses. */
  confirmedMs: number
  responseTimes: readonly FetchedEnd['timeMs'][]
  /** The source has not responded since `confirmedMs`. */
  isCutOff: boolean
  /** The wall time of the last lifted write block that `writesMs` accounts for. */
  liftedMs: number | undefined
  /** Until then, the producers that this block has stopped may restart. */
  restartsUntilMs: number
}

export class SourceActivity {
  readonly #clock: Clock
  readonly #facts: Facts
  readonly #observations = new Map<Uuid, Observation>()

  constructor(clock: Clock, facts: Facts) {
    this.#clock = clock
    this.#facts = facts
  }

  /** Samples what the fetchers know, without a request. A mirror that is left out starts over. */
  sample(mirrors: readonly MirrorRecord[], endsOf: (mirror: MirrorRecord) => (FetchedEnd | undefined)[]): void {
    const followed = new Set(mirrors.map(({ topicId }) => topicId))
    for (const topicId of this.#observations.keys()) if (!followed.has(topicId)) this.#observations.delete(topicId)
    for (const mirror of mirrors) {
      const ends = endsOf(mirror)
      const isKnown = ends.every(end => end !== undefined)
      const seen = this.#observations.get(mirror.topicId)
      const isNew = isKnown && ends.every(({ timeMs }, partition) => timeMs !== seen?.responseTimes[partition])
      if (seen && isNew) this.#confirm(seen, CONFIRMED_MS.sample)
      else if (seen) seen.isCutOff = this.#clock.monotonicMs() - seen.confirmedMs > UNCONFIRMED_MS_MAX
      if (!isKnown || seen?.isCutOff) continue
      const observed = this.#observe(mirror, sum(ends.map(({ highWatermark }) => highWatermark)))
      if (isNew) observed.responseTimes = ends.map(({ timeMs }) => timeMs)
    }
  }

  /** An upper bound on the age of the last write, or undefined if there was no recent one. Rejects with SourceError. */
  async lastWriteAgeMs(mirror: MirrorRecord, source: Source, ends: SourceEnds): Promise<number | undefined> {
    const { writtenAfterMs = Number.NEGATIVE_INFINITY, lastSampleMs } = await this.#update(mirror, source, ends)
    const ageMs = Math.ceil(lastSampleMs - writtenAfterMs)
    return ageMs > RECENT_MS ? undefined : ageMs
  }

  /**
   * Says why a recent producer may still be writing to the source topic. Resolves to undefined once the topic has been
   * quiet for clearly longer than it has recently paused. Without `ends`, it reads them. Rejects with SourceError.
   */
  async recentProducer(mirror: MirrorRecord, source: Source, ends?: SourceEnds): Promise<string | undefined> {
    const current = ends ?? { highWatermarks: await offsetsAt(source, mirror, 'latest') }
    const { writesMs, lastSampleMs, quietFromMs, restartsUntilMs } = await this.#update(mirror, source, current)
    const block = this.#facts.blockOf(mirror)?.kind
    if (block === 'lifting' || (block !== 'set' && lastSampleMs < restartsUntilMs))
      return (
        `a producer of source topic "${mirror.sourceTopic}" may restart after the write block, ` +
        `for ${secondsText(RESTART_MS)} from the end of its rollback`
      )
    const { pauseMs, silenceMs } = paceOf(writesMs)
    const lastMs = writesMs.at(-1)
    if (lastMs === undefined || lastSampleMs - Math.max(lastMs, quietFromMs) >= silenceMs) return undefined
    const pace = pauseMs > 0 ? `was written at intervals of up to ${secondsText(pauseMs)}` : 'has just been written'
    return (
      `a producer may still be writing to source topic "${mirror.sourceTopic}", ` +
      `which ${pace} and must stay quiet for ${secondsText(silenceMs)}`
    )
  }

  async #update(mirror: MirrorRecord, source: Source, ends: SourceEnds): Promise<Observation> {
    const known = this.#observations.get(mirror.topicId)
    if (known) this.#confirm(known, CONFIRMED_MS.request)
    const seen = this.#observe(mirror, sum(ends.highWatermarks.values()))
    const { openAtMs, lastSampleMs } = seen
    // The marker that ends a stopped producer's transaction would look like a write after a long pause.
    if (!ends.hasOpenTransaction && openAtMs !== undefined && lastSampleMs - openAtMs <= SAMPLE_MS)
      seen.writesMs = seen.writesMs.filter(ms => ms <= openAtMs)
    seen.openAtMs = ends.hasOpenTransaction ? lastSampleMs : undefined
    if (!seen.isRecalled && lastSampleMs - seen.first.atMs < RECALL_MS) await this.#recall(mirror, source, seen)
    return seen
  }

  /**
   * Adds the writes from before the first sample, which a new mirror or a new link coordinator has not seen. The source
   * may have been down since the last of them, so their age does not show that the producers have stopped.
   */
  async #recall(mirror: MirrorRecord, source: Source, seen: Observation): Promise<void> {
    const { first } = seen
    const wallOffsetMs = this.#clock.nowMs() - this.#clock.monotonicMs()
    const pointAt = async (atMs: number): Promise<Observation['first']> => {
      const found = await offsetsAt(source, mirror, { timestampMs: BigInt(Math.round(atMs + wallOffsetMs)) })
      return { atMs, end: Math.min(first.end, sum(found.values())) }
    }
    const slotsBetween = async (from: Observation['first'], to: Observation['first']): Promise<number[]> => {
      if (from.end >= to.end) return []
      if (Math.round(to.atMs - from.atMs) <= SLOT_MS) return [to.atMs]
      const middle = await pointAt((from.atMs + to.atMs) / 2)
      return (await Promise.all([slotsBetween(from, middle), slotsBetween(middle, to)])).flat()
    }
    let from = await pointAt(Math.min(mirror.createdTimeMs - wallOffsetMs, first.atMs) - RECALL_MS)
    let last = first
    const isWritten = from.end < first.end
    while (isWritten && last.atMs - from.atMs > SLOT_MS) {
      const middle = await pointAt((from.atMs + last.atMs) / 2)
      if (middle.end < first.end) from = middle
      else last = middle
    }
    const slots = isWritten ? await slotsBetween(await pointAt(last.atMs - RECALL_MS), last) : []
    if (seen.isRecalled) return
    seen.isRecalled = true
    // Producers keep their pace across that time. A single write has no pace yet, so its age may be the first pause.
    const unseenMs = slots.length > 1 ? first.atMs - last.atMs : 0
    seen.writesMs = [...slots.map(ms => ms + unseenMs), ...seen.writesMs]
    const lastMs = slots.at(-1)
    if (lastMs !== undefined) seen.writtenAfterMs ??= lastMs - SLOT_MS
  }

  /**
   * Producers that wrote until an outage of the source or the link keep their pace across it. A gap of any length counts
   * as a short silence, or a promote would never end beside a source that responds slowly.
   */
  #confirm(seen: Observation, expectedMs: number): void {
    const nowMs = this.#clock.monotonicMs()
    const quietFromMs = Math.max(seen.quietFromMs, seen.writesMs.at(-1) ?? seen.quietFromMs)
    const gapMs = nowMs - Math.max(seen.confirmedMs, quietFromMs)
    if (gapMs > expectedMs) seen.quietFromMs = quietFromMs + gapMs - CONFIRMED_MS.request
    const writesMs = seen.isCutOff && withoutSilence(seen.writesMs, seen.confirmedMs, nowMs)
    Object.assign(seen, { confirmedMs: nowMs, isCutOff: false }, writesMs && { writesMs, lastSampleMs: nowMs })
  }

  #skipLiftedBlock(mirror: MirrorRecord, seen: Observation): void {
    const block = this.#facts.blockOf(mirror)
    if (block?.kind !== 'lifted' || block.liftedMs === seen.liftedMs) return
    const wallOffsetMs = this.#clock.nowMs() - this.#clock.monotonicMs()
    const [fromMs, untilMs] = [block.setMs - wallOffsetMs, block.liftedMs - wallOffsetMs]
    const writesMs = withoutSilence(seen.writesMs, fromMs, untilMs)
    // A coordinator that has not seen the time before the block must assume that it stopped a producer.
    if (writesMs || fromMs < Math.max(seen.first.atMs, seen.restartsUntilMs))
      seen.restartsUntilMs = untilMs + RESTART_MS
    Object.assign(seen, { liftedMs: block.liftedMs }, writesMs && { writesMs })
  }

  #observe(mirror: MirrorRecord, end: number): Observation {
    const nowMs = this.#clock.monotonicMs()
    const directQuietMs = this.#facts.directQuietMsOf(mirror)
    let seen = this.#observations.get(mirror.topicId)
    // After a gap in the samples, growth says nothing about when the writes came.
    if (!seen || nowMs - seen.lastSampleMs >= RECENT_MS) {
      seen = firstObservation({ end, directQuietMs }, nowMs)
      this.#observations.set(mirror.topicId, seen)
      this.#skipLiftedBlock(mirror, seen)
      return seen
    }
    this.#skipLiftedBlock(mirror, seen)
    if (end < seen.end && nowMs - seen.lastSampleMs < STALE_END_MS) return seen
    if (isWrittenDirectly(seen, { end, directQuietMs })) {
      seen.writesMs = [...seen.writesMs.filter(ms => nowMs - ms <= HISTORY_MS), nowMs]
      seen.writtenAfterMs = seen.lastSampleMs
    }
    return Object.assign(seen, { end, directQuietMs, lastSampleMs: nowMs })
  }
}

type Sample = Pick<Observation, 'end' | 'directQuietMs'>

const firstObservation = (sample: Sample, nowMs: number): Observation => ({
  ...sample,
  first: { end: sample.end, atMs: nowMs },
  lastSampleMs: nowMs,
  openAtMs: undefined,
  writesMs: [],
  writtenAfterMs: undefined,
  quietFromMs: nowMs,
  isRecalled: false,
  confirmedMs: nowMs,
  responseTimes: [],
  isCutOff: false,
  liftedMs: undefined,
  restartsUntilMs: Number.NEGATIVE_INFINITY,
})

/** The mirror attributes a write only after it has fetched it, which can be later than the growth is seen. */
function isWrittenDirectly(before: Sample, { end, directQuietMs }: Sample): boolean {
  if (directQuietMs === undefined) return end > before.end
  return directQuietMs < (before.directQuietMs ?? 0) || (end > before.end && directQuietMs < SAMPLE_MS)
}

const offsetsAt = (
  source: Source,
  { sourceTopic, startOffsets }: MirrorRecord,
  spec: Parameters<Source['listOffsets']>[2]['spec'],
): Promise<ReadonlyMap<number, number>> =>
  source.listOffsets(sourceTopic, [...startOffsets.keys()], { spec, isolation: 'read_uncommitted' })

const sum = (offsets: Iterable<number>): number => [...offsets].reduce((total, offset) => total + offset, 0)

const secondsText = (ms: number): string => `${Math.ceil(ms / 1000)} s`
