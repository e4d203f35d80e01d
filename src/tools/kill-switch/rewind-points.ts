/** Chooses the recovery point of each link from the stored state, by the rule of a failover. Pure. */

import type { Uuid } from '../../core/uuid.ts'
import { LinkConfigs } from '../../link/config/link-configs.ts'
import { isProgressTopic, REWIND_KEY } from '../../link/config/recovery-configs.ts'
import type { DesiredState } from '../../link/state/desired-state.ts'
import { rewindTarget } from '../../link/state/earlier-commits.ts'
import type { WrittenOffset } from '../../link/state/records/group-offsets-record.ts'
import type { LinkRecord } from '../../link/state/records/link-record.ts'
import { choosePoint, syncedOffsets } from '../../link/tasks/groups/choose-point.ts'
import { type RoundMember, recentPointOf, recoveryPointOf } from '../../link/tasks/recovery/round-list.ts'
import { unmirroredIdsOf } from '../../link/tasks/recovery/unmirrored-topics.ts'

/** A synced offset that lies beyond the recovery point, and the commit to which it returns. */
export interface Rewind {
  readonly group: string
  readonly own: WrittenOffset
  readonly offset: number
  readonly metadata: string
}

/** By link. Without a node no mirror advances, and a group's output may be released in another run, so all count. */
export const rewindsOf = (state: DesiredState): Map<Uuid, Rewind[]> =>
  new Map([...state.links()].map(link => [link.linkId, rewindsOfLink(state, link)]))

function rewindsOfLink(desired: DesiredState, { linkId, configs: overrides }: LinkRecord): Rewind[] {
  const configs = new LinkConfigs(overrides)
  if (configs.must(REWIND_KEY) === 0) return []
  const running = desired.mirrorsOf(linkId).filter(({ state }) => state !== 'STOPPED')
  const rounds = desired.recovery(linkId)?.rounds ?? []
  const unmirrored = unmirroredIdsOf(rounds).map(topicId => ({ topicId, mirrorTopic: '' }))
  const points = {
    members: () => running.filter(({ sourceTopic }) => !isProgressTopic(configs, sourceTopic)),
    pointOf: (mirrors: readonly RoundMember[]) => recoveryPointOf(rounds, [...mirrors, ...unmirrored]),
    recentPointOf: (mirrors: readonly RoundMember[], oldestMs: number) =>
      recentPointOf(rounds, [...mirrors, ...unmirrored], oldestMs),
  }
  const parts = { desired, destination: {} }
  const link = { linkId, configs, groupStates: { points } }
  const { choice } = choosePoint(parts, link, { topics: running.map(({ mirrorTopic }) => mirrorTopic) })
  if (!choice?.rewinds) return []
  return syncedOffsets(parts, link).flatMap(({ group, own }) => {
    const target = rewindTarget(own, choice.pointMs)
    const isAhead = target !== undefined && target.offset < Math.max(own.offset, own.previousOffset)
    return isAhead ? { group, own, offset: target.offset, metadata: target.metadata ?? '' } : []
  })
}
