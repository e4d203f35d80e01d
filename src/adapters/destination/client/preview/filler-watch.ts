/** Knows, without waiting, which mirrors hold fillers that consumers can read. The health of a mirror reports them. */
import type { Clock } from '../../../../core/async/clock.ts'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { StoredFacts } from '../append/stored-facts.ts'
import type { WriterStore } from '../append/writer-ports.ts'

export interface FillerWatchOptions {
  readonly store: WriterStore
  /** True if the log has reached `endOffset`, and holds no filler below it. */
  readonly isClean: (topicId: Uuid, partition: number, endOffset: number) => Promise<boolean>
  readonly clock: Clock
}

const CHECK_INTERVAL_MS = 15_000

export class FillerWatch {
  readonly #options: FillerWatchOptions
  /** When each range with tombstones may be read again. A clean range is never read again. */
  readonly #ranges = new Map<string, number | 'clean'>()
  /** One read at a time, because it can cover a whole log. */
  readonly #reads = new SerialQueue()
  /** The partition counts of the topics that had no warning in this version of the store. Health is polled often. */
  #unwarned: { readonly version: number | undefined; readonly topics: Map<Uuid, number> } | undefined

  constructor(options: FillerWatchOptions) {
    this.#options = options
  }

  /** Names the partitions and the remedy. Undefined if the mirror has no visible fillers. */
  warning(topicId: Uuid, partitionCount: number): string | undefined {
    const version = this.#options.store.version?.()
    if (version === undefined || version !== this.#unwarned?.version) this.#unwarned = { version, topics: new Map() }
    const { topics } = this.#unwarned
    if (topics.get(topicId) === partitionCount) return undefined
    const warning = this.#readWarning(topicId, partitionCount)
    if (warning === undefined) topics.set(topicId, partitionCount)
    return warning
  }

  #readWarning(topicId: Uuid, partitionCount: number): string | undefined {
    const filling: number[] = []
    const tombstoned: number[] = []
    const accepting: number[] = []
    for (let partition = 0; partition < partitionCount; partition++) {
      const facts = new StoredFacts(this.#options.store, topicId, partition)
      const tombstonesEnd = facts.get('tombstonesEnd')
      if (facts.get('startOffset') !== undefined) filling.push(partition)
      if (facts.get('acceptsFillers')) accepting.push(partition)
      if (tombstonesEnd !== undefined && !this.#isClean(topicId, partition, tombstonesEnd)) tombstoned.push(partition)
    }
    if (tombstoned.length > 0)
      return (
        `consumers may read filler tombstones, which look like deletions, in partition ${listed(tombstoned)}. ` +
        'Start consumers, promote or fail over only after compaction has removed them'
      )
    // The operator starts consumers when the mirror is HEALTHY, so it must not look so before the fill has begun.
    if (filling.length === 0 && accepting.length > 0)
      return (
        `partition ${listed(accepting)} can still get fillers, until it follows its source. ` +
        'Start consumers when the mirror is HEALTHY'
      )
    if (filling.length === 0) return undefined
    return (
      `consumers can read empty fillers in partition ${listed(filling)}. ` +
      'Start consumers after the mirror has reached its start offsets'
    )
  }

  /** Returns the last result, and starts a read if one is due. */
  #isClean(topicId: Uuid, partition: number, endOffset: number): boolean {
    const { clock, isClean } = this.#options
    const key = `${topicId}/${partition}/${endOffset}`
    const dueAtMs = this.#ranges.get(key) ?? Number.NEGATIVE_INFINITY
    if (dueAtMs === 'clean') return true
    if (clock.monotonicMs() < dueAtMs) return false
    this.#ranges.set(key, Number.POSITIVE_INFINITY)
    void this.#reads
      .run(() => isClean(topicId, partition, endOffset))
      .catch(() => false)
      .then(clean => this.#ranges.set(key, clean ? 'clean' : clock.monotonicMs() + CHECK_INTERVAL_MS))
    return false
  }
}
