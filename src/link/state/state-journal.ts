/** Group commit for the state log: the records of concurrent callers share one durable append. */
import type { Uuid } from '../../core/uuid.ts'
import { linkError } from '../api/errors.ts'
import { NotLinkCoordinator, type ProposalRefusal, type StateLog, type StateRecord } from '../ports/index.ts'
import { coordinatorStateRecord } from './records/record-codec.ts'
import { decodeStateKey } from './records/state-key.ts'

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
  /** The last append failed, but its records may still be committed. */
  #uncertain = false
  /** The last term in which a no-op succeeded. Before that, the replayed state may be outdated. */
  #takenTerm: number | undefined
  readonly #removing = new Set<Uuid>()
  #waiting: Waiting[] = []
  #running: Promise<void> | undefined
  /** Resolves when the last append of a proposal has ended. */
  #proposed: Promise<void> | undefined

  /** `onFailure` is called after every append that failed. `keyId` returns the key id that a no-op records. */
  constructor(log: StateLog, onFailure: () => void = () => {}, keyId: () => string | undefined = () => undefined) {
    this.#log = log
    this.#onFailure = onFailure
    this.#keyId = keyId
  }

  /** Appends a record without effect. Once it is replayed, so is everything that earlier coordinators wrote. */
  async appendNoOp(): Promise<void> {
    const term = this.#log.leadership?.term
    await this.#enqueue([coordinatorStateRecord(this.#keyId())])
    this.#takenTerm = term
  }

  /**
   * Callers must await this before they decide anything from the replayed state. A failed append may still be
   * committed, and a decision that misses it would overwrite it. So after a failure this appends a no-op, which is
   * replayed after whatever the failed append left. Rejects like `append`.
   */
  async certain(): Promise<void> {
    // Only the coordinator can append a no-op. Other nodes propose, and the coordinator refuses outdated proposals.
    if (this.#uncertain && this.isCoordinator) await this.appendNoOp()
  }

  /**
   * Appends atomically. Resolves when the records are durable and replayed here. If the append fails, all callers that
   * share it reject with the error of `StateLog.append`.
   */
  append(records: readonly StateRecord[]): Promise<void> {
    if (records.length === 0) return Promise.resolve()
    if (this.isCoordinator && this.#log.leadership?.term !== this.#takenTerm)
      return Promise.reject(new NotLinkCoordinator('this node has not taken over the state topic yet'))
    for (const link of this.#removing)
      if (records.some(({ key, value }) => value !== null && decodeStateKey(key).scope === link))
        return Promise.reject(linkError('LINK_NOT_FOUND', { link }))
    return this.#enqueue(records)
  }

  /**
   * Appends the tombstones of a link. Until they are replayed, other callers still see the link, and nothing would ever
   * remove a record that they wrote. Their appends therefore reject with LINK_NOT_FOUND, and `records` is called once
   * their earlier appends are replayed.
   */
  async appendRemoval(linkId: Uuid, records: () => readonly StateRecord[]): Promise<void> {
    this.#removing.add(linkId)
    try {
      if (this.#running) await this.appendNoOp()
      await this.append(records())
    } finally {
      this.#removing.delete(linkId)
    }
  }

  /** Appends a record that the leader of a partition on another node has proposed. */
  appendProposal(record: StateRecord): Promise<void> {
    const appended = this.append([record])
    this.#proposed = appended.catch(() => {})
    return appended
  }

  /**
   * Like `certain`, for the leader of a partition. Its predecessor can replay an accepted proposal, and act on it, before
   * this node has.
   */
  async certainOfProposals(): Promise<void> {
    await this.#proposed
    await this.certain()
  }

  #enqueue(records: readonly StateRecord[]): Promise<void> {
    if (!this.isCoordinator) return Promise.reject(new NotLinkCoordinator('this node is not the link coordinator'))
    return new Promise((resolve, reject) => {
      this.#waiting.push({ records, resolve, reject })
      this.#running ??= this.#run()
    })
  }

  /**
   * Writes the records of a mirror partition's leader: the coordinator appends them, and any other node proposes them.
   * Call it in the same turn as the decision, because a proposal names the state position at the time of the call.
   * Settles like `append`, and also rejects if the proposal is outdated or refused.
   */
  report(records: readonly StateRecord[], refusal: ProposalRefusal): Promise<void> {
    const { leadership } = this.#log
    return !leadership || this.isCoordinator || records.length === 0
      ? this.append(records)
      : leadership.propose(records, refusal)
  }

  /** True if this node leads the state topic, as far as it knows. */
  get isCoordinator(): boolean {
    const { leadership } = this.#log
    return leadership === undefined || leadership.term !== undefined
  }

  /** If this differs from an earlier value, another node may have been the coordinator in between. */
  get term(): number | undefined {
    return this.#log.leadership?.term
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
    // This must happen in the turn of the last check of `#waiting`, or a new caller's records would never be written.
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
