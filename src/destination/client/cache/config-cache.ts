/** The config overrides of the destination's topics. A poll describes the new topics and a slice of the others. */

import { checked } from '../../../client/broker-error.ts'
import { describeConfigs } from '../../../client/cluster-requests.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { type BrokerCall, perBroker } from '../../../client/shared-requests.ts'
import { Batcher } from '../../../core/batcher.ts'
import { chunksOf } from '../../../core/chunks.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { DestinationTopic } from '../../../link/ports/index.ts'
import type { ApiError } from '../../../metadata/api-error.ts'
import { ConfigSource } from '../../../metadata/config-resolution.ts'
import { explained } from '../../../metadata/missing-permission.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { requireSuccess } from '../../controller-batches.ts'
import type { SendChange } from '../changes-in-flight.ts'
import { type ConfigChanges, configAlterations } from './admin-requests.ts'
import type { Propagation } from './propagation.ts'

type Topic = Pick<DestinationTopic, 'name' | 'topicId'>
type Overrides = ReadonlyMap<string, string>

const TOPICS_PER_REQUEST = 250

export class ConfigCache {
  readonly #propagation: Propagation
  readonly #alter: ReturnType<typeof configAlterations>
  readonly #validate: ReturnType<typeof configAlterations>
  readonly #describeAt: BrokerCall<{ name: string; keys: string[] }, Overrides>
  /** In the order of their last poll. The value is undefined if the principal may not describe the configs. */
  readonly #overrides = new Map<Uuid, Overrides | undefined>()
  /** The number of this node's changes in flight, by topic. */
  readonly #changing = new Map<Uuid, number>()
  /** The topics whose overrides a read has found changed since the last poll. */
  readonly #changed = new Set<Uuid>()
  readonly #loads = new Batcher<Topic, Topic>(topics => this.#read(topics).then(() => topics), {
    itemsMax: TOPICS_PER_REQUEST,
  })

  constructor(client: KafkaClient, propagation: Propagation, underLease: SendChange) {
    this.#propagation = propagation
    this.#alter = configAlterations(client, underLease)
    this.#validate = configAlterations(client, send => send(), true)
    this.#describeAt = perBroker(client.connections, {
      keyOf: ({ name }) => name,
      async send(connection, items) {
        const keys = [...new Set(items.flatMap(item => item.keys))]
        const names = items.map(({ name }) => name)
        const results = await describeConfigs(connection, names, { keys })
        return ({ name }) => overridesOf(checked(`DescribeConfigs for topic ${name}`, results.get(name)).configs)
      },
    })
  }

  /** Undefined if they are unknown. */
  of(topicId: Uuid): Overrides | undefined {
    return this.#overrides.get(topicId)
  }

  created(topicId: Uuid, overrides: Overrides): void {
    this.#overrides.set(topicId, overrides)
  }

  /** `topics` are all that exist. Resolves to those whose overrides have changed. */
  async poll(topics: readonly Topic[]): Promise<Uuid[]> {
    const byId = new Map(topics.map(topic => [topic.topicId, topic]))
    for (const topicId of this.#overrides.keys()) if (!byId.has(topicId)) this.#overrides.delete(topicId)
    const oldest = [...this.#overrides.keys().take(TOPICS_PER_REQUEST)].flatMap(topicId => byId.get(topicId) ?? [])
    const due = [...topics.filter(({ topicId }) => !this.#overrides.has(topicId)), ...oldest]
    for (const chunk of chunksOf(due, { sizeMax: TOPICS_PER_REQUEST, sizeOf: () => 1 })) await this.#read(chunk)
    const changed = [...this.#changed]
    this.#changed.clear()
    return changed
  }

  /** Concurrent calls share a request. */
  load(topic: Topic): Promise<unknown> {
    return this.#loads.call(topic)
  }

  async #read(topics: readonly Topic[]): Promise<void> {
    const before = topics.map(({ topicId }) => this.#overrides.get(topicId))
    const names = [...new Set(topics.map(({ name }) => name))]
    const results = await this.#propagation.read((to, signal) => describeConfigs(to, names, { signal }))
    for (const [index, { name, topicId }] of topics.entries()) {
      const known = this.#overrides.get(topicId)
      // The response may be older than a change of this node.
      if (known !== before[index] || this.#changing.has(topicId)) continue
      const result = results.get(name)
      if (result?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && !known) continue
      const found = result?.errorCode === ErrorCode.NONE ? overridesOf(result.configs) : known
      this.#overrides.delete(topicId)
      this.#overrides.set(topicId, found)
      if (known && found && (known.size !== found.size || !shows(found, known))) this.#changed.add(topicId)
    }
  }

  async validate({ name }: Topic, changes: ConfigChanges): Promise<ApiError> {
    return explained(await this.#validate({ name, changes }), { operation: 'ALTER_CONFIGS', resource: 'TOPIC', name })
  }

  /** Rejects with the controller's reason. */
  async alter(topic: Topic, changes: ConfigChanges): Promise<void> {
    requireSuccess(await this.send(topic, changes), `${[...changes.keys()].join(', ')} could not be set`)
  }

  /** Resolves to the controller's result, and the brokers that have not confirmed the change. */
  async send({ name, topicId }: Topic, changes: ConfigChanges): Promise<ApiError & { readonly behind: number[] }> {
    const keys = [...changes.keys()]
    this.#changing.set(topicId, (this.#changing.get(topicId) ?? 0) + 1)
    try {
      const result = await this.#alter({ name, changes })
      if (result.errorCode !== ErrorCode.NONE) return { ...result, behind: [] }
      const known = this.#overrides.get(topicId)
      if (known) this.#overrides.set(topicId, applied(known, changes))
      const behind = await this.#propagation.confirm(async id =>
        shows(await this.#describeAt(id, { name, keys }), changes),
      )
      return { ...result, behind }
    } finally {
      const others = (this.#changing.get(topicId) ?? 1) - 1
      if (others > 0) this.#changing.set(topicId, others)
      else this.#changing.delete(topicId)
      // A poll that began while a broker lagged recognizes the change by the new map.
      const known = this.#overrides.get(topicId)
      if (known) this.#overrides.set(topicId, new Map(known))
    }
  }
}

const overridesOf = (configs: readonly { name: string; value: string | null; configSource: number }[]): Overrides =>
  new Map(
    configs.flatMap(({ name, value, configSource }) =>
      configSource === ConfigSource.DYNAMIC_TOPIC && value !== null ? [[name, value]] : [],
    ),
  )

/** A broker returns a value in its parsed form, such as 1.0 for 1. */
const isSame = (shown: string | undefined, value: string | null): boolean =>
  shown === undefined || value === null
    ? shown === undefined && value === null
    : shown === value.replaceAll(' ', '') || shown === value || Number(shown) === Number(value)

const shows = (overrides: Overrides, changes: ConfigChanges): boolean =>
  [...changes].every(([key, value]) => isSame(overrides.get(key), value))

const applied = (overrides: Overrides, changes: ConfigChanges): Overrides =>
  new Map([...new Map([...overrides, ...changes])].flatMap(([key, value]) => (value === null ? [] : [[key, value]])))
