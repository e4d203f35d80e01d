/**
 * Three applications whose output a failover can lose: a chain of two jobs, a Kafka Streams aggregation through a
 * repartition topic, and a source connector.
 */
import { ok } from 'node:assert/strict'
import { appendFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { retryingKafkaJs } from '../clients/kafkajs.ts'
import { eventually } from '../eventually.ts'
import type { Opened } from '../opened.ts'
import { startConnectWorker } from '../scenarios/connect-worker.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { committedCounts, startWordCount } from '../scenarios/word-count.ts'
import { startCopyJob } from './copy-job.ts'

export const PARTITIONS = [0, 1]
export const INPUTS = ['orders', 'lines']
export const OUTPUTS = ['invoices', 'shipments', 'counts', 'rows']
export const STREAMS_TOPICS = ['word-count-words-repartition', 'word-count-word-counts-changelog']
export const CONNECT_TOPICS = ['connect-configs', 'connect-offsets', 'connect-status']
export const GROUPS = ['billing', 'shipping', 'word-count']

/** The last row of the connector's file. */
export const LAST_ROW = 'last'

/** With `file`, it also creates the connector, which a destination finds in its mirror of Connect's configs. */
export async function startApplications(opened: Opened, bootstrap: string, file?: string): Promise<void> {
  const [worker] = await opened.all([
    startConnectWorker({ bootstrap }),
    startWordCount(bootstrap, { 'repartition.purge.interval.ms': '2000', 'num.stream.threads': '1' }),
    startCopyJob(bootstrap, { group: 'billing', from: 'orders', to: 'invoices' }),
    startCopyJob(bootstrap, { group: 'shipping', from: 'invoices', to: 'shipments' }),
  ] as const)
  if (file !== undefined) await worker.create('rows', { 'connector.class': 'FileStreamSource', file, topic: 'rows' })
}

/** Writes an order and a line to each partition, and a row to the file, five times a second. */
export async function startInput(bootstrap: string, file: string) {
  const producer = retryingKafkaJs(bootstrap, { retry: { retries: 5 } }).producer({ createPartitioner: () => () => 0 })
  await producer.connect()
  const rows: string[] = []
  let isClosed = false
  const write = async () => {
    for (let serial = 0; !isClosed; serial++) {
      rows.push(`row-${serial}`)
      await appendFile(file, `row-${serial}\n`)
      const messagesOf = (suffix: string) =>
        PARTITIONS.map(partition => ({ partition, value: `n${serial}p${partition}${suffix}` }))
      const topicMessages = [
        { topic: 'orders', messages: messagesOf('') },
        { topic: 'lines', messages: messagesOf(' all') },
      ]
      // The source dies under this load.
      await producer.sendBatch({ topicMessages }).catch(() => {})
      await delay(200)
    }
  }
  const written = write()
  const close = async () => {
    isClosed = true
    await written
    await producer.disconnect()
  }
  return { rows, close }
}

async function valuesOf(side: TopicSide, topic: string): Promise<string[]> {
  const read = await side.consume(topic, { isolation: 'read_committed', content: true })
  return Object.values(read).flatMap(({ records }) => records.map(row => String(row[7])))
}

/**
 * Lets the applications work off their input, and counts the inputs without output. A last record in each partition
 * shows when they are done, so that a loss is no timeout.
 */
export async function missingOutput(side: TopicSide, rows: readonly string[]) {
  const [orders, lines] = await Promise.all([valuesOf(side, 'orders'), valuesOf(side, 'lines')])
  // Enough words to pass through every partition of the repartition topic.
  const words = Array.from({ length: 20 }, (_, index) => `last${index}`)
  for (const partition of PARTITIONS) {
    await side.produce('orders', { partition, records: [{ value: `last${partition}` }] })
    await side.produce('lines', { partition, records: [{ value: words.join(' ') }] })
  }
  const outputs = async () => {
    const [shipments, copied] = [new Set(await valuesOf(side, 'shipments')), new Set(await valuesOf(side, 'rows'))]
    const counts = await committedCounts(side)
    ok(
      PARTITIONS.every(partition => shipments.has(`last${partition}`)),
      'the jobs are not done',
    )
    ok(
      words.every(word => counts.get(word)?.at(-1) === PARTITIONS.length),
      'Kafka Streams is not done',
    )
    ok(copied.has(LAST_ROW), 'the connector is not done')
    return { shipments, copied, counts }
  }
  const { shipments, copied, counts } = await eventually(outputs, { intervalMs: 1000, timeoutMs: 180_000 })
  const invoices = new Set(await valuesOf(side, 'invoices'))
  ok(orders.length > 0 && lines.length > 0, 'the destination has no input')
  return {
    invoices: orders.filter(order => !invoices.has(order)).length,
    shipments: orders.filter(order => !shipments.has(order)).length,
    words: lines.filter(line => !counts.has(line.split(' ')[0] ?? '')).length,
    updates: Math.max(0, lines.length - (counts.get('all')?.at(-1) ?? 0)),
    rows: rows.filter(row => !copied.has(row)).length,
  }
}
