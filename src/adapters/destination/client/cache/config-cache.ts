/** The config overrides of the destination's topics. A poll describes the new topics and a slice of the others. */

import type { ApiError } from '../../../../broker/metadata/api-error.ts'
import { ConfigSource } from '../../../../broker/metadata/config-resolution.ts'
import { explained, isRefusal, missingPermission } from '../../../../broker/metadata/missing-permission.ts'
import { Batcher } from '../../../../core/async/batcher.ts'
import { chunksOf } from '../../../../core/async/chunks.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { BrokerError, checked } from '../../../../kafka/client/broker-error.ts'
import { describeConfigs } from '../../../../kafka/client/config-requests.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { type BrokerCall, perBroker } from '../../../../kafka/client/shared-requests.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { DestinationTopic } from '../../../../link/ports/index.ts'
import { requireSuccess } from '../../controller-batches.ts'
import type { SendChange } from '../changes-in-flight.ts'
import { type ConfigChanges, configAlterations } from './admin-requests.ts'
import type { Propagation } from './propagation.ts'

type Topic = Pick<DestinationTopic, 'name' | 'topicId'>
type Overrides = ReadonlyMap<string, string>

/** Orders the reads and this node's changes of one topic. The numbers are ticks of the cache. */
interface Order {
  /** When the read began whose result is cached. */
  readAt: number
  /** When the last change ended. */
  changedAt: number
  /** The changes in flight. They never reject. */
  readonly changes: Set<Promise<void>>
  /** The error of the last read, if the broker returned one. */
  errorCode?: number | undefined
}

const TOPICS_PER_REQUEST = 250

const reasonOf = (name: string, errorCode: number): string =>
  isRefusal(errorCode)
    ? `${missingPermission({ operation: 'DESCRIBE_CONFIGS', resource: 'TOPIC', name })}, and remove any DENY of it`
    : `DescribeConfigs for topic ${name} failed: ${errorName(errorCode)}`

export class ConfigCache {
  readonly #propagation: Propagation
  readonly #alter: ReturnType<typeof configAlterations>
  readonly #validate: ReturnType<typeof configAlterations>
  readonly #describeAt: BrokerCall<{ name: string; keys: string[] }, Overrides>
  /** In the order of their last poll. The value is undefined if the principal may not describe the configs. */
  readonly #overrides = new Map<Uuid, Overrides | undefined>()
  readonly #orders = new Map<Uuid, Order>()
  #ticks = 0
  #version = 0
  /** The topics whose overrides a read has found changed since the last poll. */
  readonly #changed = new Set<Uuid>()
  readonly #loads = new Batcher<Topic, number>(topics => this.#read(topics), { itemsMax: TOPICS_PER_REQUEST })

  constructor(client: KafkaClient, propagation: Propagation, underLease: SendChange) {
    this.#propagation = propagation
    this.#alter = configAlterations(client, underLease)
    this.#validate = configAlterations(client, send => send(), true)
    this.#describeAt = perBroker(client.connections, {
      keyOf: ({ name }) => name,
      async send(connection, items) {
        const keys = [...new Set(items.flatMap(item => item.keys))]
        const names = items.map(({ name }) => name)
        const results = await describeConfigs(connection, 'topic', names, { keys })
        return ({ name }) => overridesOf(checked(`DescribeConfigs for topic ${name}`, results.get(name)).configs)
      },
    })
  }

  /** Grows whenever a result of `of` changes. */
  get version(): number {
    return this.#version
  }

  /** Undefined if they are unknown. */
  of(topicId: Uuid): Overrides | undefined {
    return this.#overrides.get(topicId)
  }

  /** Why the last read has failed. `of` then returns older configs, which another administrator may have changed. */
  unreadableReason({ name, topicId }: Topic): string | undefined {
    const errorCode = this.#orders.get(topicId)?.errorCode
    return errorCode === undefined ? undefined : reasonOf(name, errorCode)
  }

  created(topicId: Uuid, overrides: Overrides): void {
    this.#keep(topicId, overrides)
    this.#orderOf(topicId).changedAt = ++this.#ticks
  }

  /** `topics` are all that exist. Resolves to those whose overrides have changed. */
  async poll(topics: readonly Topic[]): Promise<Uuid[]> {
    const byId = new Map(topics.map(topic => [topic.topicId, topic]))
    for (const topicId of this.#overrides.keys()) if (!byId.has(topicId)) this.#forget(topicId)
    for (const [topicId, { changes }] of this.#orders)
      if (!byId.has(topicId) && changes.size === 0) this.#orders.delete(topicId)
    const oldest = [...this.#overrides.keys().take(TOPICS_PER_REQUEST)].flatMap(topicId => byId.get(topicId) ?? [])
    const due = [...topics.filter(({ topicId }) => !this.#overrides.has(topicId)), ...oldest]
    for (const chunk of chunksOf(due, { sizeMax: TOPICS_PER_REQUEST, sizeOf: () => 1 })) await this.#read(chunk)
    const changed = [...this.#changed]
    this.#changed.clear()
    return changed
  }

  /**
   * Resolves once the cache has the result of a read that began after this call, or to the reason why a broker has not
   * returned the configs. Concurrent calls share a request.
   */
  async loadOrReason(topic: Topic): Promise<string | undefined> {
    const calledAt = ++this.#ticks
    while (this.#orderOf(topic.topicId).readAt < calledAt) {
      await Promise.all(this.#orderOf(topic.topicId).changes)
      const errorCode = await this.#loads.call(topic)
      if (errorCode !== ErrorCode.NONE) return reasonOf(topic.name, errorCode)
    }
    return undefined
  }

  /** Reads the configs only if they are unknown. They stay unknown if the broker returns an error for the topic. */
  async loadUnknown(topic: Topic): Promise<void> {
    if (!this.of(topic.topicId)) await this.#loads.call(topic)
  }

  /** Resolves to the error code of each topic. */
  async #read(topics: readonly Topic[]): Promise<number[]> {
    const beganAt = ++this.#ticks
    const names = [...new Set(topics.map(({ name }) => name))]
    const results = await this.#propagation.read((to, signal) => describeConfigs(to, 'topic', names, { signal }))
    return topics.map(({ name, topicId }) => {
      const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, configs = [] } = results.get(name) ?? {}
      const order = this.#orderOf(topicId)
      // The response may be older than another read, or than a change of this node.
      if (order.changes.size > 0 || Math.max(order.readAt, order.changedAt) > beganAt) return errorCode
      const known = this.#overrides.get(topicId)
      if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && !known) return errorCode
      if (errorCode === ErrorCode.NONE) order.readAt = beganAt
      // A broker that lags does not know a new topic, and the topic cache reports a deleted one.
      if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) order.errorCode = errorCode || undefined
      const found = errorCode === ErrorCode.NONE ? overridesOf(configs) : known
      this.#overrides.delete(topicId)
      if (known && found?.size === known.size && [...found].every(([key, value]) => known.get(key) === value))
        this.#overrides.set(topicId, known)
      else this.#keep(topicId, found)
      if (known && found && (known.size !== found.size || !shows(found, known))) this.#changed.add(topicId)
      return errorCode
    })
  }

  #keep(topicId: Uuid, overrides: Overrides | undefined): void {
    this.#overrides.set(topicId, overrides)
    this.#version++
  }

  #forget(topicId: Uuid): void {
    this.#overrides.delete(topicId)
    this.#version++
  }

  #orderOf(topicId: Uuid): Order {
    const order = this.#orders.getOrInsertComputed(topicId, () => ({ readAt: 0, changedAt: 0, changes: new Set() }))
    return order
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
    const order = this.#orderOf(topicId)
    const ended = Promise.withResolvers<void>()
    order.changes.add(ended.promise)
    try {
      const result = await this.#alter({ name, changes })
      if (result.errorCode !== ErrorCode.NONE) return { ...result, behind: [] }
      const known = this.#overrides.get(topicId)
      if (known) this.#keep(topicId, applied(known, changes))
      const behind = await this.#propagation.confirm(id =>
        this.#describeAt(id, { name, keys }).then(
          overrides => shows(overrides, changes),
          // A refusal is no sign of a lag, and would block the reads of all other topics.
          error => (error instanceof BrokerError && isRefusal(error.errorCode)) || Promise.reject(error),
        ),
      )
      return { ...result, behind }
    } finally {
      order.changedAt = ++this.#ticks
      order.changes.delete(ended.promise)
      ended.resolve()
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
