/** Words what a failover's recovery point means for the groups of one topic, the possible losses first. Pure. */

import { durationText } from '../../../core/duration-text.ts'
import { listed } from '../../../core/listed.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { REWIND_KEY } from '../../config/recovery-configs.ts'
import { commitAt, isBeforeFirstCommit, isBounded, rewindTarget } from '../../state/earlier-commits.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { lastSkipMs } from '../../tasks/recovery/recovery-points.ts'
import { pointText } from '../../tasks/recovery/round-list.ts'
import { NAMED_OFFSETS_MAX } from '../../tasks/recovery/uncovered-groups.ts'
import type { RecoveryPlan, SyncedOffset } from './plan-recovery.ts'

export interface RecoveredTopic {
  readonly record: MirrorRecord
  readonly all: readonly SyncedOffset[]
  /** The offsets that the link sets. `resumesAt` is undefined for one that stays at its latest commit. */
  readonly offsets: readonly (SyncedOffset & { readonly resumesAt: number | undefined })[]
  /** The offsets that the link leaves alone, because a client of this cluster has the group or has committed. */
  readonly foreign: readonly (SyncedOffset & { readonly hereOffset: number })[]
  /** The offsets of groups that could not be read on this cluster, so they may be foreign too. */
  readonly unread: readonly SyncedOffset[]
  /** True if the mirror keeps records that the source has deleted, and its restored retention deletes some. */
  readonly mayExpire: boolean
}

const riskOf = (offsets: readonly SyncedOffset[]): string =>
  `Output for records that the groups (${groupsOf(offsets)}) have committed may be missing, and is not produced again.`

const stateWarning = (group: string): string =>
  `The state of the Kafka Streams application ${JSON.stringify(group)} does not return to its group's offsets. It can ` +
  'count records twice. If it drops records that it has seen, their output may be missing. To rebuild its state, ' +
  'reset it with kafka-streams-application-reset.'

export function recoveryWarner(plan: RecoveryPlan): (topic: RecoveredTopic) => Warning[] {
  const { choice, heldBackBy, newer, changelogs, stoppedBefore, givenUp, rewindMaxMs } = plan
  const pointMs = choice?.pointMs ?? 0
  const cause =
    heldBackBy.length > 0
      ? `These mirrors lack records that were written before the latest commits: ${listed(heldBackBy)}.`
      : "The source's end offsets were not read after the latest commits."
  const ofNewer = newer.length > 0 && `These mirrors are newer than the recovery point: ${listed(newer)}.`
  // Kafka Streams names its group and its internal topics after its application.id.
  const stateWarnings = ({ all }: RecoveredTopic): string[] =>
    [...new Set(all.map(({ group }) => group))]
      .filter(group => changelogs.some(name => name.startsWith(`${group.slice(plan.groupPrefix.length)}-`)))
      .map(stateWarning)
  return topic => {
    if (topic.all.length === 0) return []
    // The link does not know the latest commit of a group that it leaves alone.
    const foreign = new Set(topic.foreign.map(({ group }) => group))
    const since = (timeMs: number): SyncedOffset[] =>
      topic.all.filter(({ group, latest }) => latest.sinceMs >= timeMs || foreign.has(group))
    const exposed = since(givenUp?.sinceMs ?? 0)
    const unprotected = choice?.rewinds ? [] : since(pointMs)
    const uncovered = { ...topic, offsets: topic.offsets.filter(({ latest }) => latest.sinceMs >= pointMs) }
    const isRewound = choice?.rewinds && uncovered.offsets.length > 0
    const ofUnplaced = choice?.rewinds && unplacedWarning(since(pointMs), pointMs)
    const gaps = [ofUnplaced, ...(isRewound ? gapsOf(uncovered, pointMs) : []), ofNewer].filter(Boolean)
    const unrewound = coded(
      'GROUPS_NOT_REWOUND',
      unprotected.length > 0 && latestWarning(plan, cause, riskOf(unprotected)),
      givenUp &&
        exposed.length > 0 &&
        `The recovery point leaves out these topics, which are more than ${durationText(rewindMaxMs)} behind (${REWIND_KEY}): ${listed(givenUp.topics)}. ${riskOf(exposed)}`,
      gaps.length > 0 && `${gaps.join(' ')} ${riskOf(topic.all)}`,
      choice?.rewinds &&
        topic.unread.length > 0 &&
        `These groups could not be read on this cluster: ${groupsOf(topic.unread)}. If a client has joined one of them ` +
          'or committed here, that group is not rewound, and its output may be missing.',
      choice?.rewinds && boundedWarning(topic, pointMs),
      stoppedBefore &&
        since(stoppedBefore.pointMs).length > 0 &&
        `An earlier failover left out records of these topics: ${listed(stoppedBefore.topics)}. ` +
          'Groups produce such output again only if the request names those topics too.',
    )
    return [
      ...coded('GROUPS_NEED_RESET', choice?.rewinds && foreignWarning(topic, pointMs)),
      ...unrewound,
      ...coded('UNREPLICATED_UNKNOWN', choice && plan.omitsUnreplicated && UNREPLICATED),
      ...coded('STATE_NOT_REWOUND', ...stateWarnings(topic)),
      ...(isRewound ? rewindWarnings(uncovered, { pointMs, cause }) : []),
    ]
  }
}

const UNREPLICATED =
  'The source does not report unreplicated records, so output that was acknowledged with acks=1 may be missing.'

function boundedWarning({ all }: RecoveredTopic, pointMs: number): string | undefined {
  const groups = groupsOf(all.filter(({ own }) => isBounded(rewindTarget(own, pointMs))))
  if (groups === '') return undefined
  return (
    `These groups had no commit at the recovery point, and skip the records that were older than ${REWIND_KEY}: ` +
    `${groups}. If one of them began with those records, their output may be missing. Reset it before you start it.`
  )
}

function foreignWarning({ record, foreign }: RecoveredTopic, pointMs: number): string | undefined {
  const resets = foreign.flatMap(({ group, own, latest, hereOffset }) => {
    const offset = rewindTarget(own, pointMs)?.offset ?? latest.offset
    return offset < hereOffset ? `${JSON.stringify(group)} to ${offset} in partition ${own.partition}` : []
  })
  if (resets.length === 0) return undefined
  return (
    `Some groups of '${record.mirrorTopic}' are not rewound, because a client has joined them or committed on this ` +
    'cluster. Their output may be missing. To repeat it, stop their members, and reset them with ' +
    `kafka-consumer-groups: ${listed(resets, NAMED_OFFSETS_MAX)}.`
  )
}

function unplacedWarning(offsets: readonly SyncedOffset[], pointMs: number): string | false {
  const groups = groupsOf(offsets.filter(({ own }) => !commitAt(own, pointMs)))
  return groups !== '' && `The link does not know where these groups were at the recovery point: ${groups}.`
}

/** The other reasons for which a rewind does not restore all output. */
function gapsOf({ record, offsets }: RecoveredTopic, pointMs: number): (string | false)[] {
  const held = groupsOf(
    offsets.filter(({ own, latest, resumesAt }) => {
      const target = rewindTarget(own, pointMs)
      return target && !isBeforeFirstCommit(target) && target.offset < Math.min(latest.offset, resumesAt ?? 0)
    }),
  )
  return [
    held !== '' && `These groups cannot return to the recovery point, as its records may have been deleted: ${held}.`,
    (lastSkipMs(record) ?? 0) >= pointMs && `The source has deleted records of ${record.mirrorTopic} since then.`,
  ]
}

function rewindWarnings(
  { record, offsets, mayExpire }: RecoveredTopic,
  { pointMs, cause }: { readonly pointMs: number; readonly cause: string },
): Warning[] {
  const rewound = offsets.filter(({ latest, resumesAt = latest.offset }) => resumesAt < latest.offset)
  if (rewound.length === 0) return []
  const fromStart = groupsOf(rewound.filter(({ own }) => isBeforeFirstCommit(rewindTarget(own, pointMs))))
  return [
    ...coded(
      'RETENTION_DELETES',
      mayExpire &&
        `The restored retention of '${record.mirrorTopic}' can delete the records that its groups are to repeat. ` +
          'Keep them with --keep-retention (keep_retention), or raise the retention at once.',
    ),
    ...coded(
      'GROUPS_REWOUND',
      `Groups resume from the recovery point of ${pointText(pointMs)}, and repeat later records. ${cause}`,
      fromStart !== '' &&
        `These groups had no commit then, and resume at the log start offset: ${fromStart}. ` +
          'If one of them began at the latest offset, reset it before you start it.',
    ),
  ]
}

function latestWarning({ request, choice, rewindMs, rewindMaxMs }: RecoveryPlan, cause: string, risk: string): string {
  if (!choice) return `Groups keep their latest offsets, because there is no recovery point. ${cause} ${risk}`
  if (request.useLatestOffsets) return `Groups keep their latest offsets, as requested. ${cause} ${risk}`
  const remedy = request.previews
    ? ' To rewind the groups, fail over with --use-recovery-point (use_recovery_point).'
    : ''
  return (
    `Groups keep their latest offsets, which are ${durationText(rewindMs)} newer than the recovery point. ` +
    `The limit is ${durationText(rewindMaxMs)} (${REWIND_KEY}). ${cause} ${risk}${remedy}`
  )
}

const groupsOf = (offsets: readonly SyncedOffset[]): string =>
  listed([...new Set(offsets.map(({ group }) => group))].sort(), NAMED_OFFSETS_MAX)
