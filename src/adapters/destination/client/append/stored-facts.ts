/**
 * What the state topic holds about one mirror partition. Each fact is durable before a request depends on it, and has a
 * key of its own, so that a deposed owner's late write cannot revert the others.
 */
import type { Uuid } from '../../../../core/uuid.ts'
import type { FinishedLog, WriterStore } from './writer-ports.ts'

interface Facts {
  /**
   * The producer of all batches, on every node. Its epoch stays 0, because a new one accepts sequence 0 anywhere.
   * Release 0.3.0, whose fillers have the time of the copy, did not set `datesFillers`.
   */
  readonly producer: { readonly id: string; readonly createdAtMs: number; readonly datesFillers?: true }
  /** The producer of the markers. A marker with a new epoch makes the leader refuse those of earlier epochs. */
  readonly markers: { readonly id: string; readonly epoch: number }
  /** Present while fillers below this offset are written and deleted. */
  readonly startOffset: number
  /** The end of the last fill. It applies only to this producer, because an adoption by release 0.5.0 leaves it. */
  readonly filled: { readonly endOffset: number; readonly producerId: string }
  /** The operator expects fillers. That lasts until the partition follows its source, and may have consumers. */
  readonly acceptsFillers: true
  /** Tombstones may fill gaps below this offset. */
  readonly tombstonesEnd: number
  /** The partition's transactional id has been used. */
  readonly transactions: true
  /** Why the log is no longer an exact copy. */
  readonly damage: string
  readonly finished: FinishedLog
  /** Others have written the log below `endOffset`. The facts of an earlier time as a mirror no longer apply. */
  readonly adopted: { readonly endOffset: number; readonly sinceMs: number }
}

/** These describe one time as a mirror. The others describe the log, and the ids of its markers. */
const OF_MIRROR = [
  'producer',
  'startOffset',
  'filled',
  'acceptsFillers',
  'tombstonesEnd',
  'damage',
  'finished',
] as const
const NAMES = [...OF_MIRROR, 'markers', 'transactions', 'adopted'] as const

export class StoredFacts {
  readonly #store: WriterStore
  readonly #prefix: string
  /** Every append reads some facts, and a key that is built again must also be hashed again. */
  readonly #keys: Partial<Record<keyof Facts, string>> = {}
  /** The version of the store in which `isRoutine` was last true. */
  #routineIn = -1

  constructor(store: WriterStore, topicId: Uuid, partition: number) {
    this.#store = store
    this.#prefix = `append/${topicId}/${partition}/`
  }

  /** True if markers have filled an offset gap. */
  get hasMarkers(): boolean {
    return this.get('markers') !== undefined || this.get('transactions') !== undefined
  }

  /** True if the log is neither finished nor being filled, and has no consent to fillers. */
  get isRoutine(): boolean {
    const version = this.#store.version?.()
    if (version === this.#routineIn) return true
    if (this.get('finished') || this.get('startOffset') !== undefined || this.get('acceptsFillers')) return false
    this.#routineIn = version ?? -1
    return true
  }

  get<Name extends keyof Facts>(name: Name): Facts[Name] | undefined {
    this.#keys[name] ??= this.#prefix + name
    const value = this.#store.get(this.#keys[name])
    return value && (JSON.parse(value.toString()) as Facts[Name])
  }

  save<Name extends keyof Facts>(name: Name, value: Facts[Name]): Promise<void> {
    return this.#store.put(this.#prefix + name, Buffer.from(JSON.stringify(value)))
  }

  async remove(name: keyof Facts): Promise<void> {
    if (this.get(name) !== undefined) await this.#store.put(this.#prefix + name, null)
  }

  /** A stored start offset must not survive, because its fill would delete the records below it. Repeatable. */
  async adopt(adopted: Facts['adopted']): Promise<void> {
    const known = this.get('adopted')
    if (known?.endOffset === adopted.endOffset && known.sinceMs === adopted.sinceMs) return
    await Promise.all(OF_MIRROR.map(name => this.remove(name)))
    await this.save('adopted', adopted)
  }

  async removeAll(): Promise<void> {
    await Promise.all(NAMES.map(name => this.remove(name)))
  }
}
