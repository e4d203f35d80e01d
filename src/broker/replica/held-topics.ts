/**
 * The topics that the link engine holds back on this node. Their ids are stored, because a restarted node leads before
 * it has replayed the link state, and would otherwise show its whole logs.
 */

import type { Clock } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { TopicHold, VisibleEnd } from '../../core/vocabulary/visible-end.ts'
import { HIDDEN_SHARE_MAX } from '../../core/vocabulary/visible-end.ts'
import { AppendRates } from './append-rates.ts'
import type { Hold } from './leading/hold-back.ts'
import type { Partition } from './partition.ts'

export interface HeldTopicsFile {
  readonly topicIds: readonly string[]
  save(topicIds: readonly string[]): Promise<void>
}

interface HeldTopicsOptions {
  readonly file: HeldTopicsFile | undefined
  readonly partitions: () => Iterable<
    Pick<Partition, 'topicId' | 'index' | 'hiddenBytes' | 'appendedBytes' | 'holdBack'>
  >
  /** `lockstep.log.local.max.bytes` */
  readonly bytesMax: number | undefined
  readonly clock: Clock
  readonly logger: Logger
}

const NOTHING: VisibleEnd = { end: 0, stableEnd: 0 }

export class HeldTopics {
  readonly #options: HeldTopicsOptions
  readonly #rates: AppendRates
  /** Undefined until the link state is replayed. */
  #holds: ReadonlyMap<string, TopicHold> | undefined
  /** The topics that the file has for certain. */
  #stored: ReadonlySet<string>
  /** False during a write and after a failed one, when the file may have further topics. */
  #knowsFile = true
  /** The holds whose topics are known to be the stored ones. */
  #storedHolds: ReadonlyMap<string, TopicHold> | undefined
  #saving: Promise<void> | undefined

  constructor(options: HeldTopicsOptions) {
    this.#options = options
    this.#rates = new AppendRates(options.clock)
    this.#stored = new Set(options.file?.topicIds)
  }

  of(topicId: Uuid, partition: number): Hold | undefined {
    if (!this.#holds) return this.#stored.has(topicId) ? 'unknown' : undefined
    const hold = this.#holds.get(topicId)
    return typeof hold === 'object' ? (hold[partition] ?? NOTHING) : hold
  }

  /** Replaces all holds. */
  set(holds: ReadonlyMap<Uuid, TopicHold>): void {
    const known = this.#holds
    const before = known ?? this.#stored
    const hasChanged = (topicId: Uuid): boolean =>
      known ? known.get(topicId) !== holds.get(topicId) : before.has(topicId) || holds.has(topicId)
    this.#holds = holds
    if (before.size + holds.size > 0)
      for (const partition of this.#options.partitions())
        if (hasChanged(partition.topicId)) partition.holdBack(this.of(partition.topicId, partition.index))
    this.#save()
  }

  /** True if the topic stays held back across a restart. */
  isDurable(topicId: Uuid): boolean {
    this.#save()
    return this.#stored.has(topicId)
  }

  shareWhenFull(topicIds: ReadonlySet<Uuid>): number {
    const { bytesMax, partitions } = this.#options
    if (bytesMax === undefined) return 0
    let [all, own] = [0, 0]
    for (const { topicId, hiddenBytes } of partitions()) {
      all += hiddenBytes
      if (topicIds.has(topicId)) own += hiddenBytes
    }
    return all > HIDDEN_SHARE_MAX * bytesMax ? own / all : 0
  }

  fillPerMs(): number | undefined {
    const { bytesMax, partitions } = this.#options
    if (bytesMax === undefined) return 0
    const held = [...partitions()].filter(({ topicId }) => this.#holds?.has(topicId))
    const rates = held.map(partition => this.#rates.bytesPerMs(partition))
    if (!rates.every(rate => rate !== undefined)) return undefined
    return rates.reduce((sum, rate) => sum + rate, 0) / (HIDDEN_SHARE_MAX * bytesMax)
  }

  async close(): Promise<void> {
    await this.#saving
  }

  /** The next call repeats a write that has failed. */
  #save(): void {
    const { file, logger } = this.#options
    if (!this.#holds || this.#holds === this.#storedHolds || this.#saving) return
    const topicIds = [...this.#holds.keys()]
    if (this.#knowsFile && topicIds.length === this.#stored.size && topicIds.every(id => this.#stored.has(id))) {
      this.#storedHolds = this.#holds
      return
    }
    this.#storedHolds = undefined
    this.#stored = new Set(topicIds.filter(id => this.#stored.has(id)))
    this.#knowsFile = false
    const write = async (): Promise<void> => {
      await file?.save(topicIds)
      this.#stored = new Set(topicIds)
      this.#knowsFile = true
    }
    this.#saving = write()
      .catch(error => logger.error('could not store which topics are held back', { error: messageOf(error) }))
      .finally(() => {
        this.#saving = undefined
      })
  }
}
