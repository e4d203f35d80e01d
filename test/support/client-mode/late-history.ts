/** A topic as retention leaves it: it starts above offset 0, and holds six days of records in several segments. */
import type { TopicSide } from '../scenarios/topic-side.ts'

export const DAY_MS = 86_400_000
export const HISTORY_START = 1000
/** Broker properties. A link does not sync `segment.bytes` by default. */
export const SMALL_SEGMENTS = { 'log.segment.bytes': String(1 << 20) }

const RECORDS = 23_000
const SEARCHES = 12

/** Writes to partition 0, and resolves to times that are spread over its records. */
export async function writeHistory(source: TopicSide, topic: string, { startsLate = true } = {}): Promise<number[]> {
  const timestamp = Date.now() - 6 * DAY_MS
  const timestampStep = Math.floor((6 * DAY_MS - 3_600_000) / RECORDS)
  const generate = { count: RECORDS, valueBytes: 200, random: true, timestamp, timestampStep }
  await source.produce(topic, { partition: 0, generate })
  if (startsLate) await source.deleteRecords(topic, { 0: HISTORY_START })
  const spanMs = (RECORDS - 1) * timestampStep
  return Array.from({ length: SEARCHES + 1 }, (_, index) => timestamp + Math.floor((spanMs * index) / SEARCHES))
}

/** The offset that Kafka's Java consumer finds for each time, or -1. */
export async function searchHistory(side: TopicSide, topic: string, times: readonly number[]): Promise<number[]> {
  return (await side.offsetsForTimes(topic, 0, times)).map(([offset]) => offset)
}
