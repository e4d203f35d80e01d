/**
 * Moves the synced group offsets of a stopping mirror into its log, and in a failover back to the recovery point. The
 * log may have lost records to a machine crash or a truncation since the sync, and a group beyond the end would skip new
 * records.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { retryUntil, within } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import { cutOfStop } from '../../consistency/end-at-cut.ts'
import type { GroupOffset } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { rewindTarget } from '../../state/earlier-commits.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { groupOffsetsStateRecord, keptOffsetsStateRecord } from '../../state/records/record-codec.ts'
import { commitOverMembers, hasLastingMembers } from '../../tasks/groups/commit-over-members.ts'
import { consumerGroupKind, type GroupKind, groupKinds, kindOf } from '../../tasks/groups/group-kinds.ts'
import type { GroupOffsetStatus, GroupSyncStates } from '../../tasks/groups/group-sync-states.ts'
import { placeText, recordOf } from '../../tasks/groups/plan-group.ts'

export type ClampContext = Pick<
  OperationContext,
  'desired' | 'linkChanges' | 'destination' | 'admin' | 'clock' | 'logger' | 'runtime'
>

/** The longest time for which failing clamps delay a stop, for all groups together. */
const retryDeadlineMs = 5000

interface StoppedMirror extends Pick<MirrorRecord, 'linkId' | 'mirrorTopic' | 'topicId'> {
  /** Index = partition; -1 = unknown. */
  readonly endOffsets: readonly number[]
  /** By partition. */
  readonly logStartOffsets: ReadonlyMap<number, number | undefined>
  /** The recovery point to which the groups return. */
  readonly pointMs: number | undefined
}

/**
 * Writes each synced group once for all these mirrors of one link, and resolves to each mirror's warnings. A mirror
 * waits only for its own groups. A group that keeps failing does not block the stop, and the reconciler lowers it later.
 */
export async function clampGroupOffsets(
  context: ClampContext,
  mirrors: readonly StoppedMirror[],
): Promise<Promise<string[]>[]> {
  const { desired, clock, logger } = context
  const runtime = mirrors[0] && context.runtime(mirrors[0].linkId)
  if (!runtime?.configs.must('consumer.offset.sync.enable')) return mirrors.map(async () => [])
  const { linkId, configs, groupStates } = runtime
  const limits = new OffsetLimits(context, mirrors)
  const deadline = { clock, untilMs: clock.monotonicMs() + retryDeadlineMs }
  const targetOf: Rewrite['targetOf'] = async (own, here) => {
    if (!here && !limits.isFailover(own)) return undefined
    const [limit, start, { offset }] = [limits.inLog(own), limits.startOf(own), here ?? own]
    if (offset > limit.offset) return limit
    if (offset < start.offset) return start
    const { topic, partition, source } = own
    return here
      ? undefined
      : { topic, partition, offset, metadata: (offset === source?.offset && source.metadata) || '' }
  }
  /** Members have kept the sync from committing the group's first offset, so they would apply auto.offset.reset. */
  const isUncommitted = (group: string, own: WrittenOffset): boolean =>
    limits.isFailover(own) && own.previousOffset < 0 && groupStates.of(group, placeText(own))?.state === 'IN_USE'
  /** Resolves to the group and its error, if it fails. */
  const clamp = async (group: string, beyond: readonly WrittenOffset[]): Promise<string[]> => {
    const topics = topicsOf(beyond)
    try {
      const partitions = await retryUntil(deadline, () =>
        groupStates.turns.run(group, () =>
          rewriteOwnOffsets(context, { linkId, group, targetOf, states: groupStates }),
        ),
      )
      if (partitions > 0) logger.info('group offsets were lowered for a stopped mirror', { group, topics, partitions })
      return []
    } catch (error) {
      const reason = messageOf(error)
      logger.warn('group offsets could not be lowered for a stopped mirror', { group, topics, reason })
      await lowerLater(context, limits, { linkId, group, beyond })
      return [`${group} (${reason})`]
    }
  }
  const clamps = new Map(mirrors.map(({ mirrorTopic }): [string, Promise<string[]>[]] => [mirrorTopic, []]))
  for (const group of desired.groupsWrittenBy(linkId).filter(syncedGroups(configs))) {
    const beyond = desired.groupOffsets(linkId, group).filter(own => limits.excludes(own) || isUncommitted(group, own))
    if (beyond.length === 0) continue
    const clamped = clamp(group, beyond)
    for (const topic of topicsOf(beyond)) clamps.get(topic)?.push(clamped)
  }
  return mirrors.map(async ({ mirrorTopic }) => {
    const failed = (await Promise.all(clamps.get(mirrorTopic) ?? [])).flat().sort()
    if (failed.length === 0) return []
    return [
      `these groups may skip records, because their offsets could not be lowered: ${listed(failed)}. ` +
        'The nodes keep trying. Check their offsets before you start them',
    ]
  })
}

const topicsOf = (offsets: readonly WrittenOffset[]): string[] => [...new Set(offsets.map(({ topic }) => topic))]

/** Stores the limits for `returnOffsets`, which leaves a commit alone once a client has changed it. */
async function lowerLater(
  context: ClampContext,
  limits: OffsetLimits,
  { linkId, group, beyond }: Pick<Rewrite, 'linkId' | 'group'> & { readonly beyond: readonly WrittenOffset[] },
): Promise<void> {
  const records = [...Map.groupBy(beyond, ({ topic }) => topic)].flatMap(([topic, written]) => {
    const mirror = context.desired.mirror(linkId, topic)
    // A cut sets its groups itself, and a later rewind would repeat their output.
    if (!mirror || cutOfStop(context, mirror)) return []
    const offsets = written.flatMap(own => {
      const [limit, start] = [limits.inLog(own), limits.startOf(own)]
      return [...new Set([own.offset, own.previousOffset])].flatMap(committedOffset => {
        if (committedOffset > limit.offset) return { ...limit, committedOffset }
        return committedOffset >= 0 && committedOffset < start.offset ? { ...start, committedOffset } : []
      })
    })
    const { topicId, sourceTopicId } = mirror
    const isShare = written.some(({ source }) => source?.isShare)
    const of = { linkId, topic, group, isShare, topicId, sourceTopicId }
    return [keptOffsetsStateRecord({ ...of, isTruncated: true, offsets })]
  })
  await context.linkChanges.append(linkId, records)
}

/** The offsets that a group may keep in each partition. */
class OffsetLimits {
  readonly #context: ClampContext
  readonly #mirrors: ReadonlyMap<string, StoppedMirror>

  constructor(context: ClampContext, mirrors: readonly StoppedMirror[]) {
    this.#context = context
    this.#mirrors = new Map(mirrors.map(mirror => [mirror.mirrorTopic, mirror]))
  }

  /** The highest offset, which is infinite for a partition that is not stopping. */
  of(own: WrittenOffset): GroupOffset {
    const { topic, partition } = own
    const { endOffsets, pointMs } = this.#mirrors.get(topic) ?? {}
    const known = endOffsets?.[partition] ?? -1
    const end = known < 0 ? Number.POSITIVE_INFINITY : known
    const target = pointMs === undefined || known < 0 ? undefined : rewindTarget(own, pointMs)
    return target && target.offset < Math.min(end, own.source?.offset ?? 0)
      ? { topic, partition, offset: target.offset, metadata: target.metadata ?? '' }
      : { topic, partition, offset: end, metadata: '' }
  }

  excludes(own: WrittenOffset): boolean {
    return Math.max(own.offset, own.previousOffset) > this.of(own).offset || own.offset < this.startOf(own).offset
  }

  isFailover({ topic }: WrittenOffset): boolean {
    const mirror = this.#mirrors.get(topic)
    return mirror !== undefined && this.#context.desired.mirror(mirror.linkId, topic)?.stopping?.action === 'failover'
  }

  /** Below the log start offset, a consumer would apply auto.offset.reset, and could skip to the end. */
  startOf({ topic, partition }: WrittenOffset): GroupOffset {
    return { topic, partition, offset: this.#mirrors.get(topic)?.logStartOffsets.get(partition) ?? 0, metadata: '' }
  }

  inLog(own: WrittenOffset): GroupOffset {
    const [limit, start] = [this.of(own), this.startOf(own)]
    return limit.offset >= start.offset ? limit : start
  }
}

interface Rewrite {
  readonly group: string
  readonly linkId: Uuid
  /**
   * The new offset of a partition in which the group has the link's own, or in which a group with members has none.
   * Undefined leaves it.
   */
  readonly targetOf: (own: WrittenOffset, here: GroupOffset | undefined) => Promise<GroupOffset | undefined>
  /** The group resumes with the same record, so the stop waits only this long to read it, and its rows keep their state. */
  readonly optionalMs?: number
  readonly states: GroupSyncStates
}

/** An offset without a source commit has no known kind. A group has one kind, so the other finds no offsets. */
export async function rewriteOwnOffsets(context: ClampContext, rewrite: Rewrite): Promise<number> {
  let count = 0
  const written = context.desired.groupOffsets(rewrite.linkId, rewrite.group)
  for (const kind of new Set(written.flatMap(({ source }) => (source ? kindOf(source) : groupKinds))))
    if (kind.missingHere(context.destination) === undefined) count += await rewriteOfKind(context, { ...rewrite, kind })
  return count
}

/**
 * Resolves to the number of changed offsets. As in every sync, they are recorded before they are committed, so that the
 * link recognizes them as its own after a crash.
 */
async function rewriteOfKind(
  { desired, destination, admin, linkChanges, clock }: ClampContext,
  { linkId, group, targetOf, optionalMs, states, kind }: Rewrite & { readonly kind: GroupKind },
): Promise<number> {
  const written = desired.groupOffsets(linkId, group)
  const read = kind.here(destination, group)
  const found = await (optionalMs === undefined ? read : within(read, clock, optionalMs))
  if (found.kind !== 'offsets') throw new Error(found.message)
  // An optional change is not worth a rebalance.
  const removesMembers = kind === consumerGroupKind && optionalMs === undefined
  if (removesMembers ? hasLastingMembers(found) : found.hasMembers) return 0
  const unknown = new Set(found.unknown?.map(placeText))
  const present = new Map(found.offsets.map(here => [placeText(here), here]))
  const targets = await mapAll(written, async (own): Promise<GroupOffset[]> => {
    const here = present.get(placeText(own))
    const highest = { ...own, offset: Math.max(own.offset, own.previousOffset), metadata: '' }
    if (unknown.has(placeText(own)) && (await targetOf(own, highest)))
      throw new Error('its share coordinator reports no start offset')
    const isOwn = here
      ? here.offset === own.offset || here.offset === own.previousOffset
      : found.hasMembers && own.source
    if (!isOwn) return []
    const target = await targetOf(own, here)
    return target ? [target] : []
  })
  const writes = targets.flat()
  if (writes.length === 0) return 0
  // The sync of these partitions has ended. Their rows would otherwise still report the source's commit.
  const report = (write: GroupOffset, outcome: Partial<GroupOffsetStatus>): void => {
    const row = states.of(group, placeText(write))
    const clamped = { clamped: true, state: 'CLAMPED', reason: 'the mirror is stopping' } as const
    if (row) states.set({ ...row, ...(optionalMs === undefined && clamped), ...outcome })
  }
  for (const write of writes) report(write, { syncedOffset: undefined })
  const next = recordOf(writes, { here: found.offsets, written })
  await linkChanges.append(linkId, [groupOffsetsStateRecord({ linkId, group, written: next })])
  const outcome = await (removesMembers
    ? commitOverMembers({ destination, admin }, group, writes)
    : kind.write(admin(), group, writes))
  if (outcome.kind !== 'committed') throw new Error(`the commit was refused: ${outcome.kind}`)
  for (const write of writes) report(write, { syncedOffset: write.offset })
  return writes.length
}
