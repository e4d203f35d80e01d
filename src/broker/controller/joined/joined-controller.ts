/**
 * The Controller of a joined node: commands become requests to the active controller, and resolve when this node's
 * image shows what they changed. Made by the node at start.
 */

import { SerialQueue } from '../../../core/async/serial-queue.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { CallableApi } from '../../../kafka/network/broker-connection.ts'
import { isThrottled, mutesConnection, outlastThrottle, withThrottle } from '../../../kafka/network/mutation-quota.ts'
import { topicEntry } from '../../../kafka/protocol/admin-entries.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { CreateTopicsApi } from '../../../kafka/protocol/messages/19-create-topics.ts'
import { DeleteTopicsApi } from '../../../kafka/protocol/messages/20-delete-topics.ts'
import { CreatePartitionsApi } from '../../../kafka/protocol/messages/37-create-partitions.ts'
import { IncrementalAlterConfigsApi } from '../../../kafka/protocol/messages/44-incremental-alter-configs.ts'
import { AlterPartitionApi } from '../../../kafka/protocol/messages/56-alter-partition.ts'
import { AllocateProducerIdsApi } from '../../../kafka/protocol/messages/67-allocate-producer-ids.ts'
import type {
  ApiError,
  ConfigAlteration,
  ConfigOperation,
  Controller,
  CreatedTopic,
  CreationOptions,
  DeletedTopic,
  ImageSubscriber,
  IsrChange,
  NewTopic,
  PartitionGrowth,
  ProducerIdBlock,
} from '../../metadata/controller-port.ts'
import { type ConfigResource, ConfigResourceType, type MetadataImage } from '../../metadata/metadata-image.ts'
import { explained, type NeededPermission } from '../../metadata/missing-permission.ts'
import type { ControllerRequests } from './controller-requests.ts'
import { REPEATABLE } from './controller-requests.ts'
import { type CordonLift, isCordonRejection } from './cordon-lift.ts'
import { COMMAND_MS, Forwarding } from './forwarded-commands.ts'
import { alteredPartitions, alterPartitionRequest } from './isr-request.ts'
import { JoinedClusterCommands } from './joined-cluster-commands.ts'
import { joinedError } from './joined-errors.ts'
import { joinedQuotaCommands } from './joined-quota-commands.ts'
import { joinedAclCommands, joinedScramCommands } from './joined-security-commands.ts'
import type { MetadataObserver } from './metadata-observer.ts'

export interface JoinedControllerOptions {
  readonly observer: MetadataObserver
  /** Its own client of the quorum. Closed with the controller. */
  readonly controllerRequests: ControllerRequests
  /**
   * A second client, for the requests that the mutation quota can throttle. On the first, a throttle would also hold up
   * ISR changes and failovers. Closed with the controller. Default: `controllerRequests`.
   */
  readonly mutationRequests?: ControllerRequests
  /** Absent: whatever the controller refuses is the answer. */
  readonly cordonLift?: Pick<CordonLift, 'around'>
  /** Of the membership; both change. */
  readonly broker: () => { readonly id: number; readonly epoch: number }
}

/** A topic of a request, or its result. */
interface Named {
  readonly name: string | null
  readonly topicId?: string
}

const OPERATIONS: Readonly<Record<ConfigOperation, number>> = { set: 0, delete: 1, append: 2, subtract: 3 }

/** Ids are burned a block of 1 000 per request; more than this is no way to get past a producer id. */
const BURNED_BLOCKS_MAX = 10_000

export class JoinedController implements Controller {
  readonly acls
  readonly quotas
  readonly scram
  readonly cluster: JoinedClusterCommands
  readonly #options: JoinedControllerOptions
  readonly #forwarding: Forwarding
  readonly #mutationRequests: ControllerRequests
  /** Mutations take turns, so that none is sent behind one that gets throttled. */
  readonly #mutations = new SerialQueue()

  constructor(options: JoinedControllerOptions) {
    this.#options = options
    this.#mutationRequests = options.mutationRequests ?? options.controllerRequests
    this.#forwarding = new Forwarding(options)
    this.acls = joinedAclCommands(this.#forwarding)
    this.quotas = joinedQuotaCommands(this.#forwarding)
    this.scram = joinedScramCommands(this.#forwarding)
    this.cluster = new JoinedClusterCommands(this.#forwarding)
  }

  get image(): MetadataImage {
    return this.#options.observer.image
  }

  subscribe(subscriber: ImageSubscriber): Promise<void> {
    return this.#options.observer.subscribe(subscriber)
  }

  async createTopics(topics: readonly NewTopic[], options: CreationOptions): Promise<CreatedTopic[]> {
    const brokerIds = topics.flatMap(({ assignments }) => [...assignments.values()].flat())
    const results = await this.#mutate(CreateTopicsApi, topics.map(topicEntry), {
      ...options,
      brokerIds,
      resultsOf: ({ topics }) => topics,
    })
    return results.map(({ name, topicId, numPartitions: partitions, replicationFactor, configs, ...result }) => ({
      ...explained(errorOf(result), { operation: 'CREATE', resource: 'TOPIC', name: name ?? '' }),
      name,
      topicId,
      partitions,
      replicationFactor,
      configs: new Map((configs ?? []).flatMap(({ name, value }) => (value === null ? [] : [[name, value]]))),
    }))
  }

  async deleteTopics(
    topics: readonly { readonly name: string | null; readonly topicId: Uuid }[],
  ): Promise<DeletedTopic[]> {
    // The result for a topic that was requested by id has its name too.
    const ids = new Set<string>(topics.flatMap(({ name, topicId }) => (name === null ? topicId : [])))
    const responses = await this.#mutate(DeleteTopicsApi, topics, {
      brokerIds: [],
      validateOnly: false,
      resultsOf: ({ responses }) => responses,
      keyOf: ({ name, topicId = '' }) => (ids.has(topicId) ? topicId : name),
    })
    return responses.map(result =>
      explained(result, { operation: 'DELETE', resource: 'TOPIC', name: result.name ?? result.topicId }),
    )
  }

  async incrementalAlterConfigs(
    alterations: readonly ConfigAlteration[],
    { validateOnly }: { readonly validateOnly: boolean },
  ): Promise<(ApiError & { readonly resource: ConfigResource })[]> {
    const resources = alterations.map(({ resource, changes }) => ({
      resourceType: resource.type,
      resourceName: resource.name,
      configs: changes.map(({ key: name, operation, value }) => ({
        name,
        configOperation: OPERATIONS[operation],
        value,
      })),
    }))
    const { responses } = await this.#forwarding.changeUnless(validateOnly, IncrementalAlterConfigsApi, {
      request: { resources, validateOnly },
      codes: ({ responses }) => codesOf(responses),
      repeatable: true,
    })
    return responses.map(({ resourceType: type, resourceName: name, ...result }) => ({
      ...explained(errorOf(result), { operation: 'ALTER_CONFIGS', ...configPermission(type), name }),
      resource: { type, name },
    }))
  }

  async createPartitions(
    topics: readonly PartitionGrowth[],
    options: CreationOptions,
  ): Promise<(ApiError & { readonly name: string })[]> {
    const requested = topics.map(({ name, newCount: count, assignments }) => ({
      name,
      count,
      assignments: assignments?.map(brokerIds => ({ brokerIds: [...brokerIds] })) ?? null,
    }))
    const brokerIds = topics.flatMap(({ assignments }) => assignments?.flat() ?? [])
    const results = await this.#mutate(CreatePartitionsApi, requested, {
      ...options,
      brokerIds,
      resultsOf: ({ results }) => results,
    })
    return results.map(result => explained(result, { operation: 'ALTER', resource: 'TOPIC', name: result.name }))
  }

  /** A request can succeed in part, so a retry names only the topics that a cordon or the quota has rejected. */
  async #mutate<
    Topic extends Named,
    Response extends { readonly throttleTimeMs: number },
    Result extends ApiError & Named,
  >(
    api: CallableApi<{ topics: NoInfer<Topic>[]; timeoutMs: number; validateOnly: boolean }, Response>,
    topics: readonly Topic[],
    options: CreationOptions & {
      brokerIds: readonly number[]
      resultsOf: (response: Response) => readonly Result[]
      keyOf?: (topic: Named) => string | null
    },
  ): Promise<Result[]> {
    const { brokerIds, validateOnly, returnsThrottle, keyOf = ({ name }: Named) => name } = options
    const { observer, cordonLift } = this.#options
    const resultsOf = (response: Response): Result[] =>
      withThrottle(options.resultsOf(response), response.throttleTimeMs)
    const results = new Map<string | null, Result>()
    const send = async (): Promise<number> => {
      const pending = topics.filter(topic => {
        const result = results.get(keyOf(topic))
        return !result || isCordonRejection(result) || isThrottled(result)
      })
      const { response, epoch } = await this.#mutations.run(() =>
        this.#mutationRequests.send(
          api,
          { topics: pending, timeoutMs: COMMAND_MS, validateOnly },
          {
            codes: response => codesOf(resultsOf(response)),
            mutes: response => mutesConnection(resultsOf(response)),
            repeatable: validateOnly,
            waitMs: validateOnly ? 0 : COMMAND_MS,
          },
        ),
      )
      for (const result of resultsOf(response)) results.set(keyOf(result), result)
      return epoch
    }
    const attempt = async (): Promise<Result[]> => {
      const epoch = await (cordonLift?.around(send, { brokerIds, errorsOf: () => [...results.values()] }) ?? send())
      if (!validateOnly) await observer.reached(epoch)
      return [...results.values()]
    }
    return await outlastThrottle(attempt, returnsThrottle ? undefined : this.#mutationRequests.quotaWait())
  }

  /** Compare-and-set: what was carried out already is refused the second time, and the image says which it was. */
  async alterPartition(changes: readonly IsrChange[]): Promise<(ApiError & IsrChange)[]> {
    const broker = this.#registered()
    const response = await this.#forwarding.change(
      AlterPartitionApi,
      version => alterPartitionRequest(changes, { broker, version }),
      // NOT_CONTROLLER about one partition only means that its epoch here is above the controller's.
      REPEATABLE,
    )
    return alteredPartitions(changes, response).map(change => explained(change, CLUSTER_ACTION))
  }

  /** Only the controller begins epochs, and only when leaders change: promoting is a reassignment here. */
  bumpLeaderEpoch(): Promise<number> {
    return Promise.reject(joinedError('NOT_WHEN_JOINED', { what: 'bumping the leader epoch without a leader change' }))
  }

  async allocateProducerIds(): Promise<ProducerIdBlock> {
    const { id: brokerId, epoch } = this.#registered()
    const { errorCode, producerIdStart, producerIdLen } = await this.#forwarding.query(
      AllocateProducerIdsApi,
      { brokerId, brokerEpoch: BigInt(epoch) },
      REPEATABLE,
    )
    if (errorCode !== ErrorCode.NONE) {
      const error = errorName(errorCode)
      throw joinedError('CONTROLLER_REFUSED', { address: 'the active controller', api: 'AllocateProducerIds', error })
    }
    return { firstId: producerIdStart, length: producerIdLen }
  }

  /** Burns blocks. Java brokers hold blocks that they were given before: their ids are the promote's business. */
  async skipProducerIdsBelow(producerId: bigint): Promise<void> {
    for (let blocks = 0; blocks < BURNED_BLOCKS_MAX; blocks++) {
      const { firstId, length } = await this.allocateProducerIds()
      // The controller gives blocks out in order, so the next one begins at or above this one's end.
      if (firstId + BigInt(length) > producerId) return
    }
    throw joinedError('NOT_WHEN_JOINED', { what: `skipping as far as producer id ${producerId}` })
  }

  async close(): Promise<void> {
    this.#options.controllerRequests.close()
    this.#mutationRequests.close()
    await this.#options.observer.close()
  }

  #registered(): { readonly id: number; readonly epoch: number } {
    const broker = this.#options.broker()
    if (broker.epoch < 0) throw joinedError('NOT_REGISTERED', undefined)
    return broker
  }
}

const CLUSTER_ACTION = { operation: 'CLUSTER_ACTION', resource: 'CLUSTER' } as const

/** Configs of everything but topics and groups are the cluster's. */
function configPermission(type: number): Pick<NeededPermission, 'resource'> {
  if (type === ConfigResourceType.TOPIC) return { resource: 'TOPIC' }
  return { resource: type === ConfigResourceType.GROUP ? 'GROUP' : 'CLUSTER' }
}

const codesOf = (responses: readonly { readonly errorCode: number }[]): number[] =>
  responses.map(({ errorCode }) => errorCode)

const errorOf = ({ errorCode, errorMessage, throttleTimeMs }: ApiError): ApiError => ({
  errorCode,
  errorMessage,
  ...(throttleTimeMs !== undefined && { throttleTimeMs }),
})
