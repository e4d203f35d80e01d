/**
 * Finds out whether producers still write to a source topic, so that a promote or a cutover can wait for them. The
 * evidence is the growth of the source's high watermarks. Record timestamps only cover the time before the first sample,
 * because producers can set them freely. Forwarded writes do not count, because a promote holds them.
 */

import type { Clock } from '../../../core/async/clock.ts'
import { scanPeriodMs } from '../../../core/async/scan-period.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { HISTORY_MS, paceOf } from './write-pace.ts'

const SAMPLE_MS = 2000
/** A longer period only loosens the bound on the age of the last write. */
export const activityPeriodMs = (mirrors: number): number => scanPeriodMs(SAMPLE_MS, mirrors)

/** A write is recent for this long. */
const RECENT_MS = 60_000
/** The search by timestamp halves this time before the first sample, until it has dated each write within a slot. */
const RECALL_MS = 128_000
const SLOT_MS = 4000
/** A fetcher can know an older high watermark than a request. After this time, a lower one means a truncation. */
const STALE_END_MS = 10_000

type Source = Pick<SourceCluster, 'listOffsets'>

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
  isRecalled: boolean
}

export class SourceActivity {
  readonly #clock: Clock
  readonly #directQuietMsOf: (mirror: MirrorRecord) => number | undefined
  readonly #observations = new Map<Uuid, Observation>()

  /** `directQuietMsOf` is the time for which the source topic is known to have received only forwarded writes. */
  constructor(clock: Clock, directQuietMsOf: (mirror: MirrorRecord) => number | undefined) {
    this.#clock = clock
    this.#directQuietMsOf = directQuietMsOf
  }

  /** Samples what the fetchers know, without a request. A mirror that is left out starts over. */
  sample(mirrors: readonly MirrorRecord[], highWatermarksOf: (mirror: MirrorRecord) => (number | undefined)[]): void {
    const followed = new Set(mirrors.map(({ topicId }) => topicId))
    for (const topicId of this.#observations.keys()) if (!followed.has(topicId)) this.#observations.delete(topicId)
    for (const mirror of mirrors) {
      const ends = highWatermarksOf(mirror)
      if (ends.every(end => end !== undefined)) this.#observe(mirror, sum(ends))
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
    const { writesMs, lastSampleMs } = await this.#update(mirror, source, current)
    const { pauseMs, silenceMs } = paceOf(writesMs)
    if (lastSampleMs - (writesMs.at(-1) ?? Number.NEGATIVE_INFINITY) >= silenceMs) return undefined
    const pace = pauseMs > 0 ? `was written at intervals of up to ${secondsText(pauseMs)}` : 'has just been written'
    return (
      `a producer may still be writing to source topic "${mirror.sourceTopic}", ` +
      `which ${pace} and must stay quiet for ${secondsText(silenceMs)}`
    )
  }

  async #update(mirror: MirrorRecord, source: Source, ends: SourceEnds): Promise<Observation> {
    const seen = this.#observe(mirror, sum(ends.highWatermarks.values()))
    const { openAtMs, lastSampleMs } = seen
    // The marker that ends a stopped producer's transaction would look like a write after a long pause.
    if (!ends.hasOpenTransaction && openAtMs !== undefined && lastSampleMs - openAtMs <= SAMPLE_MS)
      seen.writesMs = seen.writesMs.filter(ms => ms <= openAtMs)
    seen.openAtMs = ends.hasOpenTransaction ? lastSampleMs : undefined
    if (!seen.isRecalled && lastSampleMs - seen.first.atMs < RECALL_MS) await this.#recall(mirror, source, seen)
    return seen
  }

  /** Adds the writes from before the first sample, which a new mirror or a new link coordinator has not seen. */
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
    const slots = await slotsBetween(await pointAt(first.atMs - RECALL_MS), first)
    if (seen.isRecalled) return
    seen.isRecalled = true
    seen.writesMs = [...slots, ...seen.writesMs]
    const lastMs = slots.at(-1)
    if (lastMs !== undefined) seen.writtenAfterMs ??= lastMs - SLOT_MS
  }

  #observe(mirror: MirrorRecord, end: number): Observation {
    const nowMs = this.#clock.monotonicMs()
    const directQuietMs = this.#directQuietMsOf(mirror)
    const seen = this.#observations.get(mirror.topicId)
    // After a gap in the samples, growth says nothing about when the writes came.
    if (!seen || nowMs - seen.lastSampleMs >= RECENT_MS) {
      const unknown = { openAtMs: undefined, writesMs: [], writtenAfterMs: undefined, isRecalled: false }
      const begun = { ...unknown, first: { end, atMs: nowMs }, end, lastSampleMs: nowMs, directQuietMs }
      this.#observations.set(mirror.topicId, begun)
      return begun
    }
    if (end < seen.end && nowMs - seen.lastSampleMs < STALE_END_MS) return seen
    if (isWrittenDirectly(seen, { end, directQuietMs })) {
      seen.writesMs = [...seen.writesMs.filter(ms => nowMs - ms <= HISTORY_MS), nowMs]
      seen.writtenAfterMs = seen.lastSampleMs
    }
    return Object.assign(seen, { end, directQuietMs, lastSampleMs: nowMs })
  }
}

type Sample = Pick<Observation, 'end' | 'directQuietMs'>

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
