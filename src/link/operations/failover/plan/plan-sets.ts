/** What a failover must know of the topics outside its consistency sets, before it stops any of them. */

import { mapAll } from '../../../../core/async/bounded-work.ts'
import { within } from '../../../../core/async/time-limit.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { MirrorActionOptions } from '../../../../core/vocabulary/mirror-actions.ts'
import type { FailoverConsistency } from '../../../api/consistency-api.ts'
import { linkError } from '../../../api/errors.ts'
import { type ConsistencySet, selectsTopic, setsOf } from '../../../config/consistency-configs.ts'
import { cutTimeOf, type DecisionParts, openAtCut, REQUIRE_OPTION } from '../../../consistency/cut-decision.ts'
import { previewSets } from '../../../consistency/cut-report.ts'
import { LATE_MS } from '../../../consistency/link-topics.ts'
import { unprotectedTopics } from '../../../consistency/outside-output.ts'
import { setOfMirror } from '../../../consistency/set-members.ts'
import { cutOfMirror, mirrorsInCut, topicInCut } from '../../../state/cut-visibility.ts'
import type { CutRecord } from '../../../state/records/cut-record.ts'
import type { FailoverRecord, PlannedSet } from '../../../state/records/failover-record.ts'
import { canBeCut, hasStopped, isRunning, isStopping } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { RecoveryPlan } from './plan-recovery.ts'

export interface SetsRequest extends Pick<MirrorActionOptions, 'requireCut'> {
  readonly topics: readonly string[]
  readonly validateOnly?: boolean
}

/** A log that has not responded by then counts with its last known producers. */
const READ_MS = 400

/** Resolves to the findings for a mirror. */
export async function planSets(
  context: DecisionParts,
  linkId: Uuid,
  { topics, requireCut = false, validateOnly: isDryRun = false }: SetsRequest,
  recovery: RecoveryPlan | undefined,
): Promise<(record: MirrorRecord) => PlannedSet | undefined> {
  const { desired, clock, runtime } = context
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
      requiresCut: requireCut,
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

/** The first set of a request that would not fail over exactly once, unless its failover was accepted before. */
export async function setThatFallsBack(
  context: DecisionParts,
  linkId: Uuid,
  plans: ReadonlyMap<string, FailoverRecord>,
): Promise<FailoverConsistency | undefined> {
  const setOf = await previewSets(context, linkId, { plans })
  return [...plans.keys()]
    .flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
    .filter(isRunning)
    .map(record => setOf(record)?.consistency)
    .find(consistency => consistency?.isConsistent === false)
}

/** The other topics of the request are refused too. Once stopped, they could neither catch up nor join the set. */
export function refuseFallback(record: MirrorRecord, { set, reason: cause }: FailoverConsistency): void {
  if (isStopping(record) || hasStopped(record)) return
  const reason =
    `the consistency set "${set}" would not fail over exactly once: ${cause}. ` +
    `To fall back to the recovery point, repeat the failover without ${REQUIRE_OPTION}`
  throw linkError('MIRROR_CANNOT_STOP', { topic: record.mirrorTopic, reason })
}
