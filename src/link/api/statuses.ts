/** The states of links, mirrors and tasks, which all parts of the engine's API share. */

export type { LinkState } from '../../core/vocabulary/link-states.ts'
export type { MirrorState, MirrorStatus } from '../../core/vocabulary/mirror-states.ts'

export type MirrorSelection = { readonly names: readonly string[] } | { readonly pattern: string }

/** A sync task of a link. */
export interface TaskView {
  readonly name: string
  readonly state: string
  readonly errors: readonly TaskError[]
  /** Wall clock of the end of the last run without errors; null = none since the node started. */
  readonly lastSuccessMs: number | null
  /** Why it is NOT_CONFIGURED; absent in every other state. */
  readonly reason?: string
}

/** One error of a task. `code` is the REST API's LinkTaskErrorCode. */
export interface TaskError {
  readonly code: string
  readonly message: string
  /** The topic or the group that failed. The name of a topic is that of the source or of the mirror. */
  readonly topic?: string
  readonly group?: string
  /** The topics of this cluster that the error affects, such as those that the group reads. Absent if unknown. */
  readonly localTopics?: readonly string[]
}
