/** Everything that outlives a process in the simulation, and the process that runs now. */

import { ManualClock } from '../../../src/core/fakes/manual-clock.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { silentLogger } from '../../../src/core/logger.ts'
import type { Random } from '../../../src/core/random.ts'
import type { Uuid } from '../../../src/core/uuid.ts'
import { Engine } from '../../../src/link/engine.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import type { StateRecord } from '../../../src/link/ports/index.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { CutoverWatch } from './cutovers.ts'
import { drawFeatures, type Feature } from './features.ts'
import { linkOf } from './link-names.ts'
import { Producers } from './producers.ts'
import { SimulatedRegistries } from './schemas.ts'
import { SimulatedCluster } from './simulated-cluster.ts'
import type { NetworkFaults } from './simulated-fetch.ts'
import { type LocalFaults, SimulatedProcess, soundDisk } from './simulated-process.ts'
import { simulatedSources } from './simulated-source.ts'
import { simulatedStateLog } from './simulated-state-log.ts'
import { SourceModel, type SourceTopicModel } from './source-model.ts'
import { Witness } from './witness.ts'

export const soundNetwork: NetworkFaults = { lostResponseRate: 0, latencyMsMax: 5 }

export class SimulationFixture {
  readonly seed: number
  readonly random: Random
  readonly features: ReadonlySet<Feature>
  readonly clock = new ManualClock()
  /** What link `west` and link `east` mirror. */
  readonly source = new SourceModel('source-cluster', this.clock)
  readonly east = new SourceModel('east-cluster', this.clock)
  readonly sources = [this.source, this.east] as const
  readonly witness: Witness
  readonly cluster: SimulatedCluster
  readonly cutovers: CutoverWatch = new CutoverWatch(this)
  readonly producers: Producers = new Producers(this)
  readonly registries = new SimulatedRegistries()
  readonly stateRecords: StateRecord[] = []
  readonly localFaults: LocalFaults = { ...soundDisk }
  readonly networkFaults: NetworkFaults = { ...soundNetwork }
  process: SimulatedProcess
  engine: Engine
  isStopping = false
  /** How many processes there were. */
  incarnations = 0
  /** How often things happened, which shows that the rules were exercised. */
  readonly counts: Record<string, number> = {}
  /** The requests that have no response yet. */
  readonly #requests = new Set<{ readonly text: string; readonly process: SimulatedProcess }>()
  /** Batches appended at the source so far. */
  batches = 0
  /** What was done, for reports. */
  readonly trace: string[] = []

  constructor(seed: number) {
    this.seed = seed
    this.random = seededRandom(seed)
    this.features = drawFeatures(this.random)
    this.witness = new Witness(this.clock, this.sources)
    this.witness.onChange = change => {
      if (change.kind === 'link') this.cutovers.onLink(change.record, this.witness.durable)
      if (change.kind === 'mirror') this.cutovers.onMirror(change.record, this.witness.durable)
    }
    this.cluster = new SimulatedCluster(this.witness)
    this.process = this.#newProcess()
    this.engine = this.#newEngine()
  }

  /** An orderly stop, which may be under way when the machine loses its power. */
  stop(): void {
    this.isStopping = true
    void this.engine.stop()
  }

  /** The machine loses its power: of what was not flushed any part may be gone. Another process starts. */
  kill(): void {
    this.isStopping = false
    this.process.kill()
    for (const topic of this.cluster.topics.values())
      for (const log of topic.logs) {
        const unflushed = log.batches.filter(batch => batch.header.lastOffset >= log.flushedOffset)
        const survivor = unflushed[Math.floor(this.random() * (unflushed.length + 1)) - 1]
        if (survivor) log.flushedOffset = survivor.header.lastOffset + 1
      }
    this.cluster.loseUnflushed()
    this.#restartClean()
  }

  /** Another process takes over while this one still runs, for a while; nothing on disks is lost. */
  takeOver(zombieMs: number): void {
    const deposed = this.process
    deposed.depose()
    this.witness.zombieUntilMs = Math.max(this.witness.zombieUntilMs, this.clock.monotonicMs() + zombieMs)
    this.clock.after(zombieMs, () => deposed.kill())
    this.#restartClean()
  }

  /** A restart after which the same things may be asked again. */
  #restartClean(): void {
    this.isStopping = false
    this.cluster.forgetAdoptions()
    for (const source of this.sources) source.describedMs.clear()
    this.process = this.#newProcess()
    this.engine = this.#newEngine()
    void this.engine.start()
  }

  leaderOf(_topicId: Uuid, _partition: number): Pick<SimulationFixture, 'engine' | 'process'> {
    return this
  }

  /** The source of a link's mirrors. */
  modelOf(clusterId: string): SourceModel {
    return clusterId === this.east.clusterId ? this.east : this.source
  }

  /** The topic that a mirror is bound to. Undefined once it is deleted. */
  sourceOf({ sourceClusterId, sourceTopic, sourceTopicId }: MirrorRecord): SourceTopicModel | undefined {
    const topic = this.modelOf(sourceClusterId).topics.get(sourceTopic)
    return topic?.topicId === sourceTopicId ? topic : undefined
  }

  logsOf(record: MirrorRecord): FakePartition[] {
    return this.cluster.topics.get(record.topicId)?.logs.slice(0, record.startOffsets.length) ?? []
  }

  /** The source of a topic's mirror. */
  modelOfTopic(topic: string): SourceModel {
    return linkOf(topic) === 'east' ? this.east : this.source
  }

  createSourceTopic(name: string): void {
    const { clock, random } = this
    const isCompacted = this.has('compaction') && random() < 0.8
    // Above 10 seconds, the mirror keeps checkpoints.
    const deleteRetentionMs = random() < 0.6 ? 1000 : 11_000
    this.modelOfTopic(name).create(
      name,
      1 + this.below(2),
      isCompacted ? { deleteRetentionMs, clock, random } : undefined,
    )
    this.note(`source topic ${name} created${isCompacted ? `, with delete.retention.ms=${deleteRetentionMs}` : ''}`)
  }

  /** Disks or network changed. */
  slow(): void {
    const isSlow = Math.max(this.localFaults.latencyMsMax, this.networkFaults.latencyMsMax) > soundDisk.latencyMsMax
    if (isSlow) this.witness.slowUntilMs = Number.POSITIVE_INFINITY
    else if (this.witness.slowUntilMs === Number.POSITIVE_INFINITY)
      this.witness.slowUntilMs = this.clock.monotonicMs() + 15_000
  }

  has(feature: Feature): boolean {
    return this.features.has(feature)
  }

  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1
  }

  /**
   * Follows an operator's request, which the history does not wait for. `onAccepted` is skipped if another process has
   * taken over meanwhile. Resolves after any response.
   */
  async request<T>(text: string, response: Promise<T>, onAccepted: (result: T) => void = () => {}): Promise<void> {
    const request = { text, process: this.process }
    this.note(`${text}: requested`)
    this.#requests.add(request)
    await response.then(
      result => {
        this.note(`${text}: accepted`)
        if (request.process === this.process) onAccepted(result)
      },
      error => this.note(`${text}: ${error}`),
    )
    this.#requests.delete(request)
  }

  /** The requests that a running process has yet to respond to. */
  get openRequests(): string[] {
    return [...this.#requests].flatMap(({ text, process }) => (process.killed ? [] : text))
  }

  note(text: string): void {
    this.trace.push(`${this.clock.monotonicMs()} ms: ${text}`)
  }

  /** A whole number below `bound`. */
  below(bound: number): number {
    return Math.floor(this.random() * bound)
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[this.below(items.length)]
  }

  #newProcess(): SimulatedProcess {
    this.incarnations++
    const random = seededRandom(this.seed * 1000 + this.incarnations)
    return new SimulatedProcess({ clock: this.clock, random, faults: this.localFaults })
  }

  #newEngine(): Engine {
    const { process, networkFaults: faults } = this
    return new Engine({
      stateLog: simulatedStateLog(this.stateRecords, process, {
        effect: 'append state',
        decided: records => this.witness.decided(records),
      }),
      statusLog: simulatedStateLog(this.cluster.statusRecords, process, { effect: 'append status' }),
      destination: this.cluster.destination(process),
      sources: simulatedSources({ process, faults, hasLateAcls: this.has('lateAcls') }, address =>
        address.startsWith('east') ? this.east : this.source,
      ),
      openSchemaSync: this.registries.opener(process),
      clock: process.clock,
      random: process.random,
      logger: silentLogger,
    })
  }
}
