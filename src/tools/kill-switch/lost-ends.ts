/** Moves the stored recovery points back if a power failure has shortened the brokers' logs, as a failover does. */

import { systemClock } from '../../core/async/clock.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { DesiredState } from '../../link/state/desired-state.ts'
import type { RecoveryRound } from '../../link/state/records/recovery-record.ts'
import { fallBack, RecentEnds } from '../../link/tasks/recovery/recent-ends.ts'
import { idsWithSourceOffsets } from '../../link/tasks/recovery/recovery-points.ts'
import { checkCall, type HostCluster, type HostTopic } from '../host-cluster/host-cluster.ts'
import { hasFenceLimit, SIZE_LIMIT } from './topic-plan.ts'

/** Changes `state` only in memory. A log that cannot be read counts as shortened. Never rejects. */
export async function dropLostRounds(
  cluster: HostCluster,
  state: DesiredState,
  topics: readonly HostTopic[],
): Promise<void> {
  const byId = new Map(topics.map(topic => [topic.topicId, topic]))
  const limits = new Map<Uuid, Promise<string | null>>()
  const endOf = async (topicId: Uuid, partition: number): Promise<number> => {
    const topic = byId.get(topicId)
    const leader = topic?.partitions[partition]?.leaderId ?? -1
    if (!topic || leader < 0) return 0
    const readLimit = () =>
      cluster.retrying(() => checkCall(cluster.client.topicConfig(leader, topic.name, SIZE_LIMIT), 'describe configs'))
    // If an earlier run has released the topic, its clients may have filled the lost offsets with other records.
    if (!hasFenceLimit(new Map([[SIZE_LIMIT, await limits.getOrInsertComputed(topicId, readLimit)]]))) return 0
    // A new leader's high watermark can lie below the records that it has.
    return await cluster.client.logEnd(leader, topic.name, partition)
  }
  const load = (round: RecoveryRound) => ({ ...round, lagging: new Set(round.lagging) })
  const records = [...state.links()].flatMap(({ linkId }) => state.recovery(linkId) ?? [])
  await Promise.all(
    records.map(async record => {
      const ends = new RecentEnds({ clock: systemClock, endOf }, record.recent)
      const lost = await ends.findLost(idsWithSourceOffsets(state.mirrorsOf(record.linkId)), { isDryRun: false })
      const rounds = record.rounds.map(load)
      fallBack(rounds, lost, load)
      state.apply({ kind: 'recovery', record: { ...record, rounds } })
    }),
  )
}
