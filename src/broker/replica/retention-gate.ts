/** The port through which log retention learns what it may delete from a topic. */

import type { Uuid } from '../../core/uuid.ts'
import type { BoundedRetention } from '../../core/vocabulary/retention-limits.ts'

export interface RetentionGate {
  /** False for a mirror, and while the link state is unknown. Does no I/O. */
  isOrdinary(topicId: string, topic: string): boolean
  /** For a topic that is not ordinary. Undefined if retention must delete nothing. */
  limitsOf(topicId: Uuid, partition: number): BoundedRetention | undefined
}
