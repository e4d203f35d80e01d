/** Reports how a failover has ended the topics of a consistency set, or how it would. */
import { partitionForKey } from '../../broker/coordinator/runtime/key-partition.ts'
import { mapAll } from '../../core/async/bounded-work.ts'
import { counted } from '../../core/counted.ts'
import { messageOf } from '../../core/errors.ts'
import { listed } from '../../core/listed.ts'
import type { Uuid } from '../../core/uuid.ts'
import { coded, type Warning } from '../../core/vocabulary/warnings.ts'
import type { FailoverConsistency } from '../api/consistency-api.ts'
import { LinkConfigs } from '../config/link-configs.ts'
import { groupPrefixOf } from '../config/topic-rules.ts'
import { cutOfMirror, mirrorsInCut } from '../state/cut-visibility.ts'
import type { CutRecord } from '../state/records/cut-record.ts'
import type { FailoverRecord } from '../state/records/failover-record.ts'
import { canBeCut, isStopping } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { AS_REQUESTED, cutTimeOf, type DecisionParts, fallbackReason, refusedFallback } from './cut-decision.ts'
import { OFFSETS_TOPIC } from './offsets-reader.ts'
import { isDecided, membersOf, setOfMirror } from './set-members.ts'

type Parts = Pick<EngineParts, 'desired'>

/** How a failover ends one topic of a set. */
export interface SetEnding {
  readonly consistency: FailoverConsistency
  /** Only in a dry run: the cut at which the logs would end, and what could delay that. */
  readonly cut?: CutRecord | undefined
  readonly warnings?: readonly Warning[] | undefined
}

/** Of a mirror that a failover has stopped. If one topic of a set has fallen back, all have. */
export function consistencyOf({ desired }: Parts, record: MirrorRecord): FailoverConsistency | undefined {
  if (!record.cutEnding) return undefined
  const { set, cutTimeMs, exportedRecords = 0, exportDirectory = null, exports, reason: own } = record.cutEnding
  const reason =
    own ??
    desired
      .mirrorsOf(record.linkId)
      .find(({ cutEnding }) => cutEnding?.set === set && cutEnding.cutTimeMs === cutTimeMs && cutEnding.reason)
      ?.cutEnding?.reason
  return {
    set,
    isConsistent: reason === undefined,
    reason: reason ?? null,
    cutTimeMs: cutTimeMs ?? null,
    exportedRecords,
    exportDirectory,
    // After a fallback, the topic may have kept the records.
    ...(exports && { exports: reason === undefined ? exports : { ...exports, canWriteBack: false } }),
  }
}

/** The same for a result. It is not consistent while other topics of the cut are still mirrors. */
export function finalConsistencyOf(parts: Parts, record: MirrorRecord): FailoverConsistency | undefined {
  const consistency = consistencyOf(parts, record)
  const cut = consistency?.isConsistent ? cutOfMirror(parts.desired, record) : undefined
  const left = cut ? mirrorsInCut(parts.desired, cut).map(each => each.record) : []
  if (!consistency || left.length === 0) return consistency
  const remedy = left.every(isStopping)
    ? 'It continues by itself, and lockstep mirror describe shows what it waits for'
    : 'Repeat it before you start the application'
  const reason = `the failover has not finished for ${listed(left.map(({ mirrorTopic }) => mirrorTopic))}. ${remedy}`
  return { ...consistency, isConsistent: false, isUnfinished: true, reason }
}

export function cutWarnings(consistency: FailoverConsistency | undefined): Warning[] {
  if (!consistency) return []
  const { set, reason, isUnfinished, exportedRecords, exportDirectory, exports } = consistency
  const transactions = exports?.transactions ?? []
  const fallsBack = reason !== null && !isUnfinished
  return [
    ...coded('CUT_UNFINISHED', isUnfinished && `The consistency set "${set}" is not ready: ${reason}.`),
    ...coded('CUT_NOT_USED', fallsBack && `The consistency set "${set}" does not fail over exactly once: ${reason}.`),
    ...coded(
      'RECORDS_EXPORTED',
      exportDirectory !== null &&
        `The link coordinator has exported ${counted(exportedRecords ?? 0, 'record')} beyond the cut to ${exportDirectory}.` +
          (fallsBack ? ' Check whether the topic has kept them before you write them back.' : ''),
    ),
    ...coded(
      'WRITE_BACK_REQUIRED',
      transactions.length > 0 &&
        `The cut of the set "${set}" lacks committed transactions that no application repeats: ${listed(transactions)}. They are lost unless you write them back.`,
    ),
  ]
}

/** For a dry run. */
export async function previewSets(
  parts: Parts & DecisionParts,
  linkId: Uuid,
  request: { readonly plans: ReadonlyMap<string, FailoverRecord>; readonly useLatestOffsets?: boolean | undefined },
): Promise<(record: MirrorRecord) => SetEnding | undefined> {
  const { desired, runtime } = parts
  const mirrors = [...request.plans.keys()].flatMap(topic => desired.mirror(linkId, topic) ?? []).filter(canBeCut)
  const sets = [...new Set(mirrors.flatMap(record => setOfMirror(desired, record) ?? []))]
  const previews = await mapAll(sets, async (set): Promise<SetEnding> => {
    const cut = desired.cut(linkId, set.name)
    const check = async (): Promise<string | undefined> => {
      if (request.useLatestOffsets) return AS_REQUESTED
      if (cut && isDecided(cut)) return cut.reason
      const members = membersOf(desired, linkId, set)
      const [planned] = members.mirrors.flatMap(
        record => (record.failover ?? request.plans.get(record.mirrorTopic))?.set ?? [],
      )
      return await fallbackReason(parts, members, { settles: false, planned })
    }
    const fallback = await check().catch(error => `the cut may be torn, because ${messageOf(error)}`)
    // The logs end at the cut even if a group cannot be set.
    const used = fallback === undefined ? cut : undefined
    const refused = mirrors.map(record => setOfMirror(desired, record) === set && refusedFallback(parts, record))
    const reason = fallback ?? (refused.find(Boolean) || runtime(linkId)?.sets.groupProblem(set)) ?? null
    const cutTimeMs = used ? cutTimeOf(parts, used) : null
    const unknown = { exportedRecords: null, exportDirectory: null }
    return {
      consistency: { set: set.name, isConsistent: reason === null, reason, cutTimeMs, ...unknown },
      cut: used,
      warnings: used && commitWarnings(parts, used),
    }
  })
  return record => {
    const name = canBeCut(record) ? setOfMirror(desired, record)?.name : undefined
    return previews.find(({ consistency }) => consistency.set === name)
  }
}

export const OFFSETS_REMEDY = `Restart this cluster's brokers of ${OFFSETS_TOPIC}, or lower that topic's min.insync.replicas`

/** A failover at a cut must commit offsets. A broker's own file can set `min.insync.replicas`, usually to 2. */
function commitWarnings({ desired, destination }: DecisionParts, { linkId, set, groups }: CutRecord): Warning[] {
  const topic = destination.topic(OFFSETS_TOPIC)
  if (!topic) return []
  const prefix = groupPrefixIn(desired, linkId)
  const minIsr = Math.max(2, Number(destination.topicConfig(topic.topicId, 'min.insync.replicas')?.value ?? 0))
  const mayWait = groups.some(({ group }) => {
    const partition = partitionForKey(prefix + group, topic.partitions)
    const brokers = destination.replication?.replicasOf(topic.topicId, partition)?.brokers ?? []
    return brokers.filter(({ isInSync, isActive }) => isInSync && isActive).length < Math.min(minIsr, brokers.length)
  })
  return coded(
    'CUT_BLOCKED',
    mayWait &&
      `The failover of the set "${set}" may wait, because too few brokers can store its groups' offsets. ${OFFSETS_REMEDY}.`,
  )
}

export const groupPrefixIn = (desired: Parts['desired'], linkId: Uuid): string =>
  groupPrefixOf(new LinkConfigs(desired.link(linkId)?.configs ?? new Map()))
