/** Promote: the mirror becomes writable once it holds everything that its source has, and its producers have stopped. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { type Phase, Phases } from '../../../core/async/phases.ts'
import { within } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type Acceptance, accepts } from '../../../core/vocabulary/losses.ts'
import { coded, distinct, warned } from '../../../core/vocabulary/warnings.ts'
import { linkError } from '../../api/errors.ts'
import { overlapsMax } from '../../mirror/partition/stop-point.ts'
import { conditionOf, NotLinkCoordinator } from '../../ports/index.ts'
import {
  assertTransition,
  type OperationContext,
  querySource,
  requireRunning,
} from '../../runtime/operation-context.ts'
import { linkErrorOf } from '../../state/link-health.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import { hasStopped } from '../../state/records/mirror-phase.ts'
import { forwardingKeyOf } from '../../state/records/mirror-record.ts'
import { transition } from '../../state/transition.ts'
import { checkMirror, type MirrorCheck } from '../../tasks/promotion/mirror-check.ts'
import { pendingLossesOf, withAcceptance } from '../../tasks/promotion/pending-losses.ts'
import { isPromoted } from '../../tasks/promotion/promotion-units.ts'
import { awaitsProducers, withRecentProducer } from '../../tasks/promotion/source-producers.ts'
import { plannedMarkerWarnings } from '../stop/end-markers.ts'
import { type ActionResult, waitingPartitions } from '../stop/mirror-positions.ts'
import { withRetentionAtRisk } from '../stop/stop-retention.ts'
import { type JoinUnit, unitJoiner } from './join-unit.ts'
import type { AlterMirrorsRequest } from './mirror-request.ts'
import { ACCEPT_FILLERS, deletedAtSource, fillersFor, needsConsent } from './overtaken-mirror.ts'

type Context = Pick<
  OperationContext,
  | 'desired'
  | 'changes'
  | 'linkChanges'
  | 'operations'
  | 'destination'
  | 'topicConfigs'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'reconcile'
  | 'nodes'
>

const MARKER_PREVIEW_MS = 500

const STOP_PRODUCERS = 'Make sure that its producers have stopped: later records stay at the source.'
const AWAITS_PRODUCERS =
  'The promote waits until its producers have stopped. If they keep writing, it blocks them where the link may.'

/**
 * Resolves when the promote is accepted, with what it still waits for. Rejects, and changes nothing, if the mirror's
 * state forbids a promote, the source does not respond, or the link is paused.
 */
export async function promoteMirror(
  context: Context,
  id: MirrorId,
  { phases, joinUnit, ...request }: Acceptance & { readonly phases: Phases; readonly joinUnit: JoinUnit },
): Promise<ActionResult> {
  return await phases.run(async phase => {
    // The check runs outside the mirror's queue, so that a failover never waits for an unresponsive source.
    const acceptsWrites = accepts(request, 'SOURCE_WRITES')
    const check = await assertPromotable(context, id, { acceptsWrites })
    await phase.barrier()
    // The dry run reports a log that cannot be read. The promote itself waits for it anyway.
    const { logs } = await within(previewLogs(context, check), context.clock, MARKER_PREVIEW_MS).catch(() => ({
      logs: [],
    }))
    await phase.barrier()
    await accept(context, check.record, { phase, joinUnit, request })
    return warned(resultOf(check), plannedMarkerWarnings(logs))
  })
}

/**
 * Accepts the promote of these mirrors as one unit, without a request to the source. It is for a cutover, which has
 * just run the dry run and withdraws a promote that cannot complete. The Promotion task checks the source in any case.
 */
export async function promoteUnchecked(
  context: Context,
  linkId: Uuid,
  { topics, signal, ...request }: Acceptance & { readonly topics: readonly string[]; readonly signal: AbortSignal },
): Promise<void> {
  const stale = conditionOf(context.destination, 'STALE_METADATA')
  if (stale !== undefined) throw new NotLinkCoordinator(stale)
  const records = topics
    .flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
    .filter(({ state }) => state !== 'STOPPED')
  const names = records.map(({ mirrorTopic }) => mirrorTopic)
  const joinUnit = unitJoiner(context, linkId, names)
  const phases = new Phases(context.clock)
  await mapAll(records, record => phases.run(phase => accept(context, record, { phase, joinUnit, signal, request })))
}

interface Accepting {
  readonly phase: Phase
  readonly joinUnit: JoinUnit
  readonly signal?: AbortSignal
  readonly request: Acceptance
}

async function accept(context: Context, id: MirrorId, { phase, joinUnit, signal, request }: Accepting): Promise<void> {
  const togetherOf = await joinUnit()
  const event = { event: 'promote', reason: 'promote requested' } as const
  await context.operations.run(mirrorQueue(id), async () => {
    // A cutover that has stopped waiting for this request may have lifted its write block.
    signal?.throwIfAborted()
    await context.changes.transition(id, event, (next, before) => ({
      ...withAcceptance(next, request),
      together: togetherOf(before),
    }))
    // A promote that was already pending has had no transition.
    if (pendingLossesOf(request).length > 0)
      await context.changes.update(id, record => (isPromoted(record) ? withAcceptance(record, request) : record))
  })
  await phase.barrier()
  await context.reconcile()
  context.runtime(id.linkId)?.task('Promotion')?.start()
}

/** Makes the mirrors whose promote is not decided ACTIVE again, in one write. It is ordered against the decision. */
export async function withdrawPromotes(
  { changes, desired, clock }: Pick<Context, 'changes' | 'desired' | 'clock'>,
  ids: readonly MirrorId[],
  reason: string,
): Promise<void> {
  await changes.updateTogether(ids, record => {
    if (!isPromoted(record)) return record
    const linkName = desired.link(record.linkId)?.name ?? record.linkId
    return transition(record, { event: 'withdraw', reason, linkName, timeMs: clock.nowMs() })
  })
}

/** The operator cannot cancel a promote, so a unit is rejected if a member is misspelt or has lost its source topic. */
export async function assertAllPromotable(context: Context, linkId: Uuid, topics: readonly string[]): Promise<void> {
  const records = topics.map(mirrorTopic => context.changes.current({ linkId, mirrorTopic }))
  const names = records.filter(record => !hasStopped(record)).map(({ sourceTopic }) => sourceTopic)
  const { runtime, source } = requireRunning(context, linkId)
  // In these cases the check of each topic gives the better error.
  if (names.length < 2 || runtime.health.state === 'FAILED' || runtime.configs.must('cluster.link.paused')) return
  const link = context.desired.link(linkId)?.name ?? linkId
  const present = new Set((await querySource(link, source, () => source.describeTopics(names))).map(({ name }) => name))
  const topic = names.find(name => !present.has(name))
  if (topic !== undefined) throw linkError('SOURCE_TOPIC_NOT_FOUND', { topic, link })
}

/** What a promote would wait for now. Changes nothing. */
export async function previewPromote(
  context: Context,
  id: MirrorId,
  request: Pick<AlterMirrorsRequest, 'isPoll' | 'isOfCutover' | 'accept'>,
): Promise<ActionResult> {
  // A cutover waits for the producers itself.
  const acceptsWrites = request.isOfCutover === true || accepts(request, 'SOURCE_WRITES')
  const check = await assertPromotable(context, id, { acceptsWrites })
  const result = request.isPoll ? resultOf(check) : await withHandOver(context, check)
  return await withRetentionAtRisk(context, check.record, result)
}

const previewLogs = ({ destination }: Context, { record, logs }: PromoteCheck) =>
  destination.handOver.previewLogs(record.topicId, [...logs.keys()], forwardingKeyOf(record))

/** Adds what the handover would leave in the logs. That blocks no promote, so a failed read is only a warning. */
async function withHandOver(context: Context, check: PromoteCheck): Promise<ActionResult> {
  const { logs, warnings } = await previewLogs(context, check).catch(error => ({
    logs: [],
    warnings: coded('END_UNKNOWN', `The markers of the handover are unknown: ${messageOf(error)}`),
  }))
  const handOverWarnings = distinct([...check.warnings, ...warnings, ...plannedMarkerWarnings(logs)])
  const ids = new Set(logs.flatMap(log => log.overlappingProducerIds.slice(0, overlapsMax)))
  return {
    ...resultOf({ ...check, warnings: handOverWarnings }),
    handOverWarnings,
    overlappingProducerIds: [...ids].map(Number),
  }
}

interface PromoteCheck extends MirrorCheck {
  /** Set if the source topic had a recent write, or could not be checked for one. */
  readonly writeWarning?: string
  /** Undefined if the source topic had no recent write. */
  readonly lastWriteAgeMs: number | undefined
}

async function assertPromotable(
  context: Context,
  id: MirrorId,
  { acceptsWrites }: { readonly acceptsWrites: boolean },
): Promise<PromoteCheck> {
  const record = assertTransition(context, id, 'promote')
  const link = context.desired.link(id.linkId)?.name ?? id.linkId
  const { runtime, source } = requireRunning(context, id.linkId)
  if (runtime.configs.must('cluster.link.paused')) throw linkError('LINK_PAUSED', { link })
  const { health } = runtime
  if (health.state === 'FAILED' && health.failure !== undefined)
    throw linkError('SOURCE_NOT_AVAILABLE', { link, error: linkErrorOf(health.failure), reason: health.message ?? '' })
  if (record.state === 'PAUSED' && needsConsent(context, record)) {
    const fillers = fillersFor(context, record, await deletedAtSource(context, record))
    if (fillers !== undefined)
      throw linkError('MIRROR_CANNOT_STOP', { topic: record.mirrorTopic, reason: `${fillers}. ${ACCEPT_FILLERS}` })
  }
  const [check, difference] = await querySource(link, source, () =>
    Promise.all([
      checkMirror(context, record, { source }),
      runtime.comparison.blocker({ source, configs: runtime.configs }, record),
    ]),
  )
  if (difference !== undefined) throw linkError('MIRROR_CANNOT_STOP', { topic: record.mirrorTopic, reason: difference })
  const topic = `Source topic "${record.sourceTopic}"`
  const waits = !acceptsWrites && awaitsProducers(context.desired, record)
  const { activity } = runtime
  try {
    const lastWriteAgeMs = await source.whileResponding(() => activity.lastWriteAgeMs(record, source, check))
    const checked = { ...(waits ? await withRecentProducer({ activity, source }, check) : check), lastWriteAgeMs }
    if (lastWriteAgeMs === undefined) return checked
    const seconds = Math.max(1, Math.ceil(lastWriteAgeMs / 1000))
    const advice = waits ? AWAITS_PRODUCERS : STOP_PRODUCERS
    return { ...checked, writeWarning: `${topic} received writes in the last ${seconds} s. ${advice}` }
  } catch (error) {
    const writeWarning = `${topic} could not be checked for recent writes (${messageOf(error)}). ${STOP_PRODUCERS}`
    return { ...check, lastWriteAgeMs: undefined, writeWarning }
  }
}

function resultOf({ logs, waiting, writeWarning, lastWriteAgeMs, ...check }: PromoteCheck): ActionResult {
  const warnings = [...coded('SOURCE_WRITES', writeWarning), ...check.warnings]
  const partitions = waitingPartitions({ logs, waiting })
  return { partitions, openTransactions: 0, warnings, sourceLastWriteAgeMs: lastWriteAgeMs }
}
