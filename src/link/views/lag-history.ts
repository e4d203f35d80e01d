/** Samples the lag and throughput of links and mirrors on the link coordinator, for charts and catch-up estimates. */
import type { Timer } from '../../core/async/clock.ts'
import type { CatchUpView, LagHistoryApi, LagSample } from '../api/engine-api.ts'
import type { DesiredState } from '../state/desired-state.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { type Backlog, CatchUpEstimator } from './catch-up.ts'
import { type LagParts, type LagReading, liveOf, readLag, sampleOf, worstLag } from './lag-view.ts'
import { recoveryPointView } from './recovery-view.ts'

/** A multiple of the period of the other nodes' reports. Otherwise their throughput would appear to oscillate. */
const PERIOD_MS = 4000
/** Ten minutes, which take 2.4 KB per mirror. */
const SAMPLES_MAX = 150

type Parts = LagParts & { readonly desired: DesiredState }

/** The samples of one link or mirror, in a ring indexed by the round. NaN stands for an unknown value. */
class Series {
  readonly estimator = new CatchUpEstimator()
  readonly #ring = new Float64Array(2 * SAMPLES_MAX).fill(Number.NaN)
  lastRound = 0
  lastBytes = Number.NaN

  append(round: number, lag: number | null, bytesPerSecond: number): void {
    this.lastRound = round
    this.#ring[2 * (round % SAMPLES_MAX)] = lag ?? Number.NaN
    this.#ring[2 * (round % SAMPLES_MAX) + 1] = bytesPerSecond
  }

  at(round: number): Omit<LagSample, 'timeMs'> {
    const index = 2 * (round % SAMPLES_MAX)
    return { lag: known(this.#ring[index]), bytesPerSecond: known(this.#ring[index + 1]) }
  }
}

const known = (value = Number.NaN): number | null => (Number.isNaN(value) ? null : Math.round(value))

interface Round {
  readonly round: number
  readonly timeMs: number
  readonly atMs: number
  /** The age of each link's recovery point, by link id. */
  readonly agesMs: ReadonlyMap<string, number>
}

export class LagHistory implements LagHistoryApi {
  readonly #parts: Parts
  /** By link id or topic id, so a recreated link or topic starts empty. */
  readonly #series = new Map<string, Series>()
  #rounds: Round[] = []
  #timer: Timer | undefined

  constructor(parts: Parts) {
    this.#parts = parts
  }

  start(): void {
    this.#timer?.cancel()
    this.#timer = this.#parts.clock.after(PERIOD_MS, () => this.start())
    this.#sample()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#series.clear()
    this.#rounds = []
  }

  samples(link: string, topic?: string): LagSample[] {
    const { series } = this.#find(link, topic)
    if (!series) return []
    const linkId = topic === undefined ? this.#parts.desired.linkByName(link)?.linkId : undefined
    const samples = this.#rounds.map(({ round, timeMs, agesMs }): LagSample => {
      const recoveryPointAgeMs = agesMs.get(linkId ?? '')
      return { timeMs, ...series.at(round), ...(recoveryPointAgeMs !== undefined && { recoveryPointAgeMs }) }
    })
    const first = samples.findIndex(({ lag, recoveryPointAgeMs }) => lag !== null || recoveryPointAgeMs !== undefined)
    return first < 0 ? [] : samples.slice(first)
  }

  catchUp(link: string, topic?: string): CatchUpView | null {
    const { series, mirrors } = this.#find(link, topic)
    const atMs = this.#parts.clock.monotonicMs()
    const readings = mirrors
      .filter(isMirrored)
      .map(record => ({ ...readLag(record, liveOf(this.#parts, record)), id: record.topicId }))
    const backlog = topic === undefined ? linkBacklog(readings) : readings[0]
    const estimate = backlog ? (series?.estimator ?? new CatchUpEstimator()).estimate(backlog, atMs) : null
    if (topic !== undefined || (estimate?.state !== 'CATCHING_UP' && estimate?.state !== 'ESTIMATING')) return estimate
    // The sum shrinks as long as the other mirrors catch up faster than one falls behind.
    const stuckMirrorCount = readings.filter(
      reading => this.#series.get(reading.id)?.estimator.estimate(reading, atMs)?.state === 'NOT_SHRINKING',
    ).length
    return stuckMirrorCount > 0 ? { ...estimate, stuckMirrorCount } : estimate
  }

  #find(link: string, topic: string | undefined): { series?: Series | undefined; mirrors: MirrorRecord[] } {
    const { desired } = this.#parts
    const linkId = desired.linkByName(link)?.linkId
    if (linkId === undefined) return { mirrors: [] }
    if (topic === undefined) return { series: this.#series.get(linkId), mirrors: desired.mirrorsOf(linkId) }
    const record = desired.mirror(linkId, topic)
    return record ? { series: this.#series.get(record.topicId), mirrors: [record] } : { mirrors: [] }
  }

  #sample(): void {
    const { desired, clock } = this.#parts
    const atMs = clock.monotonicMs()
    const previous = this.#rounds.at(-1) ?? { round: 0, atMs }
    const round = previous.round + 1
    const agesMs = new Map<string, number>()
    this.#rounds = [...this.#rounds.slice(1 - SAMPLES_MAX), { round, timeMs: Math.round(clock.nowMs()), atMs, agesMs }]
    for (const { linkId } of desired.links()) {
      const ageMs = recoveryPointView(this.#parts, linkId)?.ageMs
      if (typeof ageMs === 'number') agesMs.set(linkId, ageMs)
      const readings: LagReading[] = []
      let linkRate = Number.NaN
      for (const record of desired.mirrorsOf(linkId).filter(isMirrored)) {
        const reading = readLag(record, sampleOf(this.#parts, record))
        const series = this.#seriesOf(record.topicId)
        // The counter restarts when the link reconnects or a leader moves.
        const bytes = reading.mirroredBytes - series.lastBytes
        const rate = bytes >= 0 ? (bytes * 1000) / (atMs - previous.atMs) : Number.NaN
        series.lastBytes = reading.mirroredBytes
        series.append(round, reading.lag, rate)
        series.estimator.record(reading, atMs)
        readings.push(reading)
        if (rate >= 0) linkRate = (linkRate || 0) + rate
      }
      const series = this.#seriesOf(linkId)
      const lagMax = worstLag(readings.map(({ lagMax: lag, isFollowing }) => ({ lag, isFollowing })))
      series.append(round, lagMax, linkRate)
      series.estimator.record(linkBacklog(readings), atMs)
    }
    for (const [id, { lastRound }] of this.#series) if (lastRound !== round) this.#series.delete(id)
  }

  #seriesOf(id: string): Series {
    const series = this.#series.getOrInsertComputed(id, () => new Series())
    return series
  }
}

const isMirrored = ({ state }: MirrorRecord): boolean => state !== 'STOPPED'

/** Paused and failed mirrors wait for the operator, so they do not count towards the link's estimate. */
function linkBacklog(all: readonly LagReading[]): Backlog {
  const readings = all.filter(({ isFollowing }) => isFollowing)
  return {
    lag: readings.reduce<number | null>((sum, { lag }) => (sum === null || lag === null ? null : sum + lag), 0),
    partitions: readings.reduce((sum, { partitions }) => sum + partitions, 0),
    isBehind: readings.some(({ isBehind }) => isBehind),
    isStalled: readings.some(({ isBehind, isStalled }) => isBehind && isStalled),
    limitedBy: readings.find(({ limitedBy }) => limitedBy)?.limitedBy,
  }
}
