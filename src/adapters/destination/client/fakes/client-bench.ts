/**
 * The adapter of client mode on a broker in memory, which appears as two brokers. A test can change their responses.
 */

import type { TestContext } from 'node:test'
import type { ApiError } from '../../../../broker/metadata/api-error.ts'
import { StandardAuthorizer } from '../../../../broker/metadata/standard-authorizer.ts'
import { clientOf, TestNode } from '../../../../broker/server/fakes/test-node.ts'
import { systemClock as clock } from '../../../../core/async/clock.ts'
import { seededRandom } from '../../../../core/fakes/seeded-random.ts'
import { silentLogger as logger } from '../../../../core/logger.ts'
import { type Uuid, ZERO_UUID } from '../../../../core/uuid.ts'
import { textsOf } from '../../../../core/vocabulary/warnings.ts'
import { type KafkaClient, openKafkaClient } from '../../../../kafka/client/kafka-client.ts'
import type { SendOptions } from '../../../../kafka/network/broker-connection.ts'
import { MetadataApi, type MetadataResponse } from '../../../../kafka/protocol/messages/03-metadata.ts'
import { CreateTopicsApi } from '../../../../kafka/protocol/messages/19-create-topics.ts'
import { IncrementalAlterConfigsApi } from '../../../../kafka/protocol/messages/44-incremental-alter-configs.ts'
import type { Api } from '../../../../kafka/protocol/schema/message.ts'
import type { AclBinding } from '../../../../link/ports/index.ts'
import { type ClientDestination, type ClientDestinationOptions, openClientDestination } from '../client-destination.ts'
import { clientStateTopicName } from '../members/names.ts'
import { soleMembers } from '../members/sole-members.ts'

type Interception = (response: never, brokerId: number, request: never) => unknown

const brokers = [1, 2].map(id => ({ id, host: `broker-${id}.invalid`, port: 9092, rack: null }))

export class ClientBench {
  readonly node: TestNode
  readonly stored = new Map<string, Buffer>()
  /** The API keys of the requests so far. */
  readonly sent: number[] = []
  /** By API key. It returns the response that the adapter gets, or throws. */
  readonly interceptions = new Map<number, Interception>()
  /** Why the cluster refuses these configs of a new topic, or these changes. */
  policy: (configs: ReadonlyMap<string, string | null>, topic: string) => ApiError | undefined = () => undefined
  readonly leadership: { term: number | undefined } = { term: 1 }
  hasLease = true
  readonly #opened: { close(): Promise<void> }[] = []
  readonly authorizer: StandardAuthorizer

  private constructor(node: TestNode, authorizer: StandardAuthorizer) {
    this.authorizer = authorizer
    this.node = node
  }

  /** The link is `User:link`, and a super user like `User:admin` unless `isBound` is set. */
  static async start(t: TestContext, { allowIfNoAcl = false, isBound = false } = {}): Promise<ClientBench> {
    const authorizer = new StandardAuthorizer({
      superUsers: new Set(isBound ? ['User:admin'] : ['User:link', 'User:admin']),
      allowIfNoAcl,
    })
    const file = new Map([['offsets.topic.num.partitions', '1']])
    const bench = new ClientBench(await TestNode.start({ clock, authorizer, file }), authorizer)
    t.after(async () => {
      for (const opened of bench.#opened) await opened.close()
      await bench.node.close()
    })
    await bench.node.createTopic(clientStateTopicName, { configs: { 'cleanup.policy': 'compact' } })
    return bench
  }

  /** Every adapter of a bench has the same store, as the nodes of a cluster have. */
  async open(options: Partial<ClientDestinationOptions> = {}): Promise<ClientDestination> {
    const client = this.#client()
    const { membership, store } = soleMembers(() => brokers, 0, this.stored)
    const destination = await openClientDestination({
      client,
      members: {
        membership: { ...membership, leaseMs: 100, hasLease: () => this.hasLease },
        store,
        stateLog: { leadership: this.leadership },
      },
      finishAt: () => Promise.reject(new Error('there is no other node')),
      principal: 'User:link',
      allowsIfNoAcl: false,
      appender: { fillPolicy: { gaps: 'markers', tombstones: false } },
      clock,
      random: seededRandom(1),
      logger,
      ...options,
    })
    this.#opened.push(destination, client)
    return destination
  }

  /** Whether the broker's authorizer lets a principal do this to a topic. */
  allows(user: string, operation: 'READ' | 'WRITE', topic: string): boolean {
    const authorizer = new StandardAuthorizer({ superUsers: new Set(), allowIfNoAcl: false })
    const requester = { principal: `User:${user}`, host: '127.0.0.1' }
    return authorizer.allows(this.node.controller.image, requester, { operation, resource: 'TOPIC', name: topic })
  }

  async deleteTopic(name: string): Promise<void> {
    await this.node.controller.deleteTopics([{ name, topicId: ZERO_UUID }])
  }

  acls(): AclBinding[] {
    return [...this.node.controller.image.acls.values()].map(({ id: _id, ...acl }) => acl)
  }

  #client(): KafkaClient {
    const properties = new Map([['bootstrap.servers', 'broker-1.invalid:9092']])
    const client = openKafkaClient(properties, { clientId: 'test', clock, random: seededRandom(2), logger })
    const connectTo = async (brokerId: number) => this.#connection(brokerId)
    Object.assign(client.pool, { connectTo, connectToBootstrap: () => connectTo(1) })
    return client
  }

  /** A test with a policy changes one topic at a time. */
  #refusal(apiKey: number, request: unknown): unknown {
    type Entries = readonly { name: string; value: string | null }[]
    const judge = (configs: Entries, topic: string) =>
      this.policy(new Map(configs.map(({ name, value }) => [name, value])), topic)
    if (apiKey === CreateTopicsApi.key) {
      const [topic] = (request as { topics: { name: string; configs: Entries }[] }).topics
      const error = topic && judge(topic.configs, topic.name)
      return error && { topics: [{ name: topic.name, ...error }] }
    }
    if (apiKey !== IncrementalAlterConfigsApi.key) return undefined
    const [resource] = (request as { resources: { resourceName: string; configs: Entries }[] }).resources
    const error = resource && judge(resource.configs, resource.resourceName)
    return error && { responses: [{ resourceName: resource.resourceName, ...error }] }
  }

  #connection(brokerId: number): object {
    const versionFor = (apiKey: number, range?: { readonly max: number }): number | undefined => {
      const served = this.node.broker.served.get(apiKey)
      return served && Math.min(served.max, range?.max ?? served.max)
    }
    const send = async (api: Api<unknown, unknown, unknown, unknown>, request: unknown, options: SendOptions = {}) => {
      const { version = versionFor(api.key) ?? 0 } = options
      this.sent.push(api.key)
      const served =
        this.#refusal(api.key, request) ?? (await this.node.call(api, request, { version, client: clientOf('link') }))
      const response = api.key === MetadataApi.key ? withBothBrokers(served as MetadataResponse) : served
      const intercepted = await this.interceptions.get(api.key)?.(response as never, brokerId, request as never)
      return { version, response: intercepted ?? response, release: () => {} }
    }
    return { versionFor, send, isOpen: true, closed: new Promise(() => {}), close: () => {} }
  }
}

const withBothBrokers = (response: MetadataResponse): MetadataResponse => ({
  ...response,
  brokers: brokers.map(({ id: nodeId, ...address }) => ({ nodeId, ...address })),
})

export async function createMirror(
  destination: ClientDestination,
  name: string,
  configs: Record<string, string> = {},
): Promise<Uuid> {
  const request = { name, partitions: 1, replicationFactor: 1, configs: new Map(Object.entries(configs)) }
  const result = await destination.createTopic(request, { validateOnly: false })
  if (!result.ok) throw new Error(result.message)
  return result.topic.topicId
}

export const release = (destination: ClientDestination, topicId: Uuid, configs: Record<string, string> = {}) =>
  destination.handOver
    .complete({
      topicId,
      action: 'failover',
      plan: '',
      endOffsets: [],
      configs: new Map(Object.entries(configs)),
    })
    .then(textsOf)
