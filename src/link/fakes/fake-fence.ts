/**
 * The write fence of a cluster in memory: by default like a standalone node's, with `override` like that of a node
 * among other brokers.
 */

import type { Uuid } from '../../core/uuid.ts'
import { coded } from '../../core/vocabulary/warnings.ts'
import type {
  AclBinding,
  DestinationAdapter,
  ExternalFence,
  FenceAcl,
  FenceAdmin,
  LeadershipTransfer,
  Takeover,
} from '../ports/index.ts'
import type { CrashingProcess } from './crashing-process.ts'
import type { FakePartition } from './fake-mirror-log.ts'

interface FencedTopic {
  readonly topicId: Uuid
  readonly name: string
  configs: ReadonlyMap<string, string>
  readonly logs: readonly FakePartition[]
}

type FencePorts = ExternalFence &
  FenceAdmin &
  LeadershipTransfer &
  Pick<DestinationAdapter['handOver'], 'preview' | 'plan' | 'complete'> &
  Pick<Takeover, 'takeOver'>

const FORWARDING_KEY = 'compression.type'

export class FakeFence {
  /** The topics that have the fence of a link that forwards. */
  readonly forwarding = new Set<Uuid>()
  /** The entries that look like the standard fence's, by topic name. A creation leaves them as they are. */
  readonly acls = new Map<string, readonly FenceAcl[]>()
  /** How many of the next changes of the fence fail. */
  failingChanges = 0
  forwardingRisks: readonly string[] = []
  /** What is in the way of a release, by partition. */
  readonly blockers = new Map<number, string>()
  /** Partitions that somebody else made ordinary ones, as `topicId/partition`. */
  readonly takenAway = new Set<string>()
  warnings: readonly string[] = []
  /** What a copy of a topic here waits for, while there are other brokers. */
  copying: string | undefined
  /** Topics of others that were copied here, and have not been given back. */
  readonly taken = new Set<Uuid>()
  /** The partitions of writable topics that the nodes still lead. */
  readonly kept = new Map<Uuid, readonly number[]>()
  lacksAllow = false
  onRemember: ((topicId: Uuid) => void) | undefined
  /** Called when the other partitions of a topic go to the Kafka brokers. */
  onKept: (topicId: Uuid, partitions: readonly number[]) => void = () => {}
  obsoleteAllows: readonly AclBinding[] = []
  /** The topics whose release was asked to keep the ALLOW entry. */
  readonly keptAllows = new Set<Uuid>()
  #overridden: ReadonlyMap<string, string> = new Map()
  readonly #topics: ReadonlyMap<Uuid, FencedTopic>
  readonly #listeners = new Set<(topicIds: readonly Uuid[]) => void>()

  constructor(topics: ReadonlyMap<Uuid, FencedTopic>) {
    this.#topics = topics
  }

  /** From now on mirrors have these values for these configs. */
  override(configs: ReadonlyMap<string, string>): void {
    this.#overridden = configs
  }

  /** Configs of a new mirror that is to have these. */
  configsOf(wanted: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
    return new Map([...wanted, ...this.#overridden])
  }

  /** Gives a new topic the fence of a link that forwards. */
  forward(topicId: Uuid): void {
    this.#compress(topicId, 'gzip')
    this.forwarding.add(topicId)
  }

  /** Somebody changes configs behind the link's back. */
  disturb(topicId: Uuid, changes: ReadonlyMap<string, string>): void {
    const topic = this.#topics.get(topicId)
    if (!topic) throw new Error(`topic ${topicId} does not exist`)
    topic.configs = new Map([...topic.configs, ...changes])
    for (const listener of this.#listeners) listener([topicId])
  }

  /** The process that listened is gone. */
  forget(): void {
    this.#listeners.clear()
  }

  /** True if other brokers share the cluster. */
  get isExternal(): boolean {
    return this.#overridden.size > 0
  }

  of(process: CrashingProcess): FencePorts {
    const fence = this
    return {
      get overriddenConfigs() {
        return new Set(fence.#overridden.keys())
      },
      restore: async topicId => {
        const topic = this.#topics.get(topicId)
        const changed = [...this.#overridden].filter(([key, value]) => topic && topic.configs.get(key) !== value)
        if (!topic || changed.length === 0) return []
        return await process.effect('restore fence', () => {
          topic.configs = new Map([...topic.configs, ...this.#overridden])
          return changed.map(([key]) => key)
        })
      },
      forwarding: {
        overriddenConfigs: new Set([FORWARDING_KEY]),
        risks: () => this.forwardingRisks,
        presentAcls: topic => this.acls.get(topic) ?? [],
        lacksAllow: () => this.lacksAllow,
        hasSizeLimit: topic =>
          [...this.#topics.values()].some(
            ({ name, configs }) => name === topic && configs.get('max.message.bytes') === '78',
          ),
      },
      change: ({ topicId, kind, configs, keptAcls }) =>
        process.effect('change fence', () => {
          if (this.failingChanges-- > 0) throw new Error('the controller does not respond')
          const name = this.#topics.get(topicId)?.name ?? ''
          const kept = this.acls.get(name)?.filter(acl => keptAcls.includes(acl)) ?? []
          this.acls.set(name, kind === 'forwarding' ? kept : ['allow', 'deny'])
          this.#compress(topicId, kind === 'forwarding' ? 'gzip' : configs.get(FORWARDING_KEY))
          if (kind === 'forwarding') this.forwarding.add(topicId)
          else this.forwarding.delete(topicId)
        }),
      releases: { check: async () => ({ refused: [], blocker: undefined }), refused: () => [] },
      weakness: () => undefined,
      deniedWriters: () => [],
      follow: async () => {},
      withdraw: async () => {},
      remember: async topicId => this.onRemember?.(topicId),
      obsoleteAllows: () => this.obsoleteAllows,
      forget: async (topic, keptAcls = []) => {
        this.acls.set(topic, this.acls.get(topic)?.filter(acl => keptAcls.includes(acl)) ?? [])
      },
      stage: topicId =>
        process.effect('stage', () => {
          this.taken.add(topicId)
          return this.copying
        }),
      unstage: ({ topicId, keptPartitions = [] }) =>
        process.effect('unstage', () => {
          this.taken.delete(topicId)
          this.#keep(topicId, [...keptPartitions])
        }),
      blockWrites: topicId => process.effect('block writes', () => this.#close(topicId)),
      takeOver: topicId =>
        process.effect('take over', () => {
          if (this.copying !== undefined) throw new Error(this.copying)
          this.taken.add(topicId)
          this.#close(topicId)
          for (const log of this.#topics.get(topicId)?.logs ?? []) {
            log.leaderEpoch++
            log.isLedByKafka = false
          }
        }),
      onDisturbed: listener => {
        this.#listeners.add(listener)
        return () => this.#listeners.delete(listener)
      },
      isTakenAway: (topicId, partition) => this.takenAway.has(`${topicId}/${partition}`),
      preview: async () => ({ blockers: this.blockers, warnings: coded('BROKER_UNAVAILABLE', ...this.warnings) }),
      plan: topicId => `plan of ${topicId}`,
      complete: ({ topicId, configs, keptAcls = [], keptPartitions = [] }) =>
        process.effect('hand over', () => {
          this.#keep(topicId, [...keptPartitions])
          if (keptAcls.includes('allow')) this.keptAllows.add(topicId)
          const name = this.#topics.get(topicId)?.name ?? ''
          this.acls.set(name, this.acls.get(name)?.filter(acl => keptAcls.includes(acl)) ?? [])
          this.taken.delete(topicId)
          if (this.forwarding.delete(topicId)) this.#compress(topicId, undefined)
          const topic = this.#topics.get(topicId)
          const isReleased =
            topic?.configs.get('max.message.bytes') !== '78' &&
            topic?.logs.every((_, partition) => this.takenAway.has(`${topicId}/${partition}`))
          if (topic && this.#overridden.size > 0 && !isReleased)
            topic.configs = new Map([...[...topic.configs].filter(([key]) => !this.#overridden.has(key)), ...configs])
          for (const log of topic?.logs ?? []) log.leaderEpoch++
          return coded('BROKER_UNAVAILABLE', ...this.warnings)
        }),
    }
  }

  #keep(topicId: Uuid, partitions: readonly number[]): void {
    this.kept.set(topicId, partitions)
    this.onKept(topicId, partitions)
  }

  #compress(topicId: Uuid, value: string | undefined): void {
    const topic = this.#topics.get(topicId)
    if (!topic) return
    const others = [...topic.configs].filter(([key]) => key !== FORWARDING_KEY)
    topic.configs = new Map(value === undefined ? others : [...others, [FORWARDING_KEY, value]])
  }

  #close(topicId: Uuid): void {
    const topic = this.#topics.get(topicId)
    if (!topic || !this.isExternal) return
    topic.configs = this.configsOf(topic.configs)
    this.acls.set(topic.name, ['allow', 'deny'])
  }
}
