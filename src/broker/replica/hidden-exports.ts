/**
 * Only a leader has the records beyond a cut, and it must drop them once another replica leads. The source may be lost by
 * then, so the node exports them first, and keeps the file until its own log has the same batches again.
 */
import { createHash } from 'node:crypto'
import { Batcher } from '../../core/async/batcher.ts'
import { type Clock, repeat, type Timer } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { ExportEvidence } from '../../core/vocabulary/evidence.ts'
import type { ExportedTail, FormerExport, TailExports } from '../../core/vocabulary/tail-export.ts'
import { type BatchHeader, isControl, isTransactional } from '../../kafka/protocol/batches/batch-header.ts'
import { readRange } from './read-range.ts'
import type { Replica } from './replica.ts'

export const exportContents = ['markers', 'plain', 'transactions', 'unknown'] as const

export interface HiddenExport extends ExportedTail {
  readonly topicId: Uuid
  readonly endOffset: number
  /** Of the offsets and CRCs of its batches. */
  readonly digest: string
  /** `plain` if any record belongs to no transaction. It is `unknown` for an export of release 0.5.0. */
  readonly content: (typeof exportContents)[number]
}

export interface ExportFiles extends TailExports {
  /** The exports that were not compared yet when the node stopped. A node usually loses its leaderships as it stops. */
  readonly pending: readonly HiddenExport[]
  savePending(pending: readonly HiddenExport[]): Promise<void>
  discard(tail: ExportedTail, evidence: ExportEvidence): Promise<void>
}

interface HiddenExportsOptions {
  readonly files: ExportFiles
  readonly replicaOf: (topicId: Uuid, partition: number) => Replica | undefined
  readonly clock: Clock
  readonly logger: Logger
}

const CHECK_MS = 5000
const RETRY_MS = 300_000
/** An older export stays for good. */
const PENDING_MS_MAX = 7 * 24 * 3_600_000

export class HiddenExports {
  readonly #options: HiddenExportsOptions
  readonly #pending: Set<HiddenExport>
  readonly #retryMs = new WeakMap<HiddenExport, number>()
  readonly #list: Batcher<void, void>
  readonly #timer: Timer

  constructor(options: HiddenExportsOptions) {
    const { files, clock, logger } = options
    this.#options = options
    this.#pending = new Set(files.pending)
    this.#list = new Batcher(calls => files.savePending([...this.#pending]).then(() => calls), { serial: true })
    this.#timer = repeat(clock, CHECK_MS, () =>
      this.discardRefetched().catch(error => logger.warn('could not delete an export', { error: messageOf(error) })),
    )
  }

  close(): void {
    this.#timer.cancel()
  }

  /** Call it before the records from `offset` on are removed. It never rejects, because replication must go on. */
  async save({ name, topic, topicId, index: partition, log }: Replica, offset: number): Promise<void> {
    const { files, clock, logger } = this.#options
    const [baseOffset, endOffset] = [Math.max(offset, log.tail.startOffset), log.logEndOffset]
    if (endOffset <= baseOffset) return
    const tail = { topic, topicId, partition, baseOffset, endOffset, timeMs: clock.nowMs() }
    try {
      const hash = createHash('sha256')
      let content: HiddenExport['content'] = 'markers'
      const note = (header: BatchHeader): void => {
        hash.update(digestText(header))
        if (!isControl(header) && content !== 'plain') content = isTransactional(header) ? 'transactions' : 'plain'
      }
      await files.write(tail, readRange(log, tail, note))
      logger.warn('exported the records beyond the cut', { partition: name, file: files.pathOf(tail) })
      this.#pending.add({ ...tail, content, digest: hash.digest('hex') })
      await this.#list.call()
    } catch (error) {
      logger.error('could not export the records beyond the cut', { partition: name, error: messageOf(error) })
    }
  }

  /** The exports whose records the topic may still lack. Null while a replica may have yet to export some. */
  of(topicId: Uuid, partitions: number): FormerExport[] | null {
    const { files, replicaOf } = this.#options
    const replicas = Array.from({ length: partitions }, (_, index) => replicaOf(topicId, index))
    if (replicas.some(each => each?.mayDropHidden && each.log.logEndOffset > each.highWatermark)) return null
    return [...this.#pending]
      .filter(tail => tail.topicId === topicId && tail.content !== 'markers')
      .map(tail => ({ ...tail, path: files.pathOf(tail), mayHavePlainRecords: tail.content !== 'transactions' }))
  }

  /** Offsets prove nothing: the source may have deleted the records, or replaced them in an unclean election. */
  async discardRefetched(): Promise<void> {
    const { files, replicaOf, clock, logger } = this.#options
    const { size } = this.#pending
    for (const tail of this.#pending) {
      const replica = replicaOf(tail.topicId, tail.partition)
      // A failover must name the export for as long as it has records beyond the cut.
      if (replica && replica.highWatermark < tail.endOffset) continue
      // Until its truncation, a log has the very batches that were exported.
      const isCommitted = replica !== undefined && !replica.mayDropHidden
      const isGone = replica !== undefined && replica.log.logStartOffset > tail.baseOffset
      const committedDigest = isCommitted && !isGone ? await this.#digestIn(replica, tail) : undefined
      if (committedDigest || isGone || clock.nowMs() - tail.timeMs > PENDING_MS_MAX) this.#pending.delete(tail)
      if (committedDigest !== tail.digest) continue
      await files.discard(tail, { exportDigest: tail.digest, committedDigest })
      logger.info('deleted an export whose records the mirror has again', { file: files.pathOf(tail) })
    }
    if (this.#pending.size !== size) await this.#list.call()
  }

  /** Undefined if the range cannot be read now. */
  async #digestIn(replica: Replica, tail: HiddenExport): Promise<string | undefined> {
    const { files, clock, logger } = this.#options
    if (clock.monotonicMs() < (this.#retryMs.get(tail) ?? 0)) return undefined
    const hash = createHash('sha256')
    try {
      for await (const _ of readRange(replica.whole, tail, header => hash.update(digestText(header))));
      return hash.digest('hex')
    } catch (error) {
      this.#retryMs.set(tail, clock.monotonicMs() + RETRY_MS)
      logger.warn('could not compare an export with the mirror', { file: files.pathOf(tail), error: messageOf(error) })
      return undefined
    }
  }
}

const digestText = ({ lastOffset, crc }: BatchHeader): string => `${lastOffset} ${crc} `
