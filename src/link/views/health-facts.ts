/** Gathers what `mirrorHealth` decides from: the record, the metadata, the leaders' reports and the link's tasks. */

import { type Condition, condition } from '../../core/vocabulary/health-reasons.ts'
import { CHOOSE_STANDBY, RETRIED_RECORDS } from '../../core/vocabulary/mirror-actions.ts'
import type { MirrorHealth } from '../api/health-api.ts'
import type { TaskError } from '../api/statuses.ts'
import { taskRows, tasksWhere } from '../api/task-rows.ts'
import { REFUSAL_REMEDY, refusalText } from '../ports/index.ts'
import type { LinkRuntime } from '../runtime/link-runtime.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { isEstablished, isFollowing, isSettled, isStopping, phaseOf } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { affectsAnyMirror, errorsNaming } from '../tasks/affected-mirrors.ts'
import { loopMessage } from '../tasks/topics/chain-check.ts'
import { withRemedy } from './failure-remedies.ts'
import type { LagParts, Live } from './lag-view.ts'
import { counted, type MirrorFacts, mirrorHealth, taskFailure } from './mirror-health.ts'
import { tombstoneRisk } from './tombstone-risk.ts'

export type HealthParts = LagParts & Pick<OperationContext, 'desired' | 'chains' | 'coordinates'>

interface TaskFailure {
  readonly task: string
  readonly message: string
}

const NO_COORDINATOR =
  'no link coordinator has taken over, so syncs and mirror actions do not run. ' +
  'Check the nodes with "lockstep node list"'

const mirrorTasks = tasksWhere(row => row.healthOrder).sort(
  (a, b) => Number(taskRows[a].healthOrder) - Number(taskRows[b].healthOrder),
)

export function healthOf(context: HealthParts, record: MirrorRecord, live: Live): MirrorHealth {
  const { runtime, partitions } = live
  const link = runtime?.health
  const conditions = topicConditions(context, record, live)
  const facts: MirrorFacts = {
    activity: activityOf(record, runtime),
    partitions,
    conditions,
    isCoordinator: context.coordinates(),
    hasLinkOutage: link !== undefined && link.state !== 'ACTIVE',
  }
  const healthWith = (errors: readonly TaskFailure[]): MirrorHealth =>
    mirrorHealth({ ...facts, conditions: [...conditions, ...taskConditions(record, live, errors)] })
  // While the link has an error, those of its tasks only repeat it. But a mirror can fetch again before that error ends.
  const brief = link?.failure === undefined ? undefined : healthWith([])
  if (brief && brief.level !== 'HEALTHY') return brief
  const health = healthWith(runtime ? taskErrorsOf(record, runtime) : [])
  // Any other reason is a likelier cause of a comparison that fails.
  const uncompared = (health.level === 'HEALTHY' && runtime?.comparison.failureOf(record)) || []
  return uncompared.length > 0 ? mirrorHealth({ ...facts, conditions: uncompared }) : health
}

function topicConditions(context: HealthParts, record: MirrorRecord, live: Live): Condition[] {
  const { destination, chains } = context
  const { state, topicId, mirrorTopic } = record
  const chain = chains.of(record)
  const link = live.runtime?.health
  const waiting = pendingReason(record, live)
  const blocker = isStopping(record) && live.runtime?.stopBlockers.get(topicId)
  const refused = destination.fence?.releases.refused(topicId) ?? []
  const { records: stranded = 0, mayBeRetried, bothStopped } = live.runtime?.stranded.of(record) ?? {}
  const conditions = [
    ...destination.conditions({ topicId, name: mirrorTopic, isStopped: state === 'STOPPED' }).map(withEffect),
    ...(live.runtime?.comparison.of(record) ?? []),
    ...(live.runtime?.sets.conditionsOf(record) ?? []),
    ...condition('MIRROR_FAILED', state === 'FAILED' && failureOf(record)),
    ...condition('STOP_BLOCKED', blocker && `the topic is not writable yet: ${blocker}`),
    ...condition('TOMBSTONES_AT_RISK', tombstoneRisk(context, record, live)),
    ...condition('MIRROR_LOOP', state === 'ACTIVE' && chain.isLoop && loopMessage(mirrorTopic, chain)),
    ...condition(
      'CONFIG_REFUSED',
      refused.length > 0 && `${refusalText(refused, 'would stop with')}. ${REFUSAL_REMEDY}`,
    ),
    ...condition('NO_COORDINATOR', !context.coordinates() && NO_COORDINATOR),
  ]
  if (!isSettled(record) && state !== 'STOPPED')
    conditions.push({
      code: 'IN_TRANSITION',
      message: `the mirror is ${state}${waiting === null ? '' : `: ${waiting}`}`,
    })
  if (link && link.state !== 'ACTIVE')
    conditions.push({
      code: link.state === 'FAILED' ? 'LINK_FAILED' : 'SOURCE_UNAVAILABLE',
      message: link.message ?? 'the source does not respond',
    })
  if (stranded > 0)
    conditions.push({
      code: 'STRANDED_RECORDS',
      message:
        `the old source has ${counted(stranded, 'record')} that this cluster lacks. ` +
        (bothStopped ? CHOOSE_STANDBY : 'Move the remaining producers to this cluster, then copy the records') +
        (mayBeRetried ? `. ${RETRIED_RECORDS}` : ''),
    })
  return conditions
}

const withEffect = (found: Condition): Condition =>
  found.code === 'LINK_STATE_BLOCKED'
    ? { ...found, message: `mirror actions cannot be recorded: ${found.message}` }
    : found

function taskConditions({ startOffsets }: MirrorRecord, { topic }: Live, errors: readonly TaskFailure[]): Condition[] {
  const [first] = errors
  const failing = condition('TASK_FAILING', first && taskFailure(first.task, first.message))
  const sourcePartitions = topic?.sourcePartitions ?? 0
  if (sourcePartitions <= startOffsets.length) return failing
  const cause = errors.find(({ task }) => task === 'PartitionSync')?.message
  const message =
    `the source topic has ${sourcePartitions} partitions, but the mirror has ${startOffsets.length}. ` +
    (cause === undefined ? 'The link is adding the others' : `The link cannot add the others: ${cause}`)
  return [{ code: 'PARTITIONS_MISSING', message }, ...failing]
}

const failureOf = ({ reason, failures: [first] }: MirrorRecord): string =>
  withRemedy(reason ?? first?.reason ?? 'unknown error', first?.error)

function activityOf(record: MirrorRecord, runtime: LinkRuntime | undefined): MirrorFacts['activity'] {
  if (record.state === 'STOPPED') return 'stopped'
  if (!isEstablished(record)) return 'changing'
  return !isFollowing(record) || runtime?.configs.must('cluster.link.paused') ? 'halted' : 'following'
}

/** The blocker of a stop, the first thing that a promote waits for, or else the recorded reason. */
export function pendingReason(record: MirrorRecord, { topic, runtime }: Live): string | null {
  const { reason, topicId } = record
  const blocker = isStopping(record) && runtime?.stopBlockers.get(topicId)
  if (blocker) return `${reason ?? 'stopping'}: ${blocker}`
  if (phaseOf(record) !== 'promoting') return reason ?? null
  const { waiting = [], errors = [] } = topic?.promotion ?? {}
  const partition = waiting.findIndex(text => text !== undefined)
  if (partition >= 0) return `waiting for partition ${partition}: ${waiting[partition]}`
  return errors[0] === undefined ? (reason ?? null) : `waiting: ${errors[0].message}`
}

function taskErrorsOf(record: MirrorRecord, runtime: LinkRuntime): TaskFailure[] {
  return mirrorTasks.flatMap(name => {
    const task = runtime.task(name)
    if (!task?.errors.length || !task.isConfigured) return []
    const message = name === 'SchemaSync' ? schemaErrorOf(record, runtime) : errorOf(record, task.errors)
    return message === undefined ? [] : [{ task: name, message }]
  })
}

/** The sync also covers the subjects of topics that have no mirror. */
const schemaErrorOf = ({ sourceTopic }: MirrorRecord, { schemas }: LinkRuntime): string | undefined =>
  schemas.isEnabled ? schemas.status.blockerOf(sourceTopic)?.message : undefined

const errorOf = (record: MirrorRecord, errors: readonly TaskError[]): string | undefined =>
  (errorsNaming(errors, record)[0] ?? errors.find(affectsAnyMirror))?.message
