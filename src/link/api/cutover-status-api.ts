/** What a link, its events and its metrics show of its last cutover. Part of the engine's API. */
import type { CutoverState } from './cutover-api.ts'

export interface CutoverSummary {
  readonly state: CutoverState
  readonly topics: readonly string[]
  readonly startTimeMs: number
  /** The cutover rolls back at this time unless its promote is decided. Null once that no longer applies. */
  readonly deadlineMs: number | null
  /** When the unfinished cutover set its write block. Null if it has set none, or has ended. */
  readonly blockedSinceMs: number | null
  /** How long that has lasted, by the node's clock, or 0. Also counts an earlier block on a running mirror. */
  readonly blockedMs: number
  /** The mirror topics with a write block at the source, including those of earlier cutovers. */
  readonly blockedTopics: readonly string[]
  readonly rollbackReason: string | null
  /** The same in sentences, for the operator. */
  readonly message: string
}

/** A group whose offsets the link synced for the topics of a cutover. What could not be read is null. */
export interface CutoverGroupView {
  readonly group: string
  /** True if it has members on this cluster, or has committed beyond the synced offsets. */
  readonly hasResumed: boolean | null
  readonly hasMembers: boolean | null
  /** Records of the cutover's topics between its committed offsets and the high watermarks of this cluster. */
  readonly lag: number | null
  readonly problem: string | null
}
