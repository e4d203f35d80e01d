/** The Kafka brokers of the fake destination, as far as they limit the replicas of a topic. */

import type { Uuid } from '../../core/uuid.ts'
import type { ReplicaRules, ReplicatedTopic, ReplicationVerdict } from '../ports/index.ts'

type Topics = ReadonlyMap<Uuid, { readonly name: string; readonly replicas?: number }>

export class FakeBrokers implements ReplicaRules {
  count = 3
  defaultFactor = 1
  hasController = true
  /** A topic policy. */
  forbids: (topic: ReplicatedTopic) => boolean = () => false
  readonly #topics: Topics

  constructor(topics: Topics) {
    this.#topics = topics
  }

  factorOf({ replicationFactor }: Pick<ReplicatedTopic, 'replicationFactor'>): number {
    return replicationFactor === -1 ? this.defaultFactor : replicationFactor
  }

  replicasOf(topicId: Uuid): number | undefined {
    const topic = this.#topics.get(topicId)
    return topic && (topic.replicas ?? 1)
  }

  async validate(topic: ReplicatedTopic): Promise<ReplicationVerdict> {
    if (!this.hasController) throw new Error('the controller does not respond')
    const replicationFactor = this.factorOf(topic)
    const exists = this.#topics.values().some(({ name }) => name === topic.name)
    if (exists || replicationFactor > this.count) return { kind: 'unplaced' }
    return this.forbids(topic) ? { kind: 'forbidden' } : { kind: 'accepted', replicationFactor }
  }
}
