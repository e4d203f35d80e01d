/**
 * Keeps synced offsets at this cluster without the source. The sync does not run during a pause or an outage, and Kafka
 * expires the offsets of an empty group. This task renews them, restores deleted ones, and advances a clamped offset
 * once the mirror has the records. It works from the last commits that were read, which survive a restart.
 */

import { abortable } from '../../../core/async/abort.ts'
import type { TaskError } from '../../api/statuses.ts'
import { isSelectedFor } from '../../config/name-filters.ts'
import type { StoredCommit } from '../../state/records/group-offsets-record.ts'
import { hasSourceOffsets } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { inWaves } from '../group-waves.ts'
import { taskErrorOf } from '../sync-task.ts'
import { kindOf } from './group-kinds.ts'
import type { GroupOffsetsParts } from './group-offsets-sync.ts'
import type { GroupOffsetStatus } from './group-sync-states.ts'
import { type LogStates, logsOf } from './groups-to-sync.ts'
import { clampedOffset, placeText, replicatedEnd, type WantedOffset } from './plan-group.ts'
import { localMirrors, type SyncedTopics } from './synced-topics.ts'
import { needsRenewal, writeGroup } from './write-group.ts'

/** A quarter of the shortest `offsets.retention.minutes`. */
export const upkeepPeriodMs = 15_000
/** Above the default `consumer.offset.sync.ms`, so that this task does not repeat the work of a healthy sync. */
const JUST_SYNCED_MS = 45_000

interface UpkeepParts extends GroupOffsetsParts {
  readonly stateMaxAgeMs: number
}

/** One round over the groups of one kind. Unless `checksAll` is set, it skips offsets that were just synced. */
export async function keepGroupOffsets(
  parts: UpkeepParts,
  mirrors: readonly MirrorRecord[],
  { checksAll }: { readonly checksAll: boolean },
): Promise<readonly TaskError[]> {
  const { states, kind, destination, desired, linkId, clock, signal } = parts
  states.keepOnly(row => isListed(parts, row))
  loadStoredCommits(parts)
  if (kind.missingHere(destination) !== undefined) return []
  const names = new Set(mirrors.map(({ mirrorTopic }) => mirrorTopic))
  const topics: SyncedTopics = {
    ...localMirrors(parts, mirrors),
    // A failed partition takes no new commits, but keeps those from before the failure.
    isSynced: topic => names.has(topic) && hasSourceOffsets(desired.mirror(linkId, topic)),
  }
  const isDue = (row: GroupOffsetStatus) =>
    checksAll ||
    row.state !== 'SYNCED' ||
    row.readProblem !== undefined ||
    clock.nowMs() - row.commit.timeMs >= JUST_SYNCED_MS ||
    needsRenewal(parts, row)
  const rows = states
    .all()
    .filter(row => row.topicType === 'LOCAL_MIRROR' && kindOf(row.commit) === kind)
    .filter(row => topics.isSynced(row.topic, row.partition) && isDue(row))
  if (rows.length === 0) return []
  const byTopic = Map.groupBy(rows, row => row.topic)
  const { logs } = await abortable(
    logsOf(destination, topics, ({ topic, topicId }) =>
      byTopic.get(topic)?.filter(({ partition }) => !destination.fence?.isTakenAway(topicId, partition)),
    ),
    signal,
  )
  const errors: TaskError[] = []
  await inWaves([...Map.groupBy(rows, row => row.group)], async ([group, ofGroup]) => {
    try {
      const wanted = await wantedOffsets(parts, group, { rows: ofGroup, logs })
      const sourceGroup = group.slice(parts.groupPrefix.length)
      await writeGroup(parts, { group, sourceGroup, wanted, waiting: [] }, topics)
    } catch (error) {
      signal.throwIfAborted()
      errors.push(taskErrorOf(error, { group }))
    }
  })
  return errors
}

/** Reads the group outside its turn, so that an unavailable group coordinator does not delay a failover. */
async function wantedOffsets(
  { kind, destination, states, signal }: UpkeepParts,
  group: string,
  { rows, logs }: { readonly rows: readonly GroupOffsetStatus[]; readonly logs: LogStates },
): Promise<WantedOffset[]> {
  const found = await abortable(kind.here(destination, group), signal)
  if (found.kind !== 'offsets') throw new Error(found.message)
  const present = new Map(found.offsets.map(offset => [placeText(offset), offset]))
  return rows.flatMap(row => {
    const { topic, partition, commit } = row
    const log = logs.get(topic)?.get(partition)
    const here = present.get(placeText(row))
    if (!log || states.of(group, placeText(row))?.commit !== commit) return []
    // The high watermark can be low for a while after a restart. A stop clamps what is really beyond the log.
    if (here && here.offset > replicatedEnd(log)) return []
    const metadata = commit.metadata ?? (here?.offset === commit.offset ? here.metadata : '')
    return [{ ...clampedOffset({ topic, partition, offset: commit.offset, metadata }, log), commit }]
  })
}

/** A row of a running mirror stays for any length of time. Other rows stay for `group.sync.state.max.age.ms`. */
function isListed({ desired, linkId, filters, clock, stateMaxAgeMs }: UpkeepParts, row: GroupOffsetStatus): boolean {
  if (!isSelectedFor(filters, row.sourceGroup, row.topicType)) return false
  const mirror = desired.mirror(linkId, row.topic)
  if (row.topicType === 'REMOTE_MIRROR') return clock.nowMs() - row.commit.timeMs <= stateMaxAgeMs
  if (mirror?.state === 'STOPPED') return clock.nowMs() - mirror.stateTimeMs <= stateMaxAgeMs
  return mirror !== undefined && refersTo(row.commit, mirror)
}

/** A commit refers to other records if it was read before the topic was recreated, or before it was last writable. */
function refersTo({ timeMs }: StoredCommit, { createdTimeMs, milestones }: MirrorRecord): boolean {
  return timeMs >= createdTimeMs && timeMs > milestones.ownLogMs
}

/** Adds a row for each commit that an earlier link coordinator stored. */
function loadStoredCommits(parts: UpkeepParts): void {
  const { desired, linkId, states, groupPrefix } = parts
  for (const group of desired.groupsWrittenBy(linkId))
    for (const { topic, partition, offset, source } of desired.groupOffsets(linkId, group)) {
      if (!source || states.of(group, placeText({ topic, partition }))) continue
      const reason = 'the source has not been read since this node became the link coordinator'
      const row: GroupOffsetStatus = {
        group,
        sourceGroup: group.slice(groupPrefix.length),
        topicType: 'LOCAL_MIRROR',
        topic,
        partition,
        commit: { ...source, sequence: 0 },
        readProblem: reason,
        confirmedTimeMs: undefined,
        syncedOffset: undefined,
        syncedTimeMs: undefined,
        clamped: offset !== source.offset,
        state: 'STALE',
        reason,
      }
      if (group.startsWith(groupPrefix) && hasSourceOffsets(desired.mirror(linkId, topic)) && isListed(parts, row))
        states.set(row)
    }
}
