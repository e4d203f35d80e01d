// KafkaJS as writer, with and without transactions, and as reader that follows topics in a group; used by suites of
// clients.
import {
  CompressionTypes,
  type EachMessagePayload,
  Kafka,
  type KafkaConfig,
  type KafkaMessage,
  logLevel,
  Partitioners,
} from 'kafkajs'
import type { BoundedRead, ClientWriter, RecordsByTopic, TopicsReader, TransactionalWriter } from './client-record.ts'
import { kafkaJsOptions } from './client-security.ts'
import type { Follower, Following, Seen } from './follower.ts'
import './kafkajs-timers.ts'

/** A client that waits as long as a slow machine may need; what cannot succeed later it does not repeat. */
export const retryingKafkaJs = (bootstrap: string, more: Partial<KafkaConfig> = {}): Kafka =>
  new Kafka({
    clientId: 'suite',
    brokers: bootstrap.split(','),
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
    authenticationTimeout: 30_000,
    requestTimeout: 60_000,
    retry: { retries: 60, initialRetryTime: 100, maxRetryTime: 1000 },
    ...more,
  })

export const kafkaJsWriter: ClientWriter = {
  name: 'KafkaJS',
  codecs: ['none', 'gzip'],
  idempotent: true,
  write: async ({ bootstrap, topic, codec, acks, idempotent, records, security }) => {
    const kafka = retryingKafkaJs(bootstrap, kafkaJsOptions(security))
    const producer = kafka.producer({ idempotent, createPartitioner: Partitioners.DefaultPartitioner })
    await producer.connect()
    try {
      await producer.send({
        topic,
        acks: acks === 'all' ? -1 : 1,
        compression: codec === 'gzip' ? CompressionTypes.GZIP : CompressionTypes.None,
        messages: records.map(({ key, value, headers, timestamp }) => ({
          partition: 0,
          key,
          value,
          headers: Object.fromEntries(headers.map(([name, content]) => [name, content ?? ''])),
          timestamp: String(timestamp),
        })),
      })
    } finally {
      await producer.disconnect()
    }
  },
}

export const kafkaJsTransactions: TransactionalWriter = {
  name: 'KafkaJS',
  write: async ({ bootstrap, topic, transactionalId, transactions }) => {
    const producer = retryingKafkaJs(bootstrap).producer({
      transactionalId,
      idempotent: true,
      maxInFlightRequests: 1,
      createPartitioner: Partitioners.DefaultPartitioner,
    })
    await producer.connect()
    try {
      for (const { values, commit } of transactions) {
        const transaction = await producer.transaction()
        await transaction.send({ topic, messages: values.map(value => ({ partition: 0, value })) })
        await (commit ? transaction.commit() : transaction.abort())
      }
    } finally {
      await producer.disconnect()
    }
  },
}

/** Resolves to `topic: value` of the first `count` records of all topics that match, read as a group of one. */
export async function readTopicsByPattern(of: {
  readonly bootstrap: string
  readonly pattern: RegExp
  readonly count: number
}): Promise<string[]> {
  const consumer = retryingKafkaJs(of.bootstrap).consumer({ groupId: `pattern-${of.count}`, maxWaitTimeInMs: 100 })
  const seen: string[] = []
  await consumer.connect()
  try {
    await consumer.subscribe({ topic: of.pattern, fromBeginning: true })
    await new Promise<void>((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error))
      const eachMessage = async ({ topic, message }: { topic: string; message: { value: Buffer | null } }) => {
        seen.push(`${topic}: ${message.value}`)
        if (seen.length >= of.count) resolve()
      }
      consumer.run({ eachMessage }).catch(reject)
    })
    await consumer.stop()
  } finally {
    await consumer.disconnect()
  }
  return seen
}

export const readTopicsWithKafkaJs: TopicsReader = async ({ bootstrap, auth, isolation, lastOffsets }) => {
  const topics = Object.keys(lastOffsets)
  const consumer = retryingKafkaJs(bootstrap, kafkaJsOptions(auth)).consumer({
    groupId: `${topics[0]}-${isolation}`,
    readUncommitted: isolation === 'read_uncommitted',
    maxWaitTimeInMs: 100,
  })
  const records: Record<string, RecordsByTopic[string][number][]> = {}
  const unfinished = new Set(topics)
  await consumer.connect()
  try {
    await consumer.subscribe({ topics, fromBeginning: true })
    await new Promise<void>((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error))
      const eachMessage = async ({ topic, message }: EachMessagePayload) => {
        records[topic] ??= []
        records[topic].push(recordOf(message))
        if (Number(message.offset) >= (lastOffsets[topic] ?? 0)) unfinished.delete(topic)
        if (unfinished.size === 0) resolve()
      }
      consumer.run({ eachMessage, autoCommit: false }).catch(reject)
    })
  } finally {
    await consumer.disconnect()
  }
  return records
}

const recordOf = ({ offset, timestamp, key, value, headers = {} }: KafkaMessage): RecordsByTopic[string][number] => ({
  offset: Number(offset),
  timestamp: Number(timestamp),
  key: key?.toString() ?? null,
  value: value?.toString() ?? null,
  headers: Object.entries(headers).map(([name, content]) => [name, content?.toString() ?? null]),
})

export async function readWithKafkaJs({ topic, lastOffset, ...request }: BoundedRead): Promise<string[]> {
  const records = await readTopicsWithKafkaJs({ ...request, lastOffsets: { [topic]: lastOffset } })
  return (records[topic] ?? []).map(({ offset, key, value }) => `${offset} ${key} ${value}`)
}

/** Reads on until it is closed, or until its consumer crashes and does not start again by itself. */
export async function followWithKafkaJs({ bootstrap, topics, group }: Following, seen: Seen): Promise<Follower> {
  const kafka = retryingKafkaJs(bootstrap, { connectionTimeout: 3_000, requestTimeout: 5_000 })
  const consumer = kafka.consumer({
    groupId: group,
    maxWaitTimeInMs: 100,
    metadataMaxAge: 1_000,
    sessionTimeout: 10_000,
  })
  const { promise: ended, reject } = Promise.withResolvers<void>()
  ended.catch(() => {})
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) reject(payload.error)
  })
  const close = () => consumer.disconnect()
  try {
    await consumer.connect()
    await consumer.subscribe({ topics: [...topics], fromBeginning: true })
    const eachMessage = async ({ topic, partition, message }: EachMessagePayload) =>
      seen.add(`${topic}-${partition}`, message.offset, String(message.value))
    consumer.run({ autoCommitInterval: 500, eachMessage }).catch(reject)
  } catch (error) {
    await close()
    throw error
  }
  return { ended, close }
}
