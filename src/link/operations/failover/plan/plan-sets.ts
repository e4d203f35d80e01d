/** What a failover must know of the topics outside its consistency sets, before it stops any of them. */

import { mapAll } from '../../../../core/async/bounded-work.ts'
import { within } from '../../../../core/async/time-limit.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { accepts } from '../../../../core/vocabulary/losses.ts'
import type { MirrorActionOptions } from '../../../../core/vocabulary/mirror-actions.ts'
import type { WarningCode } from '../../../../core/vocabulary/warning-codes.ts'
import type { Warning } from '../../../../core/vocabulary/warnings.ts'
import { linkError } from '../../../api/errors.ts'
import { UnacceptedLoss } from '../../../api/unaccepted-loss.ts'
import { type ConsistencySet, selectsTopic, setsOf } from '../../../config/consistency-configs.ts'
import { cutTimeOf, type DecisionParts, openAtCut, refusedFallback } from '../../../consistency/cut-decision.ts'
import { previewSets } from '../../../consistency/cut-report.ts'
import { LATE_MS } from '../../../consistency/link-topics.ts'
import { unprotectedTopics } from '../../../consistency/outside-output.ts'
import { setOfMirror } from '../../../consistency/set-members.ts'
import { uncommittedWarnings } from '../../../consistency/uncommitted-starts.ts'
import { cutOfMirror, mirrorsInCut, topicInCut } from '../../../state/cut-visibility.ts'
import type { CutRecord } from '../../../state/records/cut-record.ts'
import type { FailoverRecord, PlannedSet } from '../../../state/records/failover-record.ts'
import { canBeCut, hasStopped, isRunning } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { RecoveryPlan } from './plan-recovery.ts'

type Consent = Pick<MirrorActionOptions, 'accept' | 'requireCut' | 'useLatestOffsets'>

export interface SetsRequest extends Consent {
  readonly topics: readonly string[]
  readonly validateOnly?: boolean
}

/** A log that has not responded by then counts with its last known producers. */
const READ_MS = 400

/** A set may fall back only if the request says so, because its application can then never restart exactly once. */
const requiresCut = (request: Consent): boolean =>
  request.requireCut === true || !(request.useLatestOffsets || accepts(request, 'CUT_NOT_USED'))

/** Resolves to the findings for a mirror. */
export async function planSets(
  context: DecisionParts,
  linkId: Uuid,
  request: SetsRequest,
  recovery: RecoveryPlan | undefined,
): Promise<(record: MirrorRecord) => PlannedSet | undefined> {
  const { desired, clock, runtime } = context
  const { topics, validateOnly: isDryRun = false } = request
  const mirrors = topics.flatMap(topic => desired.mirror(linkId, topic) ?? [])
  const sets = new Set(mirrors.filter(canBeCut).flatMap(record => setOfMirror(desired, record) ?? []))
  const running = runtime(linkId)?.sets
  if (running && sets.size > 0) await within(running.topics.readProducers(), clock, READ_MS).catch(() => {})
  const all = setsOf(desired.link(linkId)?.configs)
  const dropping = await mapAll([...sets], set => topicsThatMayDropOutput(context, linkId, set, { isDryRun }))
  const planned = new Map<string | undefined, PlannedSet>()
  for (const [index, set] of [...sets].entries()) {
    const cut = desired.cut(linkId, set.name)
    const newer = mirrors.filter(
      ({ sourceTopic, serial = 0 }) => !selectsTopic(set, sourceTopic) && serial > (cut?.others?.lastSerial ?? -1),
    )
    planned.set(set.name, {
      requiresCut: requiresCut(request),
      outsideWrite: running?.tracker(set.name).outside.outsideWrite(set, all),
      unprotected: [
        ...new Set([
          ...unprotectedTopics(cut, all, name => recovery?.protects(name) === true),
          ...(cut ? topicsOfOlderCuts(context, cut) : []),
          ...(dropping[index] ?? []),
        ]),
      ],
      unread: listed(newer.map(({ mirrorTopic }) => mirrorTopic)),
    })
  }
  return record => planned.get(setOfMirror(desired, record)?.name)
}

/** A cut does not wait for that of another set, whose failover drops the records beyond it. */
function topicsOfOlderCuts(context: DecisionParts, cut: CutRecord): string[] {
  return context.desired
    .cutsOf(cut.linkId)
    .filter(other => other.timeMs !== undefined && cutTimeOf(context, cut) - cutTimeOf(context, other) >= LATE_MS)
    .flatMap(other => mirrorsInCut(context.desired, other).map(({ record }) => record.sourceTopic))
}

/**
 * The topics of other sets that are not known to keep all that was written before this set's cut. The set's application
 * may have written them with a second producer, and the logs do not show that.
 */
async function topicsThatMayDropOutput(
  context: DecisionParts,
  linkId: Uuid,
  set: ConsistencySet,
  { isDryRun }: { readonly isDryRun: boolean },
): Promise<string[]> {
  const { desired, clock, runtime } = context
  if (set.groups.length === 0) return []
  const ends = runtime(linkId)?.sets.tracker(set.name).outside.endsAfterCut(set)
  const keepsAll = async (record: MirrorRecord): Promise<boolean> => {
    if (hasStopped(record)) return !record.cutEnding
    const cut = cutOfMirror(desired, record)
    if (cut?.phase !== 'cut') return false
    // A busy set always hides records, which its next cuts include. Every drill would warn of them.
    if (isDryRun && clock.nowMs() - cutTimeOf(context, cut) < LATE_MS) return true
    const kept = topicInCut(cut, record)?.partitions ?? []
    const isCovered = ends
      ?.get(record.sourceTopic)
      ?.every(({ offset }, partition) => kept[partition]?.aborts === 0 && kept[partition].end >= offset)
    return isCovered === true && typeof (await openAtCut(context, cut, record)) !== 'string'
  }
  const others = desired
    .mirrorsOf(linkId)
    .filter(record => !selectsTopic(set, record.sourceTopic) && setOfMirror(desired, record))
  const findings = await Promise.all(others.map(record => within(keepsAll(record), clock, READ_MS).catch(() => false)))
  return others.filter((_, index) => !findings[index]).map(({ sourceTopic }) => sourceTopic)
}

/** Throws for a mirror whose failover the request must not begin. */
export type SetsGuard = (record: MirrorRecord) => void

/**
 * Resolves to undefined unless a set of the request would suffer a loss without consent. The guard then refuses the
 * other topics of the request too. Once stopped, they could neither catch up nor join the set.
 */
export async function setsGuard(
  context: DecisionParts,
  linkId: Uuid,
  request: Omit<SetsRequest, 'topics'>,
  plans: ReadonlyMap<string, FailoverRecord>,
): Promise<SetsGuard | undefined> {
  // A repeated request continues an accepted failover. Its dry run shows the loss for which that failover waits.
  const isRefusable = (record: MirrorRecord): boolean =>
    isRunning(record) || (request.validateOnly === true && refusedFallback(context, record) !== undefined)
  const loss = await firstLoss(context, linkId, { ...request, plans }, isRefusable)
  if (!loss) return undefined
  const message =
    loss.code === 'CUT_NOT_USED'
      ? `The failover has changed nothing, because ${loss.text}. Remove the cause if you can. ` +
        "After a fallback to the recovery point, the set's transactions can be split, and its application can repeat output."
      : `The failover has changed nothing. ${loss.text}`
  return record => {
    if (isRefusable(record)) throw new UnacceptedLoss({ code: loss.code, message })
  }
}

/** For the deletion of a link, which cannot accept a loss of a set. Rejects with MIRROR_CANNOT_STOP. */
export async function assertNoLossOfSets(
  context: DecisionParts,
  linkId: Uuid,
  plans: ReadonlyMap<string, FailoverRecord>,
): Promise<void> {
  const loss = await firstLoss(context, linkId, { plans }, isRunning)
  if (!loss) return
  const reason =
    loss.code === 'CUT_NOT_USED'
      ? `${loss.text}. Remove the cause, or fail the link's mirrors over with --accept CUT_NOT_USED first`
      : `a group of its consistency set may skip records. Fail the link's mirrors over with --accept ${loss.code} first`
  throw linkError('MIRROR_CANNOT_STOP', { topic: loss.topic, reason })
}

async function firstLoss(
  context: DecisionParts,
  linkId: Uuid,
  request: Consent & { readonly plans: ReadonlyMap<string, FailoverRecord> },
  counts: (record: MirrorRecord) => boolean,
): Promise<{ readonly code: WarningCode; readonly topic: string; readonly text: string } | undefined> {
  const mirrors = [...request.plans.keys()].flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
  const skipsOf = (record: MirrorRecord): Warning[] =>
    uncommittedWarnings(context.desired, record).filter(({ code }) => !accepts(request, code))
  if (!requiresCut(request) && mirrors.flatMap(skipsOf).length === 0) return undefined
  const setOf = await previewSets(context, linkId, request)
  for (const { mirrorTopic: topic } of mirrors) {
    const record = context.desired.mirror(linkId, topic)
    if (!record || !counts(record)) continue
    const { consistency, cut } = setOf(record) ?? {}
    const { set, isConsistent, reason } = consistency ?? {}
    const text = `the consistency set "${set}" would not fail over exactly once: ${reason}`
    if (isConsistent === false && requiresCut(request)) return { code: 'CUT_NOT_USED', topic, text }
    const [skip] = cut ? skipsOf(record) : []
    if (skip) return { code: skip.code, topic, text: skip.message }
  }
  return undefined
}
