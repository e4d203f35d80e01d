/** Judges the node's responses for a drill: which of them mean that a failover would not work. Pure. */

import { durationText } from '../../../core/duration-text.ts'
import { enumerated, listed } from '../../../core/listed.ts'
import { CREATE_STATUS_TOPIC, isConnectStatus } from '../../../core/vocabulary/connect-topics.ts'
import { type OptionalSubject, optionalSubjects } from '../../../core/vocabulary/findings.ts'
import type { HealthCode } from '../../../core/vocabulary/health-reasons.ts'
import { healthReasons } from '../../../core/vocabulary/health-reasons.ts'
import type { GroupSyncState } from '../../../core/vocabulary/link-states.ts'
import { warningCodes, warningRowOf } from '../../../core/vocabulary/warning-codes.ts'
import type { NodeData } from '../../../rest/schemas/clusters.ts'
import type { ConsistencySetData } from '../../../rest/schemas/consistency.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'
import type { AlterRow, MirrorData } from '../../../rest/schemas/mirrors.ts'
import type { SourceTopicData } from '../../../rest/schemas/source-topics.ts'
import type { VerificationData } from '../../../rest/schemas/verification.ts'
import { cutText, endsAtCut } from '../../../rest/text/consistency-text.ts'
import { failoverSummary } from '../../../rest/text/failover-text.ts'
import { byteText, counted } from '../../words.ts'
import { type DrillCost, type DrillFinding, type FindingStatus, found, type Outcome } from './drill-report.ts'

const OF_HEALTH: Readonly<Record<string, FindingStatus>> = { UNHEALTHY: 'FAILED', DEGRADED: 'WARNING' }

/** In every other state, the group would not resume at its position. */
const OF_GROUP_STATES: Readonly<Record<string, FindingStatus>> = {
  SYNCED: 'INFO',
  STALE: 'INFO',
  CLAMPED: 'INFO',
  SYNCED_BY_PEER: 'INFO',
  WAITING: 'WARNING',
  INCOMPLETE: 'WARNING',
} satisfies Partial<Record<GroupSyncState, FindingStatus>>

const DAY_MS = 86_400_000

const NO_CUT = 'NO_CONSISTENT_CUT' satisfies HealthCode

const isOptional = (subject: string): boolean => optionalSubjects.some(each => each === subject)

const ENDED =
  "Mirroring has ended, so this cluster does not get the source's new records. If clients use the source's topic, " +
  'run lockstep mirror truncate-and-restore here, or delete the topic here and mirror it again.'

const isOff = ({ tasks }: LinkData, task: string): boolean =>
  tasks?.find(({ task_name: name }) => name === task)?.state === 'NOT_CONFIGURED'

/** `mirrors` are those that have not stopped. */
export function judgeMirrors(link: LinkData, mirrors: readonly MirrorData[], nodes: readonly NodeData[]): Outcome {
  // Without an objective, only the lag shows that the standby is too far behind.
  const hasObjective = typeof link.recovery_point?.objective_ms === 'number'
  const statusOf = (code: string, health: string): FindingStatus =>
    code === 'LAGGING' && !hasObjective
      ? 'FAILED'
      : (healthReasons[code as HealthCode]?.drill ?? OF_HEALTH[health] ?? 'UNKNOWN')
  const ofMirrors = mirrors.flatMap(({ mirror_topic_name: topic, mirror_status: state, health_reasons }) => [
    ...(state === 'ACTIVE' ? [] : [found('FAILED', `The mirror is ${state}.`, { topics: [topic] })]),
    ...health_reasons.map(({ code, health: level, message }) =>
      found(statusOf(code, level), message, { code, topics: [topic] }),
    ),
  ])
  const ofLink = link.health_reasons
    .filter(
      ({ code }) =>
        code !== 'RECOVERY_POINT_TOO_OLD' &&
        code !== 'CREDENTIALS_REFUSED' &&
        !ofMirrors.some(each => each.code === code),
    )
    .map(({ code, health, message }) => found(statusOf(code, health), message, { code }))
  const ofNodes = nodes
    .filter(({ health }) => health !== 'HEALTHY')
    .map(({ node_id: id, health, health_message: message, credentials_error: refusal }) =>
      refusal
        ? found('FAILED', `Node ${id}: ${refusal}`, { code: 'CREDENTIALS_REFUSED' })
        : found('WARNING', `Node ${id} is ${health}${message ? `: ${message}` : '. Run: lockstep node list'}`),
    )
  const healthy = mirrors.filter(({ health }) => health === 'HEALTHY').length
  return {
    summary: `${healthy} of ${counted(mirrors.length, 'mirror')} healthy, on ${ofNodes.length > 0 ? `${nodes.length - ofNodes.length} of ` : ''}${counted(nodes.length, 'node')}`,
    findings: [...ofMirrors, ...ofLink, ...ofNodes],
  }
}

/** `missing` are the source topics that the link selects, and `unselected` the other topics without a mirror. */
export function judgeTopics(
  missing: readonly SourceTopicData[],
  unselected: readonly SourceTopicData[],
  mirrored: readonly string[] = [],
): Outcome {
  const ofConnect = unselected
    .filter(({ source_topic_name: name, reason }) => reason !== 'TOPIC_EXISTS' && isConnectStatus(name, mirrored))
    .map(({ source_topic_name: name }) =>
      found('WARNING', CREATE_STATUS_TOPIC, { code: 'CONNECT_STATUS', topics: [name] }),
    )
  const names = unselected.map(({ source_topic_name: name }) => name)
  return {
    summary:
      missing.length === 0
        ? 'Every selected source topic has a mirror'
        : `${counted(missing.length, 'selected source topic')} without a mirror`,
    findings: missing
      .map(({ source_topic_name: topic, reason, message, mirroring_ended: hasEnded }) =>
        hasEnded
          ? found('FAILED', ENDED, { code: 'MIRRORING_ENDED', topics: [topic] })
          : found('FAILED', message ?? '', { code: reason, topics: [topic] }),
      )
      .concat(ofConnect),
    notTested: names.length > 0 ? [`The link does not select these source topics: ${listed(names)}.`] : [],
  }
}

export function judgeRecoveryPoint({ recovery_point: point }: LinkData): Outcome {
  const unset = found('NOT_TESTED', 'The link has no objective. Set recovery.point.objective.ms.')
  if (!point) return { summary: 'The link takes no recovery points', findings: [unset] }
  const { age_ms: ageMs, objective_ms: objectiveMs, held_back_by: topics, error } = point
  const age = ageMs === null ? 'None yet' : `${durationText(ageMs)} old`
  const findings = error === null ? [] : [found('UNKNOWN', `The source's end offsets cannot be read: ${error}`)]
  if (ageMs === null) findings.push(found('FAILED', 'The link has no recovery point.', { topics }))
  else if (objectiveMs !== null && ageMs > objectiveMs)
    findings.push(found('FAILED', 'The recovery point is older than the objective.', { topics }))
  if (objectiveMs === null) return { summary: age, findings: [...findings, unset] }
  return { summary: `${age}, with an objective of ${durationText(objectiveMs)}`, findings }
}

/** `rows` are those of the dry run, which reads the logs and may find what the state does not show yet. */
export function judgeSets(sets: readonly ConsistencySetData[], rows: readonly AlterRow[]): Outcome {
  const findings = sets.flatMap(({ name, state, reason }) => {
    if (state === 'INACTIVE') return found('WARNING', `The set "${name}" is INACTIVE: ${reason}`)
    if (state !== 'CONSISTENT') return found('FAILED', `The set "${name}" is ${state}: ${reason}`, { code: NO_CUT })
    const fallback = rows.find(row => row.consistency?.set === name && !endsAtCut(row))?.consistency
    if (fallback) return found('FAILED', `The set "${name}" would fall back: ${fallback.reason}`, { code: NO_CUT })
    return reason === null ? [] : found('WARNING', `The set "${name}" has stalled: ${reason}`, { code: 'CUT_STALLED' })
  })
  const summaries = sets.map(
    set => `${set.name} (${cutText(set)}${set.state === 'CONSISTENT' ? `, ${outageText(set)}` : ''})`,
  )
  return { summary: summaries.join(', '), findings: [...findings, ...sets.flatMap(outageFindings)] }
}

function outageText({ outage }: ConsistencySetData): string {
  if (!outage) return 'survivable outage unknown'
  const { max_ms: ms } = outage
  const length = ms === null ? 'any outage' : `an outage of ${ms > DAY_MS ? 'over a day' : durationText(ms)}`
  return `survives ${length} if its mirrors then catch up in ${durationText(outage.hold_max_ms)}`
}

/** A plan sizes the disk for the whole hold time. Traffic varies, so only half of that is a reason to warn. */
function outageFindings({ name, outage }: ConsistencySetData): DrillFinding[] {
  if (!outage || outage.max_ms === null || outage.max_ms >= outage.hold_max_ms / 2) return []
  const factor = Math.ceil(outage.hold_max_ms / Math.max(1, outage.max_ms))
  const message =
    `At the recent traffic, the set "${name}" can lose its cut after an outage of ${durationText(outage.max_ms)}. ` +
    `To survive ${durationText(outage.hold_max_ms)}, make lockstep.log.local.max.bytes and the nodes' volumes ${factor} times as large.`
  return [found('WARNING', message)]
}

export function judgeDryRun(topics: readonly string[], rows: readonly AlterRow[], mode?: string | null): Outcome {
  const returned = new Set(rows.map(row => row.mirror_topic_name))
  const omitted = topics.filter(topic => !returned.has(topic))
  return {
    summary: `Would fail over ${rows.filter(row => !row.error_code).length} of ${counted(topics.length, 'topic')}`,
    findings: [
      ...omitted.map(topic => found('UNKNOWN', 'The dry run has no result for this topic.', { topics: [topic] })),
      // Only a consistency set keeps the state of Kafka Streams in sync, and client mode has none.
      ...rows
        .flatMap(rowFindings)
        .map(
          (each): DrillFinding =>
            mode === 'CLIENT' && each.code === 'STATE_NOT_REWOUND' ? { ...each, status: 'INFO' } : each,
        ),
    ],
    notTested:
      mode === 'CLIENT' && rows.some(row => row.warning_codes.includes('STATE_NOT_REWOUND'))
        ? ['The state of Kafka Streams applications is not rewound, so they may lack output after a disaster.']
        : [],
  }
}

export function rowFindings(row: AlterRow): DrillFinding[] {
  const one = (status: FindingStatus, message: string, code: string | null = null): DrillFinding =>
    found(status, message, { code, topics: [row.mirror_topic_name] })
  if (row.error_code) return [one('FAILED', `The failover would be refused: ${row.error_message}`)]
  const atRisk = row.retention_bytes_at_risk
  return [
    ...row.partitions.flatMap(({ waiting_for: blocker, last_known_lag: lag }) => [
      ...(blocker === null ? [] : [one('FAILED', `The failover would wait for: ${blocker}`)]),
      ...(lag === null ? [one('UNKNOWN', 'The lag is unknown, and so are the lost records.')] : []),
    ]),
    ...row.warnings.flatMap((message, index) => {
      const code = row.warning_codes[index]
      if (code === undefined) return one('UNKNOWN', message)
      const { scope = 'topic', drill = 'WARNING' } = warningRowOf(code) ?? {}
      return scope === 'topic' ? one(drill, message, code) : []
    }),
    ...row.group_offsets.flatMap(({ group_id: group, state, reason }) => {
      const status = OF_GROUP_STATES[state] ?? 'FAILED'
      return status === 'INFO' ? [] : one(status, `Group "${group}" is ${state}${reason ? `: ${reason}` : ''}`, state)
    }),
    ...(atRisk
      ? [
          one(
            warningCodes.RETENTION_DELETES.drill,
            `Retention would soon delete ${byteText(atRisk)} of old data.`,
            'RETENTION_DELETES',
          ),
        ]
      : []),
    ...(row.split_transactions
      ? [one(warningCodes.SPLIT_TRANSACTIONS.drill, 'Transactions may be split.', 'SPLIT_TRANSACTIONS')]
      : []),
  ]
}

/** Null unless the dry run has a result for every topic, because a sum over the others would look too good. */
export function costOf(link: LinkData, topics: readonly string[], rows: readonly AlterRow[]): DrillCost | null {
  if (rows.length < topics.length || rows.some(row => row.error_code)) return null
  const { lost, repeated } = failoverSummary(rows)
  const lags = rows.flatMap(row => row.partitions).map(({ last_known_lag: lag }) => lag)
  const outdated = rows.flatMap(row => (row.warning_codes.includes('LAG_OUTDATED') ? row.mirror_topic_name : []))
  const isOutdated = outdated.length > 0
  const ageMs = link.recovery_point?.age_ms ?? null
  // The dry run counts on a final offset sync, which a lost source does not allow.
  const since = ageMs === null ? 'since the last offset sync' : `in the last ${durationText(ageMs)}`
  const groups = rows.some(endsAtCut) ? 'groups outside the sets' : 'groups'
  const hasGroups = rows.some(row => row.group_offsets?.length)
  return {
    lost: isOutdated ? `Unknown, because the lag of ${listed(outdated, 3)} is outdated.` : lost,
    repeated: hasGroups
      ? `${repeated} If the source is lost, ${groups} repeat what they processed ${since}.`
      : repeated,
    known_lost_records:
      isOutdated || lags.includes(null) ? null : lags.reduce<number>((sum, lag) => sum + (lag ?? 0), 0),
  }
}

export function judgeRecords(verification: VerificationData, sample: number): Outcome {
  const { outcome, done_offsets: offsets, topics } = verification
  const findings = topics.flatMap(({ mirror_topic_name: topic, error_message: error, partitions }) => {
    if (error !== null) return found('UNKNOWN', error, { topics: [topic] })
    return partitions
      .filter(({ state }) => state !== 'EQUAL')
      .map(({ partition, state, difference, message, not_compared: ranges }) => {
        const text = difference
          ? `Partition ${partition} differs at offset ${difference.offset}: ${difference.message}`
          : `Partition ${partition} is ${state}: ${message ?? ranges.map(({ reason }) => reason).join('; ')}`
        return found(difference ? 'FAILED' : 'UNKNOWN', text, { topics: [topic] })
      })
  })
  if (outcome !== 'EQUAL' && findings.length === 0) findings.push(found('UNKNOWN', `The result is ${outcome}.`))
  if (outcome === 'EQUAL' && offsets === 0) findings.push(found('NOT_TESTED', 'The mirrors have no records.'))
  return {
    summary: `${counted(offsets, 'offset')} (${byteText(verification.compared_bytes)}) compared with the source`,
    findings,
    notTested: [`Records before the last ${counted(sample, 'offset')} of each partition were not compared.`],
  }
}

export function judgeComparison(link: LinkData, { findings }: VerificationData): Outcome {
  const syncsGroups = !isOff(link, 'ConsumerOffsetSync')
  const statusOf = ({ status, subject, code, uncertain }: (typeof findings)[number]): FindingStatus => {
    if (status === 'FAILED') return status
    if (status === 'INFO') return code === 'ACCESS_UNKNOWN' && !isOptional(subject) ? 'NOT_TESTED' : status
    // No producer or consumer needs an ACL on the cluster.
    return uncertain || (code === 'ACCESS_LOST' && subject === 'cluster')
      ? 'WARNING'
      : (warningRowOf(code)?.drill ?? 'WARNING')
  }
  const isRead = (what: OptionalSubject): boolean =>
    !findings.some(({ code, subject }) => code === 'ACCESS_UNKNOWN' && subject === what)
  const compared = [
    'Log start offsets',
    syncsGroups && 'groups',
    'ACLs',
    isRead('SCRAM users') && 'users',
    isRead('client quotas') && 'quotas',
  ].filter(name => typeof name === 'string')
  return {
    summary: enumerated(compared),
    findings: [
      ...findings.map(each => ({
        ...found(statusOf(each), `${each.subject}: ${each.message}`, { code: each.code ?? 'CLUSTERS_DIFFER' }),
        ...(each.commands && { commands: each.commands }),
      })),
      ...(syncsGroups ? [] : [found('WARNING', 'The link syncs no groups, so consumers would lose their positions.')]),
    ],
    notTested: [
      ...findings.flatMap(({ status, subject, message }) => (status === 'INFO' && isOptional(subject) ? message : [])),
      ...(isOff(link, 'SchemaSync') ? ['The link syncs no schemas, so no schema registry was checked.'] : []),
    ],
  }
}
