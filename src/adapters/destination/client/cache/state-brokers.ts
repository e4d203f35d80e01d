/**
 * Watches the brokers that a write to the state topic needs. The link coordinator keeps its session without them, so
 * its mirrors would look healthy until the next action fails.
 */

import { type Clock, repeat, type Timer } from '../../../../core/async/clock.ts'
import { SourceError } from '../../../../core/vocabulary/source-error.ts'
import { checked } from '../../../../kafka/client/broker-error.ts'
import { findCoordinators } from '../../../../kafka/client/group-requests.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { fetchMetadata } from '../../../../kafka/client/metadata-request.ts'
import { clientInboxTopicName, clientStateTopicName, stateTransactionalId } from '../members/names.ts'
import type { TopicCache } from './topic-cache.ts'

export interface StateBrokersOptions {
  readonly client: Pick<KafkaClient, 'pool'>
  readonly topics: Pick<TopicCache, 'byName'>
  /** True for the link coordinator, and for a node whose lease waits for a write of the coordinator. */
  readonly needsState: () => boolean
  /** Other nodes write through the inbox topic. */
  readonly hasOtherNodes: () => boolean
  readonly clock: Clock
}

const PERIOD_MS = 2000
/** A shorter failure may be an election. */
const SILENT_MS = 12_000

export class StateBrokers {
  readonly #options: StateBrokersOptions
  readonly #timer: Timer
  #passedAtMs: number
  /** What is wrong unless the current step of the check succeeds. */
  #suspicion: string | undefined
  /** What was wrong at the last check. */
  #failure: string | undefined
  /** The brokers have refused this node's credentials at the last failed check. */
  #isRefused = false

  constructor(options: StateBrokersOptions) {
    this.#options = options
    this.#passedAtMs = options.clock.monotonicMs()
    this.#timer = repeat(options.clock, PERIOD_MS, () =>
      this.#check().catch(error => {
        this.#failure = this.#suspicion
        this.#isRefused = error instanceof SourceError && ['login', 'tls'].includes(error.failure)
      }),
    )
  }

  /** Why the link state cannot be written, with the remedy. */
  blocker(): string | undefined {
    const isOverdue = this.#options.clock.monotonicMs() - this.#passedAtMs >= SILENT_MS
    const fault = isOverdue ? (this.#failure ?? this.#suspicion) : undefined
    const remedy = this.#isRefused
      ? "Renew this node's password, certificate or trust store"
      : "Check the destination's brokers and the network path to them"
    return fault && `${fault}. ${remedy}`
  }

  close(): void {
    this.#timer.cancel()
  }

  async #check(): Promise<void> {
    const { client, topics, needsState, hasOtherNodes, clock } = this.#options
    if (needsState()) {
      for (const name of [clientStateTopicName, ...(hasOtherNodes() ? [clientInboxTopicName] : [])])
        await this.#reach(topics.byName(name)?.partitions[0]?.leader ?? -1, `leader of ${name}`)
      const role = `coordinator of transactional id ${stateTransactionalId}`
      this.#suspicion = `the ${role} is unavailable`
      const found = await client.pool.sendToAny(to => findCoordinators(to, [stateTransactionalId], { keyType: 1 }))
      await this.#reach(checked('FindCoordinator', found.get(stateTransactionalId)).nodeId, role)
    }
    this.#failure = undefined
    this.#passedAtMs = clock.monotonicMs()
  }

  async #reach(brokerId: number, role: string): Promise<void> {
    this.#suspicion = brokerId < 0 ? `no broker is the ${role}` : `broker ${brokerId}, the ${role}, is not responding`
    await fetchMetadata(await this.#options.client.pool.sharedTo(brokerId), [])
    this.#suspicion = undefined
  }
}
