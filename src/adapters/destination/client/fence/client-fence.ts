/** The write fence of client mode: the configs that keep a mirror exact, and the ACLs that keep it read-only. */

import type { Uuid } from '../../../../core/uuid.ts'
import type { Warning } from '../../../../core/vocabulary/warnings.ts'
import type {
  AclBinding,
  DestinationTopic,
  ExternalFence,
  FenceAdmin,
  HandOverCompletion,
  ReleaseChecks,
} from '../../../../link/ports/index.ts'
import type { ClusterCache } from '../cache/cluster-cache.ts'
import { AclFence, type AclFenceOptions } from './acl-fence.ts'
import { ConfigFence, type ConfigFenceOptions } from './config-fence.ts'
import { termCheck } from './fence-rules.ts'

type Listener = (topicIds: readonly Uuid[]) => void

export class ClientFence implements ExternalFence, FenceAdmin {
  readonly configs: ConfigFence
  readonly acls: AclFence
  readonly overriddenConfigs: ReadonlySet<string>
  readonly releases: ReleaseChecks
  readonly #cache: ClusterCache
  readonly #term: () => number | undefined
  /**
   * A check that began before a release must not put the fence back. Each entry counts only in the term of its release,
   * because another link coordinator may have made the topic a mirror again.
   */
  readonly #released = new Map<Uuid, number | undefined>()
  readonly #listeners = new Set<Listener>()

  constructor(options: AclFenceOptions & ConfigFenceOptions) {
    this.#cache = options.cache
    this.#term = options.term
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

  /** Fences a topic that has records. The ACLs come first, so that no client writes under the fence's configs. */
  async takeOver(topicId: Uuid): Promise<void> {
    const topic = this.#cache.requireTopic(topicId)
    const assertTerm = termCheck(this.#term)
    this.#released.delete(topicId)
    await this.#cache.remember(topic)
    assertTerm()
    await this.acls.guard(topic.name)
    await this.#cache.configs.loadUnknown(topic)
    assertTerm()
    await this.configs.restore(topic)
  }

  async follow(topicId: Uuid, intended: ReadonlyMap<string, string>): Promise<void> {
    const topic = this.#fenced(topicId)
    if (topic) await this.configs.follow(topic, intended)
  }

  withdraw(isMirror: (topic: string) => boolean): Promise<void> {
    return this.acls.withdraw(isMirror)
  }

  async remember(topicId: Uuid): Promise<void> {
    await this.#cache.remember(this.#cache.requireTopic(topicId))
  }

  /** An ordinary topic that has replaced the mirror loses the DENY entries too. Only another mirror keeps them. */
  async forget(topic: string): Promise<void> {
    const successor = this.#cache.topics.byName(topic)
    if (!successor || !this.#cache.isRemembered(successor.topicId)) await this.acls.release(topic)
  }

  /** Restores the configs before clients may write. Resolves to warnings. */
  async release({ topicId, configs }: Pick<HandOverCompletion, 'topicId' | 'configs'>): Promise<Warning[]> {
    this.#released.set(topicId, this.#term())
    const topic = this.#cache.requireTopic(topicId)
    const warnings = await this.configs.release(topic, configs)
    await Promise.all([this.acls.release(topic.name), this.configs.forget(topic)])
    return warnings
  }

  #fenced(topicId: Uuid): DestinationTopic | undefined {
    const isReleased = this.#released.has(topicId) && this.#released.get(topicId) === this.#term()
    return isReleased ? undefined : this.#cache.topicById(topicId)
  }
}
