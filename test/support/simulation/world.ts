/** Everything that outlives a process in the simulation. */

import type { Random } from '../../../src/core/async/random.ts'
import { ManualClock } from '../../../src/core/fakes/manual-clock.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import { FakeRegistries } from '../../../src/link/fakes/fake-registries.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { drawFeatures, type Feature } from './features.ts'
import { linkOf } from './link-names.ts'
import { SimulatedCluster } from './simulated-cluster.ts'
import type { NetworkFaults } from './simulated-fetch.ts'
import { type LocalFaults, soundDisk } from './simulated-process.ts'
import { SourceModel, type SourceTopicModel } from './source-model.ts'
import { Witness } from './witness.ts'

export const soundNetwork: NetworkFaults = { lostResponseRate: 0, latencyMsMax: 5 }

export class SimulatedWorld {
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
  readonly registries = new FakeRegistries()
  /** The first batch that was written with each version of a schema. */
  readonly schemaUses: { readonly subject: string; readonly version: number; readonly crc: number | undefined }[] = []
  readonly localFaults: LocalFaults = { ...soundDisk }
  readonly networkFaults: NetworkFaults = { ...soundNetwork }
  /** Calls between the nodes fail, and the follower of the state topic replays nothing. */
  areNodesCutOff = false
  /** How often things happened, which shows that the rules were exercised. */
  readonly counts: Record<string, number> = {}
  /** Batches appended at the source so far. */
  batches = 0
  /** What was done, for reports. */
  readonly trace: string[] = []

  constructor(seed: number, features?: ReadonlySet<Feature>) {
    this.seed = seed
    this.random = seededRandom(seed)
    this.features = features ?? drawFeatures(this.random)
    this.witness = new Witness(this.clock, this.sources)
    this.cluster = new SimulatedCluster(this.witness)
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

  createSourceTopic(name: string, partitions?: number): void {
    const { clock, random } = this
    const isCompacted = this.has('compaction') && random() < 0.8
    // Above 10 seconds, the mirror keeps checkpoints.
    const deleteRetentionMs = random() < 0.6 ? 1000 : 11_000
    this.modelOfTopic(name).create(
      name,
      partitions ?? 1 + this.below(2),
      isCompacted ? { deleteRetentionMs, clock, random } : undefined,
    )
    this.note(`source topic ${name} created${isCompacted ? `, with delete.retention.ms=${deleteRetentionMs}` : ''}`)
  }

  /** Disks or network changed. */
  slow(): void {
    const isSlow = Math.max(this.localFaults.latencyMsMax, this.networkFaults.latencyMsMax) > soundDisk.latencyMsMax
    if (isSlow || this.areNodesCutOff) this.witness.slowUntilMs = Number.POSITIVE_INFINITY
    else if (this.witness.slowUntilMs === Number.POSITIVE_INFINITY)
      this.witness.slowUntilMs = this.clock.monotonicMs() + 15_000
  }

  has(feature: Feature): boolean {
    return this.features.has(feature)
  }

  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1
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
