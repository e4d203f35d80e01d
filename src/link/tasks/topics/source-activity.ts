/**
 * Finds out whether producers still write to a source topic, so that a promote can warn. The evidence is the growth of
 * the source's high watermarks. Record timestamps are only the fallback, because producers can set them freely.
 */

import type { Clock } from '../../../core/async/clock.ts'
import { scanPeriodMs } from '../../../core/async/scan-period.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

/** A longer period only loosens the bound on the age of the last write. */
export const activityPeriodMs = (mirrors: number): number => scanPeriodMs(2000, mirrors)

/** A write is recent for this long. */
export const RECENT_MS = 60_000
/** The ages that are tested by timestamp, longest first. */
const TIMESTAMP_WINDOWS_MS = [RECENT_MS, 20_000, 5000]

/** Times are monotonic. */
interface Observation {
  /** The sum of the source's high watermarks. */
  readonly end: number
  readonly firstSampleMs: number
  readonly lastSampleMs: number
  /** The last write came after this time. Undefined if none was observed. */
  readonly writtenAfterMs: number | undefined
}

export class SourceActivity {
  readonly #clock: Clock
  #observations = new Map<Uuid, Observation>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Samples what the fetchers know, without a request. A mirror that is left out or has unknown ends starts over. */
  sample(mirrors: readonly MirrorRecord[], highWatermarksOf: (mirror: MirrorRecord) => (number | undefined)[]): void {
    const next = new Map<Uuid, Observation>()
    for (const mirror of mirrors) {
      const ends = highWatermarksOf(mirror)
      if (ends.every(end => end !== undefined)) next.set(mirror.topicId, this.#observe(mirror.topicId, ends))
    }
    this.#observations = next
  }

  /** An upper bound on the age of the last write, or undefined if there was no recent one. Rejects with SourceError. */
  async lastWriteAgeMs(
    { topicId, sourceTopic }: MirrorRecord,
    highWatermarks: ReadonlyMap<number, number>,
    source: Pick<SourceCluster, 'listOffsets'>,
  ): Promise<number | undefined> {
    const { firstSampleMs, lastSampleMs, writtenAfterMs } = this.#observe(topicId, [...highWatermarks.values()])
    const quietMs = Math.ceil(lastSampleMs - (writtenAfterMs ?? firstSampleMs))
    if (quietMs > RECENT_MS) return undefined
    if (writtenAfterMs !== undefined) return quietMs
    let ageMs: number | undefined
    for (const windowMs of TIMESTAMP_WINDOWS_MS.filter(ms => ms >= quietMs)) {
      const spec = { timestampMs: BigInt(this.#clock.nowMs() - windowMs) }
      const found = await source.listOffsets(sourceTopic, [...highWatermarks.keys()], {
        spec,
        isolation: 'read_uncommitted',
      })
      if (![...found].some(([partition, offset]) => offset < (highWatermarks.get(partition) ?? 0))) break
      ageMs = windowMs
    }
    return ageMs
  }

  #observe(topicId: Uuid, highWatermarks: readonly number[]): Observation {
    const nowMs = this.#clock.monotonicMs()
    const end = highWatermarks.reduce((sum, offset) => sum + offset, 0)
    const last = this.#observations.get(topicId)
    // After a gap in the samples, growth says nothing about when the writes came.
    const before = last && nowMs - last.lastSampleMs < RECENT_MS ? last : undefined
    const writtenAfterMs = before && end > before.end ? before.lastSampleMs : before?.writtenAfterMs
    return { end, firstSampleMs: before?.firstSampleMs ?? nowMs, lastSampleMs: nowMs, writtenAfterMs }
  }
}
