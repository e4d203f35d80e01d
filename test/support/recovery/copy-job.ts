/** An at-least-once job: it copies each record to the same partition of another topic, and only then commits. */
import { retryingKafkaJs } from '../clients/kafkajs.ts'

export interface CopyJob {
  readonly group: string
  readonly from: string
  readonly to: string
}

export async function startCopyJob(bootstrap: string, { group, from, to }: CopyJob) {
  let isClosed = false
  const retry = { retries: 20, initialRetryTime: 100, maxRetryTime: 500, restartOnFailure: async () => !isClosed }
  const kafka = retryingKafkaJs(bootstrap, { retry })
  const producer = kafka.producer({ createPartitioner: () => () => 0 })
  const consumer = kafka.consumer({ groupId: group, maxWaitTimeInMs: 200, retry })
  await Promise.all([producer.connect(), consumer.connect()])
  await consumer.subscribe({ topics: [from], fromBeginning: true })
  await consumer.run({
    eachBatch: async ({ batch: { partition, messages } }) => {
      const copies = messages.map(({ value }) => ({ partition, value }))
      if (copies.length > 0) await producer.send({ topic: to, messages: copies })
    },
  })
  return {
    close: async () => {
      isClosed = true
      await Promise.allSettled([consumer.disconnect(), producer.disconnect()])
    },
  }
}
