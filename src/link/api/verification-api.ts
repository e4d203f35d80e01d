/** The engine's API for verifications, which compare mirrors with their sources. */
import type { Finding } from './cutover-api.ts'
import type { MirrorSelection } from './statuses.ts'

export interface VerifyRequest {
  readonly selection: MirrorSelection
  /** Applies to every selected topic. Undefined selects all partitions. */
  readonly partitions: readonly number[] | undefined
  /** By default, the first offset that both logs have. */
  readonly fromOffset: number | undefined
  /** Exclusive. By default, the end that both logs have when the verification begins, or the mirror's stop point. */
  readonly toOffset: number | undefined
  /** Compares only this many offsets at the end of each partition's range. */
  readonly lastOffsets?: number
  readonly maxBytesPerSecond: number | undefined
}

/** A comparison of mirrors with their sources, running or ended. */
export interface VerificationView {
  readonly id: string
  readonly linkName: string
  readonly state: 'RUNNING' | 'COMPLETED' | 'CANCELLED'
  /** null while it runs. */
  readonly outcome: 'EQUAL' | 'DIFFERENT' | 'INCOMPLETE' | null
  readonly startTimeMs: number
  readonly endTimeMs: number | null
  /** What applications would find otherwise than at the source. They do not count for `outcome`. Empty while it runs. */
  readonly findings: readonly Finding[]
  readonly topics: readonly {
    readonly mirrorTopicName: string
    readonly sourceTopicName: string | null
    /** Set if the topic could not be verified at all. */
    readonly errorCode: number | null
    readonly errorMessage: string | null
    readonly partitions: readonly VerifiedPartitionView[]
  }[]
}

export interface VerifiedPartitionView {
  readonly partition: number
  /** INCOMPLETE: no difference, but parts could not be compared. */
  readonly state: 'WAITING' | 'RUNNING' | 'EQUAL' | 'DIFFERENT' | 'INCOMPLETE' | 'CANCELLED'
  /** RECORDS if compaction made it necessary to compare single records. Null before the comparison begins. */
  readonly method: 'BATCHES' | 'RECORDS' | null
  readonly fromOffset: number | null
  /** Exclusive. */
  readonly toOffset: number | null
  /** The offset at which the comparison continues. */
  readonly nextOffset: number | null
  readonly comparedBytes: number
  readonly comparedBatches: number
  /** The number of records that were compared individually. */
  readonly comparedRecords: number
  /** Records that compaction has removed from the other log. */
  readonly recordsOnlyAtSource: number
  readonly recordsOnlyAtMirror: number
  /** The first difference. The comparison stops there. */
  readonly difference: { readonly offset: number; readonly message: string } | null
  /** `to` is exclusive. */
  readonly notCompared: readonly { readonly from: number; readonly to: number; readonly reason: string }[]
  readonly message: string | null
}

/** The verifications of this node. Every method throws, or rejects with, OperationalError. */
export interface VerificationsApi {
  /** Returns at once. */
  begin(link: string, request: VerifyRequest): VerificationView
  /** The newest first. */
  list(link: string): VerificationView[]
  describe(link: string, id: string): VerificationView
  ended(link: string, id: string): Promise<void>
  /** Resolves when the verification has stopped. Has no effect on one that has ended. */
  cancel(link: string, id: string): Promise<VerificationView>
}
