/** Creates and grows the mirror topics of client mode. */

import type { ApiError } from '../../../broker/metadata/api-error.ts'
import { explained, isRefusal } from '../../../broker/metadata/missing-permission.ts'
import { messageOf } from '../../../core/errors.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { VALIDATION_TOPIC } from '../../../core/vocabulary/validation-topic.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { briefWait, outlastThrottle } from '../../../kafka/network/mutation-quota.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { CreateTopicOptions, CreateTopicResult } from '../../../link/ports/index.ts'
import { creationFailures } from '../cluster-destination.ts'
import { requireSuccess } from '../controller-batches.ts'
import { smallValidations } from '../small-validations.ts'
import { type TopicRequest, topicCreations, topicGrowths } from './cache/admin-requests.ts'
import type { ClusterCache } from './cache/cluster-cache.ts'
import type { ClientFence } from './fence/client-fence.ts'
import { AclsRefused } from './fence/fence-rules.ts'

type Failure = CreateTopicResult & { readonly ok: false }
type Creation = ReturnType<typeof topicCreations>

interface FailedValidation {
  readonly failure: Failure
  readonly hasResponse: boolean
}

export class TopicAdmin {
  readonly #client: KafkaClient
  readonly #cache: ClusterCache
  readonly #fence: ClientFence
  readonly #term: () => number | undefined
  readonly #validate: Creation
  readonly #create: Creation
  readonly #grow: ReturnType<typeof topicGrowths>

  constructor(client: KafkaClient, cache: ClusterCache, fence: ClientFence, term: () => number | undefined) {
    this.#client = client
    this.#term = term
    this.#cache = cache
    this.#fence = fence
    this.#validate = topicCreations(client, true)
    this.#create = topicCreations(client, false, () => {
      // The next link coordinator would take this node's topic for a client's, and remove its fence.
      if (term() === undefined) throw new Error('this node is no longer the link coordinator')
    })
    this.#grow = topicGrowths(client)
  }

  async create(request: TopicRequest, options: CreateTopicOptions): Promise<CreateTopicResult> {
    const {
      validateOnly,
      vacate,
      onThrottled = briefWait(this.#client.options.clock, this.#client.pool.signal),
    } = options
    const { name, partitions } = request
    const { acls } = this.#fence
    const predecessor = this.#cache.topics.byName(name)
    const term = this.#term()
    // Only an earlier attempt fences a name. It may have created the topic, or its request may still arrive.
    const isRepeated = !validateOnly && acls.isFenced(name)
    // The cache may lack a new topic of this name, whose producers the fence would interrupt.
    const fenced = await this.#validated(request, options)
    if ('failure' in fenced) return isRepeated ? await this.#ofRepeatedAttempt(name, fenced) : fenced.failure
    if (validateOnly) return { ok: true, topic: { name, topicId: ZERO_UUID, partitions } }
    if (predecessor && !vacate) this.#cache.topics.remove(predecessor)
    try {
      // The ACLs come first, so that clients can never write to the topic.
      await acls.guard(name)
      await acls.replaceWriteBlock(name)
      await (await vacate?.())?.deleted
    } catch (error) {
      const message = messageOf(error)
      const mayExist = term !== this.#term() || (isRepeated && !(error instanceof AclsRefused))
      if (mayExist) return { ok: false, reason: 'unknown', message }
      await acls.release(name)
      return { ok: false, reason: 'failed', message }
    }
    const failure = await outlastThrottle(() => this.#create(fenced), onThrottled).then(
      result => (result.errorCode === ErrorCode.NONE ? undefined : failureOf(result)),
      (error): Failure => ({ ok: false, reason: 'unknown', message: messageOf(error) }),
    )
    if (failure && term !== this.#term()) return { ...failure, reason: 'unknown' }
    const mayBeOurs = failure?.reason === 'unknown' || (isRepeated && failure?.reason === 'exists')
    const isRetried = options.isReplacement && failure?.reason !== 'invalid'
    if (failure && !mayBeOurs && !isRetried) await acls.release(name)
    return failure ?? (await this.#learn(fenced))
  }

  /** Does not wait for the mutation quota, because a stop waits for this call. The partition sync retries. */
  async grow(topicId: Uuid, count: number): Promise<void> {
    const { name, partitions } = this.#cache.requireTopic(topicId)
    if (partitions >= count) return
    const result = await this.#grow({ name, count })
    const failure = `could not expand topic ${name} to ${count} partitions`
    // The topic has this many partitions already, if the cache was behind.
    if (result.errorCode !== ErrorCode.INVALID_PARTITIONS) requireSuccess(result, failure)
    if (await this.#cache.topics.awaitPartitions(name, count)) return
    requireSuccess(result, failure)
    throw new Error(`${failure}: no broker shows them yet`)
  }

  /** The request with the fence's configs, as far as the cluster accepts them. A dry run checks its size too. */
  async #validated(
    request: TopicRequest,
    { validateOnly: isDryRun, vacate }: CreateTopicOptions,
  ): Promise<TopicRequest | FailedValidation> {
    const renamed = vacate && (await this.#validated({ ...request, name: VALIDATION_TOPIC }, { validateOnly: false }))
    if (renamed && !('failure' in renamed)) return { ...renamed, name: request.name }
    const validate = smallValidations(request.partitions)
    let last: ApiError | undefined
    try {
      const found = await this.#fence.configs.configsOf(request.configs, async configs => {
        last = undefined
        last = await validate(partitions => this.#validate({ ...request, partitions, configs }))
        // The controller checks nothing else while the name is taken, so the creation itself has to show a refusal.
        return vacate && last.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS
          ? { ...last, errorCode: ErrorCode.NONE }
          : last
      })
      const create = { operation: 'CREATE', resource: 'TOPIC', name: request.name } as const
      if ('refusal' in found) return { failure: failureOf(explained(found.refusal, create)), hasResponse: true }
      const fenced = { ...request, configs: found.configs }
      if (!isDryRun || request.partitions === 1) return fenced
      last = undefined
      last = await this.#validate(fenced)
      return last.errorCode === ErrorCode.NONE ? fenced : { failure: failureOf(last), hasResponse: true }
    } catch (error) {
      const failure: Failure = last ? failureOf(last) : { ok: false, reason: 'failed', message: messageOf(error) }
      return { failure, hasResponse: last !== undefined }
    }
  }

  /** After a final failure, the engine would withdraw the creation, and leave a fenced topic without a mirror. */
  async #ofRepeatedAttempt(name: string, { failure, hasResponse }: FailedValidation): Promise<Failure> {
    const { topics } = this.#cache
    if (failure.reason === 'exists') return failure
    const isAbsent =
      hasResponse &&
      (await topics.refresh(name).then(
        () => topics.byName(name) === undefined,
        () => false,
      ))
    return isAbsent ? failure : { ...failure, reason: 'unknown' }
  }

  async #learn({ name, partitions, configs }: TopicRequest): Promise<CreateTopicResult> {
    const shown = await this.#cache.topics.awaitPartitions(name, partitions)
    if (!shown) return { ok: false, reason: 'unknown', message: 'no broker shows the new topic yet' }
    const topic = { name, topicId: shown.topicId, partitions }
    this.#cache.configs.created(topic.topicId, configs)
    await this.#cache.remember(topic)
    return { ok: true, topic }
  }
}

const failureOf = ({ errorCode, errorMessage }: ApiError): Failure => ({
  ok: false,
  reason: creationFailures.get(errorCode) ?? 'failed',
  message: errorMessage ?? errorName(errorCode),
  ...(isRefusal(errorCode) && { isDenied: true }),
})
