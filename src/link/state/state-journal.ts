/** Group commit in front of the state log: records of many callers go into one durable append. Used by whatever writes state. */
import { NotLinkCoordinator, type ProposalRefusal, type StateLog, type StateRecord } from '../ports/index.ts'
import { coordinatorStateRecord } from './records/record-codec.ts'

/** Bounds one append. The records of a single caller are never split. */
const APPEND_BYTES_MAX = 1024 * 1024

interface Waiting {
  readonly records: readonly StateRecord[]
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

export class StateJournal {
  readonly #log: StateLog
  readonly #onFailure: () => void
  readonly #keyId: () => string | undefined
  /** The last append failed: whether it is decided is not known. */
  #uncertain = false
  /** The last term in which a no-op succeeded. Before that, the replayed state may be outdated. */
  #takenTerm: number | undefined
  #waiting: Waiting[] = []
  #running: Promise<void> | undefined

  /** `onFailure` is called after every append that failed. `keyId` returns the key id that a no-op records. */
  constructor(log: StateLog, onFailure: () => void = () => {}, keyId: () => string | undefined = () => undefined) {
    this.#log = log
    this.#onFailure = onFailure
    this.#keyId = keyId
  }

  /** Decides nothing; what is decided later is on top of everything that others wrote. */
  async appendNoOp(): Promise<void> {
    const term = this.#log.leadership?.term
    await this.#enqueue([coordinatorStateRecord(this.#keyId())])
    this.#takenTerm = term
  }

  /**
   * Resolves when everything that is decided has been replayed here; to be waited for before anything is decided. After a
   * failed append that takes a no-op, since a successful append comes behind whatever the failed one left. Rejects as append.
   */
  async certain(): Promise<void> {
    // Who only proposes is told by what is replayed.
    if (this.#uncertain && this.isCoordinator) await this.appendNoOp()
  }

  /**
   * Appends atomically. Resolves when the records are durable and replayed here; rejects as StateLog.append does, for
   * everyone whose records went into the same append.
   */
  append(records: readonly StateRecord[]): Promise<void> {
    if (records.length === 0) return Promise.resolve()
    if (this.isCoordinator && this.#log.leadership?.term !== this.#takenTerm)
      return Promise.reject(new NotLinkCoordinator('this node has not taken over the state topic yet'))
    return this.#enqueue(records)
  }

  #enqueue(records: readonly StateRecord[]): Promise<void> {
    if (!this.isCoordinator) return Promise.reject(new NotLinkCoordinator('this node is not the link coordinator'))
    return new Promise((resolve, reject) => {
      this.#waiting.push({ records, resolve, reject })
      this.#running ??= this.#run()
    })
  }

  /**
   * What the leader of a mirror partition has to say: appended here, or written by the coordinator on another node. Must be called
   * in the turn in which it was decided. Settles as append; rejects also if it has to be decided again.
   */
  report(records: readonly StateRecord[], refusal: ProposalRefusal): Promise<void> {
    const { propose } = this.#log
    return this.isCoordinator || !propose || records.length === 0
      ? this.append(records)
      : propose.call(this.#log, records, refusal)
  }

  /** Is this node the link coordinator, as far as it knows? */
  get isCoordinator(): boolean {
    const { leadership } = this.#log
    return leadership === undefined || leadership.term !== undefined
  }

  /** Resolves when nothing is being written. */
  async idle(): Promise<void> {
    while (this.#running) await this.#running
  }

  async #run(): Promise<void> {
    // Callers of the same turn are collected first.
    await Promise.resolve()
    while (this.#waiting.length > 0) {
      const group = this.#nextGroup()
      try {
        await this.#log.append(group.flatMap(waiting => waiting.records))
        this.#uncertain = false
        for (const waiting of group) waiting.resolve()
      } catch (error) {
        this.#uncertain = true
        for (const waiting of group) waiting.reject(error)
        this.#onFailure()
      }
    }
    // In the same turn as the last look at `#waiting`: a caller that comes later starts a new run.
    this.#running = undefined
  }

  #nextGroup(): Waiting[] {
    let bytes = 0
    let count = 0
    for (const waiting of this.#waiting) {
      for (const { key, value } of waiting.records) bytes += key.length + (value?.length ?? 0)
      if (count > 0 && bytes > APPEND_BYTES_MAX) break
      count++
    }
    return this.#waiting.splice(0, count)
  }
}
