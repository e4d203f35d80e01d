/** How fast Fetch responses with 500 partitions are decoded and encoded on one core: `npm run bench -- codec`. */
import { strictEqual } from 'node:assert/strict'
import { randomUuid } from '../src/core/uuid.ts'
import { FetchResponse } from '../src/kafka/protocol/messages/01-fetch.ts'

const TOPICS = 10
const PARTITIONS_PER_TOPIC = 50
const RECORD_BYTES = 1024
const DECODES_PER_SECOND_MIN = 5_000
const ROUND_MS = 1_000
const ROUNDS = 5

const records = Buffer.alloc(RECORD_BYTES, 7)
const response = {
  throttleTimeMs: 0,
  errorCode: 0,
  sessionId: 1234,
  responses: Array.from({ length: TOPICS }, (_, topic) => ({
    topic: `topic-${topic}`,
    topicId: randomUuid(),
    partitions: Array.from({ length: PARTITIONS_PER_TOPIC }, (_, partitionIndex) => ({
      partitionIndex,
      errorCode: 0,
      highWatermark: 123_456_789_012n + BigInt(partitionIndex),
      lastStableOffset: 123_456_789_000n,
      logStartOffset: 1_000_000n,
      abortedTransactions: null,
      preferredReadReplica: -1,
      records,
    })),
  })),
}

/** Runs the body over and over, several rounds; the best round is the one least disturbed by other processes. */
function timesPerSecond(body: () => void): number {
  let best = 0
  for (let round = 0; round < ROUNDS; round++) {
    const start = performance.now()
    let times = 0
    while (performance.now() - start < ROUND_MS) {
      for (let i = 0; i < 50; i++) body()
      times += 50
    }
    best = Math.max(best, (times * 1000) / (performance.now() - start))
  }
  return best
}

const report = (what: string, perSecond: number): void =>
  console.log(`${what.padEnd(34)} ${Math.round(perSecond).toLocaleString('en')} per second`)

let worst = Number.POSITIVE_INFINITY
for (const version of [12, 11, 17, 18]) {
  const bytes = FetchResponse.encode(response, version)
  const decoded = FetchResponse.decode(bytes, version)
  const view = decoded.responses[0]?.partitions[0]?.records
  strictEqual(view?.buffer, bytes.buffer, 'record bytes are views of the input')
  const decodes = timesPerSecond(() => FetchResponse.decode(bytes, version))
  worst = Math.min(worst, decodes)
  report(`decode Fetch v${version}, 500 partitions`, decodes)
}
report(
  'encode Fetch v17, one buffer',
  timesPerSecond(() => FetchResponse.encode(response, 17)),
)
const large = Buffer.alloc(16 * 1024, 7)
for (const topic of response.responses) for (const partition of topic.partitions) partition.records = large
report(
  'encode Fetch v17, 16 KiB by reference',
  timesPerSecond(() => FetchResponse.encodeChunks(response, 17)),
)
console.log(
  `bar: ${DECODES_PER_SECOND_MIN.toLocaleString('en')} decodes per second; ` +
    `${worst < DECODES_PER_SECOND_MIN ? 'MISSED' : 'met'}`,
)
process.exitCode = worst < DECODES_PER_SECOND_MIN ? 1 : 0
