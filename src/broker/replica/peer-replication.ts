/**
 * The part of a ReplicaSet that only a joined node has: fetchers, ISR changes, the truncation guard and the high
 * watermark checkpoint.
 */

import assert from 'node:assert/strict'
import type { Timer } from '../../core/async/clock.ts'
import { repeat } from '../../core/async/clock.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { FollowedPartition } from './following/followed-partition.ts'
import { ReplicaFetchers } from './following/replica-fetchers.ts'
import { type HostedReplicas, replicaKey } from './hosted-replicas.ts'
import { Leadership } from './leading/leadership.ts'
import { TruncationGuard, type TruncationGuardOptions } from './leading/truncation-guard.ts'
import type { Replica } from './replica.ts'
import { type ReplicaPeers, replicationSettings } from './replica-peers.ts'
import type { ReplicaSetOptions } from './replica-set-options.ts'
import { LogTails } from './tail/log-tails.ts'

export interface PeerReplicationOptions
  extends Pick<ReplicaSetOptions, 'brokerId' | 'logs' | 'file' | 'clock' | 'logger'>,
    Pick<TruncationGuardOptions, 'confirmed' | 'damaged'> {
  readonly peers: ReplicaPeers
  readonly image: () => MetadataImage | undefined
  readonly hosted: HostedReplicas
  readonly storageFailed: (partition: Replica, error: unknown) => void
  readonly flushSoon: (partition: FollowedPartition) => void
}

/** Kafka's `replica.high.watermark.checkpoint.interval.ms`. */
const CHECKPOINT_MS = 5000

export class PeerReplication {
  readonly leadership: Leadership
  readonly guard: TruncationGuard
  readonly tails: LogTails | undefined
  readonly #options: PeerReplicationOptions
  readonly #fetchers: ReplicaFetchers
  readonly #timer: Timer

  constructor(options: PeerReplicationOptions) {
    this.#options = options
    const { peers, brokerId, hosted, file } = options
    const { alterPartition, connections, brokerEpoch } = peers
    const { lagTimeMaxMs, backoffMs, limits } = replicationSettings(file)
    this.leadership = new Leadership({ ...options, alterPartition, partitions: () => hosted.led, lagTimeMaxMs })
    this.guard = new TruncationGuard({ ...options, lagTimeMaxMs })
    this.tails =
      peers.tails &&
      new LogTails({
        ...options,
        ...peers.tails,
        led: () => hosted.led,
        waiting: () =>
          [...this.guard.compared].filter(({ identity }) => !hosted.get(replicaKey(identity.topicId, identity.index))),
        image: () => options.image() ?? assert.fail('replicas exist only after the first image'),
        resign: ({ topicId, index }, reason) =>
          options.damaged(hosted.leader(replicaKey(topicId, index), true), reason),
        storageFailed: ({ topicId, index }, error) => {
          const replica = hosted.get(replicaKey(topicId, index))
          if (replica) options.storageFailed(replica, error)
        },
      })
    const identity = () => ({ brokerId, brokerEpoch: brokerEpoch() })
    this.#fetchers = new ReplicaFetchers({ ...options, connections, identity, limits, backoffMs })
    this.#timer = repeat(options.clock, CHECKPOINT_MS, () => this.#checkpoint())
  }

  /** Must be called again whenever the partition's leader or leader epoch changes. */
  follow(partition: FollowedPartition): void {
    this.#fetchers.follow(partition)
  }

  forget(partition: FollowedPartition): void {
    this.#fetchers.forget(partition)
  }

  async close(): Promise<void> {
    this.#timer.cancel()
    this.leadership.close()
    await this.#fetchers.close()
    await this.tails?.close()
  }

  #checkpoint(): void {
    const { hosted, logs } = this.#options
    for (const { topic, index, log, highWatermark } of hosted)
      if (logs.savedHighWatermark(topic, index) !== highWatermark) logs.noteHighWatermark(log, highWatermark)
  }
}
