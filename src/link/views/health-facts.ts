/** Gathers what `mirrorHealth` decides from: the record, the metadata, the leaders' reports and the link's tasks. */
import type { MirrorHealth } from '../api/health-api.ts'
import type { TaskError } from '../api/statuses.ts'
import { taskRows, tasksWhere } from '../api/task-rows.ts'
import type { LinkRuntime } from '../runtime/link-runtime.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { followsSource } from '../state/records/mirror-topic-state.ts'
import { loopMessage } from '../tasks/topics/chain-check.ts'
import { withRemedy } from './failure-remedies.ts'
import type { LagParts, Live } from './lag-view.ts'
import { type MirrorFacts, mirrorHealth } from './mirror-health.ts'
import { tombstoneRisk } from './tombstone-risk.ts'

export type HealthParts = LagParts & Pick<OperationContext, 'desired' | 'chains' | 'coordinates'>

const mirrorTasks = tasksWhere(row => row.healthOrder).sort(
  (a, b) => Number(taskRows[a].healthOrder) - Number(taskRows[b].healthOrder),
)

export function healthOf(context: HealthParts, record: MirrorRecord, live: Live): MirrorHealth {
  const { runtime, topic, partitions } = live
  const chain = context.chains.of(record)
  const link = runtime?.health
  const isPending = record.stopping !== undefined || record.state.startsWith('PENDING_')
  const waiting = pendingReason(record, live)
  const taskErrors = runtime ? taskErrorsOf(context, record, runtime) : []
  const facts: MirrorFacts = {
    activity: activityOf(record, runtime),
    partitions,
    staleReason: context.destination.staleReason?.(),
    stateBlocker: context.destination.stateBlocker?.(),
    isCoordinator: context.coordinates(),
    failure: record.state === 'FAILED' ? failureOf(record) : undefined,
    transition: isPending ? `the mirror is ${record.state}${waiting === null ? '' : `: ${waiting}`}` : undefined,
    linkOutage:
      link && link.state !== 'ACTIVE'
        ? { isFailed: link.state === 'FAILED', message: link.message ?? 'the source does not respond' }
        : undefined,
    sourcePartitions: topic?.sourcePartitions,
    taskErrors,
    loop: record.state === 'ACTIVE' && chain.isLoop ? loopMessage(record.mirrorTopic, chain) : undefined,
    tombstoneRisk: tombstoneRisk(context, record, live),
    fillerWarning: record.state === 'STOPPED' ? undefined : context.destination.fillerWarning?.(record.topicId),
    searchWarning: context.destination.searchWarning?.(record.topicId),
    refusedConfigs: context.destination.fence?.releases?.refused(record.topicId),
    releaseBlocker: record.state === 'STOPPED' ? undefined : context.destination.releaseBlocker?.(record.mirrorTopic),
    strandedRecords: runtime?.stranded.of(record)?.records,
    mayBeRetried: runtime?.stranded.of(record)?.mayBeRetried,
  }
  // While the link has an error, those of its tasks only repeat it. But a mirror can fetch again before that error ends.
  const brief = link?.failure === undefined ? undefined : mirrorHealth({ ...facts, taskErrors: [] })
  return brief && brief.level !== 'HEALTHY' ? brief : mirrorHealth(facts)
}

const failureOf = ({ reason, failures: [first] }: MirrorRecord): string =>
  withRemedy(reason ?? first?.reason ?? 'unknown error', first?.error)

function activityOf(record: MirrorRecord, runtime: LinkRuntime | undefined): MirrorFacts['activity'] {
  if (record.state === 'STOPPED') return 'stopped'
  if (record.stopping !== undefined) return 'changing'
  if (record.state === 'PAUSED' || record.state === 'FAILED') return 'halted'
  if (!followsSource(record.state)) return 'changing'
  return record.held || runtime?.configs.must('cluster.link.paused') ? 'halted' : 'following'
}

/** The blocker of a stop, the first thing that a promote waits for, or else the recorded reason. */
export function pendingReason(
  { state, stopping, reason, topicId }: MirrorRecord,
  { topic, runtime }: Live,
): string | null {
  const blocker = stopping && runtime?.stopBlockers.get(topicId)
  if (blocker) return `${reason ?? 'stopping'}: ${blocker}`
  if (state !== 'PENDING_STOPPED' || stopping !== undefined) return reason ?? null
  const { waiting = [], errors = [] } = topic?.promotion ?? {}
  const partition = waiting.findIndex(text => text !== undefined)
  if (partition >= 0) return `waiting for partition ${partition}: ${waiting[partition]}`
  return errors[0] === undefined ? (reason ?? null) : `waiting: ${errors[0].message}`
}

function taskErrorsOf(context: HealthParts, record: MirrorRecord, runtime: LinkRuntime): MirrorFacts['taskErrors'] {
  return mirrorTasks.flatMap(name => {
    const task = runtime.task(name)
    if (!task?.errors.length || !task.isConfigured) return []
    const message = name === 'SchemaSync' ? schemaErrorOf(record, runtime) : errorOf(context, record, task.errors)
    return message === undefined ? [] : [{ task: name, message }]
  })
}

/** The sync also covers the subjects of topics that have no mirror. */
const schemaErrorOf = ({ sourceTopic }: MirrorRecord, { schemas }: LinkRuntime): string | undefined =>
  schemas.isEnabled ? schemas.status.blockerOf(sourceTopic)?.message : undefined

function errorOf({ desired }: HealthParts, record: MirrorRecord, errors: readonly TaskError[]): string | undefined {
  const byTopic = messagesByTopic(errors, () => desired.mirrorsOf(record.linkId))
  return byTopic.get(record.mirrorTopic) ?? byTopic.get(record.sourceTopic) ?? byTopic.get(undefined)
}

/** Computed once per run of a task, because every mirror of the link reads it. */
const attributed = new WeakMap<readonly TaskError[], ReadonlyMap<string | undefined, string>>()

/** The first error about each mirrored topic. The key `undefined` holds the first one that may affect any mirror. */
function messagesByTopic(
  errors: readonly TaskError[],
  mirrors: () => readonly MirrorRecord[],
): ReadonlyMap<string | undefined, string> {
  const known = attributed.get(errors)
  if (known) return known
  const topics = new Set(mirrors().flatMap(({ mirrorTopic, sourceTopic }) => [mirrorTopic, sourceTopic]))
  const byTopic = new Map<string | undefined, string>()
  for (const { topic = '', message } of errors.toReversed()) byTopic.set(topics.has(topic) ? topic : undefined, message)
  attributed.set(errors, byTopic)
  return byTopic
}
