/** The KafkaJS producers of forwarding-load.ts, which describes the plan and the ledger. Runs as a process. */
import { appendFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { CompressionTypes, type KafkaConfig, Partitioners, type Producer } from 'kafkajs'
import { retryingKafkaJs } from '../clients/kafkajs.ts'
import type { LoadPlan } from './forwarding-load.ts'
import type { ProducerSpec } from './ledger-check.ts'

const plan: LoadPlan = JSON.parse(process.argv[2] ?? '')

/** KafkaJS keeps its sequences right only with one send at a time, so each topic has its own producer. */
async function open({ idempotent }: ProducerSpec): Promise<Producer> {
  const producer = retryingKafkaJs(plan.bootstrap, plan.properties as Partial<KafkaConfig>).producer({
    idempotent,
    createPartitioner: Partitioners.DefaultPartitioner,
    // With acks=0, nothing else makes KafkaJS notice a new leader.
    metadataMaxAge: 5000,
    retry: { retries: 1000, initialRetryTime: 100, maxRetryTime: 1000 },
  })
  await producer.connect()
  return producer
}

async function produce(spec: ProducerSpec, topic: string): Promise<never> {
  const { name: key, partition } = spec
  const producer = await open(spec)
  const acks = spec.acks === 'all' ? -1 : Number(spec.acks)
  const compression = spec.codec === 'gzip' ? CompressionTypes.GZIP : CompressionTypes.None
  for (let first = 0; ; first += plan.burst) {
    const numbers = Array.from({ length: plan.burst }, (_, step) => first + step)
    const messages = numbers.map(number => ({ key, partition, value: String(number).padEnd(plan.valueBytes) }))
    const outcomes = await producer.send({ topic, acks, compression, messages }).then(
      ([response]) => {
        const baseOffset = Number(response?.baseOffset ?? -1)
        return numbers.map((_, step) => (baseOffset < 0 ? -1 : baseOffset + step))
      },
      error => numbers.map(() => `failed: ${error}`),
    )
    appendFileSync(plan.ledger, numbers.map((number, step) => `${key} ${topic} ${number} ${outcomes[step]}\n`).join(''))
    await delay(plan.periodMs)
  }
}

await Promise.all(plan.producers.flatMap(spec => plan.topics.map(topic => produce(spec, topic))))
