/**
 * The wire format of requests for a mirror log that another node leads. OtherNodeLog sends them, and MirrorLogService
 * responds.
 */

import type { Uuid } from '../../../core/uuid.ts'
import type { RetentionLimits } from '../../../core/vocabulary/retention-limits.ts'
import { MirrorLogConflict, type MirrorLogState, type OpenTransaction } from '../../../link/ports/index.ts'

export type LogOperation =
  /** How a coordinator of 0.6.0 checks a node's version. It succeeds whether or not the node leads. */
  | { readonly kind: 'probe' }
  /** Returns only the log state. */
  | { readonly kind: 'state' }
  /** Returns the log state and the producer state. */
  | { readonly kind: 'look' }
  | { readonly kind: 'last-batch' }
  | { readonly kind: 'read'; readonly offset: number; readonly maxBytes: number }
  | { readonly kind: 'retention'; readonly limits: RetentionLimits }
  /** Waits for the log's queued writes. */
  | { readonly kind: 'settle' }
  | { readonly kind: 'flush' }
  /** This operation and the following ones are allowed only for a stopping mirror. */
  | { readonly kind: 'reclaim' }
  | { readonly kind: 'start-at'; readonly offset: number }
  | { readonly kind: 'drop-hidden'; readonly offset: number }
  | { readonly kind: 'commit'; readonly transactions: readonly Omit<WireTransaction, 'firstOffset'>[] }
  | { readonly kind: 'abort' }
  | { readonly kind: 'reset'; readonly producerIds: readonly string[] }

export interface LogRequest {
  readonly topicId: Uuid
  readonly partition: number
  /** The leader epoch that the caller expects. In any other epoch, the result is a conflict. */
  readonly leaderEpoch: number
  readonly operation: LogOperation
}

/** Producer ids are decimal strings, because JSON numbers cannot hold 64 bits. */
export interface WireTransaction {
  readonly producerId: string
  readonly producerEpoch: number
  readonly firstOffset: number
}

export interface WireProducers {
  readonly idMax: string
  readonly ids: readonly string[]
  readonly open: readonly WireTransaction[]
  /** How a coordinator of 0.6.0 checks a node's version. Without it, that coordinator writes no reset markers. */
  readonly canReset?: true
  readonly retrying: readonly string[]
}

export interface LogResponse {
  readonly state: MirrorLogState
  readonly producers?: WireProducers
  readonly aborted?: readonly WireTransaction[]
  readonly lastBatch?: { readonly baseOffset: number; readonly lastOffset: number; readonly crc: number }
  /** Base64. */
  readonly batches?: string
  readonly bytesAtRisk?: number
}

export type LogResult =
  | { readonly kind: 'done'; readonly answer: LogResponse }
  /** The partition has another leader or leader epoch. */
  | { readonly kind: 'conflict'; readonly message: string }
  | { readonly kind: 'failed'; readonly message: string }

export const toWireTransaction = ({ producerId, producerEpoch, firstOffset }: OpenTransaction): WireTransaction => ({
  producerId: String(producerId),
  producerEpoch,
  firstOffset,
})

export const fromWireTransaction = ({ producerId, producerEpoch, firstOffset }: WireTransaction): OpenTransaction => ({
  producerId: BigInt(producerId),
  producerEpoch,
  firstOffset,
})

/** Throws unless the request succeeded. */
export function responseOf(result: LogResult): LogResponse {
  if (result.kind === 'done') return result.answer
  throw result.kind === 'conflict' ? new MirrorLogConflict(result.message) : new Error(result.message)
}
