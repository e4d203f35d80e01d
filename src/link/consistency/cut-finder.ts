/**
 * Finds consistent cuts in the batch headers of a set's partitions, for transaction version 2. There, a producer id and
 * an epoch identify one transaction in every partition. Pure. See docs/decisions/0019-consistent-cuts.md.
 */
import type { BatchOutline } from '../api/node-api.ts'

/** A record of `__consumer_offsets` for a group and a partition of the set. */
export interface OffsetCommit {
  readonly group: string
  /** The index of the consumed log. */
  readonly log: number
  readonly offset: number
  readonly metadata: string
  /** The offset of the record, or -1 for a commit from before the first batch. The highest one wins. */
  readonly at: number
}

/** Three readings of the source's high watermarks, each begun after the one before had ended. Index = log. */
export interface Readings {
  /** The cut has everything below it. */
  readonly floor: readonly number[]
  /** A transaction with a marker below it has all its records below `limit`. */
  readonly horizon: readonly number[]
  /** The finder has been given every batch below it. */
  readonly limit: readonly number[]
}

export interface Cut {
  /** Index = log. */
  readonly logs: readonly {
    readonly end: number
    readonly stableEnd: number
    readonly aborts: number
    /** A group needs the records from this offset on, although it may have deleted them at the source. */
    readonly neededFrom: number
  }[]
  /** The chosen transactions that are open at the cut. */
  readonly commits: readonly { readonly producerId: string; readonly epoch: number }[]
  readonly offsets: readonly OffsetCommit[]
}

/** `blocked`: a transaction that began before the finder's first floor has not ended. */
export type CutResult =
  | { readonly kind: 'cut'; readonly cut: Cut }
  | { readonly kind: 'blocked'; readonly log: number; readonly offset: number; readonly producerId: string }
  | { readonly kind: 'incomplete' }

interface Producer {
  readonly id: string
  readonly byEpoch: Map<number, Transaction>
  /** Rule 2 has passed the epochs below it. A backlog can have thousands of them, so it passes each only once. */
  nextEpoch: number
}

interface Transaction {
  readonly producer: Producer
  readonly epoch: number
  outcome: 'commit' | 'abort' | undefined
  isChosen: boolean
  readonly parts: Part[]
  commits: readonly OffsetCommit[]
}

/** The records of one transaction in one log. */
interface Part {
  readonly transaction: Transaction
  readonly log: Log
  readonly first: number
  end: number
  /** Infinite while it is open. */
  marker: number
}

class Log {
  cut = 0
  /** The highest offset that a chosen commit has in this log. */
  consumed = 0
  horizon = 0
  limit = 0
  /** In the order of their first offsets. */
  parts: Part[] = []
  /**
   * By producer id. Each cut replaces the map, and no entry is deleted. V8 would otherwise allocate a table in its old
   * generation for most markers, and run full collections more often.
   */
  open = new Map<string, Part | undefined>()
  /** The batches of several records, which a cut must not split. */
  spans: BatchOutline[] = []
  /** The groups' offsets in this log. */
  readonly offsets = new Map<string, OffsetCommit>()
}

/** The last transaction of a producer id. Its producer continues with another id, so rule 2 cannot see what follows. */
const LAST_EPOCH = 32_766

const isSettled = ({ isChosen, outcome }: Transaction): boolean => isChosen || outcome === 'abort'
const isBelowCut = ({ marker, log, transaction }: Part): boolean => marker < log.cut && isSettled(transaction)
const hasEnded = ({ parts }: Transaction): boolean => parts.some(({ marker, log }) => marker < log.horizon)
const isWhole = (transaction: Transaction): boolean => transaction.outcome === 'commit' && hasEnded(transaction)
/** A chosen transaction may depend on this one, which has ended too late to be known in full. */
const isMissed = ({ transaction, first, log }: Part): boolean =>
  (transaction.epoch === LAST_EPOCH || (transaction.outcome === 'commit' && first < log.consumed)) &&
  transaction.outcome !== undefined &&
  !transaction.isChosen &&
  !hasEnded(transaction)

export class CutFinder {
  readonly #logs: readonly Log[]
  readonly #producers = new Map<string, Producer>()
  /**
   * The first floor. The finder has missed the markers before its first batches, so a transaction with a record below
   * this floor may have committed. No cut is valid until each of them is chosen or aborted.
   */
  #barrier: readonly number[] | undefined

  constructor(logs: number) {
    this.#logs = Array.from({ length: logs }, () => new Log())
  }

  /** A measure of its memory. */
  get size(): number {
    return this.#logs.reduce((sum, log) => sum + log.parts.length + log.spans.length, 0)
  }

  /** Takes the offsets that the groups had before the first floor was read, in the order of their commits. */
  addCommitted(commits: readonly OffsetCommit[]): void {
    for (const commit of commits) this.#log(commit.log).offsets.set(commit.group, commit)
  }

  /** Takes the batches of a log in order. Returns false for a producer that does not use transaction version 2. */
  add(index: number, batch: BatchOutline, commits?: readonly OffsetCommit[]): boolean {
    const { 0: kind, 1: first, 2: end, 3: producerId, 4: epoch } = batch
    const log = this.#log(index)
    if (end - first > 1) log.spans.push(batch)
    if (kind === 'plain') return true
    const open = log.open.get(producerId)
    if (kind === 'data') {
      const part = open ?? this.#begin(log, batch)
      part.end = end
      const { transaction } = part
      if (commits) transaction.commits = transaction.commits.length > 0 ? transaction.commits.concat(commits) : commits
      return transaction.epoch === epoch
    }
    if (!open) return true
    log.open.set(producerId, undefined)
    open.marker = first
    open.transaction.outcome = kind
    return epoch > open.transaction.epoch
  }

  /** The floors of successive calls must not decrease. A cut then contains the one before it. */
  find({ floor, horizon, limit }: Readings): CutResult {
    this.#barrier ??= floor
    for (const [index, log] of this.#logs.entries()) {
      log.horizon = horizon[index] ?? 0
      log.limit = limit[index] ?? 0
      // A global table commits no offsets, but all that a chosen transaction has read of it lies below the horizon.
      const isPlain = (log.parts[0]?.first ?? log.horizon) >= log.horizon
      log.cut = Math.max(log.cut, isPlain ? log.horizon : (floor[index] ?? 0))
    }
    for (const { byEpoch } of this.#producers.values()) {
      const last = byEpoch.get(LAST_EPOCH)
      if (last && hasEnded(last)) this.#choose(last)
    }
    for (let hasGrown = true; hasGrown; ) hasGrown = this.#logs.filter(log => this.#chooseIn(log)).length > 0
    this.#forgetBelowCut()
    // Only the end of a producer id, or a consumer of uncommitted records, leads this far. A later horizon covers it.
    if (this.#logs.some(({ cut, horizon, parts }) => cut > horizon || parts.some(isMissed)))
      return { kind: 'incomplete' }
    return this.#blocker() ?? { kind: 'cut', cut: this.#cut() }
  }

  #begin(log: Log, { 1: first, 2: end, 3: producerId, 4: epoch }: BatchOutline): Part {
    let producer = this.#producers.get(producerId)
    if (!producer) {
      producer = { id: producerId, byEpoch: new Map(), nextEpoch: epoch }
      this.#producers.set(producerId, producer)
    }
    let transaction = producer.byEpoch.get(epoch)
    if (!transaction) {
      transaction = { producer, epoch, outcome: undefined, isChosen: false, parts: [], commits: [] }
      producer.byEpoch.set(epoch, transaction)
      producer.nextEpoch = Math.min(producer.nextEpoch, epoch)
    }
    const part = { transaction, log, first, end, marker: Number.POSITIVE_INFINITY }
    transaction.parts.push(part)
    log.parts.push(part)
    log.open.set(producerId, part)
    return part
  }

  /** Rule 1: a marker lies below the cut. Rule 3: a chosen commit has consumed a record. True if any was chosen. */
  #chooseIn(log: Log): boolean {
    log.cut = Math.max(log.cut, log.spans.findLast(([, first]) => first < log.cut)?.[2] ?? 0)
    let hasChosen = false
    for (const { transaction, first, marker } of log.parts) {
      if (first >= log.cut) break
      if (transaction.isChosen || !(marker < log.cut || first < log.consumed) || !isWhole(transaction)) continue
      this.#choose(transaction)
      hasChosen = true
    }
    return hasChosen
  }

  /** Rule 2: the producer's earlier transactions are chosen too. The cut grows over records, but not over markers. */
  #choose({ producer, epoch }: Transaction): void {
    for (producer.nextEpoch = Math.min(producer.nextEpoch, epoch); producer.nextEpoch <= epoch; producer.nextEpoch++) {
      const transaction = producer.byEpoch.get(producer.nextEpoch)
      if (transaction?.outcome !== 'commit' || transaction.isChosen) continue
      transaction.isChosen = true
      for (const { log, end } of transaction.parts) log.cut = Math.max(log.cut, end)
      for (const commit of transaction.commits) this.#apply(commit)
    }
  }

  #apply(commit: OffsetCommit): void {
    const log = this.#log(commit.log)
    if (commit.at > (log.offsets.get(commit.group)?.at ?? -1)) log.offsets.set(commit.group, commit)
    // Kafka accepts a commit beyond the log end.
    log.consumed = Math.max(log.consumed, Math.min(commit.offset, log.limit))
    log.cut = Math.max(log.cut, log.consumed)
  }

  #forgetBelowCut(): void {
    for (const log of this.#logs) {
      log.parts = log.parts.filter(part => !isBelowCut(part))
      log.open = new Map()
      for (const part of log.parts) if (part.marker === Infinity) log.open.set(part.transaction.producer.id, part)
      log.spans = log.spans.filter(([, , end]) => end > log.cut)
    }
    for (const { id, byEpoch } of this.#producers.values()) {
      for (const each of byEpoch.values())
        if (isSettled(each) && each.parts.every(isBelowCut)) byEpoch.delete(each.epoch)
      if (byEpoch.size === 0) this.#producers.delete(id)
    }
  }

  #blocker(): CutResult | undefined {
    for (const [index, { parts }] of this.#logs.entries()) {
      const part = parts.find(({ transaction }) => !isSettled(transaction))
      if (part && part.first < (this.#barrier?.[index] ?? 0))
        return { kind: 'blocked', log: index, offset: part.first, producerId: part.transaction.producer.id }
    }
    return undefined
  }

  #cut(): Cut {
    const commits = new Set<Transaction>()
    const aborted = new Set<Transaction>()
    const offsets: OffsetCommit[] = []
    const logs = this.#logs.map(({ cut: end }) => ({ end, stableEnd: end, aborts: 0, neededFrom: Infinity }))
    logs.forEach((cut, index) => {
      const log = this.#log(index)
      for (const commit of log.offsets.values()) offsets.push(commit)
      for (const { transaction, first } of log.parts) {
        if (first >= cut.end) break
        cut.stableEnd = Math.min(cut.stableEnd, first)
        if (transaction.isChosen) commits.add(transaction)
        else {
          cut.aborts++
          aborted.add(transaction)
        }
      }
    })
    // Kafka Streams deletes its input once a commit has returned, which can be before the markers are written.
    for (const { log, group } of [...aborted].flatMap(transaction => transaction.commits)) {
      const input = logs[log]
      if (input) input.neededFrom = Math.min(input.neededFrom, this.#log(log).offsets.get(group)?.offset ?? 0)
    }
    return { logs, commits: [...commits].map(({ producer, epoch }) => ({ producerId: producer.id, epoch })), offsets }
  }

  #log(index: number): Log {
    const log = this.#logs[index]
    if (!log) throw new RangeError(`the set has no log ${index}`)
    return log
  }
}
