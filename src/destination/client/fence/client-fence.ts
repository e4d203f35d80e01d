/** The write fence of client mode: the configs that keep a mirror exact, and the ACLs that keep it read-only. */

import type { Uuid } from '../../../core/uuid.ts'
import type { Warning } from '../../../core/warnings.ts'
import type {
  AclBinding,
  DestinationTopic,
  ExternalFence,
  FenceAdmin,
  HandOverCompletion,
  ReleaseChecks,
} from '../../../link/ports/index.ts'
import type { ClusterCache } from '../cache/cluster-cache.ts'
import { AclFence, type AclFenceOptions } from './acl-fence.ts'
import { ConfigFence, type ConfigFenceOptions } from './config-fence.ts'

type Listener = (topicIds: readonly Uuid[]) => void

export class ClientFence implements ExternalFence, FenceAdmin {
  readonly configs: ConfigFence
  readonly acls: AclFence
  readonly overriddenConfigs: ReadonlySet<string>
  readonly releases: ReleaseChecks
  readonly #cache: ClusterCache
  /** A check that began before a release must not put the fence back. A released topic never becomes a mirror again. */
  readonly #released = new Set<Uuid>()
  readonly #listeners = new Set<Listener>()

  constructor(options: AclFenceOptions & ConfigFenceOptions) {
    this.#cache = options.cache
    this.configs = new ConfigFence(options)
    this.releases = this.configs.releases
    this.acls = new AclFence(options)
    this.overriddenConfigs = this.configs.keys
  }

  onDisturbed(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  disturbed(topicIds: readonly Uuid[]): void {
    for (const listener of this.#listeners) listener(topicIds)
  }

  /** The nodes are not replicas, so a reassignment does not affect them. */
  isTakenAway(): boolean {
    return false
  }

  obsoleteAllows(): readonly AclBinding[] {
    return []
  }

  isRemovable(topic: string): boolean {
    return this.#cache.facts.mayAlterAcls || this.deniedWriters(topic).length === 0
  }

  /** A fence that cannot be removed is still in place. */
  weakness(topic: string): string | undefined {
    const cause = this.isRemovable(topic) ? this.acls.weakness(topic) : undefined
    return cause && `Clients can write to "${topic}", because ${cause}. A foreign write fails the mirror.`
  }

  async change(): Promise<void> {
    throw new Error('client mode has only one kind of fence')
  }

  deniedWriters(topic: string): readonly string[] {
    return this.acls.deniedWriters(topic)
  }

  async restore(topicId: Uuid): Promise<readonly string[]> {
    const topic = this.#fenced(topicId)
    if (!topic) return []
    const [keys, principals] = await Promise.all([
      this.configs.restore(topic),
      this.acls.guard(topic.name),
      this.#cache.remember(topic),
    ])
    return [...keys, ...principals.map(principal => `the DENY WRITE ACL for ${principal}`)]
  }

  async follow(topicId: Uuid, intended: ReadonlyMap<string, string>): Promise<void> {
    const topic = this.#fenced(topicId)
    if (topic) await this.configs.follow(topic, intended)
  }

  withdraw(isMirror: (topic: string) => boolean): Promise<void> {
    return this.acls.withdraw(isMirror)
  }

  /** An ordinary topic that has replaced the mirror loses the DENY entries too. Only another mirror keeps them. */
  async forget(topic: string): Promise<void> {
    const successor = this.#cache.topics.byName(topic)
    if (!successor || !this.#cache.isRemembered(successor.topicId)) await this.acls.release(topic)
  }

  /** Restores the configs before clients may write. Resolves to warnings. */
  async release({ topicId, configs }: Pick<HandOverCompletion, 'topicId' | 'configs'>): Promise<Warning[]> {
    this.#released.add(topicId)
    const topic = this.#cache.requireTopic(topicId)
    const warnings = await this.configs.release(topic, configs)
    await Promise.all([this.acls.release(topic.name), this.configs.forget(topic)])
    return warnings
  }

  #fenced(topicId: Uuid): DestinationTopic | undefined {
    return this.#released.has(topicId) ? undefined : this.#cache.topicById(topicId)
  }
}
