/** Names the groups that are ahead of the stored recovery point, for a stop that does not rewind them. */
import { listed } from '../../../core/listed.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { REWIND_KEY } from '../../config/recovery-configs.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { commitAt } from '../../state/earlier-commits.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { pointText, recoveryPointOf } from './round-list.ts'

export const NAMED_OFFSETS_MAX = 100

interface UncoveredQuery {
  readonly topics: ReadonlySet<string>
  /** The mirror topics whose recovery point counts. Default: `topics`. */
  readonly outputs?: ReadonlySet<string>
  readonly isSkipped?: ((group: string, topic: string, partition: number) => boolean) | undefined
}

/** A warning for each of these mirror topics that has such groups. */
export function uncoveredGroupWarnings(
  state: DesiredState,
  { linkId, configs }: LinkRecord,
  { topics, outputs = topics, isSkipped }: UncoveredQuery,
): Map<string, string> {
  const mirrors = state.mirrorsOf(linkId).filter(({ mirrorTopic }) => outputs.has(mirrorTopic))
  const { timeMs } = recoveryPointOf(state.recovery(linkId)?.rounds ?? [], mirrors)
  if (timeMs === undefined || new LinkConfigs(configs).must(REWIND_KEY) === 0) return new Map()
  const ahead = state.groupsWrittenBy(linkId).flatMap(group =>
    state.groupOffsets(linkId, group).flatMap(own => {
      const offset = commitAt(own, timeMs)?.offset ?? own.offset
      const text = `${JSON.stringify(group)} to ${offset} in partition ${own.partition}`
      return topics.has(own.topic) && offset < own.offset && !isSkipped?.(group, own.topic, own.partition)
        ? { topic: own.topic, text }
        : []
    }),
  )
  const warnings = new Map<string, string>()
  for (const [topic, offsets] of Map.groupBy(ahead, each => each.topic)) {
    const resets = offsets.map(({ text }) => text)
    warnings.set(
      topic,
      `Some groups of '${topic}' are not rewound, although they are ahead of the recovery point of ` +
        `${pointText(timeMs)}. Their output may be incomplete. To repeat it, reset them with kafka-consumer-groups: ` +
        `${listed(resets, NAMED_OFFSETS_MAX)}.`,
    )
  }
  return warnings
}
