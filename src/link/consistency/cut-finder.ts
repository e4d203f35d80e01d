/**
 * Finds consistent cuts in the batch headers of a set's partitions, for transaction version 2. There, a producer id and
 * an epoch identify one transaction in every partition. Pure. See docs/decisions/0019-consistent-cuts.md.
 */
import type { BatchOutline } from '../api/node-api.ts'
import type { OffsetRange } from '../state/records/cut-record.ts'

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
    /** It spans the records and markers of `writeBack`. */
    readonly writeBack: OffsetRange | undefined
  }[]
  /** The chosen transactions that are open at the cut. */
  readonly commits: readonly { readonly producerId: string; readonly epoch: number }[]
  readonly offsets: readonly OffsetCommit[]
  /** The whole transactions that these offsets may rely on, and that do not fit into the cut. Each is `producerId:epoch`. */
  readonly writeBack: readonly string[]
}

/** The first record of a transaction in a log. */
export interface TransactionStart {
  readonly log: number
  readonly offset: number
  readonly producerId: string
}

/**
 * `blocked`: a transaction that began before the finder's first floor has not ended. `waiting`: the cut's offsets may
 * rely on transactions that are not known in full. `entangled`: they may rely on one that cannot be written back.
 */
export type CutResult =
  | { readonly kind: 'cut'; readonly cut: Cut }
  | ({ readonly kind: 'blocked' } & TransactionStart)
  | ({ readonly kind: 'waiting'; readonly transactions: readonly TransactionStart[] } & TransactionStart)
  | { readonly kind: 'entangled'; readonly producerId: string }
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
  /** A transaction that was committed before the chosen offsets has all its records below it. */
  bound = 0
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
/** Logs that are ahead of the others have batches beyond the readings, which must not delay the cut. */
const isLastBelowLimit = ({ epoch, parts }: Transaction): boolean =>
  epoch === LAST_EPOCH && parts.some(({ marker, log }) => marker < log.limit)
/** A chosen transaction may depend on this one, which has ended too late to be known in full. */
const isMissed = ({ transaction, first, log }: Part): boolean =>
  (isLastBelowLimit(transaction) || (transaction.outcome === 'commit' && first < log.consumed)) &&
  transaction.outcome !== undefined &&
  !transaction.isChosen &&
  !hasEnded(transaction)

/** The unsettled transactions that rules 1 and 2 would choose with this one. They were committed before it. */
function* predecessorsOf(transaction: Transaction): Generator<Transaction> {
  for (const other of transaction.producer.byEpoch.values())
    if (other.epoch < transaction.epoch && !isSettled(other)) yield other
  for (const { log, end } of transaction.parts)
    for (const { first, marker, transaction: other } of log.parts) {
      if (first >= end) break
      if (marker < end && !isSettled(other)) yield other
    }
}

const exceedsBound = ({ parts }: Transaction): boolean => parts.some(({ end, log }) => end > log.bound)

export class CutFinder {
  readonly #logs: readonly Log[]
  readonly #producers = new Map<string, Producer>()
  /**
   * The first floor. The finder has missed the markers before its first batches, so a transaction with a record below
   * this floor may have committed. No cut is valid until each of them is chosen or aborted.
   */
  #barrier: readonly number[] | undefined
  /** The transactions that the source has reported as ongoing since the bounds were read. */
  readonly #ongoing = new Set<Transaction>()
  /** The reading that becomes the bounds, if the groups' offsets have changed since those were set. */
  #nextBound: 'horizon' | 'limit' | undefined
  /** True if the bounds are a third reading, so that `isMissed` has not seen all that precedes them. */
  #isBoundLate = false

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
    if (commits.length > 0) this.#nextBound ??= 'horizon'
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
  find(readings: Readings): CutResult {
    const { floor } = readings
    this.#take(readings)
    this.#barrier ??= floor
    for (const [index, log] of this.#logs.entries()) {
      // A global table commits no offsets, but all that a chosen transaction has read of it lies below the horizon.
      const isPlain = (log.parts[0]?.first ?? log.horizon) >= log.horizon
      log.cut = Math.max(log.cut, isPlain ? log.horizon : (floor[index] ?? 0))
    }
    this.#grow()
    const last = this.#lastTransactions().filter(hasEnded)
    for (const transaction of last) this.#choose(transaction)
    if (last.length > 0) this.#grow()
    // Only these transactions can have been committed after the reading of the horizon had begun.
    if (last.length > 0 && this.#nextBound) this.#nextBound = 'limit'
    this.#moveBounds()
    this.#forgetBelowCut()
    // Only the end of a producer id, or a consumer of uncommitted records, leads this far. A later horizon covers it.
    if (this.#logs.some(({ cut, horizon, parts }) => cut > horizon || parts.some(isMissed)))
      return { kind: 'incomplete' }
    return this.#blocker() ?? this.finish(readings)
  }

  /**
   * Rule 4: an application may have waited for a transaction without offsets before it committed the chosen offsets, and
   * would not repeat it. After the result `waiting`, call this with later readings.
   */
  finish(readings: Readings): CutResult {
    this.#take(readings)
    const awaited = this.#awaited()
    if (awaited.size === 0) return { kind: 'cut', cut: this.#cut(awaited) }
    const unended = this.#waitingFor(({ transaction }) => awaited.has(transaction) && !isWhole(transaction))
    if (unended) return unended
    // Rule 2 cannot see whether an awaited transaction follows the last one of another producer id.
    const mayPrecede = (last: Transaction): boolean => last.parts.every(({ marker }) => marker < Infinity)
    if (this.#isBoundLate && this.#lastTransactions().some(mayPrecede)) return { kind: 'incomplete' }
    // The cut must not grow over further offsets, which could rely on further transactions without end.
    for (let before = 0; before !== awaited.size;) {
      before = awaited.size
      for (const each of awaited) if (predecessorsOf(each).next().done && awaited.delete(each)) this.#choose(each)
      this.#forgetBelowCut()
    }
    // A transaction can contain the state of an earlier one, which would be repeated.
    for (const each of awaited) {
      const { producer } = each
      const isRepeated = (other: Transaction): boolean => other.producer === producer && !awaited.has(other)
      if (predecessorsOf(each).some(isRepeated)) return { kind: 'entangled', producerId: producer.id }
    }
    // An export needs every marker.
    const unmarked = this.#waitingFor(({ transaction, marker }) => awaited.has(transaction) && marker === Infinity)
    return unmarked ?? { kind: 'cut', cut: this.#cut(awaited) }
  }

  /** Takes a transaction that was not being committed when the result `waiting` was returned. */
  passOngoing({ log, offset, producerId }: TransactionStart): void {
    const part = this.#log(log).open.get(producerId)
    if (part?.first === offset && !part.transaction.outcome) this.#ongoing.add(part.transaction)
  }

  #waitingFor(isLacking: (part: Part) => boolean): CutResult | undefined {
    const transactions = this.#logs.flatMap(({ parts }, log) =>
      parts
        .filter(isLacking)
        .map(({ first, transaction }) => ({ log, offset: first, producerId: transaction.producer.id })),
    )
    return transactions[0] && { kind: 'waiting', transactions, ...transactions[0] }
  }

  #take({ horizon, limit }: Readings): void {
    for (const [index, log] of this.#logs.entries()) {
      log.horizon = horizon[index] ?? 0
      log.limit = limit[index] ?? 0
    }
  }

  #grow(): void {
    for (let hasGrown = true; hasGrown;) hasGrown = this.#logs.filter(log => this.#chooseIn(log)).length > 0
  }

  #lastTransactions(): Transaction[] {
    return [...this.#producers.values()]
      .flatMap(({ byEpoch }) => byEpoch.get(LAST_EPOCH) ?? [])
      .filter(({ isChosen }) => !isChosen)
  }

  #moveBounds(): void {
    if (!this.#nextBound) return
    for (const log of this.#logs) log.bound = log[this.#nextBound]
    this.#isBoundLate = this.#nextBound === 'limit'
    this.#nextBound = undefined
    this.#ongoing.clear()
  }

  /** The unchosen transactions without offsets that may have been committed before the chosen offsets. */
  #awaited(): Set<Transaction> {
    const later = new Map<Transaction, boolean>()
    const isLater = (each: Transaction): boolean => {
      if (!later.has(each)) {
        later.set(each, exceedsBound(each) || this.#ongoing.has(each))
        if (!later.get(each)) later.set(each, predecessorsOf(each).some(isLater))
      }
      return later.get(each) === true
    }
    const awaited = new Set<Transaction>()
    for (const { byEpoch } of this.#producers.values())
      for (const each of byEpoch.values())
        if (!isSettled(each) && each.commits.length === 0 && !isLater(each)) awaited.add(each)
    return awaited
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
    this.#nextBound ??= 'horizon'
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

  #cut(writeBack: ReadonlySet<Transaction>): Cut {
    const commits = new Set<Transaction>()
    const aborted = new Set<Transaction>()
    const offsets: OffsetCommit[] = []
    const logs = this.#logs.map(({ cut: end, parts }) => {
      const own = parts.filter(({ transaction }) => writeBack.has(transaction))
      const range = own[0] && { from: own[0].first, to: own.reduce((to, { marker }) => Math.max(to, marker + 1), 0) }
      return { end, stableEnd: end, aborts: 0, neededFrom: range?.from ?? Infinity, writeBack: range }
    })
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
    return {
      logs,
      commits: [...commits].map(({ producer, epoch }) => ({ producerId: producer.id, epoch })),
      offsets,
      writeBack: [...writeBack].map(({ producer, epoch }) => `${producer.id}:${epoch}`),
    }
  }

  #log(index: number): Log {
    const log = this.#logs[index]
    if (!log) throw new RangeError(`the set has no log ${index}`)
    return log
  }
}
