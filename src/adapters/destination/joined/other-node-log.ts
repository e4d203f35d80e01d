/**
 * The link coordinator's proxy for a mirror log that another Lockstep node leads. It reads the log and prepares it for
 * a stop. Nothing is mirrored through it.
 */

import type { Uuid } from '../../../core/uuid.ts'
import type { RetentionLimits } from '../../../core/vocabulary/retention-limits.ts'
import type { MirrorLogState, OpenTransaction, TransactionId } from '../../../link/ports/index.ts'
import type { LockstepLog } from '../producer-logs.ts'
import { nodeCallBatches, type SendToNode } from './node-call-batches.ts'
import {
  fromWireTransaction,
  type LogOperation,
  type LogRequest,
  type LogResponse,
  type LogResult,
  responseOf,
  type WireProducers,
} from './node-log-calls.ts'

export interface OtherNodeLogOptions {
  readonly topicId: Uuid
  readonly partition: number
  readonly leader: number
  readonly leaderEpoch: number
  /** Rejects with MirrorLogConflict if the partition has moved or the node does not respond. */
  readonly call: (nodeId: number, request: LogRequest) => Promise<LogResponse>
}

export class OtherNodeLog implements LockstepLog {
  readonly ledBy = 'node'
  readonly #options: OtherNodeLogOptions
  #state: MirrorLogState
  #producers: WireProducers

  private constructor(options: OtherNodeLogOptions, { state, producers }: LogResponse) {
    this.#options = options
    this.#state = state
    this.#producers = producers ?? { idMax: '-1', ids: [], open: [], retrying: [] }
  }

  static async open(options: OtherNodeLogOptions): Promise<OtherNodeLog> {
    const { leader, topicId, partition, leaderEpoch, call } = options
    const request = { topicId, partition, leaderEpoch, operation: { kind: 'look' } } as const
    return new OtherNodeLog(options, await call(leader, request))
  }

  state(): MirrorLogState {
    return this.#state
  }

  async refresh(): Promise<MirrorLogState> {
    return (await this.#request({ kind: 'state' })).state
  }

  async reclaim(): Promise<void> {
    await this.#request({ kind: 'reclaim' })
  }

  async startAt(offset: number): Promise<MirrorLogState> {
    return (await this.#request({ kind: 'start-at', offset })).state
  }

  async settle(): Promise<MirrorLogState> {
    return (await this.#request({ kind: 'settle' })).state
  }

  openTransactions(): readonly OpenTransaction[] {
    return this.#producers.open.map(fromWireTransaction)
  }

  async dropHidden(offset: number): Promise<void> {
    await this.#request({ kind: 'drop-hidden', offset })
  }

  async commitTransactions(committed: readonly TransactionId[]): Promise<void> {
    const transactions = committed.map(each => ({ ...each, producerId: String(each.producerId) }))
    await this.#request({ kind: 'commit', transactions })
  }

  async abortOpenTransactions(): Promise<readonly OpenTransaction[]> {
    const { aborted = [] } = await this.#request({ kind: 'abort' })
    return aborted.map(fromWireTransaction)
  }

  async resetProducers(producerIds: readonly bigint[]): Promise<void> {
    await this.#request({ kind: 'reset', producerIds: producerIds.map(String) })
  }

  retryingProducerIds(): readonly bigint[] {
    return this.#producers.retrying.map(BigInt)
  }

  async lastBatch(): Promise<LogResponse['lastBatch']> {
    return (await this.#request({ kind: 'last-batch' })).lastBatch
  }

  async readBatches({ offset, maxBytes }: { offset: number; maxBytes: number }): Promise<Buffer> {
    const { batches = '' } = await this.#request({ kind: 'read', offset, maxBytes })
    return Buffer.from(batches, 'base64')
  }

  async compactedTo(): Promise<number> {
    return (await this.refresh()).cleanedOffset ?? 0
  }

  producerIdMax(): bigint {
    return BigInt(this.#producers.idMax)
  }

  producerIds(): readonly bigint[] {
    return this.#producers.ids.map(BigInt)
  }

  async retentionBytesAtRisk(limits: RetentionLimits): Promise<number> {
    return (await this.#request({ kind: 'retention', limits })).bytesAtRisk ?? 0
  }

  async flush(): Promise<void> {
    await this.#request({ kind: 'flush' })
  }

  async #request(operation: LogOperation): Promise<LogResponse> {
    const { leader, topicId, partition, leaderEpoch, call } = this.#options
    const response = await call(leader, { topicId, partition, leaderEpoch, operation })
    this.#state = response.state
    this.#producers = response.producers ?? this.#producers
    return response
  }
}

/** Sends log requests to the nodes that lead the partitions. Concurrent requests to one node share a call. */
export class NodeLogs {
  readonly #call: (nodeId: number, request: LogRequest) => Promise<LogResult>

  constructor({ send }: { readonly send: SendToNode<LogRequest, LogResult> }) {
    this.#call = nodeCallBatches(send)
  }

  async call(nodeId: number, request: LogRequest): Promise<LogResponse> {
    return responseOf(await this.#call(nodeId, request))
  }
}
