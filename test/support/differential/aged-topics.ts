/**
 * Fixed histories of topics like those in production: they start at offset 1,000, and hold six days of records in
 * several segments. Nothing fails meanwhile, so the mirror must equal its source in all that an application can ask.
 */
import { isDeepStrictEqual } from 'node:util'
import { isPastMarkers, isRewound, type Observation, type PartitionView, type Rules } from './compare.ts'
import { agedWrite, type History, type Step } from './history.ts'
import { type Copying, isStartHeldBack, withOffsetRules } from './offset-rules.ts'
import { Wave, type WaveOptions } from './wave.ts'

const HOUR_MS = 3_600_000
const RETENTION_MS = 72 * HOUR_MS
/** Retention deletes whole segments, and a segment holds 32 records, which are an hour apart. */
const SEGMENT_SPAN_MS = 36 * HOUR_MS
const RECORD_COUNT = 144
const PADDING_BYTES = 24_000
const SEGMENTS = { 'segment.bytes': String(2 ** 20), 'segment.ms': String(240 * HOUR_MS) }
const RETENTION = { 'retention.ms': String(RETENTION_MS) }

/** Writes the records `from` up to `to`. Record 0 is six days old. */
const records = (from: number, to: number, keyOf = (index: number) => `k${index}`) =>
  agedWrite(
    Array.from({ length: to - from }, (_, index) => keyOf(from + index)),
    index => (RECORD_COUNT - from - index) * HOUR_MS,
    PADDING_BYTES,
  )

/** The cleaner leaves gaps among the first 20 records. It never reaches the active segment, so more records follow. */
const compactedAs = (policy: string): Step[] => [
  { op: 'configure', configs: { 'cleanup.policy': policy } },
  records(0, 20, index => (index % 6 === 0 ? `k${index}` : `repeated-${index % 3}`)),
  records(20, 100),
  { op: 'await-cleaner' },
]

const transactions = Array.from({ length: 10 }, (_, index): Step[] => [
  { ...records(10 * index, 10 * index + 10), producer: 0 },
  { op: index % 3 === 1 ? 'abort' : 'commit', producer: 0 },
]).flat()

interface AgedTopic extends Partial<Pick<History, 'retention' | 'ending' | 'mirrorConfigs'>> {
  /** Before the mirror exists. Default: plain records. */
  readonly before?: readonly Step[]
  /** Once the mirror has caught up. */
  readonly later?: readonly Step[]
}

const AGED_TOPICS: Readonly<Record<string, AgedTopic>> = {
  promoted: {},
  'failed-over': { ending: 'failover' },
  'source-retention': { later: [{ op: 'configure', configs: RETENTION }] },
  'own-retention': { retention: 'independent', mirrorConfigs: RETENTION },
  transactions: { before: [...transactions, { op: 'await-markers' }] },
  compacted: {
    before: compactedAs('compact'),
    later: [records(100, 104, index => (index === 100 ? '-k30' : `k${index - 50}`))],
    mirrorConfigs: { 'min.cleanable.dirty.ratio': '0' },
  },
  'deleted-gaps': { before: compactedAs('compact,delete'), later: [{ op: 'delete-records', back: 78 }] },
}

const histories = Object.entries(AGED_TOPICS).map(
  ([name, { before = [records(0, 100)], later = [], mirrorConfigs, ...more }]): History => ({
    topic: `aged-${name}`,
    retention: 'synced',
    ending: 'promote',
    ...more,
    configs: SEGMENTS,
    compactsMirror: false,
    mirrorConfigs: { ...SEGMENTS, ...mirrorConfigs },
    prelude: [{ op: 'start-at', offset: 1000 }, ...before],
    rounds: [{ isPaused: false, steps: [...later, records(104, RECORD_COUNT), { op: 'commit-offset', back: 30 }] }],
  }),
)

/** Mirrors the topics, and compares them before and after their stop. */
export async function compareAgedTopics(site: Pick<WaveOptions, 'node' | 'sides'>, copying: Copying): Promise<void> {
  const rules: Rules = { violations, differences: seen => differences(seen, copying) }
  const wave = new Wave({ ...site, rules: withOffsetRules(rules, copying), valueChars: 32 }, histories)
  await wave.create()
  await wave.caughtUp()
  await wave.playRound(0)
  await wave.finish()
  wave.assertNoFailures()
}

const sourceExpires = ({ source }: Observation): boolean => source.configs['retention.ms'] === RETENTION['retention.ms']

const mirrorExpires = (seen: Observation): boolean =>
  seen.run.history.retention === 'independent' || sourceExpires(seen)

function* violations(seen: Observation): Generator<string> {
  const expiredBefore = mirrorExpires(seen) ? Date.now() - RETENTION_MS : 0
  const { start } = seen.mirror.uncommitted
  const lost = seen.source.committed.records.find(one => one.offset < start && one.timestamp >= expiredBefore)
  if (lost) yield `the mirror starts at ${start}, although the record at ${lost.offset} has not expired`
}

function* differences(seen: Observation, copying: Copying): Generator<string> {
  const { source, mirror, run } = seen
  const { start, end } = mirror.uncommitted
  for (const level of ['committed', 'uncommitted'] as const) {
    const originals = source[copying === 'records' ? 'committed' : level].records.filter(one => one.offset >= start)
    const copies = mirror[level].records.filter(one => one.offset >= source.uncommitted.start)
    if (!isDeepStrictEqual(copies, originals)) yield `read_${level} returns other records`
  }
  if (end !== source.uncommitted.end) yield `the mirror ends at ${end}, the source at ${source.uncommitted.end}`
  if (!mirrorExpires(seen) && !isStartHeldBack(seen, copying) && start !== source.uncommitted.start)
    yield `the mirror starts at ${start}, the source at ${source.uncommitted.start}`
  if (!source.group || !(isDeepStrictEqual(mirror.group, source.group) || isRewound(seen) || isPastMarkers(seen)))
    yield 'the group has another offset'
  if (sourceExpires(seen) && keepsExpired(source)) yield 'the source has yet to apply retention'
  if (mirrorExpires(seen) && keepsExpired(mirror)) yield 'the mirror keeps a segment of expired records'
  const keys = source.committed.records.map(({ key }) => key)
  if (run.policy.includes('compact') && new Set(keys).size < keys.length) yield 'the source has yet to compact'
}

const keepsExpired = ({ uncommitted }: PartitionView): boolean =>
  uncommitted.records.some(({ timestamp }) => timestamp < Date.now() - RETENTION_MS - SEGMENT_SPAN_MS)
