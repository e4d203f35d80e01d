/** Sums up the rows of a failover or its dry run, for the CLI and the stored report. Pure. */
import { byteText } from '../../core/byte-text.ts'
import { counted, grouped } from '../../core/counted.ts'
import { durationText } from '../../core/duration-text.ts'
import { listed } from '../../core/listed.ts'
import { USUAL_RANK, warningRowOf } from '../../core/vocabulary/warning-codes.ts'
import type { AlterRow } from '../schemas/mirrors.ts'
import { endsAtCut, withoutSetWarnings } from './consistency-text.ts'

export interface FailoverSummary {
  readonly lost: string
  readonly repeated: string
  /** One for each cause, the most serious first. `setOutcomes` has those of consistency sets. */
  readonly risks: readonly Risk[]
}

export interface Risk {
  /** The affected topics, and a sentence that depends on the rows only for a stalled cut. */
  readonly brief: string
  /** The first message of this cause, with its remedy. */
  readonly full: string
}

/** What a plan sets. */
const SHORT_SYNC_MS = 5000
const NAMES_MAX = 2
const NAME_LENGTH_MAX = 30
/** These precede every warning. */
const ERRORS: readonly string[] = ['REFUSED', 'UNFINISHED']
/** While the source does not respond, these say only that it could not be read. LAG_OUTDATED stands for them. */
const OF_OUTAGE = ['SOURCE_UNAVAILABLE', 'NOT_COMPARED', 'ACCESS_UNKNOWN', 'GROUP_CONFIGS_UNKNOWN']

export function failoverSummary(rows: readonly AlterRow[]): FailoverSummary {
  const accepted = rows.filter(row => !row.error_code)
  return { lost: lostText(accepted), repeated: repeatedText(accepted), risks: risksOf(rows.map(withoutSetWarnings)) }
}

function lostText(rows: readonly AlterRow[]): string {
  const lagOf = (row: AlterRow): number => sum(row.partitions.map(({ last_known_lag: lag }) => lag))
  const lagging = rows.filter(row => lagOf(row) > 0).sort((a, b) => lagOf(b) - lagOf(a))
  const unknown = rows.flatMap(row => row.partitions).filter(({ last_known_lag: lag }) => lag === null).length
  const aborted = sum(rows.map(row => row.open_transactions))
  // A topic can lack records without a known lag, for example because it has no mirror.
  const named = new Set(lagging.map(row => row.mirror_topic_name))
  const others = [...new Set(rows.flatMap(row => row.recovery_point?.held_back_by ?? []))].filter(
    name => !named.has(name),
  )
  const recordsOf = (some: readonly AlterRow[], prefix = ''): string | false =>
    some.length > 0 &&
    `${prefix}${counted(sum(some.map(lagOf)), 'record')} of ${namesOf(some.map(row => row.mirror_topic_name))}.`
  const atCut = rows.filter(endsAtCut).length
  const later =
    atCut === 0
      ? 'accepted after its last response'
      : `committed after the cut${atCut < rows.length ? ', or for other topics after its last response' : ''}`
  return sentences(
    recordsOf(lagging.filter(row => !endsAtCut(row))),
    // The lag counts offsets, which include transaction markers. The export beside it counts records.
    recordsOf(lagging.filter(endsAtCut), 'Up to '),
    unknown > 0 && `An unknown number of records in ${counted(unknown, 'partition')}.`,
    others.length > 0 && `Possibly records of ${namesOf(others)}.`,
    aborted > 0 && `${counted(aborted, 'open transaction')}.`,
    `${lagging.length + others.length + unknown + aborted > 0 ? 'Also' : 'Only'} what the source ${later}.`,
  )
}

function repeatedText(rows: readonly AlterRow[]): string {
  if (rows.some(row => row.consistency?.is_unfinished)) return 'Unknown until the failover has finished.'
  const offsets = rows.flatMap(row => row.group_offsets)
  const groupsWith = (count: (offset: (typeof offsets)[number]) => unknown): string[] => [
    ...new Set(offsets.filter(count).map(offset => offset.group_id)),
  ]
  const rewound = groupsWith(offset => offset.repeated_records)
  const unknown = groupsWith(offset => ![offset.repeated_records, offset.estimated_repeats].every(Number.isFinite))
  const records = counted(sum(offsets.map(offset => offset.repeated_records)), 'record')
  const unstored = rows.flatMap(row => (row.warning_codes.includes('REPORT_INCOMPLETE') ? row.mirror_topic_name : []))
  const skips = counted(sum(offsets.map(offset => offset.checkpoint_skips)), 'new record')
  const ahead = groupsWith(offset => offset.checkpoint_skips)
  const ofCheckpoints = ahead.length > 0 && `From its own checkpoint, ${namesOf(ahead)} would skip ${skips} instead.`
  const found = sentences(
    rewound.length > 0 && `${records} that ${namesOf(rewound)} had committed.`,
    estimateText(rows),
    unknown.length > 0 && `An unknown number for ${namesOf(unknown)}.`,
    unstored.length > 0 &&
      (offsets.length > 0 || rows.some(endsAtCut)) &&
      `Unknown for other groups of ${namesOf(unstored)}.`,
  )
  const usual =
    offsets.length === 0
      ? 'Unknown, because no group offsets are known for these topics.'
      : 'Only what the groups had not committed at the source.'
  if (!rows.some(endsAtCut)) return sentences(found || usual, ofCheckpoints)
  const others = rows.filter(row => !endsAtCut(row))
  const ofOthers =
    (found && sentences(found, ofCheckpoints)) || (others.length > 0 && `Other topics: ${repeatedText(others)}`)
  return sentences('Nothing for the groups of a consistent set.', ofOthers)
}

/** Undefined if the groups have probably processed nothing after the last sync. */
export function estimateText(rows: readonly AlterRow[]): string | undefined {
  const estimate = sum(rows.flatMap(row => row.group_offsets).map(offset => offset.estimated_repeats))
  if (estimate === 0) return undefined
  const syncMs = rows.find(row => row.offset_sync_ms)?.offset_sync_ms ?? 0
  return sentences(
    `About ${counted(estimate, 'record')}, if the groups kept running after the last offset sync.`,
    syncMs > SHORT_SYNC_MS &&
      `With consumer.offset.sync.ms at ${durationText(SHORT_SYNC_MS)} instead of ${durationText(syncMs)}, expect about ` +
        `${grouped(Math.ceil((estimate * SHORT_SYNC_MS) / syncMs))}.`,
  )
}

interface Finding {
  readonly code: string
  readonly topic: string
  readonly message: string
  readonly meaning?: string
  /** Each consistency set has its own cause. */
  readonly set?: string | undefined
}

export const hadStopped = (row: AlterRow): boolean => row.error_name === 'MIRROR_ALREADY_STOPPED'

function errorKindOf(row: AlterRow): Pick<Finding, 'code' | 'meaning'> {
  if (hadStopped(row)) return { code: 'STOPPED', meaning: 'The mirror had already stopped.' }
  return row.error_name === 'MIRROR_BUSY'
    ? { code: 'UNFINISHED', meaning: 'The failover was accepted, but has not finished.' }
    : { code: 'REFUSED', meaning: 'The failover was refused.' }
}

function risksOf(rows: readonly AlterRow[]): Risk[] {
  const split = rows.flatMap(row => row.split_transactions?.producers ?? [])
  const producers = [...new Set(split.map(each => each.transactional_id ?? `producer ${each.producer_id}`))]
  const ofSplit = sentences(
    producers.length > 0 && `Transactions of ${namesOf(producers)} may be split.`,
    rows.some(row => row.split_transactions?.is_complete === false) && 'Not all transactional producers are known.',
  )
  const atRisk = `The restored retention will soon delete ${byteText(sum(rows.map(row => row.retention_bytes_at_risk)))} of old data.`
  const findings = rows.flatMap((row): Finding[] => {
    const topic = row.mirror_topic_name
    if (row.error_code) return [{ ...errorKindOf(row), topic, message: row.error_message ?? '' }]
    const blocked = row.partitions.find(({ waiting_for: what }) => what !== null)?.waiting_for
    return [
      ...(row.retention_bytes_at_risk ? [{ code: 'RETENTION_DELETES', topic, message: atRisk }] : []),
      ...row.warnings.map((message, index) => ({
        code: row.warning_codes[index] ?? message,
        topic,
        message,
      })),
      ...(row.split_transactions ? [{ code: 'SPLIT_TRANSACTIONS', topic, message: ofSplit }] : []),
      ...(blocked
        ? [{ code: 'WAITING', topic, message: `Waiting for: ${blocked}`, meaning: 'The failover has to wait.' }]
        : []),
      ...(row.health_reasons ?? []).map(({ code, message }) => ({
        code,
        topic,
        message,
        meaning: `The mirror reports ${code}.`,
        ...(code === 'CUT_STALLED' && { meaning: `${message}.`, set: row.consistency?.set }),
      })),
    ]
  })
  const causes = Map.groupBy(findings, ({ code }) => code)
  if (causes.has('LAG_OUTDATED') && causes.has('SOURCE_UNAVAILABLE')) for (const code of OF_OUTAGE) causes.delete(code)
  const rank = (code: string): number =>
    ERRORS.includes(code) ? ERRORS.indexOf(code) - ERRORS.length : (warningRowOf(code)?.rank ?? USUAL_RANK)
  return [...causes]
    .sort(([a], [b]) => rank(a) - rank(b))
    .flatMap(([code, same]) =>
      [...Map.groupBy(same, ({ set }) => set).values()].map(some => riskOf(code, some, rows.length)),
    )
}

function riskOf(code: string, findings: readonly Finding[], topicCount: number): Risk {
  const prefixOf = (some: readonly Finding[]): string => {
    if (warningRowOf(code)?.scope === 'request') return ''
    const topics = [...new Set(some.map(({ topic }) => topic))]
    return `${topics.length === topicCount && topicCount > NAMES_MAX ? 'All topics' : namesOf(topics)}: `
  }
  const { message = '', meaning = warningRowOf(code)?.meaning ?? 'The node reports a warning.' } = findings[0] ?? {}
  const others = new Set(findings.map(finding => finding.message)).size - 1
  return {
    brief: `${prefixOf(findings)}${meaning}`,
    full: sentences(
      `${prefixOf(findings.filter(finding => finding.message === message))}${message.replace(/\.?$/, '.')}`,
      others > 0 && `The details have ${counted(others, 'similar message')}.`,
    ),
  }
}

const namesOf = (names: readonly string[]): string =>
  listed(
    // A text in parentheses stands for topics whose names are unknown.
    names.map(name =>
      name.length > NAME_LENGTH_MAX && !/^\([a-z ]{1,40}\)$/.test(name)
        ? `${name.slice(0, NAME_LENGTH_MAX - 1)}…`
        : name,
    ),
    NAMES_MAX,
  )

const sentences = (...all: readonly (string | false | undefined)[]): string => all.filter(Boolean).join(' ')

const sum = (values: readonly (number | null | undefined)[]): number =>
  values.reduce<number>((total, value) => total + (value ?? 0), 0)
