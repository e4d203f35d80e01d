/**
 * Keeps a restarted node unready until it has caught up, so that a rolling restart does not take the next node early.
 */

import { isLockstepNode } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import type { ReplicaSet } from '../../broker/replica/replica-set.ts'
import type { Clock } from '../../core/async/clock.ts'

/** Bounded, because a Kafka broker rightly keeps leading a mirror that is being promoted or a drained node's mirror. */
const ELECTION_WAIT_MS = 10_000

/** Returns a function that names what the node waits for. After its first undefined result, it reports nothing more. */
export function rejoinProgress(
  nodeId: number,
  replicas: Pick<ReplicaSet, 'followed'>,
  clock: Clock,
): (image: MetadataImage) => string | undefined {
  let inSyncSinceMs: number | undefined
  let hasRejoined = false
  return image => {
    if (hasRejoined) return undefined
    const followed = Array.from(replicas.followed, ({ assignment, problem }) => ({ ...assignment, problem })).filter(
      ({ leader, addingReplicas }) => leader >= 0 && !addingReplicas.includes(nodeId),
    )
    const behind = followed.filter(({ isr }) => !isr.includes(nodeId))
    if (behind.length > 0) {
      const { leader = -1, problem } = behind.find(({ problem }) => problem !== undefined) ?? {}
      const kind = isLockstepNode(image, leader) ? 'node' : 'broker'
      const cause = problem === undefined ? '' : `, and cannot fetch from ${kind} ${leader}: ${problem}`
      return `this node is catching up (replicas not in sync: ${behind.length})${cause}`
    }
    inSyncSinceMs ??= clock.monotonicMs()
    const awaitsElection = followed.some(
      ({ leader, replicas }) => replicas[0] === nodeId && !isLockstepNode(image, leader),
    )
    hasRejoined = !awaitsElection || clock.monotonicMs() - inSyncSinceMs >= ELECTION_WAIT_MS
    return hasRejoined ? undefined : 'this node is regaining the leadership of its partitions'
  }
}
