/**
 * Turns a topic that has records into a mirror, without leading or truncating it. The write fence stops the producers,
 * and the appender continues at the log end once no transaction can move that any more.
 */

import { Batcher } from '../../../core/async/batcher.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { type Clock, sharedSleep } from '../../../core/async/clock.ts'
import { randomUuid, type Uuid } from '../../../core/uuid.ts'
import { checkReplacement, type ReplacementEvidence } from '../../../core/vocabulary/evidence.ts'
import { VALIDATION_TOPIC } from '../../../core/vocabulary/validation-topic.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { deleteTopics } from '../../../kafka/client/topic-requests.ts'
import type {
  AbortedTransactions,
  AdoptedLogs,
  Adoption,
  DestinationTopic,
  LeadershipTransfer,
  ReverseLimits,
  Takeover,
} from '../../../link/ports/index.ts'
import { TransactionAborts } from '../joined/transaction-aborts.ts'
import { refusalOfProbe, requireDeleted } from '../topic-deletion.ts'
import type { ClientAppender, SettledLog } from './append/writer-ports.ts'
import type { ClusterCache } from './cache/cluster-cache.ts'
import { changeTopicsWithinQuota } from './cache/controller-requests.ts'
import type { ClientFence } from './fence/client-fence.ts'
import { OpenTransactions } from './open-transactions.ts'

export interface ClientTakeoverOptions {
  readonly client: KafkaClient
  readonly cache: ClusterCache
  readonly fence: ClientFence
  readonly appender: Pick<ClientAppender, 'adopt' | 'settledLog'>
  /** Why the nodes could not write a mirror of this name, each with its remedy. */
  readonly missingAccess: (topic: string, replacesDeny: boolean) => Promise<readonly string[]>
  readonly missingToDelete: (topic: string) => Promise<readonly string[]>
  readonly clock: Clock
}

/** Where the fence cannot stop producers, a reverse begins only after this time without a write. */
const QUIET_MS = 5000
/** The permission on transactional ids is probed this often. A refused probe is repeated sooner. */
const PROBE_MS = { granted: 60_000, refused: 5000 }
const ENDING = { polls: 20, pauseMs: 100 }

export class ClientTakeover implements Takeover, Adoption, LeadershipTransfer {
  readonly transfer: LeadershipTransfer = this
  readonly adoption: Adoption = this
  readonly #options: ClientTakeoverOptions
  readonly #transactions: OpenTransactions
  readonly #aborts: TransactionAborts
  readonly #pause: () => Promise<void>
  readonly #quiet = new Map<Uuid, { readonly ends: string | undefined; readonly sinceMs: number }>()
  #probed: { readonly blocker: string | undefined; readonly untilMs: number } | undefined
  /** Reads the ACLs for all topics of a set, and resolves to what keeps any topic from becoming a mirror. */
  readonly #clusterChecks = new Batcher<undefined, string | undefined>(
    async calls => {
      const { acls } = this.#options.fence
      await acls.refresh()
      const [blocker] = await Promise.all([this.#probe(), acls.prepare()])
      return calls.map(() => blocker)
    },
    { serial: true },
  )

  constructor(options: ClientTakeoverOptions) {
    this.#options = options
    this.#pause = sharedSleep(options.clock, ENDING.pauseMs)
    this.#transactions = new OpenTransactions(options.client, options.cache)
    this.#aborts = new TransactionAborts({
      coordinators: this.#transactions.coordinators,
      brokers: options.client.connections,
    })
  }

  reverseLimits(): ReverseLimits {
    const { fence, clock } = this.#options
    const { blocker, untilMs = Number.NEGATIVE_INFINITY } = this.#probed ?? {}
    if (clock.monotonicMs() >= untilMs) {
      this.#probed = { blocker, untilMs: clock.monotonicMs() + PROBE_MS.refused }
      // The reverse itself checks again, and reports the error.
      this.#probe().catch(() => {})
    }
    return { blocker, weakness: fence.acls.clusterWeakness() }
  }

  async #probe(): Promise<string | undefined> {
    const blocker = await this.#transactions.blocker()
    const validMs = PROBE_MS[blocker === undefined ? 'granted' : 'refused']
    this.#probed = { blocker, untilMs: this.#options.clock.monotonicMs() + validMs }
    return blocker
  }

  async refusal(topicId: Uuid, { replacesDeny } = { replacesDeny: false }): Promise<string | undefined> {
    const { cache, fence, missingAccess } = this.#options
    const topic = cache.requireTopic(topicId)
    const [blocker] = await Promise.all([this.#clusterChecks.call(undefined), cache.topics.refresh(topic.name)])
    const [[missing], refusedConfig] = await Promise.all([
      missingAccess(topic.name, replacesDeny),
      fence.configs.refusal(topic),
    ])
    return blocker ?? missing ?? refusedConfig
  }

  async stage(topicId: Uuid): Promise<string | undefined> {
    const { cache, fence, clock } = this.#options
    const { name } = cache.requireTopic(topicId)
    if (fence.acls.isFenced(name)) return undefined
    const refusal = await this.refusal(topicId)
    const weakness = fence.acls.weakness(name)
    if (refusal !== undefined || weakness === undefined) return refusal
    // A log that is not fully replicated has just been written.
    const ends = (await this.#settledLogs(topicId).catch(() => undefined))?.map(log => log.logEndOffset).join()
    const known = this.#quiet.get(topicId)
    const sinceMs = known && ends !== undefined && known.ends === ends ? known.sinceMs : clock.monotonicMs()
    this.#quiet.set(topicId, { ends, sinceMs })
    if (clock.monotonicMs() - sinceMs >= QUIET_MS) return undefined
    return `waiting until no producer has written for ${QUIET_MS / 1000} s. The nodes cannot stop producers, because ${weakness}`
  }

  async unstage({ topicId }: { readonly topicId: Uuid }): Promise<void> {
    this.#quiet.delete(topicId)
  }

  blockWrites(topicId: Uuid): Promise<void> {
    return this.takeOver(topicId)
  }

  takeOver(topicId: Uuid): Promise<void> {
    this.#quiet.delete(topicId)
    return this.#options.fence.takeOver(topicId)
  }

  /** Waits briefly for transactions that are ending, since a blocked producer aborts one after another. */
  async pendingTransactions(topicId: Uuid): Promise<ReadonlySet<bigint>> {
    for (let polls = 0; ; polls++) {
      const { producerIds, isEnding } = await this.#pending(topicId)
      if (!isEnding || polls === ENDING.polls) return producerIds
      await this.#pause()
    }
  }

  async #pending(topicId: Uuid): Promise<{ readonly producerIds: ReadonlySet<bigint>; readonly isEnding: boolean }> {
    const { name } = this.#options.cache.requireTopic(topicId)
    // A transaction that ends between the two steps has its markers in the logs.
    const listed = await this.#transactions.list()
    const producers = (await this.#settledLogs(topicId)).flatMap(log => log.producers)
    const known = new Set(producers.map(({ producerId }) => producerId))
    const ofTopic = listed.filter(one => one.topics.includes(name) || (one.isEnding && known.has(one.producerId)))
    const pending = [...ofTopic, ...producers.filter(({ transactionStart }) => transactionStart !== undefined)]
    return {
      producerIds: new Set(pending.map(({ producerId }) => producerId)),
      isEnding: ofTopic.length > 0 && ofTopic.every(({ isEnding }) => isEnding),
    }
  }

  abortTransactions(topic: string, producerIds: ReadonlySet<bigint>): Promise<AbortedTransactions> {
    return this.#aborts.abort(topic, producerIds)
  }

  /** The nodes cannot prove that no coordinator knows a transaction, so the operator decides on its abort. */
  async appendAbortMarkers(topicId: Uuid, partition: number): Promise<number> {
    const { producers } = await this.#options.appender.settledLog(topicId, partition)
    const start = producers.find(({ transactionStart }) => transactionStart !== undefined)?.transactionStart
    if (start === undefined) return 0
    const { name } = this.#options.cache.requireTopic(topicId)
    throw new Error(
      `partition ${partition} has a hanging transaction from offset ${start}. Abort it with kafka-transactions.sh ` +
        `abort --topic ${name} --partition ${partition} --start-offset ${start}`,
    )
  }

  async adopt(logs: AdoptedLogs): Promise<void> {
    const { cache, fence, appender } = this.#options
    await appender.adopt(logs)
    await fence.acls.replaceWriteBlock(cache.requireTopic(logs.topicId).name)
    // The next check of the fence sets the configs that depend on the source's.
    fence.disturbed([logs.topicId])
  }

  configKeysOf(topicId: Uuid): readonly string[] {
    return [...(this.#options.cache.configs.of(topicId)?.keys() ?? [])]
  }

  async deletionRefusal(topic: string): Promise<string | undefined> {
    const { client, missingToDelete } = this.#options
    const probed = { reason: 'ownership_record', recorded: [VALIDATION_TOPIC] } as const
    const [[missing], [result]] = await Promise.all([
      missingToDelete(topic),
      changeTopicsWithinQuota(client, (to, signal) =>
        deleteTopics(to, [VALIDATION_TOPIC], probed, { topicIds: [randomUuid()], signal }),
      ),
    ])
    return missing ?? refusalOfProbe(result)
  }

  async removeReplaced(topic: Omit<DestinationTopic, 'partitions'>, evidence: ReplacementEvidence): Promise<void> {
    const { client, cache } = this.#options
    checkReplacement(topic.name, evidence)
    const requested = { reason: 'operator_request', requested: [topic.name] } as const
    const [result] = await changeTopicsWithinQuota(client, (to, signal) =>
      deleteTopics(to, [topic.name], requested, { topicIds: [topic.topicId], signal }),
    )
    requireDeleted(topic.name, result)
    cache.topics.remove(topic)
  }

  #settledLogs(topicId: Uuid): Promise<SettledLog[]> {
    const { cache, appender } = this.#options
    return mapAll([...Array(cache.requireTopic(topicId).partitions).keys()], index =>
      appender.settledLog(topicId, index),
    )
  }
}
