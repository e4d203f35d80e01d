/**
 * Writes the logs that TransactionLoad.java would, with a fraction of the broker's CPU time: it takes the place of the
 * transaction coordinator, and sends the markers itself. The source must have one broker and `SOURCE_PROPERTIES`.
 */
import { strictEqual } from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { partitionForKey } from '../../src/broker/coordinator/runtime/key-partition.ts'
import { Batcher } from '../../src/core/async/batcher.ts'
import { systemClock } from '../../src/core/async/clock.ts'
import { seededRandom } from '../../src/core/fakes/seeded-random.ts'
import { BrokerConnection } from '../../src/kafka/network/broker-connection.ts'
import { buildBatch } from '../../src/kafka/protocol/batches/build-batch.ts'
import { ProduceApi } from '../../src/kafka/protocol/messages/00-produce.ts'
import { FindCoordinatorApi } from '../../src/kafka/protocol/messages/10-find-coordinator.ts'
import { WriteTxnMarkersApi } from '../../src/kafka/protocol/messages/27-write-txn-markers.ts'
import { TxnOffsetCommitApi } from '../../src/kafka/protocol/messages/28-txn-offset-commit.ts'
import { eventually } from '../../test/support/eventually.ts'
import { integerBelow } from '../../test/support/scenarios/chance.ts'
import type { ManyPartitionsPlan } from '../../test/support/scenarios/many-partitions.ts'

const OFFSETS_PARTITIONS = 4
export const SOURCE_PROPERTIES = {
  'transaction.partition.verification.enable': 'false',
  'offsets.topic.num.partitions': `${OFFSETS_PARTITIONS}`,
}
/** The last versions with which a broker does not add the partition to a transaction at its coordinator. */
const VERSIONS = { produce: 11, commit: 4 }
const FIRST_PRODUCER_ID = 1_000_000
/** The producers send in this many groups, because requests that arrive together cost the broker less. */
const BURSTS = 2
const VALUE = Buffer.alloc(500)

export interface LoadPlan extends ManyPartitionsPlan {
  readonly bootstrap: string
  readonly producers: number
  /** Transactions a second. */
  readonly rate: number
  readonly group: string | undefined
}

interface Place {
  readonly name: string
  readonly index: number
}

interface Transaction {
  readonly transactionalId: string
  readonly producerId: bigint
  readonly producerEpoch: number
}

export class DirectLoad {
  readonly #plan: LoadPlan
  readonly #connection: BrokerConnection
  readonly #markers: Batcher<Transaction & { readonly places: readonly Place[] }, unknown>
  readonly #running: Promise<unknown>
  readonly #startMs = performance.now()
  #commits = 0
  #isClosed = false

  private constructor(plan: LoadPlan, connection: BrokerConnection) {
    this.#plan = plan
    this.#connection = connection
    this.#markers = new Batcher(
      async (ended): Promise<readonly unknown[]> => {
        const markers = ended.map(({ producerId, producerEpoch, places }) => ({
          producerId,
          producerEpoch: producerEpoch + 1,
          transactionResult: true,
          coordinatorEpoch: 0,
          topics: places.map(({ name, index }) => ({ name, partitionIndexes: [index] })),
        }))
        const { response } = await connection.send(WriteTxnMarkersApi, { markers })
        for (const { partitions } of response.markers.flatMap(({ topics }) => topics))
          strictEqual(partitions[0]?.errorCode, 0)
        return ended
      },
      { serial: true },
    )
    this.#running = Promise.all(Array.from({ length: plan.producers }, (_, index) => this.#produce(index)))
    // `commits` reports the error.
    this.#running.catch(() => {})
  }

  static async start(plan: LoadPlan): Promise<DirectLoad> {
    const connection = await connect(plan)
    // This request creates the offsets topic.
    await eventually(async () => {
      const { response } = await connection.send(FindCoordinatorApi, { key: plan.prefix }, { version: 3 })
      strictEqual(response.errorCode, 0)
    })
    return new DirectLoad(plan, connection)
  }

  async commits(): Promise<number> {
    await Promise.race([this.#running, undefined])
    return this.#commits
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#running.finally(() => this.#connection.close())
  }

  async #produce(index: number): Promise<void> {
    const { prefix, topics, partitions, producers, rate, group } = this.#plan
    const connection = await connect(this.#plan)
    const random = seededRandom(index)
    const periodMs = (1000 * producers) / rate
    const identity = { transactionalId: `${prefix}-${index}`, producerId: BigInt(FIRST_PRODUCER_ID + index) }
    let consumed: (Place & { readonly offset: bigint }) | undefined
    let dueMs = this.#startMs + ((index % BURSTS) / BURSTS) * periodMs
    for (let producerEpoch = 0; !this.#isClosed; producerEpoch++) {
      const waitMs = dueMs - performance.now()
      if (waitMs > 0) await pause(waitMs)
      // A late producer catches up on at most a second, so that no phase gets the load of an earlier one.
      do dueMs += periodMs
      while (dueMs < performance.now() - 1000)
      const transaction = { ...identity, producerEpoch }
      const own = index + producers * integerBelow(Math.floor((topics * partitions) / producers), random)
      const first = { name: `${prefix}-${own % topics}`, index: Math.floor(own / topics) }
      const otherTopic = (own + 1 + integerBelow(topics - 1, random)) % topics
      const places = [first, { name: `${prefix}-${otherTopic}`, index: integerBelow(partitions, random) }]
      const [offset, ofGroup] = await Promise.all([
        write(connection, transaction, places),
        group !== undefined && consumed ? commit(connection, { ...transaction, groupId: group }, consumed) : [],
      ])
      await this.#markers.call({ ...transaction, places: places.concat(ofGroup) })
      consumed = { ...first, offset: offset + 1n }
      this.#commits++
    }
    await connection.close()
  }
}

function connect({ bootstrap, prefix: clientId }: LoadPlan): Promise<BrokerConnection> {
  const [host = '', port] = bootstrap.split(':')
  const timeouts = { connectTimeoutMs: 60_000, requestTimeoutMs: 60_000 }
  return BrokerConnection.connect({ host, port: Number(port), clientId, ...timeouts, clock: systemClock })
}

/** Resolves to the offset of the record in the first place. */
async function write(to: BrokerConnection, transaction: Transaction, places: readonly Place[]): Promise<bigint> {
  const record = { timestamp: BigInt(Date.now()), key: null, value: VALUE }
  const records = buildBatch({ ...transaction, baseSequence: 0, transactional: true, records: [record] })
  const topicData = places.map(({ name, index }) => ({ name, partitionData: [{ index, records }] }))
  const request = { transactionalId: transaction.transactionalId, acks: 1, timeoutMs: 60_000, topicData }
  const { responses } = (await to.send(ProduceApi, request, { version: VERSIONS.produce })).response
  for (const { partitionResponses } of responses) strictEqual(partitionResponses[0]?.errorCode, 0)
  return responses.find(({ name }) => name === places[0]?.name)?.partitionResponses[0]?.baseOffset ?? -1n
}

/** Resolves to the place that needs a marker. It retries while the group coordinator loads. */
function commit(
  to: BrokerConnection,
  transaction: Transaction & { readonly groupId: string },
  { name, index, offset }: Place & { readonly offset: bigint },
): Promise<Place> {
  const topics = [{ name, partitions: [{ partitionIndex: index, committedOffset: offset, committedMetadata: '' }] }]
  return eventually(async () => {
    const { response } = await to.send(TxnOffsetCommitApi, { ...transaction, topics }, { version: VERSIONS.commit })
    strictEqual(response.topics[0]?.partitions[0]?.errorCode, 0)
    return { name: '__consumer_offsets', index: partitionForKey(transaction.groupId, OFFSETS_PARTITIONS) }
  })
}
