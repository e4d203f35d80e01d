/**
 * Protects the host cluster's producers when a mirror stops. Both clusters issue producer ids from 0, so a Kafka broker
 * would take a local producer for the source's producer with the same id: it would drop its records as duplicates, or
 * fence it. Each id that can collide gets a reset marker. A standalone node needs none, because it clears its own state.
 */

import type { Uuid } from '../../../core/uuid.ts'
import type { Destination, KafkaLog, NodeLog, ReadableLog } from '../../ports/index.ts'

export interface OpenedLog {
  readonly partition: number
  readonly log: NodeLog | KafkaLog
  /** Where the records begin that made the partition fail because they did not come from the source. */
  readonly foreignOffset?: number | undefined
}

const listedMax = 20

/** A Kafka leader rejects a marker with a lower epoch. Only its followers accept one. */
const canReset = (log: NodeLog | KafkaLog): log is NodeLog => log.ledBy === 'node' && log.canResetProducers

/** The ids in the leader's producer state that need a reset marker. */
export function collidingProducers(destination: Destination, log: ReadableLog): bigint[] {
  return destination.fence.hasOtherLeaders ? log.producerIds().filter(id => destination.mayUseProducerId(id)) : []
}

/** Call this after the followers have the whole log. Repeating it writes no second marker. */
export async function resetProducers(destination: Destination, topicId: Uuid, opened: OpenedLog): Promise<void> {
  const { partition, log } = opened
  if (!destination.fence.hasOtherLeaders || !canReset(log) || log.producerIdMax() < 0n) return
  // Each replica expires producers on its own schedule, so a follower can know ids that the leader has dropped.
  const atFollowers = await destination.followerProducerIds(topicId, partition)
  const ids = [...new Set([...log.producerIds(), ...atFollowers])].filter(id => destination.mayUseProducerId(id))
  if (ids.length > 0) await log.resetProducers(ids)
}

/** Describes the ids that need a marker in partitions whose leader cannot write one. Undefined if there are none. */
export function unprotectedProducers(destination: Destination, logs: readonly OpenedLog[]): string | undefined {
  const unable = logs.filter(({ log }) => !canReset(log))
  const ids = [...new Set(unable.flatMap(({ log }) => collidingProducers(destination, log)))]
  if (ids.length === 0) return undefined
  const more = ids.length > listedMax ? ` and ${ids.length - listedMax} more` : ''
  return (
    `the source's producer ids ${ids.slice(0, listedMax).join(', ')}${more} are not reset. A producer of this cluster ` +
    'with one of these ids can lose acknowledged records or be fenced. Restart it before it writes to the topic, ' +
    'with a new transactional.id if it has one'
  )
}
