/**
 * The markers with which a handover ends a partition. A group that has read every record would keep a lag until the
 * next one, so it moves past them.
 */

import { within } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { LAST_OFFSET_READERS } from '../../../core/vocabulary/control-batch-readers.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { scanBatches } from '../../../kafka/protocol/batches/batch-scan.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { FinalLog, GroupOffset, ReadableLog } from '../../ports/index.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import { placeText } from '../../tasks/groups/plan-group.ts'
import { type ClampContext, rewriteOwnOffsets } from './clamp-group-offsets.ts'

const READ_BYTES = 1 << 16

/** A lag is no loss, so a log or a group coordinator that is unavailable delays the stop by no more than this. */
const READ_MS = 2000

interface StoppedMirror extends Required<MirrorId> {
  /** After the markers. Index = partition; -1 = unknown. */
  readonly endOffsets: readonly number[]
}

/** The offsets after the last mirrored one. */
interface MarkedRange {
  readonly from: number
  readonly to: number
  /** Reads the log once. */
  hasOnlyMarkers(): Promise<boolean>
}

/**
 * Moves the offsets that the link has written, for all these mirrors of one link. It runs after the clamp and before the
 * release, so no record can follow the markers yet. Resolves to each mirror's warnings.
 */
export async function passEndMarkers(
  context: ClampContext,
  mirrors: readonly StoppedMirror[],
): Promise<Promise<Warning[]>[]> {
  const { desired } = context
  const runtime = mirrors[0] && context.runtime(mirrors[0].linkId)
  const ranges = new Map(mirrors.flatMap(mirror => markedRanges(context, mirror)))
  if (!runtime?.configs.must('consumer.offset.sync.enable') || ranges.size === 0) return mirrors.map(async () => [])
  const { linkId, configs, groupStates: states } = runtime
  const rangeAt = (place: Omit<GroupOffset, 'metadata'>): MarkedRange | undefined => {
    const range = ranges.get(placeText(place))
    return range && place.offset >= range.from && place.offset < range.to ? range : undefined
  }
  const targetOf = async (_own: unknown, here: GroupOffset | undefined): Promise<GroupOffset | undefined> => {
    const range = here && rangeAt(here)
    return here && range && (await range.hasOnlyMarkers()) ? { ...here, offset: range.to } : undefined
  }
  // An excluded group may have moved here and not started yet. But a peer copies its offsets back to the source topic,
  // which can have records where this one has markers.
  const isMoved = configs.must('link.mode') === 'BIDIRECTIONAL' ? syncedGroups(configs) : () => true
  const failures = new Map(mirrors.map(({ mirrorTopic }): [string, Promise<string[]>[]] => [mirrorTopic, []]))
  for (const group of desired.groupsWrittenBy(linkId).filter(isMoved)) {
    // After a crash between the record and the commit, the group still has the previous offset.
    const atMarkers = desired
      .groupOffsets(linkId, group)
      .filter(own => rangeAt(own) ?? rangeAt({ ...own, offset: own.previousOffset }))
    if (atMarkers.length === 0) continue
    const failure = states.turns
      .run(group, () => rewriteOwnOffsets(context, { linkId, group, states, targetOf, optionalMs: READ_MS }))
      .then(
        () => [],
        error => [`${group} (${messageOf(error)})`],
      )
    for (const topic of new Set(atMarkers.map(own => own.topic))) failures.get(topic)?.push(failure)
  }
  return mirrors.map(async ({ mirrorTopic }) => {
    const failed = (await Promise.all(failures.get(mirrorTopic) ?? [])).flat().sort()
    const text = `these groups could not be moved past the last markers, and have a lag until they read them: ${listed(failed)}`
    return coded('ENDS_WITH_MARKER', failed.length > 0 && text)
  })
}

function markedRanges({ desired, destination, clock }: ClampContext, mirror: StoppedMirror): [string, MarkedRange][] {
  const { linkId, mirrorTopic: topic, topicId, endOffsets } = mirror
  return (desired.mirror(linkId, topic)?.stopPoints ?? []).flatMap(
    ({ partition, stopOffset: from }): [string, MarkedRange][] => {
      const to = endOffsets[partition] ?? -1
      if (to <= from) return []
      let verdict: Promise<boolean> | undefined
      const read = async () => hasOnlyMarkers(await destination.openLog(topicId, partition), { from, to })
      const once = (): Promise<boolean> => {
        verdict ??= within(read(), clock, READ_MS)
        return verdict
      }
      return [[placeText({ topic, partition }), { from, to, hasOnlyMarkers: once }]]
    },
  )
}

/** False if the range has a record, such as one of another writer. Rejects if a part of it cannot be read. */
async function hasOnlyMarkers(log: ReadableLog, range: { from: number; to: number }): Promise<boolean> {
  const read = (offset: number): Promise<Buffer> => log.readBatches({ offset, maxBytes: READ_BYTES })
  const emptyRead = (offset: number): Error => new Error(`offset ${offset} cannot be read`)
  for await (const { header } of scanBatches({ ...range, read, emptyRead }))
    if (!isControl(header) && header.recordCount > 0) return false
  return true
}

export const endMarkerWarnings = (partitions: readonly number[]): Warning[] =>
  coded(
    'ENDS_WITH_MARKER',
    partitions.length > 0 &&
      `The handover ends partition ${listed(partitions)} with a marker. Synced groups that have read every record move ` +
        `past it, but ${LAST_OFFSET_READERS}`,
  )

export const plannedMarkerWarnings = (logs: readonly FinalLog[]): Warning[] =>
  endMarkerWarnings(logs.flatMap(({ partition, markers }) => (markers > 0 ? partition : [])))
