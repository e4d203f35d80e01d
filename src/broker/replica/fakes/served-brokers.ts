/** Serves a node's requests for dropped records from the ReplicaSets of a ReplicaCluster, as Kafka brokers would. */
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import { ConnectionError } from '../../../kafka/network/connection-error.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { findOffset } from '../find-offset.ts'
import type { Replica } from '../replica.ts'
import type { TailPeers } from '../tail/tailed-replica.ts'

/** `findsNothing` selects the searches by time for which a broker looks into a segment that has no match. */
export function servedBrokers(
  replicaOf: (brokerId: number) => Replica | undefined,
  findsNothing: (timestamp: bigint) => boolean = () => false,
): TailPeers['client'] {
  const at = (brokerId: number, leaderEpoch = -1): Replica => {
    const replica = replicaOf(brokerId)
    if (!replica) throw new ConnectionError('tcp', `broker ${brokerId} is not there`)
    const errorCode = replica.leaderEpochError(leaderEpoch)
    if (errorCode !== ErrorCode.NONE) throw new BrokerError('request', errorCode)
    return replica
  }
  return {
    async fetch(brokerId, { offset, maxBytes, isolation }) {
      const replica = at(brokerId)
      const withAborted = isolation === 'read_committed'
      const highWatermark = withAborted ? replica.lastStableOffset : replica.highWatermark
      const read = await replica.whole.read({
        offset,
        maxBytes,
        maxOffset: highWatermark,
        minOneBatch: true,
        withAborted,
      })
      if (read.kind !== 'batches') throw new BrokerError('Fetch', ErrorCode.OFFSET_OUT_OF_RANGE)
      const abortedTransactions = (read.aborted ?? []).map(each => ({ ...each, firstOffset: BigInt(each.firstOffset) }))
      return { records: read.records, highWatermark, preferredReadReplica: -1, abortedTransactions }
    },
    async findRecord(brokerId, { timestamp }) {
      const found = await findOffset(at(brokerId), { timestamp, visibility: 'log_end', currentLeaderEpoch: -1 })
      return findsNothing(timestamp) ? { offset: -1, timestamp: -1n, leaderEpoch: -1 } : found
    },
    endOfEpoch: async (brokerId, { epoch, leaderEpoch }) => at(brokerId, leaderEpoch).log.endOffsetForEpoch(epoch),
    producerStates: async brokerId =>
      [...at(brokerId).log.producers()].map(entry => ({
        producerId: entry.producerId,
        producerEpoch: entry.producerEpoch,
        coordinatorEpoch: entry.coordinatorEpoch,
        lastSequence: entry.lastBatch?.lastSequence ?? -1,
        lastTimestamp: entry.lastTimestamp,
        transactionStart: entry.transactionFirstOffset < 0 ? undefined : entry.transactionFirstOffset,
      })),
  }
}
