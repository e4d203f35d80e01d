/**
 * Lets records without a key into a compacted mirror. The source has such records if it was switched to compaction
 * later, but a compacted topic refuses them.
 */

import type { Clock } from '../../../../core/async/clock.ts'
import type { Pending } from '../../../../core/async/maybe-promise.ts'
import { hasErrorCode } from '../../../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import type { LeaderLog } from './leader-log.ts'
import { WriteRefused } from './write-failures.ts'
import type { WriterTopics } from './writer-ports.ts'

/** Such records come in long runs, and each change of the config interrupts mirroring. */
const SUSPENSION_MS = 30_000

export class KeylessRecords {
  readonly #log: LeaderLog
  readonly #options: { readonly topics: WriterTopics; readonly clock: Clock }
  #suspendedUntilMs = Number.NEGATIVE_INFINITY
  #lastRefusal: string | undefined

  constructor(log: LeaderLog, options: { readonly topics: WriterTopics; readonly clock: Clock }) {
    this.#log = log
    this.#options = options
  }

  /** Resolves to the error of a write, or to a transient one if suspending compaction can remove its cause. */
  async errorOf(error: unknown): Promise<unknown> {
    const { topics, clock } = this.#options
    const { topicId, partition } = this.#log
    if (!(error instanceof WriteRefused && hasErrorCode(error.cause, ErrorCode.INVALID_RECORD))) return error
    // The link coordinator may have resumed compaction since this node's last poll.
    if (!this.#log.isCompacted) await topics.reloadConfigs(topicId)
    if (this.#log.isCompacted) {
      this.#suspendedUntilMs = clock.monotonicMs() + SUSPENSION_MS
      await topics.suspendCompaction(topicId, partition)
    } else if (clock.monotonicMs() >= this.#suspendedUntilMs) {
      // Another node may have suspended it since the refusal, so only a repeated one is final.
      const isRepeated = this.#lastRefusal === error.message
      this.#lastRefusal = error.message
      return isRepeated ? error : new Error(error.message)
    }
    return new Error('compaction of the mirror topic is being suspended, because the source has records without a key')
  }

  /** Also ends a suspension by an earlier owner of the partition. */
  resumeCompaction(): Pending {
    const { topics, clock } = this.#options
    if (clock.monotonicMs() < this.#suspendedUntilMs) return undefined
    return topics.resumeCompaction(this.#log.topicId, this.#log.partition)
  }
}
