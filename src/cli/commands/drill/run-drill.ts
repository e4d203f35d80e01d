/** Runs the parts of a drill. It changes no mirror of the link, and a request that fails becomes a finding. */

import { setTimeout as delay } from 'node:timers/promises'
import type { AdminClient } from '../../../admin/admin-client.ts'
import { linkPath, mirrorsPath } from '../../../admin/resource-paths.ts'
import { mapBounded } from '../../../core/async/bounded-work.ts'
import type { MaybePromise } from '../../../core/async/maybe-promise.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { LOSSES_OF_FAILOVER } from '../../../core/vocabulary/losses.ts'
import type { NodeDataList } from '../../../rest/schemas/clusters.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'
import type { AlterMirrorsResponse, AlterRow, MirrorData } from '../../../rest/schemas/mirrors.ts'
import type { MirrorExplanation, SourceTopicData } from '../../../rest/schemas/source-topics.ts'
import type { VerificationData } from '../../../rest/schemas/verification.ts'
import { Canary } from './canary.ts'
import {
  costOf,
  judgeComparison,
  judgeDryRun,
  judgeMirrors,
  judgeRecords,
  judgeRecoveryPoint,
  judgeSets,
  judgeTopics,
} from './drill-checks.ts'
import { type CheckName, checkOf, type DrillReport, found, type Outcome, resultOf, unknown } from './drill-report.ts'
import { cleanUp } from './leftovers.ts'

export interface DrillRequest {
  readonly admin: AdminClient
  readonly link: string
  /** How many offsets of each partition are compared. */
  readonly sample: number
  readonly timeoutMs: number
  readonly accepted: ReadonlySet<string>
  /** The mirror topic to clone, and the name of the clone's link. */
  readonly canary?: { readonly topic: string; readonly name: string } | undefined
  /** Also removes what other drills have left behind. */
  readonly cleansUp?: boolean | undefined
  readonly signal: AbortSignal
  readonly progress: (step: string) => void
}

type Facts = Omit<DrillReport, 'link_name' | 'result' | 'start_time' | 'end_time' | 'checks' | 'not_tested'>
type Outcomes = Partial<Record<CheckName, Outcome>>

const NO_FACTS: Facts = {
  source_cluster_id: null,
  destination_cluster_id: null,
  mode: null,
  mirror_topics: null,
  recovery_point_age_ms: null,
  recovery_point_objective_ms: null,
  cost: null,
  canary: null,
}

export const SAMPLE_DEFAULT = 1000
const ATTEMPTS_MAX = 4
const RETRY_MS = 2000
const OF_NEW_LEADER = ['LAG_UNKNOWN', 'NOT_CAUGHT_UP']

const NEVER_TESTED = [
  "The drill did not test the clients' addresses, credentials and restart, or whether the destination can take their load.",
  'The source was not cut off, and no application has read from or written to the destination.',
]

/** The source topic is internal, or mirrors the topic of this cluster, or is gone. */
const NEED_NO_MIRROR = ['NEVER_MIRRORED', 'LOOP', 'STOPPED']
/** These need no further request to know that the operator has not selected the topic. */
const UNSELECTED = ['AUTO_CREATE_DISABLED', 'NOT_INCLUDED', 'EXCLUDED', 'LEFT_OUT']
const SELECTED = ['NO_PRIMARY_SIDE', 'DELETED_AT_PRIMARY', 'SELECTION_NOT_AUTHORIZED']
const FILTER_CONDITIONS = ['AUTO_CREATE_ENABLED', 'INCLUDED_BY_FILTER', 'NOT_EXCLUDED_BY_FILTER']

/** Never rejects. `error` is present if the link could not be read at all. */
export async function runDrill(request: DrillRequest): Promise<{ report: DrillReport; error?: unknown }> {
  const startTime = new Date().toISOString()
  const { facts, outcomes, ...failure } = await examine(request).catch(error => ({
    facts: NO_FACTS,
    outcomes: { mirrors: unknown('The link could not be read', messageOf(error)) },
    error,
  }))
  const all = Object.entries(outcomes) as [CheckName, Outcome][]
  const checks = all.map(([name, outcome]) => checkOf(name, outcome, request.accepted))
  const report = {
    link_name: request.link,
    result: resultOf(checks),
    start_time: startTime,
    end_time: new Date().toISOString(),
    ...facts,
    checks,
    not_tested: [
      ...NEVER_TESTED,
      ...(facts.canary ? [] : ['No failover was timed (--canary).']),
      ...all.flatMap(([, { notTested = [] }]) => notTested),
    ],
  }
  return { report, ...failure }
}

async function examine(request: DrillRequest): Promise<{ facts: Facts; outcomes: Outcomes }> {
  const { admin, link: name, progress } = request
  const before = await admin.describeLink(name, { includeTasks: true })
  // The source topics are listed before the mirrors, so that a topic which gets its mirror meanwhile escapes no check.
  const ofTopics = await checkTopics(request).catch(error =>
    unknown("The source's topics were not listed", messageOf(error)),
  )
  progress('Running the dry run of a failover')
  const previewed = dryRunOf(request, before)
  const [{ data: nodes }] = await Promise.all([
    admin.rest.get<NodeDataList>('/nodes', { query: { check_credentials: true } }),
    previewed.catch(() => {}),
  ])
  const { link, mirrors } = await readSettled(request)
  // The dry run's syncs renew the recovery point, which must not hide how old it usually is.
  if (typeof before.recovery_point?.age_ms === 'number') link.recovery_point = before.recovery_point
  const topics = mirrors.map(({ mirror_topic_name: topic }) => topic)
  const facts = {
    ...NO_FACTS,
    source_cluster_id: link.source_cluster_id ?? link.remote_cluster_id,
    destination_cluster_id: await admin.rest.clusterId(),
    mode: nodes[0]?.mode ?? null,
    mirror_topics: topics,
    recovery_point_age_ms: link.recovery_point?.age_ms ?? null,
    recovery_point_objective_ms: link.recovery_point?.objective_ms ?? null,
  }
  if (topics.length === 0) {
    const cause = 'The link has no running mirror on this cluster. Send the drill to the nodes of the standby.'
    const ofMirrors = { summary: 'Nothing to fail over', findings: [found('FAILED', cause)] }
    const { outcomes } = await rehearse({ ...request, canary: undefined }, link, mirrors)
    return { facts, outcomes: { mirrors: ofMirrors, ...outcomes } }
  }
  const selected = new Set(topics)
  const hasSettled = mirrors.every(({ health }) => health === 'HEALTHY')
  const current = previewed.then(all => (hasSettled && all.some(isMoving) ? dryRunOf(request, link) : all))
  const dryRun = await current.then(
    all => {
      const rows = all.filter(row => selected.has(row.mirror_topic_name))
      return { outcome: judgeDryRun(topics, rows, facts.mode), cost: costOf(link, topics, rows), rows }
    },
    error => ({ outcome: unknown('The request has failed', messageOf(error)), cost: null, rows: [] }),
  )
  const outcomes = {
    mirrors: judgeMirrors(link, mirrors, nodes),
    topics: ofTopics,
    recovery_point: judgeRecoveryPoint(link),
    ...(link.consistency_sets && { consistency: judgeSets(link.consistency_sets, dryRun.rows) }),
    failover: dryRun.outcome,
    // A verification would wait for an unavailable source until the timeout.
    ...(ofTopics.findings.some(({ status }) => status === 'UNKNOWN')
      ? notCompared('The source could not be read.')
      : await compare(request, link, topics)),
  }
  const { times, outcomes: ofCanary } = await rehearse(request, link, mirrors)
  return { facts: { ...facts, cost: dryRun.cost, canary: times }, outcomes: { ...outcomes, ...ofCanary } }
}

/** Resolves to the last result, also after an interruption. */
async function readAgainWhile<T>(
  signal: AbortSignal,
  read: () => Promise<T>,
  mayChange: (result: T) => MaybePromise<boolean>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const result = await read()
    if (attempt === ATTEMPTS_MAX || !(await mayChange(result))) return result
    await delay(RETRY_MS, undefined, { signal }).catch(() => {})
    if (signal.aborted) return result
  }
}

/** Reads the link and its running mirrors. A partition that has just moved to another node gets time to catch up. */
function readSettled({ admin, link: name, signal }: DrillRequest): Promise<{ link: LinkData; mirrors: MirrorData[] }> {
  return readAgainWhile(
    signal,
    async () => ({
      link: await admin.describeLink(name, { includeTasks: true }),
      mirrors: (await admin.listMirrors(name)).filter(({ mirror_status: status }) => status !== 'STOPPED'),
    }),
    ({ link, mirrors }) =>
      link.link_error === 'NO_ERROR' &&
      [link, ...mirrors].some(({ health_reasons: all }) => all.some(({ code }) => OF_NEW_LEADER.includes(code))),
  )
}

/** A lag is unknown for a moment whenever a partition moves to another node, which is no fault. */
const isMoving = (row: AlterRow): boolean =>
  row.health_reasons?.some(({ code }) => code === 'LAG_UNKNOWN') ||
  (row.health === 'HEALTHY' && row.partitions.some(({ last_known_lag: lag }) => lag === null))

function dryRunOf({ admin, link, signal }: DrillRequest, { link_error: error }: LinkData): Promise<AlterRow[]> {
  // The drill's own checks fail for these losses. A refusal would hide the findings of all other topics.
  const body = { mirror_topic_name_pattern: '.*', accept: LOSSES_OF_FAILOVER }
  const request = { query: { validate_only: true, drill: true }, body }
  return readAgainWhile(
    signal,
    async () => (await admin.rest.post<AlterMirrorsResponse>(`${mirrorsPath(link)}:failover`, request)).data,
    rows => rows.some(isMoving) && error === 'NO_ERROR',
  )
}

/** Runs the canary, if there is one, and the clean-up. Never rejects. */
async function rehearse(request: DrillRequest, link: LinkData, mirrors: readonly MirrorData[]) {
  const { admin, canary: wanted, cleansUp } = request
  const mirror = mirrors.find(({ mirror_topic_name: topic }) => topic === wanted?.topic)
  const canary = wanted && mirror && new Canary(request, wanted.name)
  const outcomes: Outcomes = {}
  if (canary) outcomes.canary = await canary.run(link, mirror)
  else if (wanted) outcomes.canary = unknown('Not run', `"${wanted.topic}" is not a running mirror of the link.`)
  const isSelected = cleansUp ? () => true : canary?.owns
  if (isSelected) request.progress('Cleaning up')
  const cleaned = await cleanUp(admin, isSelected)
  if (isSelected || cleaned.findings.length > 0) outcomes.clean_up = cleaned
  return { times: canary?.times ?? null, outcomes }
}

/** A topic that was just created must not fail the drill, so the link gets a moment to mirror it. */
export function sourceTopicsOf({
  admin,
  link,
  signal,
}: Pick<DrillRequest, 'admin' | 'link' | 'signal'>): Promise<SourceTopicData[]> {
  const startAutoCreate = (): Promise<boolean> =>
    admin.rest.post(`${linkPath(link)}/tasks/AutoCreateMirror:run`).then(
      () => true,
      () => false,
    )
  return readAgainWhile(
    signal,
    () => admin.listSourceTopics(link),
    all => all.some(({ reason }) => reason === 'PENDING') && startAutoCreate(),
  )
}

async function checkTopics(request: DrillRequest): Promise<Outcome> {
  return await judgeSelection(request.admin, request.link, await sourceTopicsOf(request))
}

/** Finds the source topics that the link selects, and does not mirror. */
export async function judgeSelection(
  admin: AdminClient,
  link: string,
  all: readonly SourceTopicData[],
): Promise<Outcome> {
  const unmirrored = all.filter(
    ({ mirrored, reason, mirroring_ended: hasEnded }) =>
      hasEnded || !(mirrored || NEED_NO_MIRROR.includes(reason ?? '')),
  )
  // The list has one reason for a topic, and names a topic of the same name here before it names the filters.
  const isSelected = async ({
    source_topic_name: topic,
    reason,
    mirroring_ended,
  }: SourceTopicData): Promise<boolean> => {
    if (mirroring_ended || SELECTED.includes(reason ?? '')) return true
    if (UNSELECTED.includes(reason ?? '')) return false
    const { conditions } = await admin.rest.get<MirrorExplanation>(`${linkPath(link)}/explain`, { query: { topic } })
    return !conditions.some(({ name, answer }) => FILTER_CONDITIONS.includes(name) && answer === 'NO')
  }
  const selection = await mapBounded(unmirrored, 8, isSelected)
  const where = (wanted: boolean): SourceTopicData[] => unmirrored.filter((_, index) => selection[index] === wanted)
  return judgeTopics(
    where(true),
    where(false),
    all.flatMap(topic => (topic.mirrored ? topic.source_topic_name : [])),
  )
}

const notCompared = (cause: string): Outcomes => ({
  records: unknown('Not compared', cause),
  comparison: unknown('Not compared', cause),
})

async function compare(request: DrillRequest, link: LinkData, topics: readonly string[]): Promise<Outcomes> {
  const { admin, sample, timeoutMs } = request
  request.progress('Comparing the clusters')
  const signal = AbortSignal.any([request.signal, AbortSignal.timeout(timeoutMs)])
  let started: VerificationData | undefined
  try {
    signal.throwIfAborted()
    started = await admin.startVerification(link.link_name, topics, { lastOffsets: sample })
    const verification = await admin.waitForVerification(started, { signal })
    return { records: judgeRecords(verification, sample), comparison: judgeComparison(link, verification) }
  } catch (error) {
    if (started) await admin.cancelVerification(link.link_name, started.verification_id).catch(() => {})
    if (request.signal.aborted) return notCompared('The drill was interrupted.')
    const late = `The comparison did not end within ${durationText(timeoutMs)}. Raise --timeout, or lower --sample.`
    return notCompared(signal.aborted ? late : messageOf(error))
  }
}
