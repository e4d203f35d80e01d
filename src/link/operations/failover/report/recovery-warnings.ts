/** Words what a failover's recovery point means for the groups of one topic, the possible losses first. Pure. */

import { durationText } from '../../../../core/duration-text.ts'
import { listed } from '../../../../core/listed.ts'
import { coded, type Warning } from '../../../../core/vocabulary/warnings.ts'
import { REWIND_KEY } from '../../../config/recovery-configs.ts'
import type {
  FailoverGroup,
  FailoverRecoveryRecord,
  GroupFact,
  PlannedSet,
} from '../../../state/records/failover-record.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import { pointText } from '../../../tasks/recovery/round-list.ts'
import { NAMED_OFFSETS_MAX } from '../../../tasks/recovery/uncovered-groups.ts'

export interface RecoveredTopic {
  readonly record: MirrorRecord
  readonly recovery: FailoverRecoveryRecord
  /** Sorted by name, and without the groups that a consistent cut sets. */
  readonly groups: readonly FailoverGroup[]
  readonly isPreview: boolean
}

const UNREPLICATED =
  'The source does not report unreplicated records, so output that was acknowledged with acks=1 may be missing.'

const riskOf = (groups: string): string =>
  `Output for records that the groups (${groups}) have committed may be missing, and is not produced again.`

const stateWarning = (group: string): string =>
  `The state of the Kafka Streams application ${JSON.stringify(group)} does not return to its group's offsets. It can ` +
  'count records twice. If it drops records that it has seen, their output may be missing. To rebuild its state, ' +
  'reset it with kafka-streams-application-reset.'

/** The sentence about the groups with this fact, or false if there are none. */
function about({ groups }: RecoveredTopic, fact: GroupFact, sentence: (names: string) => string): string | false {
  const names = groups.flatMap(({ group, facts }) => (facts.includes(fact) ? group : []))
  return names.length > 0 && sentence(listed(names, NAMED_OFFSETS_MAX))
}

const hasGroup = ({ groups }: RecoveredTopic, fact: GroupFact): boolean =>
  groups.some(({ facts }) => facts.includes(fact))

export function recoveryWarnings(topic: RecoveredTopic): Warning[] {
  if (!hasGroup(topic, 'synced')) return []
  const { choice, omitsUnreplicated } = topic.recovery
  const stateful = topic.groups.filter(({ facts }) => facts.includes('synced') && facts.includes('stateful'))
  return [
    ...coded('GROUPS_NEED_RESET', choice?.rewinds && resetWarning(topic)),
    ...unprotectedWarnings(topic),
    ...coded('UNREPLICATED_UNKNOWN', choice && omitsUnreplicated && UNREPLICATED),
    ...coded('STATE_NOT_REWOUND', ...stateful.map(({ group }) => stateWarning(group))),
    ...(choice?.rewinds && hasGroup(topic, 'rewound') ? rewindWarnings(topic, choice.pointMs) : []),
  ]
}

function unprotectedWarnings(topic: RecoveredTopic): Warning[] {
  const { choice, givenUp, stoppedBefore, newer, rewindMaxMs } = topic.recovery
  const gaps = [
    ...(choice?.rewinds ? gapsOf(topic, choice.pointMs) : []),
    newer !== '' && `These mirrors are newer than the recovery point: ${newer}.`,
  ].filter(Boolean)
  const ofGivenUp = (groups: string): string =>
    `The recovery point leaves out these topics, which are more than ${durationText(rewindMaxMs)} behind (${REWIND_KEY}): ${givenUp?.names}. ${riskOf(groups)}`
  return coded(
    'GROUPS_NOT_REWOUND',
    !choice?.rewinds && about(topic, 'afterPoint', groups => latestWarning(topic, riskOf(groups))),
    about(topic, 'afterGivenUp', ofGivenUp),
    gaps.length > 0 && about(topic, 'synced', groups => `${gaps.join(' ')} ${riskOf(groups)}`),
    choice?.rewinds && about(topic, 'unread', unreadWarning),
    choice?.rewinds && about(topic, 'bounded', boundedWarning),
    hasGroup(topic, 'afterEarlierStop') &&
      `An earlier failover left out records of these topics: ${stoppedBefore?.names}. ` +
        'Groups produce such output again only if the request names those topics too.',
  )
}

const unreadWarning = (groups: string): string =>
  `These groups could not be read on this cluster: ${groups}. If a client has joined one of them ` +
  'or committed here, that group is not rewound, and its output may be missing.'

const boundedWarning = (groups: string): string =>
  `These groups had no commit at the recovery point, and skip the records that were older than ${REWIND_KEY}: ` +
  `${groups}. If one of them began with those records, their output may be missing. Reset it before you start it.`

function resetWarning({ record, groups }: RecoveredTopic): string | undefined {
  const resets = groups.flatMap(({ group, resets }) =>
    resets.map(({ partition, offset }) => `${JSON.stringify(group)} to ${offset} in partition ${partition}`),
  )
  if (resets.length === 0) return undefined
  const total = groups.reduce((sum, { resetCount }) => sum + resetCount, 0)
  const cause = groups.some(({ facts }) => facts.includes('stuck'))
    ? 'the link could not set their offsets'
    : 'a client has joined them or committed on this cluster'
  return (
    `Some groups of '${record.mirrorTopic}' are not rewound, because ${cause}. ` +
    'Their output may be missing. To repeat it, stop their members, and reset them with ' +
    `kafka-consumer-groups: ${listed(resets, NAMED_OFFSETS_MAX, total)}.`
  )
}

/** The reasons for which a rewind does not restore all output. */
const gapsOf = (topic: RecoveredTopic, pointMs: number): (string | false)[] => [
  about(
    topic,
    'unplaced',
    groups => `The link does not know where these groups were at the recovery point: ${groups}.`,
  ),
  about(
    topic,
    'cannotReturn',
    groups => `These groups cannot return to the recovery point, as its records may have been deleted: ${groups}.`,
  ),
  hasGroup(topic, 'uncovered') &&
    topic.record.milestones.skippedMs >= pointMs &&
    `The source has deleted records of ${topic.record.mirrorTopic} since then.`,
]

const causeOf = ({ heldBackBy, heldBackCount }: FailoverRecoveryRecord): string =>
  heldBackCount > 0
    ? `These mirrors lack records that were written before the latest commits: ${listed(heldBackBy, heldBackBy.length, heldBackCount)}.`
    : "The source's end offsets were not read after the latest commits."

function rewindWarnings(topic: RecoveredTopic, pointMs: number): Warning[] {
  const { recovery } = topic
  const ofStart = (groups: string): string =>
    `These groups had no commit then, and resume at the log start offset: ${groups}. ` +
    'If one of them began at the latest offset, reset it before you start it.'
  return coded(
    'GROUPS_REWOUND',
    `Groups resume from the recovery point of ${pointText(pointMs)}, and repeat later records. ${causeOf(recovery)}`,
    about(topic, 'fromStart', ofStart),
  )
}

function latestWarning({ recovery, isPreview }: RecoveredTopic, risk: string): string {
  const { choice, usesLatestOffsets, rewindMs, rewindMaxMs } = recovery
  const cause = causeOf(recovery)
  if (!choice) return `Groups keep their latest offsets, because there is no recovery point. ${cause} ${risk}`
  if (usesLatestOffsets) return `Groups keep their latest offsets, as requested. ${cause} ${risk}`
  const remedy = isPreview ? ' To rewind the groups, fail over with --use-recovery-point (use_recovery_point).' : ''
  return (
    `Groups keep their latest offsets, which are ${durationText(rewindMs)} newer than the recovery point. ` +
    `The limit is ${durationText(rewindMaxMs)} (${REWIND_KEY}). ${cause} ${risk}${remedy}`
  )
}

/** The bounds of the recovery point also apply to the groups that a cut sets. */
export function outsideWarnings({ unprotected, unread }: PlannedSet, groups: readonly FailoverGroup[]): Warning[] {
  const names = listed(
    groups.flatMap(({ group, facts }) => (facts.includes('inSet') ? group : [])),
    NAMED_OFFSETS_MAX,
  )
  if (names === '') return []
  return coded(
    'GROUPS_NOT_REWOUND',
    unprotected.length > 0 &&
      `These topics outside the consistency set may lack records from before its cut: ${listed(unprotected)}. ` +
        `If the groups (${names}) write them with a second producer, their output may be missing.`,
    unread !== '' &&
      `The link has not compared these mirrors with the cut: ${unread}. If the groups (${names}) write them, their output may be missing.`,
  )
}
