/** What the modules of this folder need of a replica, and of the joined node that limits its logs. */

import type { SerialQueue } from '../../../core/async/serial-queue.ts'
import type { DeletionLog } from '../../../core/deletion-log.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { isJavaBroker } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/metadata-image.ts'
import type { TopicSettings } from '../../metadata/topic-settings.ts'

export interface TailedReplica {
  readonly topic: string
  readonly topicId: Uuid
  readonly index: number
  readonly name: string
  readonly log: PartitionLog
  readonly deletions: DeletionLog
  readonly writes: SerialQueue
  readonly assignment: PartitionImage
  readonly settings: TopicSettings
  readonly highWatermark: number
  /** The size of the records beyond a consistent cut. Only a leader has any. */
  readonly hiddenBytes?: number
  readonly unavailable: Error | undefined
  /** -1 for a follower that has not fetched in this leader epoch. Only a leader knows it. */
  followerEnd?(id: number): number
}

export interface TailPeers {
  /** `lockstep.log.local.max.bytes` */
  readonly bytesMax: number
  /** It has connections of its own, so that a large read delays no other request. */
  readonly client: Pick<BrokerClient, 'fetch' | 'findRecord' | 'endOfEpoch' | 'producerStates'>
  /** According to the metadata, because the state of the links may not be loaded yet. */
  readonly kindOf: (topic: string) => 'mirror' | 'forwarding-mirror' | 'ordinary' | 'internal'
}

/** In the order of the assignment, so that every node prefers the same one. */
export const inSyncBrokers = (image: MetadataImage, { replicas, isr }: PartitionImage): number[] =>
  replicas.filter(id => isr.includes(id) && isJavaBroker(image, id))
