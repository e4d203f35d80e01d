/**
 * Waits until PENDING_STOPPED mirrors have caught up and their producers have stopped, then records the decision to
 * stop them. Each phase runs for all units at once. The reconciler completes the stop.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { type Phase, Phases } from '../../../core/async/phases.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { MirrorTopic } from '../../mirror/mirror-topic.ts'
import type { FrozenNodes } from '../../mirror/other-nodes.ts'
import { forwardsWhileWaiting } from '../../state/forwarding-hold.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import type { SelectingLink } from '../groups/unselected-groups.ts'
import { taskErrorOf } from '../sync-task.ts'
import type { SourceActivity } from '../topics/source-activity.ts'
import { drainForwarding } from './drain-forwarding.ts'
import { type FinalSyncParts, syncUnits } from './final-syncs.ts'
import { checkMirror, type MirrorCheck } from './mirror-check.ts'
import { groupLossErrors } from './pending-losses.ts'
import { holdAgain, isNearlyCaughtUp, releaseIfOverdue } from './promote-hold.ts'
import { isPromoted, type PromotionUnit, promotionUnits } from './promotion-units.ts'
import { awaitsProducers, withRecentProducer } from './source-producers.ts'

type Parts = Pick<EngineParts, 'desired' | 'changes' | 'destination' | 'nodes' | 'clock' | 'forwarding'>

export interface PromotionParts extends Parts, FinalSyncParts {
  readonly link: SelectingLink & {
    readonly linkId: MirrorRecord['linkId']
    readonly activity: SourceActivity
    readonly schemas: { readonly isEnabled: boolean }
    mirror(mirrorTopic: string): MirrorTopic | undefined
    freezeFetching(mirrorTopic: string): Promise<() => void>
  }
  /** For the mirrors of a reverse, checks that each source is still read-only and ends where its mirror does. */
  readonly confirms: (checks: readonly MirrorCheck[]) => Promise<boolean>
  readonly signal: AbortSignal
}

/** Runs one round over all promotes of a link. Each mirror shows what it waits for, and its errors. */
export async function promoteReady(parts: PromotionParts): Promise<void> {
  const units = promotionUnits(parts.desired.mirrorsOf(parts.link.linkId))
  const phases = new Phases(parts.clock)
  const rehearsals = new Phases(parts.clock)
  await mapAll(units, async unit => {
    try {
      const isReleased = unit.records.some(forwardsWhileWaiting)
      if (!isReleased || (await rehearsals.run(phase => holdIfReady(parts, unit, phase))))
        await phases.run(phase => promoteUnit(parts, unit, phase))
    } catch (error) {
      for (const record of unit.records) report(parts, record, { waiting: [], errors: [taskErrorOf(error)] })
    }
    await releaseIfOverdue(parts, unit.records)
  })
}

/** Tries the steps of a promote while writes are still forwarded. Resolves to true if it has held them. */
async function holdIfReady(parts: PromotionParts, { records, blockedBy }: PromotionUnit, phase: Phase) {
  const checks = await mapAll(records, record => checkPromote(parts, record))
  if (blockedBy !== undefined || !(await isNearlyCaughtUp(parts, checks, parts.signal))) {
    reportAll(parts, checks, blockedBy)
    return false
  }
  const errors = await phase.once(finalErrors, parts, records)
  for (const record of records) report(parts, record, { waiting: [], errors })
  return errors.length === 0 && (await holdAgain(parts, records))
}

async function promoteUnit(parts: PromotionParts, { records, blockedBy }: PromotionUnit, phase: Phase): Promise<void> {
  await mapAll(records, record => drainForwarding(parts, record))
  await phase.barrier()
  const before = await mapAll(records, record => checkPromote(parts, record))
  // Errors of the last round stay visible until the final syncs have run again; otherwise the reason would alternate.
  if (!isCaughtUp(before, blockedBy)) return void reportAll(parts, before, blockedBy)
  const errors = await phase.once(finalErrors, parts, records)
  for (const record of records) report(parts, record, { waiting: [], errors })
  if (errors.length > 0) return
  // Freeze fetching and check the source again, since it may have grown during the final syncs. Without the freeze, records
  // could arrive between that check and the decision.
  const releases: (() => void)[] = []
  const frozen: FrozenNodes[] = []
  try {
    await mapAll(records, async record => releases.push(await parts.link.freezeFetching(record.mirrorTopic)))
    await phase.barrier()
    await mapAll(records, async record => {
      const nodes = await parts.nodes.freezeFetching(record)
      releases.push(nodes.release)
      frozen.push(nodes)
    })
    await phase.barrier()
    const current = records.flatMap(({ linkId, mirrorTopic }) => parts.desired.mirror(linkId, mirrorTopic) ?? [])
    const checks = await mapAll(current, async record => {
      const check = await checkPromote(parts, record)
      // Flush before the decision, or a power failure could lose records that the promote has guaranteed.
      await mapAll(check.logs, log => log.flush())
      return check
    })
    await phase.barrier()
    const lasts = () => frozen.every(nodes => nodes.lasts())
    // The source may have added partitions since the final syncs. The next round creates them.
    const missing = checks.find(check => check.missing !== undefined)?.missing
    const blocker = blockedBy ?? (missing && `waiting for ${missing}`) ?? lateRecords(parts, before, checks)
    if (reportAll(parts, checks, blocker) && (await parts.confirms(checks)) && lasts())
      await decide(parts, checks, records)
  } finally {
    for (const release of releases) release()
  }
}

/** Runs the final syncs, and resolves to the errors that block each unit. */
async function finalErrors(parts: PromotionParts, units: readonly (readonly MirrorRecord[])[]): Promise<TaskError[][]> {
  const [ofSyncs, ofGroups] = await Promise.all([syncUnits(parts, units), groupLossErrors(parts, units)])
  return ofSyncs.map((errors, index) => [...errors, ...(ofGroups[index] ?? [])])
}

async function checkPromote(parts: PromotionParts, record: MirrorRecord): Promise<MirrorCheck> {
  const { link, desired, signal } = parts
  const check = await checkMirror(parts, record, { source: link.source, signal })
  return awaitsProducers(desired, record) ? await withRecentProducer(link, check) : check
}

/** A record that arrived after the final schema sync began may have a schema that this sync did not see. */
function lateRecords(
  { link }: PromotionParts,
  before: readonly MirrorCheck[],
  after: readonly MirrorCheck[],
): string | undefined {
  if (!link.schemas.isEnabled) return undefined
  const earlier = new Map(before.map(({ record, highWatermarks }) => [record.topicId, highWatermarks]))
  const grown = after.find(({ record, highWatermarks }) =>
    highWatermarks.entries().some(([partition, offset]) => earlier.get(record.topicId)?.get(partition) !== offset),
  )
  return grown && `'${grown.record.sourceTopic}' received records during the final schema sync`
}

/** Reports what each mirror waits for. Returns true if none waits. */
function reportAll(parts: PromotionParts, checks: readonly MirrorCheck[], blockedBy: string | undefined): boolean {
  for (const { record, waiting } of checks)
    report(parts, record, { waiting: waiting.map(reason => reason ?? blockedBy), errors: [] })
  return isCaughtUp(checks, blockedBy)
}

function isCaughtUp(checks: readonly MirrorCheck[], blockedBy: string | undefined): boolean {
  return blockedBy === undefined && checks.every(({ waiting }) => waiting.every(reason => reason === undefined))
}

/** Records the decision for the whole unit in one write. After it, every member goes to STOPPED and cannot go back. */
async function decide(
  parts: PromotionParts,
  checks: readonly MirrorCheck[],
  unit: readonly MirrorRecord[],
): Promise<void> {
  const { changes, clock } = parts
  const known = new Set(unit.flatMap(({ mirrorTopic, together }) => [mirrorTopic, ...together]))
  const byTopic = new Map(checks.map(check => [check.record.topicId, check]))
  await changes.updateTogether(
    checks.map(({ record }) => record),
    record => {
      const check = byTopic.get(record.topicId)
      if (!check || !isPromoted(record)) return undefined
      // The check says nothing about a write that is forwarded after it.
      if (forwardsWhileWaiting(record)) return undefined
      if (record.startOffsets.length !== check.logs.length) return undefined
      // A newer request has added this mirror to a larger unit, which this round has not checked.
      if (record.together.some(topic => !known.has(topic))) return undefined
      // The stop points are recorded later, once the leaders of all partitions have stopped fetching.
      return {
        ...record,
        stopping: { action: 'promote', sinceMs: clock.nowMs(), keepsRetention: false, handOver: undefined },
        stopPoints: [],
        reason: 'promoting',
      }
    },
  )
}

function report(
  { link, clock }: PromotionParts,
  record: MirrorRecord,
  found: { readonly waiting: readonly (string | undefined)[]; readonly errors: readonly TaskError[] },
): void {
  const topic = link.mirror(record.mirrorTopic)
  if (!topic || topic.topicId !== record.topicId) return
  const before = topic.promotion?.errors ?? []
  const errors = found.errors.map(error => ({
    ...error,
    sinceMs: before.find(({ code }) => code === error.code)?.sinceMs ?? clock.nowMs(),
  }))
  topic.promotion = { waiting: found.waiting, errors }
}
