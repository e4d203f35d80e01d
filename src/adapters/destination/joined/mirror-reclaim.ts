/**
 * Checks a mirror's log before this node resumes mirroring after another leader. Foreign transaction markers are
 * truncated, because they occupy offsets of source records. Foreign records are kept, and the mirror fails.
 */

import type { MirrorWriter } from '../../../broker/replica/mirror-writer.ts'
import type { Partition } from '../../../broker/replica/partition.ts'
import { PartitionUnavailable } from '../../../broker/replica/partition-unavailable.ts'
import { readRange } from '../../../broker/replica/read-range.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Pending } from '../../../core/async/maybe-promise.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import {
  evidenceToSkip,
  evidenceToTruncate,
  keepsHistory,
  type LostRange,
  stopLossText,
} from '../../../core/vocabulary/lost-range.ts'
import type { TailExports } from '../../../core/vocabulary/tail-export.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { type ForeignTail, foreignTail } from './foreign-tail.ts'
import type { Truncation } from './tiered-truncation.ts'

/** A partition according to the replayed link state. Of a mirror, only batches in `ledEpochs` came from the source. */
export type ReclaimedLeadership =
  | { readonly kind: 'unknown' | 'ordinary' }
  | { readonly kind: 'mirror'; readonly ledEpochs: ReadonlySet<number>; readonly isStopping?: true }

export interface MirrorReclaimOptions {
  readonly leadershipOf: (
    topicId: Uuid,
    of: { readonly topic: string; readonly partition: number },
  ) => ReclaimedLeadership
  /** Resolves when `leadershipOf` reflects everything that was recorded before the call. */
  readonly catchUp: (topicId: Uuid, partition: number) => Promise<void>
  /** Records that clients wrote to the mirror. The record is durable when this resolves. */
  readonly writtenByOthers: (
    topicId: Uuid,
    of: { readonly partition: number; readonly reason: string },
  ) => Promise<void>
  /** Records a truncation durably before it happens. A crash or a failed write could otherwise leave it unreported. */
  readonly onMarkersTruncated: (
    topicId: Uuid,
    of: { readonly partition: number; readonly reason: string },
  ) => Promise<void>
  /** Records durably what a stop gives up, because no replica has some of the mirror's records any more. */
  readonly onRecordsLost: (topicId: Uuid, of: { readonly partition: number; readonly reason: string }) => Promise<void>
  readonly exports: TailExports
  readonly clock: Pick<Clock, 'nowMs'>
  /** Resolves when this node leads the partition in a later epoch. */
  readonly bumpEpoch: (topicId: Uuid, partition: number) => Promise<void>
  /** Ends this node's leader epoch without a Kafka broker. Any node may lead the next one. */
  readonly endEpoch: (topicId: Uuid, partition: number) => Promise<void>
  readonly truncationRefusal?: (truncation: Truncation) => Promise<string | undefined>
}

export class MirrorReclaim {
  readonly #options: MirrorReclaimOptions

  constructor(options: MirrorReclaimOptions) {
    this.#options = options
  }

  /** Resolves when the log ends with mirrored data. Rejects on foreign records, or if the link state is not loaded. */
  reclaim(partition: Partition, mirror: Pick<MirrorWriter, 'truncate' | 'raiseLogStart'>): Pending {
    const isChecked = partition.reclaimedEpoch === partition.leaderEpoch
    return isChecked && !partition.tails?.absentBrokers(partition).length ? undefined : this.#reclaim(partition, mirror)
  }

  async #reclaim(partition: Partition, mirror: Pick<MirrorWriter, 'truncate' | 'raiseLogStart'>): Promise<void> {
    const { topicId, index, leaderEpoch } = partition
    await this.#checkLoss(partition, mirror)
    if (partition.reclaimedEpoch === leaderEpoch) return
    if (await this.#foreignTail(partition)) {
      // This node may not have read the record of the last epoch in which the partition was mirrored.
      await this.#options.catchUp(topicId, index)
      const tail = await this.#foreignTail(partition)
      if (tail?.firstRecord !== undefined) await this.#fail(partition, tail.firstRecord)
      else if (tail) await this.#truncate(partition, mirror, tail)
    }
    partition.reclaimedEpoch = leaderEpoch
  }

  /**
   * The brokers cannot get past records that they have lost and this node has dropped. Rejects until the log could go
   * back to them. A running mirror does that once its source has responded. A stop must finish without the source.
   */
  async #checkLoss(partition: Partition, mirror: Pick<MirrorWriter, 'truncate' | 'raiseLogStart'>): Promise<void> {
    const { topicId, topic, index, name, log, lostRange } = partition
    const absent = partition.tails?.absentBrokers(partition) ?? []
    if (absent.length === 0) return
    const leadership = this.#options.leadershipOf(topicId, { topic, partition: index })
    const isStopping = leadership.kind === 'mirror' && leadership.isStopping === true
    // An append would need another leader epoch before a truncation, and a stop would record an end that does not last.
    if (!lostRange && (isStopping || absent.some(({ isAwaited }) => isAwaited)))
      throw new PartitionUnavailable(
        ErrorCode.NOT_ENOUGH_REPLICAS,
        partition.loss ?? `no Kafka broker is in sync. Restart broker ${absent.map(({ id }) => id).join(' or ')}`,
      )
    if (!lostRange || leadership.kind !== 'mirror') return
    const truncates = !isStopping || keepsHistory(lostRange, log)
    if (truncates && partition.truncationNeedsNewEpoch(lostRange.from)) {
      await this.#options.endEpoch(topicId, index)
      throw new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, `${name} goes back in its next leader epoch`)
    }
    if (!isStopping) return
    const exported = truncates ? await this.#exportTail(partition, lostRange) : ''
    await this.#options.onRecordsLost(topicId, { partition: index, reason: stopLossText(lostRange, log) + exported })
    if (truncates) await mirror.truncate(lostRange.from, evidenceToTruncate(lostRange))
    else await mirror.raiseLogStart(lostRange.to, evidenceToSkip(lostRange))
    await partition.tails?.awaitBrokers(partition, lostRange)
  }

  /** The source may be lost, so the node can have the only copy of its records. Resolves to a sentence on the export. */
  async #exportTail({ topic, index, log }: Partition, { to: baseOffset }: LostRange): Promise<string> {
    const { exports, clock } = this.#options
    if (log.logEndOffset <= baseOffset) return ''
    const tail = { topic, partition: index, baseOffset, endOffset: log.logEndOffset, timeMs: clock.nowMs() }
    await exports.write(tail, readRange(log, tail)).catch(error => {
      throw new Error(
        `the records that only the leading node has cannot be exported (${messageOf(error)}). ` +
          'Make lockstep.export.directory writable on that node',
      )
    })
    return `. The leading node has exported the records from offset ${baseOffset} on to ${exports.pathOf(tail)}`
  }

  /** A mirror that is stopping keeps foreign records. */
  async #foreignTail({ topicId, topic, index, log, whole }: Partition): Promise<ForeignTail | undefined> {
    const leadership = this.#options.leadershipOf(topicId, { topic, partition: index })
    if (leadership.kind === 'unknown') throw new Error('the mirror state is not loaded yet')
    if (leadership.kind !== 'mirror') return undefined
    const tail = await foreignTail(log, leadership.ledEpochs, whole)
    return leadership.isStopping && tail?.firstRecord !== undefined ? undefined : tail
  }

  async truncationRefusal(truncation: Truncation): Promise<string | undefined> {
    return await this.#options.truncationRefusal?.(truncation)
  }

  beginEpoch({ topicId, index }: Partition): Promise<void> {
    return this.#options.bumpEpoch(topicId, index)
  }

  /** The records were acknowledged, so the operator decides. This node stays the leader and rejects further writes. */
  async #fail({ topicId, index }: Partition, offset: number): Promise<never> {
    const reason =
      `a client wrote records from offset ${offset} on while a Kafka broker was the leader. ` +
      'Run truncate-and-restore to export and remove them, or fail over to keep them'
    await this.#options.writtenByOthers(topicId, { partition: index, reason })
    throw new Error(reason)
  }

  async #truncate(
    { topicId, index, log }: Partition,
    mirror: Pick<MirrorWriter, 'truncate'>,
    { start, markers }: { readonly start: number; readonly markers: number },
  ): Promise<void> {
    const refusal = await this.truncationRefusal({ topicId, partition: index, offset: start })
    if (refusal !== undefined) throw new Error(`the log ends in foreign transaction markers: ${refusal}`)
    const reason = `truncated ${markers} foreign transaction markers (offsets ${start} to ${log.logEndOffset - 1})`
    await this.#options.onMarkersTruncated(topicId, { partition: index, reason })
    await mirror.truncate(start, { reason: 'foreign_markers', firstOffset: start, records: 0 })
  }
}
