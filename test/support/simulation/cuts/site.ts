/** The applications on a fake source, and one or two engines that mirror them. It watches what the mirrors show. */
import { ok } from 'node:assert/strict'
import type { Random } from '../../../../src/core/async/random.ts'
import { isControl, readBatchHeader } from '../../../../src/kafka/protocol/batches/batch-header.ts'
import { decodeControlRecord } from '../../../../src/kafka/protocol/batches/control-batch.ts'
import type { Engine } from '../../../../src/link/engine.ts'
import { EngineFixture } from '../../../../src/link/fakes/engine-fixture.ts'
import type { FakePartition } from '../../../../src/link/fakes/fake-mirror-log.ts'
import { OFFSETS_TOPIC, SourceWriter } from '../../../../src/link/fakes/source-writer.ts'
import { TwoNodes } from '../../../../src/link/fakes/two-nodes.ts'
import { Application, type Batch, type Log, TOPICS } from './application.ts'
import type { FailedOverLog } from './judge.ts'

export class Site {
  readonly application: Application
  readonly nodes: EngineFixture | TwoNodes
  readonly writer: SourceWriter
  /** The time until which a partition's fetches return nothing. */
  readonly stalledUntilMs = new Map<Log, number>()
  /** The batches of records that the mirrors have had, and that no power loss has taken. */
  readonly received = new Set<Batch>()
  coordinator: 1 | 2 = 1
  /** Whether the next restart loses what was not flushed. */
  losesPower = false
  /** While it is set, the source's cleaner runs before every fetch. */
  compacts = false
  restarts = 0
  readonly #random: Random
  readonly #shown = new Map<Log, number>()
  #takenBack: string | undefined

  constructor(random: Random, hasTwoNodes: boolean) {
    this.#random = random
    this.nodes = hasTwoNodes ? new TwoNodes() : Object.assign(new EngineFixture(), { canExport: true })
    const { source } = this.nodes
    const application = new Application(random)
    const writer = new SourceWriter(source)
    this.application = application
    this.writer = writer
    for (const topic of TOPICS) source.addTopic(topic, application.logsOf(topic).length)
    application.onAppend = ({ log, kind, producer, values, commits }) => {
      if (kind === 'plain' || kind === 'data') writer.write(log, values.length || commits, producer)
      else if (producer) writer.mark(log, kind, producer)
    }
    // The applications also run between the requests of one reading.
    source.afterListOffsets = () => this.work(random() < 0.03 ? 30 : 0.5)
  }

  get engine(): Engine {
    return this.nodes instanceof TwoNodes ? this.nodes.engines[this.coordinator] : this.nodes.engine
  }

  /** The logs that the link mirrors. */
  get logs(): Log[] {
    return this.application.logs.filter(({ topic }) => topic !== OFFSETS_TOPIC)
  }

  get nowMs(): number {
    return this.nodes.clock.monotonicMs()
  }

  mirrorOf({ topic, partition }: Log): FakePartition | undefined {
    return this.nodes.cluster.topicNamed(topic)?.logs[partition]
  }

  async start(): Promise<void> {
    await this.nodes.start()
    if (this.nodes instanceof EngineFixture) this.nodes.process.onEffect = () => this.#watch()
  }

  /** Runs the applications for this many steps on average, unless the source is down. */
  work(steps: number): void {
    if (this.nodes.source.failure) return
    this.application.run(Math.floor(steps + this.#random()))
    for (const log of this.application.logsOf('repartition')) this.writer.log(log).logStartOffset = log.start
  }

  /** Fetches once, lets time pass, and restarts a node that was killed. */
  async pass(ms: number): Promise<void> {
    const { nodes } = this
    if (this.compacts) this.#compact()
    for (const log of this.logs) {
      const isStalled = (this.stalledUntilMs.get(log) ?? 0) > this.nowMs
      this.writer.log(log).batchesMax = isStalled ? 0 : Math.floor(this.#random() * 40)
    }
    await nodes.source.deliver().catch(error => {
      if (!(nodes instanceof EngineFixture && nodes.process.killed)) throw error
    })
    await nodes.clock.advance(ms)
    this.#watch()
    ok(this.#takenBack === undefined, this.#takenBack)
    if (nodes instanceof EngineFixture && nodes.process.killed) await this.#restart(nodes)
  }

  /** Resolves to undefined if the node is killed first. */
  async request<T>(response: Promise<T>): Promise<T | undefined> {
    const { restarts, nowMs } = this
    let result: PromiseSettledResult<T> | undefined
    void Promise.allSettled([response]).then(([settled]) => {
      result = settled
    })
    while (!result && restarts === this.restarts) {
      ok(this.nowMs < nowMs + 120_000, 'a request gets no response')
      await this.pass(200)
    }
    if (restarts !== this.restarts) return undefined
    if (result?.status === 'rejected') throw result.reason
    return result?.value
  }

  /** What a mirror has below this offset. Its markers are decoded, because a failover writes its own. */
  read(log: Log, limit = Number.POSITIVE_INFINITY): FailedOverLog {
    const { logStartOffset: start = 0, logEndOffset = 0, batches = [] } = this.mirrorOf(log) ?? {}
    const end = Math.min(limit, logEndOffset)
    const batchOf = (bytes: Buffer, header: ReturnType<typeof readBatchHeader>): Batch | [] => {
      const { baseOffset: first, producerId, producerEpoch: epoch } = header
      if (!isControl(header)) return log.batchAt[first] ?? []
      const kind = decodeControlRecord(bytes, header)?.type === 'commit' ? 'commit' : 'abort'
      const producer = { id: Number(producerId), epoch }
      return { log, kind, first, end: first + 1, producer, transaction: undefined, values: [], commits: [] }
    }
    const below = batches.filter(({ header }) => header.baseOffset < end)
    return { start, end, batches: below.flatMap(({ bytes, header }) => batchOf(bytes, header)) }
  }

  /** The source's cleaner keeps only the newest committed count of each changelog partition. */
  #compact(): void {
    for (const log of this.application.logsOf('changelog')) {
      const { stableEnd } = log
      const isCount = ({ kind, first, transaction }: Batch) =>
        kind === 'data' && first < stableEnd && transaction?.outcome === 'commit'
      const newest = log.batches.findLast(isCount)?.first ?? 0
      const stored = this.writer.log(log)
      stored.batches = stored.batches.filter(bytes => {
        const header = readBatchHeader(bytes, 0)
        return header.baseOffset >= newest || isControl(header)
      })
    }
  }

  grow(): void {
    this.application.grow()
    this.nodes.source.growTopic('in', this.application.logsOf('in').length)
  }

  noteReceived(): void {
    for (const log of this.logs)
      for (const batch of this.read(log).batches) if (batch.values.length > 0) this.received.add(batch)
  }

  async #restart(fixture: EngineFixture): Promise<void> {
    void fixture.engine.stop().catch(() => {})
    await fixture.settle()
    for (const log of this.logs) {
      const mirror = this.mirrorOf(log)
      if (!mirror) continue
      if (!this.losesPower) mirror.flushedOffset = mirror.logEndOffset
      const end = Math.max(mirror.flushedOffset, mirror.logStartOffset)
      this.#shown.set(log, Math.min(this.#shown.get(log) ?? 0, end))
      for (const batch of log.batchAt.slice(end)) this.received.delete(batch)
    }
    if (this.#random() < 0.5) {
      // The node stays down for a while.
      this.work(300)
      this.#compact()
    }
    this.restarts++
    await this.start()
  }

  #watch(): void {
    for (const log of this.logs) {
      const [before, now] = [this.#shown.get(log) ?? 0, this.mirrorOf(log)?.visibleEnd ?? 0]
      if (now < before) this.#takenBack ??= `${log.name} has shown offsets up to ${before}, and now ends at ${now}`
      this.#shown.set(log, now)
    }
  }
}
