/** The calls between Lockstep nodes of a cluster as they travel, by name: what is asked, and what is answered. */
import type { FinishRequest, FinishResult } from '../../adapters/destination/client/stop/finish-calls.ts'
import type { LogRequest, LogResult } from '../../adapters/destination/joined/node-log-calls.ts'
import type { FormerExport } from '../../core/vocabulary/tail-export.ts'
import type {
  FetchFreeze,
  MirrorRef,
  NodeEngine,
  OutlineRequest,
  PartitionOutline,
  PartitionReport,
} from '../../link/api/node-api.ts'

export interface CallBodies {
  readonly 'stop-fetching': {
    readonly asked: { readonly mirror: MirrorRef; readonly position: number }
    readonly answer: readonly PartitionReport[]
  }
  readonly 'hold-fetching': {
    readonly asked: { readonly mirror: MirrorRef; readonly position: number; readonly hold: FetchFreeze }
    readonly answer: readonly PartitionReport[]
  }
  readonly 'release-fetching': {
    readonly asked: { readonly mirror: MirrorRef; readonly holdId: string; readonly position: number }
    readonly answer: null
  }
  readonly 'drain-forwarding': {
    readonly asked: { readonly mirror: MirrorRef; readonly position: number }
    readonly answer: null
  }
  /** Several calls in one request, each with its own result. */
  readonly batch: {
    readonly asked: { readonly calls: readonly BatchedCall[] }
    readonly answer: readonly CallResponse<FetchingCall>[]
  }
  readonly reports: {
    readonly asked: { readonly withWriters?: Parameters<NodeEngine['reports']>[0] }
    readonly answer: readonly PartitionReport[]
  }
  readonly outlines: {
    readonly asked: { readonly linkId: MirrorRef['linkId']; readonly requests: readonly OutlineRequest[] }
    readonly answer: readonly PartitionOutline[]
  }
  readonly 'former-exports': {
    readonly asked: Pick<MirrorRef, 'topicId'>
    readonly answer: readonly FormerExport[] | null
  }
  readonly logs: {
    readonly asked: { readonly requests: readonly LogRequest[] }
    readonly answer: readonly LogResult[]
  }
  /** Only in client mode. */
  readonly finish: {
    readonly asked: { readonly requests: readonly FinishRequest[] }
    readonly answer: readonly FinishResult[]
  }
}

export type FetchingCall = 'stop-fetching' | 'hold-fetching' | 'release-fetching' | 'drain-forwarding'

export interface BatchedCall {
  readonly name: FetchingCall
  readonly asked: CallBodies[FetchingCall]['asked']
}

export type CallName = keyof CallBodies

/** Errors of REST have a message too. */
export type CallResponse<N extends CallName> =
  | { readonly kind: 'done'; readonly answer: CallBodies[N]['answer'] }
  | { readonly kind?: 'failed'; readonly message: string }
