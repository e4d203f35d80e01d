/**
 * The steps that a failover adds for a topic of a consistency set: it exports and drops the records beyond the cut, and
 * sets the groups. The handover between the two writes the markers. Every step can be repeated.
 */
import { dirname } from 'node:path'
import { mapAll, mapBounded } from '../../core/async/bounded-work.ts'
import { listed } from '../../core/listed.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import { groupPrefixOf } from '../config/topic-rules.ts'
import { countRecords, exportTail } from '../mirror/partition/divergent-tail.ts'
import type { GroupOffset, TransactionId } from '../ports/index.ts'
import { cutOfMirror, topicInCut } from '../state/cut-visibility.ts'
import type { MirrorId } from '../state/mirror-changes.ts'
import type { CutEnding, CutRecord, CutTopic } from '../state/records/cut-record.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { groupOffsetsStateRecord } from '../state/records/record-codec.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { commitOverMembers, hasLastingMembers } from '../tasks/groups/commit-over-members.ts'
import type { GroupSyncStates } from '../tasks/groups/group-sync-states.ts'
import { placeText, recordOf } from '../tasks/groups/plan-group.ts'
import { assertMayFallBack, type DecisionParts, decideCut, type LogAtCut, openAtCut } from './cut-decision.ts'
import { findExports } from './cut-exports.ts'
import { OFFSETS_REMEDY } from './cut-report.ts'
import type { LinkSets } from './link-sets.ts'
import { damageOf } from './set-members.ts'
import { uncommittedStart } from './uncommitted-starts.ts'

export type EndingParts = Omit<DecisionParts, 'runtime'> &
  Pick<EngineParts, 'changes' | 'admin' | 'nodes' | 'tailExports'> & {
    runtime(
      linkId: MirrorRecord['linkId'],
    ): { readonly sets: LinkSets; readonly configs: LinkConfigs; readonly groupStates: GroupSyncStates } | undefined
  }

const PARALLEL_EXPORTS = 8

/** The cut at which this stopping mirror ends. */
export function cutOfStop({ desired }: Pick<EndingParts, 'desired'>, record: MirrorRecord): CutRecord | undefined {
  const cut = cutOfMirror(desired, record)
  return cut?.phase === 'ended' && record.stopping?.action === 'failover' ? cut : undefined
}

/** The open transactions that the handover must commit. Undefined unless the mirror ends at a cut. */
export const commitsOfStop = (parts: EndingParts, record: MirrorRecord): readonly TransactionId[] | undefined =>
  cutOfStop(parts, record)?.commits

/** Call it when no node fetches the mirror any more, and before its stop points are recorded. */
export async function dropBeyondCut(parts: EndingParts, id: MirrorId): Promise<void> {
  const record = parts.changes.current(id)
  if (record.stopping?.action !== 'failover') return
  const cut = await decideCut(parts, record)
  if (cut?.phase === 'abandoned') return await noteEnding(parts, id, cut, { reason: cut.reason })
  if (!cut || record.stopPoints.length > 0) return
  const logs = topicInCut(cut, record)
    ? await openAtCut(parts, cut, record)
    : `${record.mirrorTopic} is newer than the cut`
  if (typeof logs === 'string') return await fallBack(parts, id, logs)
  const beyond = logs.filter(({ log, end }) => log.state().logEndOffset > end)
  // A second export could replace a file with the rest of a partial truncation.
  if (record.cutEnding?.exportedRecords === undefined) {
    const counts = await mapBounded(beyond, PARALLEL_EXPORTS, opened => exportBeyond(parts, record, cut, opened))
    const exportedRecords = counts.reduce((sum, count) => sum + count, 0)
    const path = parts.tailExports?.pathOf({
      topic: record.mirrorTopic,
      partition: 0,
      baseOffset: 0,
      timeMs: cut.timeMs ?? 0,
    })
    const transactions = logs.some(({ writeBack }) => writeBack) ? cut.writeBack : []
    const hasExport = exportedRecords > 0 || transactions.length > 0
    const exportDirectory = hasExport && path !== undefined ? dirname(dirname(path)) : undefined
    const exports = await findExports(parts, record, { logs, exportDirectory, transactions })
    await noteEnding(parts, id, cut, { exportedRecords, exportDirectory, exports })
  }
  await mapAll(beyond, ({ partition, end }) => parts.admin().handOver.dropHidden(record.topicId, partition, end))
}

async function exportBeyond(
  { tailExports }: EndingParts,
  { mirrorTopic: topic }: MirrorRecord,
  { timeMs = 0 }: CutRecord,
  { partition, log, end, writeBack }: LogAtCut,
): Promise<number> {
  if (!tailExports) throw new Error('this node cannot export the records beyond the cut')
  const records = await countRecords(log, end)
  // The failover aborts a transaction's records below the cut, so they must be written back too.
  const baseOffset = Math.min(end, writeBack?.from ?? end)
  // Markers alone would make an export without a record.
  if (records > 0 || writeBack) await exportTail(tailExports, log, { topic, partition, baseOffset, timeMs })
  return records
}

/** Call it after the stop points are recorded and the synced offsets are lowered, and before the topic is released. */
export async function setGroupsToCut(parts: EndingParts, id: MirrorId): Promise<void> {
  const record = parts.changes.current(id)
  const cut = cutOfStop(parts, record)
  const topic = cut && topicInCut(cut, record)
  // Another topic of the set may have fallen back since this one was truncated.
  if (!cut || !topic) return await dropBeyondCut(parts, id)
  const damage = lateDamage(record, topic)
  if (damage !== undefined) return await fallBack(parts, id, damage)
  const runtime = parts.runtime(id.linkId)
  if (!runtime) throw new Error('the link is not running on this node yet')
  const index = cut.topics.indexOf(topic)
  const problems = await mapAll(cut.groups, ({ group: sourceGroup, offsets }) => {
    const group = groupPrefixOf(runtime.configs) + sourceGroup
    const wanted = offsets.filter(each => each.topic === index).map(each => ({ ...each, topic: record.mirrorTopic }))
    return runtime.groupStates.turns.run(group, () => setGroup(parts, record, group, wanted))
  })
  const reason = problems.find(Boolean)
  if (reason === undefined) return
  assertMayFallBack(parts, record, reason)
  await noteEnding(parts, id, cut, { reason })
}

/** The handover can find that the Kafka brokers have lost records. */
function lateDamage(record: MirrorRecord, { partitions }: CutTopic): string | undefined {
  const { mirrorTopic, milestones, stopPoints } = record
  if (milestones.stopLosses.length > 0) return `the Kafka brokers have lost records of ${mirrorTopic}`
  const damages = stopPoints.map(({ partition, stopOffset }) => {
    const log = { partition, logStartOffset: 0, logEndOffset: stopOffset, visibleEnd: stopOffset }
    return damageOf(record, log, { end: partitions[partition]?.end ?? 0, neededFrom: 0 })
  })
  return damages.find(Boolean)
}

/** Resolves to the reason if a client of this cluster owns the offsets. */
async function setGroup(
  { desired, destination, admin, linkChanges }: EndingParts,
  { linkId, topicId, mirrorTopic: topic, stopPoints }: MirrorRecord,
  group: string,
  ofCut: readonly GroupOffset[],
): Promise<string | undefined> {
  const found = await destination.groups.offsets(group)
  if (found.kind !== 'offsets') throw new Error(`the group ${JSON.stringify(group)} cannot be read: ${found.message}`)
  const written = desired.groupOffsets(linkId, group)
  const [here, own, wanted] = [byPlace(found.offsets), byPlace(written), byPlace(ofCut)]
  const targets = await mapAll(stopPoints, async ({ partition, stopOffset }): Promise<GroupOffset[]> => {
    const place = placeText({ topic, partition })
    if (!wanted.has(place) && !here.has(place)) return []
    const { offset: committed = uncommittedStart(own.get(place)), metadata = '' } = wanted.get(place) ?? {}
    const { logStartOffset } = (await destination.openLog(topicId, partition)).state()
    const offset = Math.max(logStartOffset, Math.min(committed, stopOffset))
    const target = { topic, partition, offset, metadata: offset === committed ? metadata : '' }
    return here.get(place)?.offset === offset && here.get(place)?.metadata === target.metadata ? [] : [target]
  })
  const writes = targets.flat()
  if (writes.length === 0) return undefined
  const isForeign = (write: GroupOffset): boolean => {
    const [present, ours] = [here.get(placeText(write))?.offset, own.get(placeText(write))]
    return present !== undefined && ![write.offset, ours?.offset, ours?.previousOffset].includes(present)
  }
  const resets = listed(writes.map(({ partition, offset }) => `${topic}-${partition} to ${offset}`))
  const refusal =
    `a client has joined the group ${JSON.stringify(group)} or committed for it on this cluster. ` +
    `Stop its members, and reset it with kafka-consumer-groups: ${resets}`
  if (hasLastingMembers(found) || writes.some(isForeign)) return refusal
  const next = recordOf(writes, { here: found.offsets, written })
  await linkChanges.append(linkId, [groupOffsetsStateRecord({ linkId, group, written: next })])
  const outcome = await commitOverMembers({ destination, admin }, group, writes)
  if (outcome.kind !== 'failed') return outcome.kind === 'committed' ? undefined : refusal
  const remedy = outcome.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ? `. ${OFFSETS_REMEDY}` : ''
  throw new Error(`the group ${JSON.stringify(group)} cannot be set: ${outcome.message}${remedy}`)
}

const byPlace = <T extends { readonly topic: string; readonly partition: number }>(
  offsets: readonly T[],
): Map<string, T> => new Map(offsets.map(offset => [placeText(offset), offset]))

async function fallBack(parts: EndingParts, id: MirrorId, reason: string): Promise<void> {
  const cut = await decideCut(parts, parts.changes.current(id), reason)
  if (cut) await noteEnding(parts, id, cut, { reason: cut.reason })
}

async function noteEnding(
  parts: EndingParts,
  id: MirrorId,
  { set, timeMs: cutTimeMs }: CutRecord,
  found: Partial<CutEnding>,
): Promise<void> {
  const current = parts.changes.current(id)
  const exports = found.exports ?? current.cutEnding?.exports ?? (await findExports(parts, current))
  await parts.changes.update(id, record => ({
    ...record,
    cutEnding: {
      set,
      cutTimeMs,
      reason: undefined,
      exportedRecords: undefined,
      exportDirectory: undefined,
      ...record.cutEnding,
      ...found,
      exports,
    },
  }))
}
