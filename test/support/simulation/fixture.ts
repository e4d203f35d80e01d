/** Everything that outlives a process in the simulation, and the nodes that run now. */

import { ManualClock } from '../../../src/core/fakes/manual-clock.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import type { Random } from '../../../src/core/random.ts'
import type { Engine } from '../../../src/link/engine.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { CutoverWatch } from './cutovers.ts'
import { drawFeatures, type Feature } from './features.ts'
import { linkOf } from './link-names.ts'
import { Producers } from './producers.ts'
import { SimulatedRegistries } from './schemas.ts'
import { SimulatedCluster } from './simulated-cluster.ts'
import type { NetworkFaults } from './simulated-fetch.ts'
import { SimulatedNodes } from './simulated-nodes.ts'
import { type LocalFaults, type SimulatedProcess, soundDisk } from './simulated-process.ts'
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
  readonly localFaults: LocalFaults = { ...soundDisk }
  readonly networkFaults: NetworkFaults = { ...soundNetwork }
  readonly nodes: SimulatedNodes
  /** How often things happened, which shows that the rules were exercised. */
  readonly counts: Record<string, number> = {}
  /** The requests that have no response yet. */
  readonly #requests = new Set<{ readonly text: string; readonly process: SimulatedProcess }>()
  /** Batches appended at the source so far. */
  batches = 0
  /** What was done, for reports. */
  readonly trace: string[] = []

  constructor(seed: number, features?: ReadonlySet<Feature>) {
    this.seed = seed
    this.random = seededRandom(seed)
    this.features = features ?? drawFeatures(this.random)
    this.witness = new Witness(this.clock, this.sources)
    this.witness.onChange = change => {
      if (change.kind === 'link') this.cutovers.onLink(change.record, this.witness.durable)
      if (change.kind === 'mirror') this.cutovers.onMirror(change.record, this.witness.durable)
    }
    this.cluster = new SimulatedCluster(this.witness)
    this.nodes = new SimulatedNodes(this)
  }

  /** Of the link coordinator, to which operators send their requests. */
  get engine(): Engine {
    return this.nodes.coordinator.engine
  }

  get process(): SimulatedProcess {
    return this.nodes.coordinator.process
  }

  onNewCoordinator(): void {
    this.witness.newTermMs = this.clock.monotonicMs()
    this.cluster.forgetAdoptions()
    for (const source of this.sources) source.describedMs.clear()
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
    if (isSlow || this.nodes.areCutOff) this.witness.slowUntilMs = Number.POSITIVE_INFINITY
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
   * Follows an operator's request, which the history does not wait for. `onAccepted` is skipped if the link
   * coordinator has changed meanwhile. Resolves after any response.
   */
  async request<T>(text: string, response: Promise<T>, onAccepted: (result: T) => void = () => {}): Promise<void> {
    const request = { text, process: this.process }
    const { term } = this.nodes
    this.note(`${text}: requested`)
    this.#requests.add(request)
    await response.then(
      result => {
        this.note(`${text}: accepted`)
        if (term === this.nodes.term) onAccepted(result)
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
}
