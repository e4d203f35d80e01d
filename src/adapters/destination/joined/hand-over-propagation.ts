/**
 * Waits until the Kafka brokers have applied the removal of a write fence. A broker that is behind on metadata rejects
 * writes with MESSAGE_TOO_LARGE or TOPIC_AUTHORIZATION_FAILED, and clients retry neither.
 */

import { AclPermission } from '../../../broker/metadata/acl.ts'
import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { isActiveBroker, javaBrokers } from '../../../broker/metadata/lockstep-nodes.ts'
import type { TopicImage } from '../../../broker/metadata/metadata-image.ts'
import { abortable } from '../../../core/async/abort.ts'
import { type Clock, sharedSleep } from '../../../core/async/clock.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { hasErrorCode } from '../../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { type ClusterSecurity, fenceConfigs, missingAcls, missingConfigs } from './fence-values.ts'

export interface HandOverPropagationOptions {
  readonly controller: Pick<Controller, 'image'>
  readonly client: Pick<BrokerClient, 'topicConfig' | 'deniesWrites'>
  readonly security: ClusterSecurity | undefined
  readonly clock: Clock
}

type BrokerStatus = 'applied' | 'behind' | { readonly error: string }

export interface BrokerReport {
  readonly id: number
  readonly status: BrokerStatus
}

/** The brokers to wait for. They can change during the wait. */
type BrokersOf = (topic: TopicImage) => readonly number[]

const WAIT_MS = 10_000
const POLL_MS = 25
const FENCE_KEY = 'max.message.bytes'

export class HandOverPropagation {
  readonly #options: HandOverPropagationOptions
  readonly #poll: () => Promise<void>

  constructor(options: HandOverPropagationOptions) {
    this.#options = options
    this.#poll = sharedSleep(options.clock, POLL_MS)
  }

  /**
   * Rejects if a partition leader still reports the fence after the wait, because the topic is not writable then. Other
   * brokers that lag, and brokers that do not respond, must not block a failover, and become warnings.
   * `silent` is the result of `waitFor`, for a fence without ACLs. Only the other leaders are then waited for.
   */
  async wait(topicId: Uuid, silent?: readonly BrokerReport[]): Promise<string[]> {
    const topic = this.#options.controller.image.topics.get(topicId)
    if (!topic) return []
    const isPending = (id: number): boolean =>
      !silent || (this.#leaders(topicId).has(id) && silent.every(report => report.id !== id))
    const pending = await this.#statuses(topic, current => this.#brokers(current).filter(isPending))
    const statuses = [...(silent ?? []), ...pending]
    const leaders = this.#leaders(topicId)
    const blocking = statuses.filter(({ id, status }) => status === 'behind' && leaders.has(id))
    if (blocking.length > 0) throw new Error(behindText(blocking.map(({ id }) => id).join(', ')))
    return statuses.flatMap(({ id, status }) => {
      if (status === 'applied') return []
      if (status === 'behind') return [behindText(String(id))]
      return [`broker ${id} did not confirm that the write fence is removed (${status.error}), and may reject writes`]
    })
  }

  /** Waits for the brokers that are about to lead, and resolves to those that did not respond. It never rejects. */
  async waitFor(topic: TopicImage, leaders: readonly number[]): Promise<BrokerReport[]> {
    const statuses = await this.#statuses(topic, () => this.#activeBrokers().filter(id => leaders.includes(id)))
    return statuses.filter(({ status }) => typeof status === 'object')
  }

  async #statuses(topic: TopicImage, brokersOf: BrokersOf): Promise<BrokerReport[]> {
    const deadline = new AbortController()
    const timer = this.#options.clock.after(WAIT_MS, () =>
      deadline.abort(new Error(`no response within ${durationText(WAIT_MS)}`)),
    )
    const of = { topic, brokersOf, deadline: deadline.signal }
    const statuses = await Promise.all(brokersOf(topic).map(async id => ({ id, status: await this.#follow(id, of) })))
    timer.cancel()
    return statuses
  }

  /** Only leaders check the size of a batch. Any broker may check ACLs, for example as a transaction coordinator. */
  #brokers(topic: TopicImage): number[] {
    const leaders = this.#leaders(topic.id)
    return this.#activeBrokers().filter(id => this.#options.security !== undefined || leaders.has(id))
  }

  #activeBrokers(): number[] {
    return javaBrokers(this.#options.controller.image).flatMap(broker => (isActiveBroker(broker) ? broker.id : []))
  }

  #leaders(topicId: Uuid): Set<number> {
    return new Set(this.#options.controller.image.topics.get(topicId)?.partitions.map(({ leader }) => leader))
  }

  async #follow(
    broker: number,
    { topic, brokersOf, deadline }: { topic: TopicImage; brokersOf: BrokersOf; deadline: AbortSignal },
  ): Promise<BrokerStatus> {
    let isBehind = false
    try {
      while (await abortable(this.#hasFence(broker, topic.name), deadline)) {
        isBehind = true
        await this.#poll()
        const current = this.#options.controller.image.topics.get(topic.id)
        if (!current || !brokersOf(current).includes(broker)) break
      }
      return 'applied'
    } catch (error) {
      return isBehind && deadline.aborted ? 'behind' : { error: messageOf(error) }
    }
  }

  /** The ACL is checked second: a broker that has not seen the topic yet does not have its ACL either. */
  async #hasFence(broker: number, topic: string): Promise<boolean> {
    const { controller, client, security } = this.#options
    try {
      const limit = await client.topicConfig(broker, topic, FENCE_KEY)
      // The intended limit of a topic can equal that of the fence.
      if (limit === fenceConfigs.get(FENCE_KEY) && missingConfigs(controller.image, topic).has(FENCE_KEY)) return true
    } catch (error) {
      if (hasErrorCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) return true
      throw error
    }
    if (!security || !(await client.deniesWrites(broker, topic))) return false
    // An operator may have created the same ACL since.
    return missingAcls(controller.image, topic, security).some(acl => acl.permissionType === AclPermission.DENY)
  }
}

const behindText = (brokers: string): string =>
  `broker ${brokers} is behind on metadata and rejects writes until it has removed the write fence. ` +
  'Check its connection to the controller, or restart it'
