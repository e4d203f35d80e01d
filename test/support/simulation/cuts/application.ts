/**
 * The applications of one consistency set, on a source with transaction version 2. Each append is one step.
 *
 * * Feeders write `in`. The first stage moves its records to `repartition`, and the second counts them into `out` and
 *   `changelog`. Any worker can take any task for one transaction.
 * * `peeker` copies `in` to `peeked` in transactions, but reads uncommitted records.
 */
import type { Random } from '../../../../src/core/async/random.ts'
import {
  type Commit,
  OFFSETS_PARTITIONS,
  OFFSETS_TOPIC,
  offsetsPlace,
  type Place,
  type Producer,
} from '../../../../src/link/fakes/source-writer.ts'

export const TOPICS = ['in', 'repartition', 'changelog', 'out', 'peeked']
export const LAST_EPOCH = 32_766

export interface Transaction extends Producer {
  /** It stays the same when the producer id changes. */
  readonly owner: number
  readonly batches: Batch[]
  outcome?: 'commit' | 'abort'
}

export interface Batch {
  readonly log: Log
  readonly kind: 'plain' | 'data' | 'commit' | 'abort'
  readonly first: number
  readonly end: number
  readonly producer: Producer | undefined
  readonly transaction: Transaction | undefined
  readonly values: readonly string[]
  readonly commits: readonly Commit[]
}

export class Log implements Place {
  readonly topic: string
  readonly partition: number
  readonly name: string
  /** Also those that the source has deleted. */
  readonly batches: Batch[] = []
  /** Index = offset. */
  readonly batchAt: Batch[] = []
  /** The first offset of each transaction that has no marker here. */
  readonly open = new Map<Transaction, number>()
  start = 0

  constructor(topic: string, partition: number) {
    this.topic = topic
    this.partition = partition
    this.name = `${topic}-${partition}`
  }

  get end(): number {
    return this.batchAt.length
  }

  get stableEnd(): number {
    return Math.min(this.end, ...this.open.values())
  }
}

type Steps = Generator<void, void>
type Content = Partial<Pick<Batch, 'values' | 'commits' | 'producer'>>

/** The partition of `repartition` that an input belongs to. */
export const keyOf = (value: string, partitions: number): number => Number.parseInt(value, 10) % partitions

export class Application {
  readonly partitions: number
  readonly logs: Log[]
  /** In the order of their beginning. */
  readonly transactions: Transaction[] = []
  /** The committed ones, in the order in which their commits have returned. */
  readonly acknowledged: Transaction[] = []
  /** What OffsetFetch returns, by group and partition. */
  readonly committed = new Map<string, Commit>()
  /** The group that reads each of the two stages' topics. */
  readonly groupOf: Readonly<Record<string, string>>
  readonly groups: readonly string[]
  readonly features: Readonly<Record<'rollovers' | 'peeker', boolean>>
  /** While it is set, nothing new begins. */
  isDraining = false
  hasOldProducer = false
  onAppend: (batch: Batch) => void = () => {}
  /** Decides whether the second stage deletes the records below this offset. */
  purges: (log: Log, offset: number) => boolean = () => true
  readonly #random: Random
  readonly #actors: { readonly steps: Steps; weight: number }[]
  readonly #logsByTopic: ReadonlyMap<string, Log[]>
  readonly #ownedTasks = new Set<Log>()
  #ids = 0

  constructor(random: Random) {
    this.#random = random
    this.partitions = 1 + this.#below(3)
    const logsOf = (topic: string, length: number) => Array.from({ length }, (_, index) => new Log(topic, index))
    this.logs = [
      ...TOPICS.flatMap(topic => logsOf(topic, topic === 'peeked' ? 1 : this.partitions)),
      ...logsOf(OFFSETS_TOPIC, OFFSETS_PARTITIONS),
    ]
    this.#logsByTopic = Map.groupBy(this.logs, ({ topic }) => topic)
    this.groupOf = { in: 'first', repartition: random() < 0.5 ? 'first' : 'second' }
    this.features = { rollovers: random() < 0.4, peeker: random() < 0.3 }
    const optional = this.features.peeker ? ['peeker'] : []
    this.groups = [...new Set(Object.values(this.groupOf)), ...optional]
    const several = (max: number, actor: () => Steps) => Array.from({ length: 1 + this.#below(max) }, actor)
    this.#actors = [
      ...several(3, () => this.#producer(transaction => this.#feed(transaction))),
      ...several(4, () => this.#producer(transaction => this.#work(transaction))),
      this.#producer(transaction => this.#feed(transaction), true),
      this.#repeat(() => this.#feed(undefined)),
      ...(this.features.peeker ? [this.#producer(each => this.#copy('peeker', 'in', 'peeked', each))] : []),
    ].map(steps => ({ steps, weight: 1 }))
  }

  logsOf(topic: string): readonly Log[] {
    return this.#logsByTopic.get(topic) ?? []
  }

  log({ topic, partition }: Place): Log {
    const log = this.logsOf(topic)[partition]
    if (!log) throw new RangeError(`there is no partition ${topic}-${partition}`)
    return log
  }

  /** The actors' speeds keep changing, so that any step can be late. */
  run(steps: number): void {
    for (let step = 0; step < steps; step++) {
      if (this.#random() < 0.02) for (const actor of this.#actors) actor.weight = this.#pick([0.05, 1, 1, 5])
      let rest = this.#random() * this.#actors.reduce((sum, { weight }) => sum + weight, 0)
      for (const actor of this.#actors) {
        rest -= actor.weight
        if (rest > 0) continue
        actor.steps.next()
        break
      }
    }
  }

  /** Adds a partition to `in`. */
  grow(): void {
    const log = new Log('in', this.logsOf('in').length)
    this.logs.push(log)
    this.#logsByTopic.get('in')?.push(log)
  }

  /** Ends every transaction, and begins no other. */
  drain(): void {
    this.isDraining = true
    for (let step = 0; step < 100; step++) for (const { steps } of this.#actors) steps.next()
  }

  *#repeat(work: () => Steps): Steps {
    for (;;) {
      yield
      if (!this.isDraining) yield* work()
    }
  }

  /** The coordinator lets a producer continue only after it has written all markers. */
  #producer(work: (transaction: Transaction) => Steps, isOld = false): Steps {
    const owner = ++this.#ids
    const firstEpoch = () => (this.features.rollovers && !isOld ? LAST_EPOCH - this.#below(6) : 0)
    let producer = { id: owner, epoch: firstEpoch() }
    const transact = function* (this: Application): Steps {
      if (isOld && !this.hasOldProducer) return
      const transaction: Transaction = { ...producer, owner, batches: [] }
      this.transactions.push(transaction)
      yield* work(transaction)
      if (transaction.batches.length === 0) return
      const marker = { id: producer.id, epoch: producer.epoch + (isOld ? 0 : 1) }
      yield* this.#end(transaction, marker)
      producer = marker.epoch > LAST_EPOCH ? { id: ++this.#ids, epoch: firstEpoch() } : marker
    }
    return this.#repeat(transact.bind(this))
  }

  *#end(transaction: Transaction, producer: Producer): Steps {
    const outcome = this.#random() < 0.85 ? 'commit' : 'abort'
    transaction.outcome = outcome
    if (outcome === 'commit') this.acknowledged.push(transaction)
    const commits = transaction.batches.flatMap(batch => batch.commits)
    // The commit returns before the markers are written, and Kafka Streams then deletes what it has consumed.
    for (const commit of outcome === 'commit' ? commits : []) {
      const log = this.log(commit)
      if (log.topic === 'repartition' && this.#random() < 0.3 && this.purges(log, commit.offset))
        log.start = commit.offset
    }
    for (const log of this.shuffled([...new Set(transaction.batches.map(batch => batch.log))])) {
      yield
      this.#append(log, outcome, transaction, { producer })
      for (const commit of commits.filter(({ group }) => this.log(offsetsPlace(group)) === log)) {
        if (outcome === 'commit') this.#store(commit)
        if (commit.group !== 'peeker') this.#ownedTasks.delete(this.log(commit))
      }
    }
  }

  *#feed(transaction: Transaction | undefined): Steps {
    for (let left = this.#below(3); left >= 0; left--) {
      const values = Array.from({ length: this.#pick([1, 1, 2, 4]) }, () => String(++this.#ids))
      yield* this.#send(this.#pick(this.logsOf('in')), transaction, { values })
    }
  }

  /** A task's next owner waits for stable offsets and a stable changelog, but for no other marker. */
  *#work(transaction: Transaction): Steps {
    const group = this.#pick(Object.values(this.groupOf))
    const changelogOf = ({ partition }: Log) => this.log({ topic: 'changelog', partition })
    const isFree = (log: Log) => !this.#ownedTasks.has(log) && (log.topic === 'in' || changelogOf(log).open.size === 0)
    const tasks = this.shuffled(this.logs.filter(log => this.groupOf[log.topic] === group && isFree(log)))
    const polls = tasks.flatMap(log => this.#poll(group, log) ?? []).slice(0, 1 + this.#below(3))
    for (const { log } of polls) this.#ownedTasks.add(log)
    for (const { log, values } of polls)
      if (log.topic === 'in')
        for (const [partition, ofKey] of Map.groupBy(values, value => keyOf(value, this.partitions)))
          yield* this.#send(this.log({ topic: 'repartition', partition }), transaction, { values: ofKey })
      else if (values.length > 0) {
        const state = changelogOf(log).batches.findLast(
          is => is.kind === 'data' && is.transaction?.outcome === 'commit',
        )
        const count = Number(state?.values[0] ?? 0)
        const counted = values.map((value, index) => `${value}=${count + index + 1}`)
        yield* this.#send(this.log({ topic: 'out', partition: log.partition }), transaction, { values: counted })
        yield* this.#send(changelogOf(log), transaction, { values: [String(count + values.length)] })
      }
    const commits = polls.map(({ commit }) => commit)
    if (commits.length > 0) yield* this.#send(this.log(offsetsPlace(group)), transaction, { commits })
  }

  *#copy(group: string, from: string, topic: string, transaction: Transaction): Steps {
    const { values, commit } = this.#poll(group, this.#pick(this.logsOf(from))) ?? {}
    if (!values || !commit) return
    if (values.length > 0) yield* this.#send(this.log({ topic, partition: 0 }), transaction, { values })
    yield* this.#send(this.log(offsetsPlace(group)), transaction, { commits: [commit] })
  }

  /** It can end in the middle of a batch. */
  #poll(group: string, log: Log): { log: Log; values: string[]; commit: Commit } | undefined {
    const from = this.committed.get(`${group} ${log.name}`)?.offset ?? 0
    const offset = Math.min(group === 'peeker' ? log.end : log.stableEnd, from + this.#pick([2, 10, 60, 60]))
    const values = log.batchAt
      .slice(from, offset)
      .flatMap(({ first, values: all, transaction }, index) =>
        transaction?.outcome === 'abort' && group !== 'peeker' ? [] : (all[from + index - first] ?? []),
      )
    const commit = { group, topic: log.topic, partition: log.partition, offset }
    return offset > from ? { log, values, commit } : undefined
  }

  *#send(log: Log, transaction: Transaction | undefined, content: Content): Steps {
    const batch = this.#append(log, transaction ? 'data' : 'plain', transaction, content)
    if (transaction) transaction.batches.push(batch)
    else for (const commit of batch.commits) this.#store(commit)
    yield
  }

  #append(log: Log, kind: Batch['kind'], transaction: Transaction | undefined, content: Content): Batch {
    const { values = [], commits = [], producer = transaction } = content
    const end = log.end + Math.max(1, values.length + commits.length)
    const batch = { log, kind, first: log.end, end, producer, transaction, values, commits }
    log.batches.push(batch)
    while (log.end < end) log.batchAt.push(batch)
    if (transaction && kind === 'data') log.open.set(transaction, log.open.get(transaction) ?? batch.first)
    else if (transaction) log.open.delete(transaction)
    this.onAppend(batch)
    return batch
  }

  #store(commit: Commit): void {
    this.committed.set(`${commit.group} ${this.log(commit).name}`, commit)
  }

  shuffled<T>(items: readonly T[]): T[] {
    const drawn = items.map(item => ({ item, rank: this.#random() }))
    return drawn.sort((a, b) => a.rank - b.rank).map(({ item }) => item)
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit)
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#below(items.length)] as T
  }
}
