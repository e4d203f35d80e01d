/** Clients that are too old for a redirect, and replay a topic through a node. They run in a thread of their own. */
import { once } from 'node:events'
import { isMainThread, Worker, workerData } from 'node:worker_threads'
import { systemClock } from '../../src/core/async/clock.ts'
import { BrokerConnection } from '../../src/kafka/network/broker-connection.ts'
import { FrameBuffers } from '../../src/kafka/network/frame-buffers.ts'
import { batchesIn } from '../../src/kafka/protocol/batches/batch-iteration.ts'
import { FetchApi } from '../../src/kafka/protocol/messages/01-fetch.ts'

export interface ReplayPlan {
  readonly bootstrap: string
  readonly topic: string
  readonly partitions: number
  /** The clients read up to this offset, and then start again. */
  readonly endOffset: number
  readonly clients: number
}

/** The last version without a redirect, and librdkafka's limits. */
const FETCH_VERSION = 10
const LIMITS = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * 1024 * 1024, isolationLevel: 1 }
const PARTITION_BYTES_MAX = 1024 * 1024

/** Resolves to the result of the work, and to the bytes that the clients have read meanwhile. */
export async function whileReplaying<T>(plan: ReplayPlan, work: () => Promise<T>): Promise<[T, number]> {
  const bytes = new Float64Array(new SharedArrayBuffer(8))
  const worker = new Worker(import.meta.filename, { workerData: { plan, bytes } })
  const failed = once(worker, 'exit').then(() => Promise.reject(new Error('the clients have stopped')))
  try {
    return [await Promise.race([work(), failed]), bytes[0] ?? 0]
  } finally {
    await worker.terminate()
  }
}

async function replay({ plan, bytes }: { plan: ReplayPlan; bytes: Float64Array }, client: number): Promise<never> {
  const { topic, endOffset } = plan
  const [host = '', port] = plan.bootstrap.split(':')
  const timeouts = { connectTimeoutMs: 30_000, requestTimeoutMs: 120_000, clock: systemClock }
  const connection = await BrokerConnection.connect({ host, port: Number(port), clientId: 'old', frames, ...timeouts })
  const offsets = Array.from({ length: plan.partitions }, () => Math.floor((endOffset * client) / plan.clients))
  for (;;) {
    const partitions = offsets.map((offset, partition) => ({
      partition,
      fetchOffset: BigInt(offset),
      partitionMaxBytes: PARTITION_BYTES_MAX,
    }))
    const request = { ...LIMITS, replicaState: {}, topics: [{ topic, partitions }], forgottenTopicsData: [] }
    const { response, release } = await connection.send(FetchApi, request, { version: FETCH_VERSION })
    for (const { partitionIndex, records } of response.responses.flatMap(result => result.partitions)) {
      const last = records && [...batchesIn(records)].at(-1)
      if (!last) continue
      bytes[0] = (bytes[0] ?? 0) + records.length
      offsets[partitionIndex] = last.lastOffset + 1 < endOffset ? last.lastOffset + 1 : 0
    }
    release()
  }
}

const frames = new FrameBuffers({ idleBytesMax: 256 * 1024 * 1024, clock: systemClock })
if (!isMainThread)
  await Promise.all(Array.from({ length: workerData.plan.clients }, (_, client) => replay(workerData, client)))
