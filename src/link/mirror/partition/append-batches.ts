/** Appends to a mirror's log. The mirror partition decides by the error whether it retries or fails. */
import type { AppendResult, MirrorLog, MirrorLogState } from '../../ports/index.ts'

/** Retrying cannot help, and could misplace records. */
export class FatalAppend extends Error {
  readonly isForeignWrite: boolean

  constructor(message: string, isForeignWrite = false) {
    super(message)
    this.isForeignWrite = isForeignWrite
  }
}

export class DeferredAppend extends Error {
  readonly retryWithinMs: number

  constructor(message: string, retryWithinMs = Number.POSITIVE_INFINITY) {
    super(message)
    this.retryWithinMs = retryWithinMs
  }
}

/** Rejects unless the log was still in the `expected` state, and has taken the batches. */
export async function appendBatches(log: MirrorLog, batches: Buffer, expected: MirrorLogState): Promise<void> {
  assertAppended(
    await log.append(batches, { expectedEndOffset: expected.logEndOffset, leaderEpoch: expected.leaderEpoch }),
  )
}

export function assertAppended(result: AppendResult): void {
  if (result.kind === 'fatal') throw new FatalAppend(result.reason, result.isForeignWrite)
  if (result.kind === 'retry') throw new DeferredAppend(result.reason, result.retryWithinMs)
}
