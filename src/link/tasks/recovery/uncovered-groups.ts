/** Names the groups that are ahead of the recovery point, for a stop that does not rewind them. */
import { listed } from '../../../core/listed.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { REWIND_KEY } from '../../config/recovery-configs.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { commitAt } from '../../state/earlier-commits.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { pointText, type RecoveryPoint, recoveryPointOf } from './round-list.ts'
import { unmirroredIdsOf } from './unmirrored-topics.ts'

export const NAMED_OFFSETS_MAX = 100

interface UncoveredQuery {
  readonly topics: ReadonlySet<string>
  /** The mirror topics whose recovery point counts. Default: `topics`. */
  readonly outputs?: ReadonlySet<string>
  /** A failover's recovery point. Default: the stored one of `outputs` and of the selected topics without a mirror. */
  readonly point?: RecoveryPoint | undefined
  readonly isSkipped?: ((group: string, topic: string, partition: number) => boolean) | undefined
}

interface LeftOffset {
  readonly group: string
  readonly own: WrittenOffset
}

/** A warning for each of these mirror topics that has such groups. */
export function uncoveredGroupWarnings(
  state: DesiredState,
  { linkId, configs }: LinkRecord,
  { topics, outputs = topics, point: ofFailover, isSkipped }: UncoveredQuery,
): Map<string, string> {
  if (new LinkConfigs(configs).must(REWIND_KEY) === 0) return new Map()
  const mirrors = state.mirrorsOf(linkId).filter(({ mirrorTopic }) => outputs.has(mirrorTopic))
  const rounds = state.recovery(linkId)?.rounds ?? []
  const unmirrored = unmirroredIdsOf(rounds).map(topicId => ({ topicId, mirrorTopic: '' }))
  const point = ofFailover ?? recoveryPointOf(rounds, [...mirrors, ...unmirrored])
  const { timeMs: storedMs = point.timeMs } = recoveryPointOf(rounds, mirrors)
  // Each point can leave out a topic that the other counts, so only the older one repeats all missing output.
  const timeMs = storedMs === undefined ? undefined : Math.min(storedMs, point.timeMs ?? storedMs)
  const hasNoPoint = point.timeMs === undefined && point.heldBackBy.length > 0
  const left = state
    .groupsWrittenBy(linkId)
    .flatMap(group => state.groupOffsets(linkId, group).map(own => ({ group, own })))
    .filter(({ group, own }) => topics.has(own.topic) && !isSkipped?.(group, own.topic, own.partition))
  const warnings = new Map<string, string>()
  for (const [topic, offsets] of Map.groupBy(left, ({ own }) => own.topic)) {
    const warning = hasNoPoint
      ? noPointWarning(topic, offsets)
      : timeMs !== undefined && resetWarning(topic, offsets, timeMs)
    if (warning) warnings.set(topic, warning)
  }
  return warnings
}

function noPointWarning(topic: string, offsets: readonly LeftOffset[]): string {
  const groups = [...new Set(offsets.map(({ group }) => JSON.stringify(group)))]
  return (
    `These groups of '${topic}' are not rewound, and there is no recovery point: ` +
    `${listed(groups, NAMED_OFFSETS_MAX)}. Their output may be incomplete.`
  )
}

function resetWarning(topic: string, offsets: readonly LeftOffset[], timeMs: number): string | undefined {
  const resets = offsets.flatMap(({ group, own }) => {
    const offset = commitAt(own, timeMs)?.offset ?? own.offset
    return offset < own.offset ? `${JSON.stringify(group)} to ${offset} in partition ${own.partition}` : []
  })
  if (resets.length === 0) return undefined
  return (
    `Some groups of '${topic}' are not rewound, although they are ahead of the recovery point of ` +
    `${pointText(timeMs)}. Their output may be incomplete. To repeat it, reset them with kafka-consumer-groups: ` +
    `${listed(resets, NAMED_OFFSETS_MAX)}.`
  )
}
