/**
 * The log ends that the recovery points of the last minutes count. No request makes a Kafka broker flush, so a power
 * failure can take their records away. They are therefore stored with the points, and compared with the logs.
 *
 * They form an open period and a closed one. The closed one is dropped when the logs still have its ends after the
 * operating system has had time to write them. An idle partition is then in neither.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { retryUntil, within } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { RecentPeriod, RecoveryRound } from '../../state/records/recovery-record.ts'

interface Parts {
  readonly clock: Clock
  /** The offset up to which a log has the source's records. Rejects if the log cannot be read. */
  endOf(topicId: Uuid, partition: number): Promise<number>
}

interface TopicEnds {
  readonly heldMs: number
  readonly offsets: Map<number, number>
  /** True for stored ends that this term has not yet compared with the logs. */
  isInherited: boolean
}

interface Period extends RecentPeriod {
  fallback: RecoveryRound | undefined
  readonly ends: Map<Uuid, TopicEnds>
  /** Monotonic. */
  readonly closedMs?: number
}

/** A mirror that holds no round after `heldMs` any more. */
export interface LostEnds extends Pick<RecentPeriod, 'fallback'> {
  readonly topicId: Uuid
  readonly heldMs: number
}

/** Linux writes a page back after 35 seconds by default. */
const WRITE_BACK_MS = 120_000
/** How long a failover waits for a log that this term has read before, and for one that it has not. */
const READ_MS = { known: 400, inherited: 3000 }
const RETRY_MS = 250
/** This many ends are stored without a delay. Each further one delays the stored recovery point by a millisecond. */
const FREE_ENDS = 1000

export class RecentEnds {
  readonly #parts: Parts
  #closed: Period | undefined
  #open: Period

  constructor(parts: Parts, stored: readonly RecentPeriod[] = []) {
    this.#parts = parts
    const [open = newPeriod(), closed] = stored.map(inherited).reverse()
    this.#open = open
    this.#closed = closed && { ...closed, closedMs: parts.clock.monotonicMs() }
  }

  /** Oldest first. */
  get periods(): readonly Period[] {
    return this.#closed ? [this.#closed, this.#open] : this.#open.ends.size > 0 ? [this.#open] : []
  }

  /** How long after the last stored recovery point the next one is worth its size. */
  get spacingMs(): number {
    const topics = this.periods.flatMap(({ ends }) => [...ends.values()])
    return topics.reduce((sum, { offsets }) => sum + offsets.size, -FREE_ENDS)
  }

  /** Call it before the mirror reaches a round that needs this offset. */
  add(topicId: Uuid, end: { partition: number; offset: number }, rounds: readonly RecoveryRound[]): void {
    const first = (): TopicEnds => ({
      heldMs: rounds.findLast(({ lagging }) => !lagging.has(topicId))?.timeMs ?? 0,
      offsets: new Map(),
      isInherited: false,
    })
    this.#open.ends.getOrInsertComputed(topicId, first).offsets.set(end.partition, end.offset)
    this.#keepFallback(rounds)
  }

  /** Compares the inherited ends and those that are old enough with the logs, and forgets other topics than these. */
  async advance(topicIds: ReadonlySet<Uuid>, rounds: readonly RecoveryRound[]): Promise<LostEnds[]> {
    const { clock } = this.#parts
    const closed = this.#closed
    const isDue = closed !== undefined && clock.monotonicMs() - (closed.closedMs ?? 0) >= WRITE_BACK_MS
    for (const { ends } of this.periods) for (const id of ends.keys()) if (!topicIds.has(id)) ends.delete(id)
    const wanted = this.#entries().filter(({ period, ends }) => ends.isInherited || (isDue && period === closed))
    const found = await mapAll(wanted, entry => within(this.#holds(entry), clock, READ_MS.inherited).catch(() => {}))
    const lost = this.#remove(wanted.filter((_, index) => found[index] === false))
    if (isDue && !found.includes(undefined)) this.#closed = undefined
    this.#keepFallback(rounds)
    if (!this.#closed && this.#open.fallback)
      [this.#closed, this.#open] = [{ ...this.#open, closedMs: clock.monotonicMs() }, newPeriod()]
    return lost
  }

  /**
   * Compares all ends of these topics with the logs. A log that does not respond counts with what this term last knew of
   * it. If it knew nothing, the ends count as lost, except in a dry run, which must not move the recovery point for that.
   */
  async findLost(topicIds: ReadonlySet<Uuid>, { isDryRun }: { readonly isDryRun: boolean }): Promise<LostEnds[]> {
    const { clock } = this.#parts
    const wanted = this.#entries().filter(({ topicId }) => topicIds.has(topicId))
    const retries = { clock, untilMs: clock.monotonicMs() + READ_MS.inherited, delay: RETRY_MS }
    const found = await mapAll(wanted, entry => {
      const read = () => this.#holds(entry)
      return entry.ends.isInherited && !isDryRun
        ? within(retryUntil(retries, read), clock, READ_MS.inherited).catch(() => false)
        : within(read(), clock, READ_MS.known).catch(() => true)
    })
    return this.#remove(wanted.filter((_, index) => !found[index]))
  }

  #keepFallback([oldest]: readonly RecoveryRound[]): void {
    if (this.#open.ends.size > 0 && oldest?.lagging.size === 0)
      this.#open.fallback ??= { ...oldest, lagging: new Set() }
  }

  #entries(): Entry[] {
    return this.periods.flatMap(period => [...period.ends].map(([topicId, ends]) => ({ period, topicId, ends })))
  }

  /** Rejects if a log cannot be read. */
  async #holds({ topicId, ends }: Entry): Promise<boolean> {
    const held = await mapAll(
      [...ends.offsets],
      async ([partition, offset]) => offset <= (await this.#parts.endOf(topicId, partition)),
    )
    if (held.includes(false)) return false
    ends.isInherited = false
    return true
  }

  #remove(lost: readonly Entry[]): LostEnds[] {
    return lost.map(({ period, topicId, ends }) => {
      period.ends.delete(topicId)
      return { topicId, heldMs: ends.heldMs, fallback: period.fallback }
    })
  }
}

/** Takes the mirrors out of the rounds whose records they have lost, in place. `load` copies a fallback. */
export function fallBack<Round extends RecoveryRound & { readonly lagging: Set<Uuid> }>(
  rounds: Round[],
  lost: readonly LostEnds[],
  load: (round: RecoveryRound) => Round,
): void {
  for (const { fallback } of lost)
    if (fallback && rounds.every(({ timeMs }) => timeMs > fallback.timeMs)) rounds.unshift(load(fallback))
  // The oldest round stays in any case, because a failover without a recovery point would repeat nothing.
  for (const { topicId, heldMs } of lost)
    for (const round of rounds.slice(1)) if (round.timeMs > heldMs) round.lagging.add(topicId)
}

interface Entry {
  readonly period: Period
  readonly topicId: Uuid
  readonly ends: TopicEnds
}

const newPeriod = (): Period => ({ fallback: undefined, ends: new Map() })

const inherited = ({ fallback, ends }: RecentPeriod): Period => ({
  fallback,
  ends: new Map(
    [...ends].map(([id, { heldMs, offsets }]) => [id, { heldMs, offsets: new Map(offsets), isInherited: true }]),
  ),
})
