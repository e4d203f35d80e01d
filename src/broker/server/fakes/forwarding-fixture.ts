/**
 * A broker that forwards the topic `orders` through the real source producer to a second broker in memory. Tests move
 * the source's leader, break its connections, and decide when the mirror fetches.
 */

import type { ProduceConnection } from '../../../adapters/source/produce/produce-exchange.ts'
import { KafkaSourceProducer } from '../../../adapters/source/produce/source-producer.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { ForwardingRoute } from '../../../core/vocabulary/produce-forwarding.ts'
import { TopicDirectory } from '../../../kafka/client/topic-directory.ts'
import { unwatchedProgress } from '../../../kafka/network/request-handler.ts'
import { readBatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { ProduceApi, type ProduceRequest } from '../../../kafka/protocol/messages/00-produce.ts'
import { MirrorWriter } from '../../replica/mirror-writer.ts'
import { TestNode, type TestNodeOptions, testClient } from './test-node.ts'

export class ForwardingFixture {
  readonly clock = new ManualClock()
  source!: TestNode
  node!: TestNode
  /** Brokers 1 and 2 of the source share one log. */
  leader = 1
  leaderEpoch = 0
  isReachable = true
  /** Like a restarted Kafka broker, the source recognizes only a retry of a producer's last batch. */
  isForgetful = false
  lagMs: number | null = 0
  isCutOff = false
  isLedBehindFence = false
  /** Called before the source handles a request, and before its response arrives. A rejection ends the connection. */
  onWire: (direction: 'request' | 'response') => Promise<void> | void = () => {}
  /** The number of Produce requests that were written to a connection. */
  requests = 0
  #state: ForwardingRoute['kind'] | 'writable' = 'open'
  #held = { sinceMs: 0, release: new AbortController() }
  readonly #following = new AbortController()
  readonly #producer = new KafkaSourceProducer({
    clock: this.clock,
    retryBackoffMs: 100,
    requestTimeoutMs: 30_000,
    connect: async brokerId => this.#connect(brokerId),
    openDirectory: listener => {
      const times = { clock: this.clock, maxAgeMs: 300_000, retryBackoffMs: 100 }
      return new TopicDirectory({ ...times, random: seededRandom(1), query: async () => this.#metadata() }, listener)
    },
  })

  static async start(options: TestNodeOptions = {}, sourceConfigs = {}): Promise<ForwardingFixture> {
    const fixture = new ForwardingFixture()
    const { clock } = fixture
    const route = (topicId: string) => (topicId === fixture.topicId ? fixture.#route() : undefined)
    const keyInRetryWindow = (topicId: string) =>
      topicId === fixture.topicId && fixture.#state === 'writable' ? topicId : undefined
    const leaders = { isCutOff: () => fixture.isCutOff, isLedBehindFence: () => fixture.isLedBehindFence }
    fixture.source = await TestNode.start({ clock })
    fixture.node = await TestNode.start({ ...options, clock, forwarding: { route, keyInRetryWindow, leaders } })
    await fixture.source.createTopic('orders', { configs: sourceConfigs })
    for (const topic of ['orders', 'local']) await fixture.node.createTopic(topic)
    return fixture
  }

  get topicId(): Uuid {
    return this.node.controller.image.topicIds.get('orders') as Uuid
  }

  become(state: ForwardingRoute['kind'] | 'writable'): void {
    this.#state = state
    this.#held.release.abort()
    this.#held = { sinceMs: this.clock.monotonicMs(), release: new AbortController() }
    if (state === 'writable') this.#following.abort()
  }

  /** Copies what the source has to the mirror. */
  async fetch(): Promise<void> {
    const partition = this.node.partition('orders')
    const { logEndOffset: endOffset } = partition.log
    const batches = await read(this.source, endOffset)
    const expected = { endOffset, leaderEpoch: partition.leaderEpoch }
    if (batches.length > 0) await new MirrorWriter(partition, this.node.replicas).append(batches, expected)
  }

  /** Lets time pass, and both brokers finish their writes. */
  async advance(ms: number): Promise<void> {
    await this.clock.advance(ms)
    for (let turn = 0; turn < 10; turn++) await this.clock.advance(0)
  }

  /** Lets time pass while the mirror fetches. */
  async run(ms = 300): Promise<void> {
    for (let step = 0; step < 6; step++) {
      await this.advance(ms / 6)
      await this.fetch()
    }
    await this.advance(0)
  }

  async headers(of: TestNode) {
    return [...batchesIn(await read(of, 0))]
  }

  /** A client connection: a request begins when the one before it is accepted. It writes partition 0 of each topic. */
  connect() {
    const client = testClient()
    let turn = Promise.resolve()
    return async (batches: Record<string, Buffer>, { acks = -1, timeoutMs = 30_000 } = {}) => {
      const before = turn
      const { promise, resolve: accepted } = Promise.withResolvers<void>()
      turn = promise
      await before
      const topicData = Object.entries(batches).map(([name, records]) => ({
        name,
        partitionData: [{ index: 0, records }],
      }))
      const body = ProduceApi.request.encode({ acks, timeoutMs, topicData }, 12)
      const request = { apiKey: 0, apiVersion: 12, correlationId: 1, clientId: 'test', body, receivedMs: 0 }
      const progress = { ...unwatchedProgress, accepted }
      const chunks = await this.node.broker.handle({ ...request, progress }, client).finally(accepted)
      const topics = chunks ? ProduceApi.response.decode(Buffer.concat(chunks), 12).responses : []
      return topics
        .flatMap(topic => topic.partitionResponses)
        .map(({ errorCode, baseOffset }) => (errorCode === 0 ? Number(baseOffset) : errorName(errorCode)))
    }
  }

  #route(): ForwardingRoute | undefined {
    const [kind, linkId, forwardingKey, message] = [this.#state, 'link', this.topicId, 'not now']
    if (kind === 'writable') return undefined
    if (kind === 'unavailable') return { kind, linkId, forwardingKey, message }
    if (kind === 'held')
      return { kind, linkId, forwardingKey, message, sinceMs: this.#held.sinceMs, released: this.#held.release.signal }
    const interrupted = this.#following.signal
    return {
      kind,
      linkId,
      forwardingKey,
      interrupted,
      lagMs: () => this.lagMs,
      send: batch => this.#producer.send(this.#sourceTopic(), batch, interrupted),
    }
  }

  #sourceTopic() {
    const partitions = [{ partition: 0, leader: this.leader, leaderEpoch: this.leaderEpoch }]
    const topicId = this.source.controller.image.topicIds.get('orders') as Uuid
    return { name: 'orders', topicId, internal: false, partitions }
  }

  #metadata() {
    if (!this.isReachable) throw new Error('the source is down')
    const topics = new Map([['orders', { kind: 'present' as const, topic: this.#sourceTopic() }]])
    return { clusterId: 'source', brokers: [], topics }
  }

  #sequenceError({ topicData }: ProduceRequest): number | undefined {
    if (!this.isForgetful) return undefined
    const { log } = this.source.partition('orders')
    const header = readBatchHeader(topicData[0]?.partitionData[0]?.records as Buffer, 0)
    const known = log.checkProducer(header)
    if (known.kind !== 'duplicate' || known.lastOffset === log.producer(header.producerId)?.lastBatch?.lastOffset)
      return undefined
    return ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
  }

  /** Like a Kafka broker, it handles one request at a time. */
  #connect(brokerId: number): ProduceConnection {
    if (!this.isReachable) throw new Error('the source is down')
    let previous: Promise<unknown> = Promise.resolve()
    const exchange = async (request: ProduceRequest) => {
      await this.onWire('request')
      const error = brokerId === this.leader ? this.#sequenceError(request) : ErrorCode.NOT_LEADER_OR_FOLLOWER
      const response = error ? refusal(request, error) : await this.source.call(ProduceApi, request)
      await this.onWire('response')
      return { version: 13, response, release: () => {} }
    }
    const send = (_api: unknown, request: ProduceRequest) => {
      this.requests++
      const result = previous.then(() => exchange(request))
      previous = result
      result.catch(() => {
        connection.isOpen = false
      })
      return result
    }
    const connection = {
      host: 'source',
      port: 9092,
      isOpen: true,
      renewal: undefined,
      versionFor: () => 13,
      send: send as never,
    }
    return connection
  }
}

async function read(node: TestNode, offset: number): Promise<Buffer> {
  const { log } = node.partition('orders')
  const result = await log.read({ offset, maxBytes: 1 << 20, maxOffset: log.logEndOffset, minOneBatch: true })
  return result.kind === 'batches' ? Buffer.from(result.records) : Buffer.alloc(0)
}

const refusal = ({ topicData }: ProduceRequest, errorCode: number) => ({
  responses: topicData.map(({ name, topicId, partitionData }) => ({
    name,
    topicId,
    partitionResponses: partitionData.map(({ index }) => ({ index, errorCode, recordErrors: [] })),
  })),
})
