/** The events of links and mirrors, which REST streams to its clients. */

import type { HealthLevel } from '../../core/vocabulary/health-reasons.ts'
import type { CutoverSummary } from './cutover-status-api.ts'
import type { LinkState, MirrorStatus, TaskView } from './statuses.ts'

interface Common {
  /** Wall clock. */
  readonly timeMs: number
  readonly linkName: string
}

/** A mirror changed its state or its reported status, or had an incident. */
export interface StateEvent extends Common {
  readonly type: 'state'
  readonly mirrorTopicName: string
  /** Null if the topic is no longer a mirror. */
  readonly status: MirrorStatus | null
  /** Null if the topic was not a mirror before. */
  readonly previousStatus: MirrorStatus | null
  /**
   * The event in the mirror's history. Null if only the reported status changed, and `health` if only the health did.
   */
  readonly event: string | null
  readonly reason: string | null
  /** Only in a `health` event. */
  readonly health?: HealthLevel
}

/** A sync task changed its state or its errors. */
export interface TaskEvent extends Common {
  readonly type: 'task'
  readonly task: TaskView
}

export interface LinkEvent extends Common {
  readonly type: 'link'
  /** null = the link is gone. */
  readonly state: LinkState | null
  readonly error: string | null
  readonly errorMessage: string | null
}

/** A cutover began, or changed its state or its write block. */
interface CutoverEvent extends Common {
  readonly type: 'cutover'
  readonly cutover: CutoverSummary
}

/** A sample; null = not known. */
export interface LagEvent extends Common {
  readonly type: 'lag'
  readonly lagMax: number | null
  readonly lagMsMax: number | null
  /** As in LinkView. */
  readonly mirroredBytes: number
  /** Of mirrors that are not stopped. */
  readonly topics: readonly {
    readonly mirrorTopicName: string
    readonly lagMax: number | null
    readonly lagTotal: number | null
    readonly lagMs: number | null
  }[]
}

export type LinkEngineEvent = StateEvent | TaskEvent | LinkEvent | CutoverEvent | LagEvent

/** Lag samples have no id, because they are not kept for replay. */
export interface NumberedEvent {
  readonly id: string | undefined
  readonly event: LinkEngineEvent
}

export interface EventSubscription {
  /** The wall time at which the subscription began. */
  readonly timeMs: number
  /** True if this node cannot replay all events after `afterId`. */
  readonly missed: boolean
  /** What has happened since `afterId`. */
  readonly events: readonly NumberedEvent[]
  close(): void
}

/** The `afterId` that requests all retained events. */
export const everythingKept = '*'

export interface EventsApi {
  /** `listener` is called for every event from now on; it must not throw. */
  subscribe(listener: (event: NumberedEvent) => void, afterId?: string): EventSubscription
}
