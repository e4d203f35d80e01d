/** Finds the largest producer id of each mirror partition, for the periodic run of the producer id barrier. */

import { isLockstepNode } from '../../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../../broker/metadata/metadata-image.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { LockstepLog } from '../producer-logs.ts'

export interface MirroredProducerIdsOptions {
  readonly brokerId: number
  readonly image: () => MetadataImage
  readonly replicas: () => Iterable<{
    readonly topicId: Uuid
    readonly topic: string
    readonly log: { readonly maxProducerId: bigint }
  }>
  readonly isMirror: (topicId: Uuid, topic: string) => boolean
  /** Only the link coordinator may call other nodes. */
  readonly coordinates: () => boolean
  readonly openNodeLog: (topicId: Uuid, partition: number) => Promise<Pick<LockstepLog, 'producerIdMax'>>
  readonly clock: Pick<Clock, 'monotonicMs'>
}

const OTHER_NODES_MS = 10_000

/** The function never waits. It returns what the other nodes last reported of partitions without a replica here. */
export function mirroredProducerIds(options: MirroredProducerIdsOptions): () => bigint[] {
  const { replicas, isMirror, coordinates, clock } = options
  let elsewhere: readonly bigint[] = []
  let dueMs = 0
  return () => {
    if (coordinates() && clock.monotonicMs() >= dueMs) {
      dueMs = Number.POSITIVE_INFINITY
      void idsAtOtherNodes(options).then(ids => {
        elsewhere = ids
        dueMs = clock.monotonicMs() + OTHER_NODES_MS
      })
    }
    const mirrors = new Map<Uuid, boolean>()
    const here: bigint[] = []
    for (const { topicId, topic, log } of replicas()) {
      if (!mirrors.has(topicId)) mirrors.set(topicId, isMirror(topicId, topic))
      if (mirrors.get(topicId)) here.push(log.maxProducerId)
    }
    return here.concat(elsewhere)
  }
}

/** Omits the partitions of a node that does not respond. That node reserves their ids itself. */
async function idsAtOtherNodes(options: MirroredProducerIdsOptions): Promise<bigint[]> {
  const { brokerId, isMirror, openNodeLog } = options
  const image = options.image()
  const opening = [...image.topics.values()]
    .filter(({ id, name }) => isMirror(id, name))
    .flatMap(({ id, partitions }) =>
      partitions.flatMap(({ leader, isr }, partition) =>
        isLockstepNode(image, leader) && !isr.includes(brokerId) ? openNodeLog(id, partition) : [],
      ),
    )
  const logs = await Promise.allSettled(opening)
  return logs.flatMap(log => (log.status === 'fulfilled' ? log.value.producerIdMax() : []))
}
