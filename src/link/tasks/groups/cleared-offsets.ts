/**
 * Keeps the offsets that the link clears. A coordinator that has failed to load its groups responds exactly as it does
 * after a deletion, so the operator must be able to undo the link's conclusion.
 */
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { GroupOffset } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { clearedOffsetsStateRecord } from '../../state/records/record-codec.ts'
import { inWaves } from '../group-waves.ts'
import { shareGroupKind } from './group-kinds.ts'
import { placeText } from './plan-group.ts'
import type { WriteGroupParts } from './write-group.ts'

type Parts = Pick<WriteGroupParts, 'desired' | 'linkChanges' | 'linkId' | 'clock'>

/** Kafka's default for `offsets.retention.minutes`. After that time, an idle group has lost its offsets in any case. */
const KEPT_MS = 7 * 86_400_000
const NAMED_OFFSETS_MAX = 50

/** Runs in the group's turn, and must be durable before the offsets are cleared. */
export async function keepClearedOffsets(
  { desired, linkChanges, linkId, clock, kind }: Parts & Pick<WriteGroupParts, 'kind'>,
  group: string,
  copies: readonly GroupOffset[],
): Promise<void> {
  const facts = { isShare: kind === shareGroupKind, clearedMs: Math.floor(clock.nowMs()) }
  const places = new Set(copies.map(placeText))
  const offsets = [
    ...desired.clearedOffsets(linkId, group).filter(kept => !places.has(placeText(kept))),
    ...copies.map(({ topic, partition, offset }) => ({ topic, partition, offset, ...facts })),
  ]
  await linkChanges.append(linkId, [clearedOffsetsStateRecord({ linkId, group, offsets })])
}

export async function forgetClearedOffsets(parts: Parts & Pick<WriteGroupParts, 'states'>): Promise<void> {
  const { desired, linkChanges, linkId, clock, states } = parts
  await inWaves(desired.groupsClearedBy(linkId), group =>
    states.turns.run(group, async () => {
      const kept = desired.clearedOffsets(linkId, group)
      const offsets = kept.filter(({ clearedMs }) => clock.nowMs() - clearedMs < KEPT_MS)
      if (offsets.length < kept.length)
        await linkChanges.append(linkId, [clearedOffsetsStateRecord({ linkId, group, offsets })])
    }),
  )
}

/** For a failover, after which the source can no longer correct the link. It omits offsets that the source has again. */
export function clearedOffsetWarnings(desired: DesiredState, linkId: Uuid): (mirror: MirrorRecord) => Warning[] {
  const cleared = desired.groupsClearedBy(linkId).flatMap(group => {
    const written = new Set(desired.groupOffsets(linkId, group).map(placeText))
    return desired
      .clearedOffsets(linkId, group)
      .flatMap(kept => (written.has(placeText(kept)) ? [] : { ...kept, group }))
  })
  const byTopic = Map.groupBy(cleared, ({ topic }) => topic)
  return ({ mirrorTopic, createdTimeMs, milestones }) => {
    // Earlier offsets refer to the records of another log.
    const sinceMs = Math.max(createdTimeMs, milestones.ownLogMs)
    const offsets = (byTopic.get(mirrorTopic) ?? []).filter(({ clearedMs }) => clearedMs >= sinceMs)
    const resets = offsets
      .toSorted((a, b) => b.clearedMs - a.clearedMs)
      .map(({ group, partition, offset }) => `${JSON.stringify(group)} to ${offset} in partition ${partition}`)
    const tools = new Set(offsets.map(({ isShare }) => (isShare ? 'kafka-share-groups' : 'kafka-consumer-groups')))
    return coded(
      'GROUP_OFFSETS_CLEARED',
      offsets.length > 0 &&
        `The link has cleared offsets in '${mirrorTopic}', because the source reported none. Unless they were deleted ` +
          `or had expired there, reset these groups with ${[...tools].join(' and ')} before you start them: ` +
          `${listed(resets, NAMED_OFFSETS_MAX)}.`,
    )
  }
}
