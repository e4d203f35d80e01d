/** Producers that write plain and transactional records to whichever copy of a topic accepts them. */
import assert from 'node:assert/strict'
import { clientOf } from '../../../../../src/broker/server/fakes/test-node.ts'
import { TransactionalClient } from '../../../../../src/broker/server/fakes/transactional-client.ts'
import { buildBatch } from '../../../../../src/kafka/protocol/batches/build-batch.ts'
import { ErrorCode, errorName } from '../../../../../src/kafka/protocol/errors.ts'
import { ProduceApi } from '../../../../../src/kafka/protocol/messages/00-produce.ts'
import { APPLICATION } from '../destination-rules.ts'
import { textOf } from '../source.ts'
import type { Copy } from './copy.ts'
import type { Sites } from './sites.ts'
import type { Topic as SwitchedTopic, WrittenRecord } from './topic.ts'

type Topic = Pick<SwitchedTopic, 'name' | 'partitions' | 'copies' | 'written' | 'avoided'>

/** The coordinator aborts the transactions that their producer abandons. */
const TRANSACTION_TIMEOUT_MS = 15_000

interface Target {
  readonly topic: Topic
  readonly copy: Copy
  readonly partition: number
}

export class Applications {
  readonly #sites: Sites
  readonly #topics: readonly Topic[]
  /** The function that ends each open transaction. */
  readonly #open = new Set<() => Promise<void>>()
  #nextId = 0
  #isStopped = false

  constructor(sites: Sites, topics: readonly Topic[]) {
    this.#sites = sites
    this.#topics = topics
  }

  async run(): Promise<void> {
    const sites = this.#sites
    while (!this.#isStopped) {
      this.write(sites.pick(sites.pick(this.#topics).copies))
      await sites.pass(Math.round(sites.random() ** 2 * 1500))
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.endTransactions()
  }

  endTransactions(): Promise<void> {
    return this.#sites.turns.run(async () => {
      for (const end of this.#open) await end()
    })
  }

  /** Does nothing unless the copy is writable and in use. */
  write(copy: Copy): void {
    const sites = this.#sites
    const topic = this.#topics.find(({ name }) => name === copy.name) as Topic
    void sites.turns
      .run(async () => {
        if (this.#isStopped || !copy.isWritable || topic.avoided === copy) return
        const target = { topic, copy, partition: sites.pick(topic.partitions) }
        if (sites.plan.has('transactions') && sites.random() < 0.5) await this.#transact(target)
        else await this.#produce(target, undefined)
      })
      .catch(error => sites.fail(String(error)))
  }

  /** Deletes the records of each partition below an offset that is at most `limitOf`. */
  deleteRecords(topic: Topic, copy: Copy, limitOf: (partition: number) => number): Promise<void> {
    const sites = this.#sites
    return sites.turns.run(async () => {
      for (const partition of topic.partitions) {
        const { start, end, records, open } = await copy.contents(partition)
        const below = Math.min(end, limitOf(partition), ...open) - sites.pick([0, 2, 6])
        if (below <= start) continue
        sites.note(`an application deletes ${copy}-${partition} below offset ${below}`)
        for (const [offset, text] of records) {
          const record = topic.written.get(text)
          if (record && offset < below) record.isDeleted = true
        }
        await copy.log(partition).raiseLogStartOffset(below)
      }
    })
  }

  /** Some transactions add their partition and write nothing, so only the coordinator knows of their marker. */
  async #transact(target: Target): Promise<void> {
    const sites = this.#sites
    const { copy, partition } = target
    const producer = new TransactionalClient(copy.site.broker.node, {
      id: `${APPLICATION}-${this.#nextId++}`,
      generation: 1,
    })
    if ((await producer.init({ timeoutMs: TRANSACTION_TIMEOUT_MS })) !== 'NONE' || !copy.isWritable) return
    if ((await producer.add(copy.name, partition)) !== 'NONE') return
    const records = sites.random() < 0.3 ? [] : await this.#produce(target, producer)
    const commits = sites.random() < 0.7
    const end = async (): Promise<void> => {
      if (!this.#open.delete(end)) return
      for (const record of records) record.mayBeCommitted = commits
      const isEnded = (await producer.end(commits)) === 'NONE'
      await producer.settled()
      for (const record of isEnded && commits ? records : []) record.acknowledgedMs = sites.elapsedMs
      sites.count(isEnded ? 'ended transactions' : 'fenced transactions')
      if (isEnded && !copy.isWritable) sites.count('markers behind a fence')
    }
    this.#open.add(end)
    const afterMs = sites.random() < 0.05 ? 2 * TRANSACTION_TIMEOUT_MS : sites.pick([0, 0, 300, 1500, 5000])
    sites.time.after(afterMs, () => void sites.turns.run(end).catch(error => sites.fail(String(error))))
  }

  async #produce({ topic, copy, partition }: Target, producer: TransactionalClient | undefined) {
    const sites = this.#sites
    const inputs = Array.from({ length: 1 + sites.below(3) }, () => ({
      timestamp: BigInt(sites.time.nowMs()),
      key: Buffer.from(`k${this.#nextId++}`),
      value: Buffer.from(copy.site.name),
      headers: [],
    }))
    const { producerId = -1n, producerEpoch = -1, id: transactionalId = null } = producer ?? {}
    const ofProducer = producer && { producerId, producerEpoch, baseSequence: 0, transactional: true }
    const partitionData = [{ index: partition, records: buildBatch({ records: inputs, ...ofProducer }) }]
    const request = { transactionalId, acks: -1, timeoutMs: 1000, topicData: [{ name: copy.name, partitionData }] }
    const options = { version: 11, client: clientOf(APPLICATION) }
    const response = await copy.site.broker.node.call(ProduceApi, request, options)
    const { errorCode = -1, baseOffset = -1n } = response?.responses[0]?.partitionResponses[0] ?? {}
    if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return []
    assert(errorCode === ErrorCode.NONE, `${copy} refuses a write with ${errorName(errorCode)}`)
    sites.count('records', inputs.length)
    return inputs.map((input, index) => {
      const record: WrittenRecord = {
        text: textOf(input),
        partition,
        offset: Number(baseOffset) + index,
        mayBeCommitted: !producer,
        acknowledgedMs: producer ? undefined : sites.elapsedMs,
      }
      topic.written.set(record.text, record)
      return record
    })
  }
}
