/** The readiness report: what would prevent a cutover, or affect clients after it. It changes nothing. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { sleep } from '../../../core/async/clock.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { finding, worstFirst } from '../../../core/vocabulary/findings.ts'
import { healthReasons } from '../../../core/vocabulary/health-reasons.ts'
import { accepts, howToAccept } from '../../../core/vocabulary/losses.ts'
import { distinct } from '../../../core/vocabulary/warnings.ts'
import type { CutoverRecord, CutoverRequest, Finding, Readiness, ReadinessCheckName } from '../../api/cutover-api.ts'
import type { AlterMirrorRow, GroupOffsetView, LinkView, MirrorView } from '../../api/engine-api.ts'
import { tasksWhere } from '../../api/task-rows.ts'
import { MIN_ISR } from '../../comparison/durability.ts'
import { decidesGroup, isSyncTurnedOff } from '../../config/group-selection.ts'
import { translateTopicConfigs } from '../../config/translate-topic-configs.ts'
import { REFUSAL_REMEDY, refusalText } from '../../ports/index.ts'
import type { MirrorTopicConfigs } from '../../state/mirror-topic-configs.ts'
import { affectsAnyMirror, errorsNaming } from '../../tasks/affected-mirrors.ts'
import { readGroups } from '../../tasks/groups/source-groups.ts'
import { unselectedLosses } from '../../tasks/groups/unselected-groups.ts'
import { leftoverBlocks, leftoverBlockText } from '../../views/cutover-view.ts'
import {
  type ComparisonContext,
  durabilityFindings,
  groupFindings,
  recordFindings,
} from '../comparison/compare-clusters.ts'
import type { AccessFindings, AccessOptions } from '../comparison/read-access.ts'
import { lossFindings, readUnselectedGroups } from '../comparison/unselected-groups.ts'
import type { UnmirroredTopic } from '../mirrors/topics-left-behind.ts'
import { checkAlterPermission, checkWriteBlock } from './access-checks.ts'
import { checkBacklogs, type DrainLimits } from './backlog-check.ts'
import { checkBlockReach } from './block-reach.ts'
import { type CutoverLink, QUIET_PERIOD_MS, sourceTopicsOf, TIMEOUT_MS } from './cutover-link.ts'
import { checkSourceTopics } from './drain.ts'
import { checkForwarding } from './forwarding-check.ts'
import { checkMarkerReaders } from './marker-readers-check.ts'
import { checkSchemas } from './schema-checks.ts'
import { checkSourceOnly } from './source-only-records.ts'
import { checkTransactions } from './transaction-check.ts'
import { checkTransactionalIds } from './transactional-ids-check.ts'
import { OBSERVATION_MS, OBSERVING_TIMEOUT_MS_MIN } from './writer-pace.ts'

export interface CheckedLink extends CutoverLink {
  readonly view: LinkView
  readonly cutover: CutoverRecord | undefined
  /** By selected name. Undefined if the link has no such mirror. */
  readonly mirrorViews: ReadonlyMap<string, MirrorView | undefined>
  readonly groupOffsets: readonly GroupOffsetView[]
  readonly topicConfigs: Pick<MirrorTopicConfigs, 'of'>
  readonly comparison: ComparisonContext
  /** The source topics that match the selection, and have no mirror after a poll. */
  readonly unmirrored: Promise<readonly UnmirroredTopic[]>
  /** The names of the mirrors that the cutover would create first. A dry run does not. */
  readonly coming: readonly string[]
  compareAccess(options: AccessOptions): Promise<AccessFindings>
}

const LAG_MS_MAX = 10_000
const MARGIN_MS = 5000
/** Some checks watch the source for 6 seconds. */
const TIMEOUT_MS_MIN = 10_000
const BLOCKER_POLLS = 8
const BLOCKER_POLL_MS = 500
const FINAL_SYNCS = new Set<string>(tasksWhere(row => row.isFinalSync))
/** In these states, a group would not resume at its source offset. */
export const UNSYNCABLE: ReadonlySet<string> = new Set(['IN_USE', 'CONFLICT', 'OTHER_TYPE', 'FAILED'])
const UNVERIFIED_LIST =
  'An offline group coordinator would go unnoticed. ' +
  "Grant the link's principal Describe on the topic __consumer_offsets, or remove a DENY ACL that overrides the grant."

export async function checkReadiness(link: CheckedLink, request: CutoverRequest): Promise<Readiness> {
  // A check sends several requests. If only some brokers respond, one deadline keeps the others from costing a timeout
  // for each. The margin lets the first request fail with an error that names the broker.
  const timeoutMs = Math.max(TIMEOUT_MS_MIN, link.configs.must('default.api.timeout.ms') + MARGIN_MS)
  const run = async (name: ReadinessCheckName, onError: Finding['status'], check: () => Promise<Finding[]>) => {
    const found = await withDeadline(link.clock, timeoutMs, () => link.source.whileResponding(check)).catch(error => [
      finding(onError, link.view.name, `The ${name} check could not run: ${messageOf(error)}`),
    ])
    const findings = found.map(each => unlessAccepted(each, request)).sort(worstFirst)
    return { name, status: findings[0]?.status ?? 'PASSED', findings } as const
  }
  const preview = link.previewPromote({ isPoll: false })
  const acls = request.blockWrites ? link.source.describeAcls(link.signal) : undefined
  const writtenTopics = preview.then(
    rows => rows.flatMap(row => (row.sourceLastWriteAgeMs === undefined ? [] : row.mirrorTopicName)),
    () => [],
  )
  const allowLockout = request.allowLockout ?? link.configs.must('cutover.allow.lockout')
  const access = link.compareAccess({ ...request, allowLockout, writtenTopics, signal: link.signal })
  const sourceTopics = checkSourceTopics(link).catch(error => [
    finding('WARNING', 'source', `The source topics could not be described: ${messageOf(error)}.`),
  ])
  const autoCreates = link.configs.must('auto.create.mirror.topics.enable')
  const limits = { timeoutMs: request.timeoutMs ?? TIMEOUT_MS, quietPeriodMs: request.quietPeriodMs ?? QUIET_PERIOD_MS }
  const checks = await Promise.all([
    run('mirrors', 'FAILED', async () => [
      ...checkLink(link),
      ...checkLeftoverBlocks(link, request),
      ...(await checkMirrors(link, await preview)),
      // The dry run of the promote has refused a mirror whose records fail.
      ...(await recordFindings(link.comparison, link)).filter(({ status }) => status !== 'FAILED'),
      ...(await checkSourceOnly(link)),
      ...checkHandOver(await preview),
      ...(await sourceTopics),
    ]),
    run('topics', autoCreates ? 'FAILED' : 'WARNING', async () => checkTopics(await link.unmirrored, link)),
    run('lag', 'FAILED', async () => checkLag(link, request.maxLagMs ?? LAG_MS_MAX, await preview)),
    run('producers', 'WARNING', async () => {
      const rows = await preview
      const blocks = (await acls)?.kind === 'acls'
      const mayShrink =
        blocks && request.quietPeriodMs === undefined && rows.some(row => row.sourceLastWriteAgeMs !== undefined)
      return [...checkProducers(rows), ...checkQuietPeriod(link, limits, mayShrink)]
    }),
    ...(link.forwarding ? [run('forwarding', 'WARNING', () => checkForwarding(link, link.mirrorViews))] : []),
    run('groups', isSyncTurnedOff(link.configs) ? 'WARNING' : 'FAILED', async () => {
      const [rows, atSource, unselected] = await Promise.all([
        preview,
        checkSourceGroups(link, limits, preview),
        checkUnselectedGroups(link),
      ])
      return [...checkUnsyncable(link, rows), ...checkPendingCommits(rows), ...unselected, ...atSource]
    }),
    run('transactions', 'WARNING', async () =>
      (await Promise.all([checkTransactions(link, limits.timeoutMs), checkTransactionalIds(link)])).flat(),
    ),
    run('configs', 'FAILED', async () => [
      ...(
        await Promise.all([checkReleases(link), checkConfigs(link), durabilityFindings(link.comparison, link)])
      ).flat(),
      ...checkRetention(await preview.catch(() => [])),
    ]),
    run('acls', 'WARNING', async () => [...(await access).acls, ...(await access).blockers]),
    run('users', 'WARNING', async () => (await access).users),
    // The dry run of the promote has run a round of schema sync.
    ...(link.schemas.isEnabled ? [run('schemas', 'FAILED', () => preview.then(() => checkSchemas(link)))] : []),
    ...(acls
      ? [
          run('write-block', 'FAILED', async () => [
            ...checkWriteBlock(link, await acls, request),
            ...(await checkAlterPermission(link)),
            ...checkBlockReach(link, { atSource: await acls, preview: await preview.catch(() => []) }, request),
          ]),
        ]
      : []),
  ])
  return {
    ready: !checks.some(({ status }) => preventsCutover(status, request)),
    checkedTimeMs: link.clock.nowMs(),
    // A creation may have ended since the poll.
    topics: [...new Set([...link.coming, ...link.mirrors.map(({ mirrorTopic }) => mirrorTopic)])],
    checks,
  }
}

/** A blocking finding with a code is a loss, and only a warning if the request names it. */
const unlessAccepted = (found: Finding, request: CutoverRequest): Finding =>
  found.status === 'FAILED' && found.code && accepts(request, found.code) ? { ...found, status: 'WARNING' } : found

export const preventsCutover = (status: string, { strict = false }: CutoverRequest): boolean =>
  status === 'FAILED' || (strict && status === 'WARNING')

function checkLink({ view, mirrors, mirrorViews, coming }: CheckedLink): Finding[] {
  if (mirrorViews.size + coming.length === 0)
    return [finding('FAILED', view.name, 'No running mirror topic matches the selection.')]
  const tasks = view.tasks.filter(({ name }) => name !== 'SchemaSync')
  const refusals = view.health.reasons.filter(({ code }) => code === 'CREDENTIALS_REFUSED')
  const ofTasks = tasks.flatMap(({ name, errors }) => {
    const ofSelection = new Set(mirrors.flatMap(mirror => errorsNaming(errors, mirror)))
    return errors.map(error => {
      // No sync has found out yet which groups read a topic without a mirror.
      const mayAffectComing = coming.length > 0 && error.group !== undefined && error.topic === undefined
      const isAffected = ofSelection.has(error) || affectsAnyMirror(error) || mayAffectComing
      const blocksPromote = isAffected && FINAL_SYNCS.has(name) && error.code !== 'INVALID_REQUEST_ERROR'
      return finding(blocksPromote ? 'FAILED' : 'WARNING', name, error.message)
    })
  })
  return [
    ...refusals.map(({ message }) => finding('WARNING', view.name, `The promote may not finish: ${message}.`)),
    ...ofTasks,
  ]
}

async function checkMirrors(link: CheckedLink, preview: readonly AlterMirrorRow[]): Promise<Finding[]> {
  const problems = new Map(preview.map(row => [row.mirrorTopicName, row.errorMessage]))
  await Promise.all(
    link.mirrors.map(async ({ mirrorTopic, topicId }) => {
      if (problems.get(mirrorTopic)) return
      const blocker = await lastingBlocker(link, topicId)
      if (blocker) problems.set(mirrorTopic, `A promote would wait: ${blocker}.`)
    }),
  )
  return [...link.mirrorViews].flatMap(([topic, view]) => {
    if (!view) return finding('FAILED', topic, 'The link has no such mirror topic.')
    const problem = view.status === 'ACTIVE' ? problems.get(topic) : `The mirror is ${view.status}, and must be ACTIVE.`
    if (problem) return finding('FAILED', topic, problem)
    return view.health.reasons
      .filter(({ code }) => !healthReasons[code].hasOwnCheck)
      .map(({ code, level, message }) =>
        finding(
          healthReasons[code].blocksPromote ? 'FAILED' : 'WARNING',
          topic,
          `The mirror's health is ${level}: ${message}.`,
        ),
      )
  })
}

/**
 * Ignores a blocker that ends by itself within seconds. Kafka Streams purges a repartition topic right behind its
 * consumer, so such a mirror often has to skip a few offsets.
 */
async function lastingBlocker({ destination, clock, signal }: CheckedLink, topicId: Uuid): Promise<string | undefined> {
  for (let polls = 1; ; polls++) {
    const [blocker] = (await destination.handOver.preview(topicId, 'promote')).blockers.values()
    if (blocker === undefined || polls === BLOCKER_POLLS) return blocker
    await sleep(clock, BLOCKER_POLL_MS, signal)
  }
}

/** Topics with the same warning share a finding. */
function checkHandOver(preview: readonly AlterMirrorRow[]): Finding[] {
  const warnings = preview.flatMap(
    row => row.handOverWarnings?.map(warning => ({ ...warning, topic: row.mirrorTopicName })) ?? [],
  )
  const same = Map.groupBy(warnings, ({ message }) => message)
  return distinct(warnings).map(({ code, message }) => ({
    ...finding('WARNING', listed(same.get(message)?.map(({ topic }) => topic) ?? []), message),
    code,
  }))
}

function checkLag({ mirrorViews }: CheckedLink, maxLagMs: number, preview: readonly AlterMirrorRow[]): Finding[] {
  // A mirror looks caught up until its fetch from a frozen source times out.
  const unconfirmed = new Set(preview.flatMap(row => (row.errorCode === null ? [] : row.mirrorTopicName)))
  return [...mirrorViews].flatMap(([topic, view]) => {
    if (!view || view.status === 'STOPPED') return []
    if (view.lagMs === null) {
      const cause = view.health.reasons.find(({ code, level }) => level !== 'DEGRADED' || code === 'NOT_CAUGHT_UP')
      return finding(
        'FAILED',
        topic,
        `The mirror is not known to have caught up${cause ? `: ${cause.message}` : ' yet'}.`,
      )
    }
    const records = view.lags.reduce((sum, { lag }) => sum + (lag ?? 0), 0)
    const text = `The last known lag is ${records} record${records === 1 ? '' : 's'}. The mirror was last in sync ${durationText(view.lagMs)} ago`
    if (view.lagMs > maxLagMs) return finding('FAILED', topic, `${text} (limit ${durationText(maxLagMs)}).`)
    if (unconfirmed.has(topic)) return finding('WARNING', topic, `${text}, but the source has not confirmed that.`)
    return records > 0 ? finding('INFO', topic, `${text}.`) : []
  })
}

function checkProducers(preview: readonly AlterMirrorRow[]): Finding[] {
  return preview.flatMap(({ mirrorTopicName: topic, errorCode, sourceLastWriteAgeMs: ageMs }) => {
    if (errorCode !== null) return finding('WARNING', topic, 'The source topic could not be checked for writes.')
    if (ageMs === undefined) return []
    return finding('INFO', topic, `The source topic received writes in the last ${Math.ceil(ageMs / 1000) || 1} s.`)
  })
}

/** `mayShrink` is true if steady producers could shorten the quiet period. */
function checkQuietPeriod(
  { view, forwarding }: CheckedLink,
  { timeoutMs, quietPeriodMs }: DrainLimits,
  mayShrink: boolean,
): Finding[] {
  if (forwarding && forwarding.writtenDirectly(quietPeriodMs) === undefined) return []
  const observes = mayShrink && !forwarding && timeoutMs >= OBSERVING_TIMEOUT_MS_MIN
  if (timeoutMs > quietPeriodMs + (observes ? OBSERVATION_MS : 0)) return []
  const problem = `The quiet period of ${durationText(quietPeriodMs)} cannot elapse within the timeout of ${durationText(timeoutMs)}`
  const condition = observes ? ', unless steady producers shorten it' : ''
  return [finding(observes ? 'WARNING' : 'FAILED', view.name, `${problem}${condition}. Raise --timeout.`)]
}

/** A cutover with a block takes over the earlier one, and lifts it if it rolls back. */
function checkLeftoverBlocks({ view, cutover, mirrors }: CheckedLink, { blockWrites }: CutoverRequest): Finding[] {
  const leftover = leftoverBlocks(cutover, mirrors)
  return leftover.length > 0
    ? [finding(blockWrites ? 'WARNING' : 'FAILED', view.name, leftoverBlockText(leftover))]
    : []
}

const UNMIRRORED = {
  due: 'FAILED',
  throttled: 'FAILED',
  hidden: 'FAILED',
  blocked: 'WARNING',
  'not-included': 'INFO',
} as const

const checkTopics = (unmirrored: readonly UnmirroredTopic[], { coming }: CheckedLink): Finding[] =>
  unmirrored.map(({ sourceTopic, kind, reason }) =>
    kind === 'due' && coming.length > 0
      ? finding('INFO', sourceTopic, 'The source topic is new. The cutover mirrors it first, and then checks it.')
      : finding(UNMIRRORED[kind], sourceTopic, `The source topic stays behind. ${reason}`),
  )

function checkUnsyncable(link: CheckedLink, preview: readonly AlterMirrorRow[]): Finding[] {
  const problems = new Map<string, string>()
  // The dry run of the promote is newer than the last sync.
  for (const { group, state, reason } of [
    ...link.groupOffsets.filter(({ topic }) => link.mirrorViews.has(topic)),
    ...preview.flatMap(row => row.groupOffsets ?? []),
  ])
    if (UNSYNCABLE.has(state)) problems.set(group, reason ?? state)
  for (const group of preview.flatMap(row => row.groupsInUse ?? []))
    problems.set(group, 'it has members at the destination')
  return [...problems].map(([group, reason]) => finding('FAILED', group, `The group cannot be synced: ${reason}`))
}

/**
 * A commit that is pending now ends by itself, and the cutover waits for it. That some commits are unknown follows from
 * the source's version or size. The finding is a warning only while groups commit, so that stopping them removes it.
 */
function checkPendingCommits(preview: readonly AlterMirrorRow[]): Finding[] {
  const warnings = preview.flatMap(row => row.warnings ?? [])
  const status = warnings.some(({ code }) => code === 'GROUPS_ACTIVE') ? 'WARNING' : 'INFO'
  return distinct(warnings.filter(({ code }) => code === 'GROUP_COMMITS_UNKNOWN')).map(({ code, message }) => ({
    ...finding(status, 'source', message),
    code,
  }))
}

/** A topic that the cutover mirrors first is checked once it has its mirror. */
async function checkUnselectedGroups({ comparison, linkId, mirrors }: CheckedLink): Promise<Finding[]> {
  const losses = unselectedLosses(await readUnselectedGroups(comparison, linkId, mirrors), mirrors)
  const refusals = losses.map(({ code, message }) => ({ code, message: `${message} ${howToAccept(code)}` }))
  return lossFindings('FAILED', refusals)
}

async function checkSourceGroups(
  link: CheckedLink,
  limits: DrainLimits,
  preview: Promise<readonly AlterMirrorRow[]>,
): Promise<Finding[]> {
  const read = await readGroups(link)
  const { groups, problem, isUnverified } = read
  // Offset sync needs no permission on group configs, so a strict cutover must not require one. A share group is the
  // exception: without its configs, it could receive aborted records.
  const optionalIds = groups.flatMap(({ groupId, isShare }) => (isShare ? [] : groupId))
  const findings = (
    await Promise.all([
      groupFindings(link.comparison, link, read, { optionalIds }),
      checkBacklogs(link, groups, limits),
      preview.then(rows => checkMarkerReaders(link, groups, rows)),
    ])
  ).flat()
  const syncsGroups = link.configs.must('consumer.offset.sync.enable')
  if (problem)
    findings.push(
      finding(syncsGroups ? 'FAILED' : 'WARNING', 'source', `Group offsets are unknown: ${problem.message}.`),
    )
  if (isUnverified && syncsGroups) findings.push(finding('WARNING', 'source', UNVERIFIED_LIST))
  const isDecided = decidesGroup(link.configs)
  for (const { groupId, hasMembers, isSynced, otherTopics } of groups) {
    // The check of backlogs may have watched the group since it was read.
    const isActive = link.groupActivity.isCommitting(groupId) ?? hasMembers
    if (!isSynced && isDecided(groupId))
      findings.push(finding('WARNING', groupId, "The link does not sync the group's offsets."))
    if (isActive)
      findings.push(finding('INFO', groupId, 'The group is active at the source, or was in the last minute.'))
    else if (hasMembers)
      findings.push(finding('INFO', groupId, 'The group has members at the source, but does not commit.'))
    if (otherTopics.length > 0)
      findings.push(
        finding(
          isActive ? 'WARNING' : 'INFO',
          groupId,
          `The group also reads ${listed(otherTopics)}, outside this cutover.`,
        ),
      )
  }
  return findings
}

function checkRetention(preview: readonly AlterMirrorRow[]): Finding[] {
  return preview.flatMap(({ mirrorTopicName: topic, errorCode, retentionBytesAtRisk: bytes }) => {
    if (errorCode !== null || bytes === 0) return []
    return finding(
      'WARNING',
      topic,
      `Retention deletes ${bytes ?? 'an unknown number of'} bytes of old data soon after the cutover.`,
    )
  })
}

/** A promote would finish, but the topic would not behave like its source. The operator can still prevent that. */
async function checkReleases({ mirrors, destination }: CheckedLink): Promise<Finding[]> {
  const findings = await mapAll(mirrors, async ({ mirrorTopic, topicId, trueConfigs }) => {
    const { refused = [] } = (await destination.fence?.releases.check(topicId, trueConfigs, 0)) ?? {}
    const text = `The configs cannot be restored: ${refusalText(refused, 'would keep')}. ${REFUSAL_REMEDY}.`
    return refused.length > 0 ? [finding('FAILED', mirrorTopic, text)] : []
  })
  return findings.flat()
}

/** Topics with the same difference share a finding. Different defaults are usual between clusters and versions. */
async function checkConfigs(link: CheckedLink): Promise<Finding[]> {
  if (link.mirrors.length === 0) return []
  const [described] = await Promise.all([
    link.source.describeTopicConfigs(sourceTopicsOf(link), link.signal),
    ...link.mirrors.map(({ topicId }) => link.destination.refreshTopicConfigs(topicId)),
  ])
  const differences = link.mirrors.flatMap(({ mirrorTopic, sourceTopic, topicId }) => {
    const configs = described.get(sourceTopic) ?? new Map()
    return [...translateTopicConfigs(configs, new Set(configs.keys()), () => true).values].flatMap(([key, value]) => {
      const here = link.topicConfigs.of(topicId, key)
      const isOverride = configs.get(key)?.overridden === true
      if (here ? here.value === value : !isOverride) return []
      // The comparison of durability reports a lower value.
      if (key === MIN_ISR && Number(here?.value) < Number(value)) return []
      const text = `${key} is ${value} at the source and ${here?.value ?? 'not set'} at the destination.`
      return finding(isOverride || key === MIN_ISR ? 'WARNING' : 'INFO', mirrorTopic, text)
    })
  })
  return [...Map.groupBy(differences, ({ message }) => message)].map(([message, same]) =>
    finding(
      same.some(({ status }) => status === 'WARNING') ? 'WARNING' : 'INFO',
      listed(same.map(({ subject }) => subject)),
      message,
    ),
  )
}
