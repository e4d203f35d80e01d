/** Cutovers and readiness reports as REST sees them. Part of the engine's API. */

import type { CutoverSettings } from '../../core/vocabulary/cutover-settings.ts'
import type { Finding as AnyFinding } from '../../core/vocabulary/findings.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import type { MirrorSelection } from './statuses.ts'

export const cutoverStates = [
  'PREPARING',
  'BLOCKING',
  'DRAINING',
  'PROMOTING',
  'COMPLETED',
  'ROLLING_BACK',
  'ROLLED_BACK',
] as const
export type CutoverState = (typeof cutoverStates)[number]

/** An ACL that the source already had is not created, so a rollback does not delete it. */
export interface CutoverTopic {
  readonly mirrorTopic: string
  readonly sourceTopic: string
  readonly createsDeny: boolean
  readonly createsAllow: boolean
}

/** A topic whose DENY is at the source, or was until something else deleted it. */
export interface SourceBlock extends CutoverTopic {
  readonly isMissing: boolean
}

export type WriteBlockState =
  /** The cutover sets no block. */
  | 'NONE'
  | 'PENDING'
  /** Every source broker has the DENY, but there is no evidence that it binds the producers. */
  | 'UNCONFIRMED'
  /** Producers wrote steadily until the block, and stopped with it. */
  | 'CONFIRMED'
  /** Records were stranded despite the DENY. */
  | 'BYPASSED'
  /** Something else deleted the DENY of at least one topic. */
  | 'MISSING'
  /** The source could not be checked. */
  | 'UNKNOWN'
  | 'LIFTING'
  | 'LIFTED'

export interface CutoverRecord {
  readonly state: CutoverState
  /** Null if the topics were selected by name. */
  readonly pattern: string | null
  readonly topics: readonly CutoverTopic[]
  readonly blocksWrites: boolean
  /** The blocks that are not lifted, including those of the link's earlier cutovers. */
  readonly blocks: readonly SourceBlock[]
  /** Producers wrote so steadily before the block that a quiet period shows it to bind them. */
  readonly hadSteadyWriters: boolean
  /** The mirror topics that must stay quiet for longer than their producers have paused, whatever the quiet period. */
  readonly awaitedTopics: readonly string[]
  /** The loss codes that the request has accepted for its promote. */
  readonly acceptedLosses: readonly string[]
  /** The node began the cutover to block the producers of a promote that was already pending. */
  readonly isOfPromote: boolean
  /** The operator has asked for its rollback. */
  readonly isAborted: boolean
  /** Until then, a CreateAcls request that had no response may still take effect. Otherwise -1. */
  readonly lateAclsUntilMs: number
  /** The topics of those requests, which may belong to the link's earlier cutovers. */
  readonly lateTopics: readonly CutoverTopic[]
  readonly quietPeriodMs: number
  /** The operator chose no quiet period. */
  readonly mayShortenQuietPeriod: boolean
  readonly startTimeMs: number
  readonly deadlineMs: number
  /** When the write block began or, without one, when the last write was observed. */
  readonly writesEndedMs: number
  /** When a rollback lifted the write block, or -1. */
  readonly liftedMs: number
  /** When the last mirror stopped, or -1. */
  readonly writableMs: number
  /** -1 if the source was not checked. */
  readonly strandedRecords: number
  readonly rollbackReason: string | null
  readonly warnings: readonly string[]
}

export interface CutoverRequest extends CutoverSettings {
  readonly selection: MirrorSelection
}

export type Finding = AnyFinding<'INFO' | 'WARNING' | 'FAILED'>

export type ReadinessCheckName =
  | 'mirrors'
  | 'topics'
  | 'lag'
  | 'producers'
  | 'forwarding'
  | 'groups'
  | 'transactions'
  | 'configs'
  | 'acls'
  | 'users'
  | 'schemas'
  | 'write-block'

export interface Readiness {
  readonly ready: boolean
  readonly checkedTimeMs: number
  readonly topics: string[]
  readonly checks: { name: string; status: Finding['status'] | 'PASSED'; findings: Finding[] }[]
}

export interface UnblockRequest {
  /** Mirror topic names. By default, those of the last cutover. */
  readonly topics: readonly string[] | undefined
  readonly validateOnly: boolean
}

export interface UnblockResult {
  readonly unblockedTopics: string[]
  /** Selected topics that keep a DENY which no cutover created. */
  readonly deniedTopics: string[]
  /** All topics of the link that stay blocked. */
  readonly blockedTopics: string[]
}

type Bookkeeping =
  | 'acceptedLosses'
  | 'awaitedTopics'
  | 'isAborted'
  | 'isOfPromote'
  | 'liftedMs'
  | 'blocks'
  | 'hadSteadyWriters'
  | 'lateAclsUntilMs'
  | 'lateTopics'
  | 'mayShortenQuietPeriod'

export interface CutoverView extends Omit<CutoverRecord, 'topics' | 'warnings' | Bookkeeping> {
  readonly warnings: readonly Warning[]
  readonly writeBlock: WriteBlockState
  /** The mirror topics that are blocked at the source, including those of earlier cutovers. */
  readonly blockedTopics: readonly string[]
  /** Those of them whose DENY no cutover of this link created. */
  readonly deniedTopics?: readonly string[]
  /** The stopped topics that have a DENY WRITE for `User:*` on this cluster now. Absent if there are none. */
  readonly readOnlyTopics?: readonly string[]
  readonly waitingFor: string | undefined
  readonly topics: readonly { readonly mirrorTopic: string; readonly endOffsets: number[] }[]
}

export interface CutoversApi {
  check(link: string, request: CutoverRequest): Promise<Readiness>
  /**
   * Idempotent: returns the cutover of the same selection if it is in progress, or has left nothing to do. Of the options
   * of a repeated request, only the acceptance of SOURCE_WRITES takes effect.
   */
  begin(link: string, request: CutoverRequest): Promise<CutoverView>
  /** The link's last cutover. */
  describe(link: string): CutoverView
  /** Begins a rollback. It has no effect once the promote has begun. */
  abort(link: string): Promise<CutoverView>
  /** Lifts blocks that ended cutovers have left. Idempotent. */
  unblock(link: string, request: UnblockRequest): Promise<UnblockResult>
}
