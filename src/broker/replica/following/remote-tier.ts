/**
 * Reads what a Kafka leader has moved to tiered storage (KIP-405). The leader returns such batches only to consumers,
 * because a Kafka follower has access to the remote tier itself.
 */

import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf } from '../../../core/errors.ts'
import { explainEmptyFetch } from '../../../kafka/client/empty-fetch.ts'
import { fetchPartitions } from '../../../kafka/client/partition-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import type { LeaderConnection, RequestedPartition } from './follow-request.ts'

/** Has a connection of its own, so that a slow remote read delays no other partition's replication. */
export class RemoteTier {
  readonly #open: () => Promise<LeaderConnection>
  readonly #maxBytes: number
  /** Kafka before 4.2 reads only one partition of a request from the remote tier. */
  readonly #reads = new SerialQueue()
  #connection: LeaderConnection | undefined
  #isClosed = false

  constructor(open: () => Promise<LeaderConnection>, { maxBytes }: { readonly maxBytes: number }) {
    this.#open = open
    this.#maxBytes = maxBytes
  }

  /** Resolves to batches from the fetch offset on. The last may be partial. Rejects with PartitionUnavailable. */
  read(requested: RequestedPartition): Promise<Buffer> {
    return this.#reads
      .run(() => this.#read(requested))
      .catch(error => {
        const message = `cannot read offset ${requested.from.fetchOffset} from tiered storage: ${messageOf(error)}`
        throw new PartitionUnavailable(ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE, message)
      })
  }

  close(): void {
    this.#isClosed = true
    this.#connection?.close()
  }

  async #read({ partition: { topic, index: partition }, from }: RequestedPartition): Promise<Buffer> {
    if (!this.#connection?.isOpen) this.#connection = await this.#open()
    if (this.#isClosed) this.#connection.close()
    const { leaderEpoch, fetchOffset: offset } = from
    const limits = { maxBytes: this.#maxBytes, roomBytes: 0 }
    const range = { topic, partition, leaderEpoch, offset, servedBy: 'leader', ...limits } as const
    const fetched = (await fetchPartitions.send(this.#connection, [range]))(range)
    if (typeof fetched === 'number') throw new Error('the response has no room for the first batch')
    if (fetched.records.length > 0) return fetched.records
    const empty = await explainEmptyFetch(fetched, { offset, localStart: async () => Number.POSITIVE_INFINITY })
    throw new Error(`the leader returned no records${empty.kind === 'withheld' ? `, ${empty.reason}` : ''}`)
  }
}
