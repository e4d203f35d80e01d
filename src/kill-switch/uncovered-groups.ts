/** Names the groups that a failover would return to the recovery point. The kill switch leaves them where they are. */
import { listed } from '../core/listed.ts'
import type { DesiredState } from '../link/state/desired-state.ts'
import { commitAt } from '../link/state/earlier-commits.ts'
import { recoveryPointOf } from '../link/tasks/recovery/round-list.ts'

/** One warning for each link with such groups in these mirror topics. */
export function uncoveredGroupWarnings(state: DesiredState, topics: ReadonlySet<string>): string[] {
  return [...state.links()].flatMap(({ linkId }) => {
    const mirrors = state.mirrorsOf(linkId).filter(({ mirrorTopic }) => topics.has(mirrorTopic))
    const { timeMs } = recoveryPointOf(state.recovery(linkId)?.rounds ?? [], mirrors)
    if (timeMs === undefined) return []
    const earlier = state.groupsWrittenBy(linkId).flatMap(group =>
      state.groupOffsets(linkId, group).flatMap(own => {
        const { offset = own.offset } = (topics.has(own.topic) && commitAt(own, timeMs)) || {}
        return offset < own.offset ? `${JSON.stringify(group)} in ${own.topic}-${own.partition} at ${offset}` : []
      }),
    )
    if (earlier.length === 0) return []
    return (
      'Some groups have committed records whose output may not be mirrored. To repeat those records, reset the groups ' +
      `with kafka-consumer-groups.sh to the recovery point of ${new Date(timeMs).toISOString()}: ${listed(earlier, 100)}.`
    )
  })
}
