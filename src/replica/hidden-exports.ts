/**
 * Only a leader has the records beyond a cut, and it must drop them once another replica leads. The source may be lost by
 * then, so the node exports them first, and keeps the file until the cut has passed them.
 */
import { Batcher } from '../core/batcher.ts'
import { mapAll } from '../core/bounded-work.ts'
import type { Clock } from '../core/clock.ts'
import { messageOf } from '../core/errors.ts'
import type { ExportEvidence } from '../core/evidence.ts'
import type { Logger } from '../core/logger.ts'
import type { Uuid } from '../core/uuid.ts'
import { batchesIn, completeBytes } from '../protocol/batches/batch-iteration.ts'
import type { Hold } from './leading/hold-back.ts'
import type { Replica } from './replica.ts'

interface Tail {
  readonly topic: string
  readonly partition: number
  readonly baseOffset: number
  readonly timeMs: number
}

export interface HiddenExport extends Tail {
  readonly topicId: Uuid
  readonly endOffset: number
}

export interface ExportFiles {
  /** The exports that waited for a cut when the node stopped. A node usually loses its leaderships as it stops. */
  readonly pending: readonly HiddenExport[]
  savePending(pending: readonly HiddenExport[]): Promise<void>
  pathOf(tail: Tail): string
  create(tail: Tail): Promise<{ append(batches: Buffer): Promise<void>; close(): Promise<void> }>
  discard(tail: Tail, evidence: ExportEvidence): Promise<void>
}

interface HiddenExportsOptions {
  readonly files: ExportFiles
  readonly holdOf: (topicId: Uuid, partition: number) => Hold | undefined
  readonly clock: Clock
  readonly logger: Logger
}

const READ_BYTES = 1 << 20

export class HiddenExports {
  readonly #options: HiddenExportsOptions
  readonly #pending: Set<HiddenExport>
  readonly #list: Batcher<void, void>

  constructor(options: HiddenExportsOptions) {
    this.#options = options
    this.#pending = new Set(options.files.pending)
    this.#list = new Batcher(calls => options.files.savePending([...this.#pending]).then(() => calls), { serial: true })
  }

  /** Call it before the records from `offset` on are removed. It never rejects, because replication must go on. */
  async save(replica: Pick<Replica, 'name' | 'topic' | 'topicId' | 'index' | 'log'>, offset: number): Promise<void> {
    const { files, holdOf, clock, logger } = this.#options
    const { name, topic, topicId, index: partition, log } = replica
    const [baseOffset, endOffset] = [Math.max(offset, log.tail.startOffset), log.logEndOffset]
    const hold = holdOf(topicId, partition)
    if (hold === undefined || endOffset <= Math.max(baseOffset, cutEnd(hold))) return
    const tail = { topic, topicId, partition, baseOffset, endOffset, timeMs: clock.nowMs() }
    try {
      const file = await files.create(tail)
      for (let next = baseOffset; next < endOffset; ) {
        const read = await log.read({ offset: next, maxBytes: READ_BYTES, maxOffset: endOffset, minOneBatch: true })
        if (read.kind !== 'batches') throw new Error(`the log no longer has offset ${next}`)
        const batches = read.records.subarray(0, completeBytes(read.records))
        await file.append(batches)
        next = ([...batchesIn(batches)].at(-1)?.lastOffset ?? endOffset) + 1
      }
      await file.close()
      logger.warn('exported the records beyond the cut', { partition: name, file: files.pathOf(tail) })
      this.#pending.add(tail)
      await this.#list.call()
    } catch (error) {
      logger.error('could not export the records beyond the cut', { partition: name, error: messageOf(error) })
    }
  }

  /** A cut beyond a file proves that the new leader has fetched its records. After a failover, the file stays. */
  async onHolds(): Promise<void> {
    const { files, holdOf, logger } = this.#options
    await mapAll([...this.#pending], async tail => {
      const hold = holdOf(tail.topicId, tail.partition)
      if (hold !== undefined && cutEnd(hold) <= tail.endOffset) return
      this.#pending.delete(tail)
      await this.#list.call()
      if (hold !== undefined) await files.discard(tail, { exportEnd: tail.endOffset, cutEnd: cutEnd(hold) })
    }).catch(error => logger.warn('could not delete an export', { error: messageOf(error) }))
  }
}

const cutEnd = (hold: Hold): number => (typeof hold === 'object' ? hold.end : 0)
