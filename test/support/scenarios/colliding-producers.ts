// Two long-lived Java producers of the host cluster, and source records that carry their producer ids.
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { isTransactional, readBatchHeader } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { ProduceApi } from '../../../src/kafka/protocol/messages/00-produce.ts'
import type { ClientSecurity } from '../clients/client-record.ts'
import { withBroker } from '../clients/direct.ts'
import { eventually } from '../eventually.ts'
import { batchField, dumpLog } from './logs.ts'
import type { TopicSide } from './topic-side.ts'

/** No broker of a fresh cluster holds this id. */
const UNUSED_ID = 50_000n
const VALUES = ['host 0', 'host 1', 'host 2', 'host 3', 'host 4']

/** The number of records that `plant` writes. */
export const PLANTED = 5

/** Sends one batch to partition 0 at exactly this broker. */
export function produceBatch(
  address: string,
  topic: string,
  records: Buffer,
  security?: ClientSecurity,
): Promise<void> {
  return withBroker(
    address,
    async connection => {
      const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }]
      const transactionalId = isTransactional(readBatchHeader(records, 0)) ? 'planted' : null
      const request = { transactionalId, acks: -1, timeoutMs: 30_000, topicData }
      const { response } = await connection.send(ProduceApi, request, { version: 9 })
      strictEqual(response.responses[0]?.partitionResponses[0]?.errorCode, 0)
    },
    security,
  )
}

export class CollidingProducers {
  readonly #host: TopicSide
  /** The id of the idempotent producer, then that of the transactional one. */
  readonly ids: bigint[] = []

  constructor(host: TopicSide) {
    this.#host = host
  }

  async open(): Promise<void> {
    const topic = 'producer-ids'
    await this.#host.createTopic(topic, { assignments: [[1]] })
    await this.#call('idempotent', 'open')
    await this.#call('transactional', 'open', { properties: { 'transactional.id': 'host' } })
    await this.#call('transactional', 'init')
    await this.writeIdempotent(topic)
    await this.#writeTransaction(topic, 'commit')
    const batches = await dumpLog(this.#host, topic)
    this.ids.push(...new Set(batches.map(batch => BigInt(batchField(batch, 'producerId') ?? -1))))
  }

  /** Writes sequences 0 to 2 under the idempotent producer's id, and a high epoch under the transactional one's. */
  async plant(leaderAddress: string, topic: string): Promise<void> {
    const [idempotent, transactional] = this.ids
    ok(idempotent !== undefined && transactional !== undefined)
    const producers = [
      ...[0, 1, 2].map(baseSequence => ({ producerId: idempotent, producerEpoch: 0, baseSequence })),
      { producerId: transactional, producerEpoch: 500, baseSequence: 0 },
      { producerId: UNUSED_ID, producerEpoch: 0, baseSequence: 0 },
    ]
    for (const [index, producer] of producers.entries()) {
      const record = {
        timestamp: BigInt(Date.now()),
        key: Buffer.from(`source ${index}`),
        value: Buffer.from('source'),
      }
      await eventually(() => produceBatch(leaderAddress, topic, buildBatch({ ...producer, records: [record] })))
    }
  }

  /** Sends five batches of one record each. All must be acknowledged. */
  async writeIdempotent(topic: string): Promise<void> {
    for (const value of VALUES) await this.#send('idempotent', topic, value)
  }

  /** The committed values that these producers wrote. */
  async read(topic: string): Promise<string[]> {
    const consumed = await this.#host.consume(topic, { isolation: 'read_committed', content: true })
    return (consumed[0]?.records ?? []).map(row => String(row[7])).filter(value => value.startsWith('host '))
  }

  /** Both producers write to the topic for the first time. No record is lost, and both transactions end. */
  async assertUnharmed(topic: string): Promise<void> {
    await this.writeIdempotent(topic)
    await this.#writeTransaction(topic, 'abort')
    await this.#writeTransaction(topic, 'commit')
    await eventually(async () => deepStrictEqual(await this.read(topic), [...VALUES, 'host commit']))
  }

  async #writeTransaction(topic: string, end: 'commit' | 'abort'): Promise<void> {
    await this.#call('transactional', 'begin')
    await this.#send('transactional', topic, `host ${end}`)
    await this.#call('transactional', end)
  }

  async #send(id: string, topic: string, value: string): Promise<void> {
    const [result] = await this.#call(id, 'send', { topic, partition: 0, records: [{ key: value, value }] })
    ok(Array.isArray(result), JSON.stringify(result))
  }

  #call(id: string, op: string, args: object = {}): Promise<unknown[]> {
    return this.#host.call('producer', { id, op, ...args })
  }
}
