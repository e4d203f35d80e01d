/**
 * Keeps searches by time working in a mirror. Kafka searches only the first segment whose largest timestamp is high
 * enough, and counts the batches below the log start offset. If only those are new enough, it returns no offset.
 */
import { topicConfigs } from '../../../../broker/metadata/topic-configs.ts'
import { type BatchHeader, isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../../kafka/protocol/batches/batch-iteration.ts'
import type { LeaderLog } from './leader-log.ts'
import type { StoredFacts } from './stored-facts.ts'

type Log = Pick<LeaderLog, 'atLeader' | 'read' | 'search' | 'refresh'>

const WINDOW_BYTES = 1 << 20
const PROBES = 8
/** Release 0.3.0 reused a filler batch, and its timestamp, for this long. */
const FILLER_AGE_MS_MAX = 60_000

const headersAt = async (log: Log, offset: number, maxBytes: number): Promise<BatchHeader[]> => [
  ...batchesIn(await log.atLeader(target => log.read(target, { offset, maxBytes }))),
]

const newestOf = (headers: readonly BatchHeader[]): number =>
  headers.reduce((newest, { maxTimestamp }) => Math.max(newest, Number(maxTimestamp)), -1)

/** Until the broker removes a deleted segment with markers, that segment ends the leader's search. */
async function searchHead(log: Log, time: number): Promise<number | undefined> {
  const { logStartOffset } = await log.refresh()
  const headers = await headersAt(log, logStartOffset, WINDOW_BYTES)
  return headers.find(({ maxTimestamp }) => maxTimestamp >= time)?.lastOffset
}

/**
 * The log start offset that is safe in place of `offset`, which is below the log end. A marker has the time of the
 * copy, so it may be deleted only if a batch that is as new stays in the segment. A fetch reads from one segment.
 */
export async function searchableStart(log: Log, offset: number): Promise<number> {
  const time = newestOf(await headersAt(log, offset, WINDOW_BYTES)) + 1
  const newer = (await log.search(time)) ?? (await searchHead(log, time))
  if (newer === undefined || newer >= offset) return offset
  const [batch] = await headersAt(log, newer, 1)
  // A record with a timestamp in the future must not keep the mirror from following its source.
  return batch && isControl(batch) ? newer : offset
}

/**
 * True if the timestamps of these batches are far enough apart to roll a segment. The first record must then join the
 * deleted fillers by itself. A segment of fillers alone would end earlier searches until the broker removes it.
 */
export function wouldRoll(batches: Buffer, config: (key: string) => string | null | undefined): boolean {
  const headers = [...batchesIn(batches)].filter(({ recordCount }) => recordCount > 0)
  const msOf = (key: string): number => Number(config(key) ?? topicConfigs.get(key)?.property.default)
  const rollMs = msOf('segment.ms') - msOf('segment.jitter.ms')
  const [first] = headers
  return first !== undefined && newestOf(headers) - Number(first.baseTimestamp) >= rollMs
}

/** True if the log may hold deleted markers or fillers that are newer than its records. */
export const mayHideRecords = (facts: StoredFacts): boolean =>
  facts.hasMarkers || (facts.get('producer') !== undefined && !facts.get('producer')?.datesFillers)

/** A time for which the leader finds no offset, although the log's last batch is as new. */
export async function failingSearch(log: Log, facts: StoredFacts): Promise<number | undefined> {
  const { logStartOffset, logEndOffset, isEmpty } = await log.refresh()
  if (isEmpty || logStartOffset === 0) return undefined
  const timeAt = async (offset: number): Promise<number> => newestOf(await headersAt(log, offset, 1))
  const [first, last] = await Promise.all([timeAt(logStartOffset), timeAt(logEndOffset - 1)])
  const filledAtMs = facts.get('producer')?.createdAtMs ?? last
  const spread = Array.from({ length: PROBES }, (_, index) => last - Math.floor(((last - first) * index) / PROBES))
  // An earlier time can also fail in a segment that the broker is about to remove, as after any DeleteRecords.
  for (const time of new Set([filledAtMs, filledAtMs - FILLER_AGE_MS_MAX, ...spread]))
    if (time > first && time <= last && (await log.search(time)) === undefined)
      return (await log.refresh()).logStartOffset === logStartOffset ? time : undefined
  return undefined
}
