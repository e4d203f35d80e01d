/** Reads a mirror partition and its source batch by batch, for the searches for lost markers and lost tombstones. */

import { setImmediate as yieldThread } from 'node:timers/promises'
import { type BatchHeader, isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { type ReadBatch, scanReads } from '../../../kafka/protocol/batches/batch-scan.ts'
import { isPlaceholder } from '../../../kafka/protocol/batches/committed-batches.ts'
import { verifyBatch } from '../../../kafka/protocol/batches/verify-batch.ts'
import { comparedAt, type MirrorLog, type OpenTransaction, type SourceCluster } from '../../ports/index.ts'
import type { BothCopies } from '../partition/compare-batches.ts'

export interface AuditedCopies extends BothCopies {
  readonly log: MirrorLog
  readonly source: SourceCluster
  /** The source broker that the mirror fetches from, by default the leader. Another replica has other offset gaps. */
  readonly replica?: number
}

const chunkBytes = 1024 * 1024
/** An upper bound. A read returns less over a slow connection. */
const sourceChunkBytes = 16 * 1024 * 1024
/** How often a scan follows a source that grew and was compacted while it was read. */
const extensionsMax = 32

/** The source's cleaner removed records ahead of a scan as fast as the scan read them. */
export class ScanOutrun extends Error {
  constructor() {
    super(
      'the source partition is compacted faster than it can be checked for lost tombstones. Check ' +
        "mirror.max.bytes.per.second and the source's client quotas",
    )
    this.name = 'ScanOutrun'
  }
}

export class LogScan {
  readonly copies: AuditedCopies
  readonly sourceStart: number
  readonly mirrorEnd: number
  /** The mirror's transactions that are open at `mirrorEnd`. */
  readonly openTransactions: readonly OpenTransaction[]
  /** Bytes read from the source so far. */
  sourceBytes = 0
  /** Called with the offset of each read from the source. */
  onSourceRead: ((offset: number) => void) | undefined
  readonly #fetched: Buffer

  /** `fetched` holds the verified batches that are about to be appended. */
  constructor(copies: AuditedCopies, sourceStart: number, fetched: Buffer) {
    this.copies = copies
    this.sourceStart = sourceStart
    this.mirrorEnd = copies.log.state().logEndOffset
    this.openTransactions = [...copies.log.openTransactions()]
    this.#fetched = fetched
  }

  /** The mirror's batches from an offset on. */
  mirror(from: number): AsyncGenerator<ReadBatch, undefined> {
    return this.#batches(from, this.mirrorEnd, offset => this.copies.log.readBatches({ offset, maxBytes: chunkBytes }))
  }

  /** What the source still has of the offsets that are already mirrored. */
  behind(from: number): AsyncGenerator<ReadBatch, undefined> {
    return this.#source(from, this.mirrorEnd)
  }

  /**
   * What the mirror has yet to append. The cleaner may remove a record in favor of one that is produced during the
   * scan, so the end of the source is requested again until a range has no gaps. Rejects if that never happens.
   * Without `follows`, the scan ends where the source ends now.
   */
  async *ahead({ follows }: { follows: boolean }): AsyncGenerator<ReadBatch, undefined> {
    let next = this.mirrorEnd
    for (const header of batchesIn(this.#fetched)) {
      yield { header, buffer: this.#fetched }
      next = header.lastOffset + 1
    }
    for (let extension = 0; extension <= extensionsMax; extension++) {
      const latest = await this.#sourceEnd()
      if (latest <= next) return
      const free = new FreeOffsets(next)
      for await (const batch of this.#source(next, latest)) {
        free.pass(batch.header)
        yield batch
      }
      free.skipTo(latest)
      if (free.all === free.inPlaceholders || !follows) return
      next = latest
    }
    throw new ScanOutrun()
  }

  async #sourceEnd(): Promise<number> {
    const { source, sourceTopic, partition, comparison, signal } = this.copies
    const query = { spec: 'latest', isolation: comparedAt(comparison), signal } as const
    return (await source.listOffsets(sourceTopic, [partition], query)).get(partition) ?? 0
  }

  #source(from: number, to: number): AsyncGenerator<ReadBatch, undefined> {
    const { source, sourceTopic, partition, replica, comparison, signal } = this.copies
    const isolation = comparedAt(comparison)
    return this.#batches(Math.max(from, this.sourceStart), to, async offset => {
      this.onSourceRead?.(offset)
      const range = { offset, maxBytes: sourceChunkBytes, takesTurns: true, endOffset: to, replica, isolation, signal }
      const bytes = await source.readBatches(sourceTopic, partition, range)
      this.sourceBytes += bytes.length
      return bytes
    })
  }

  async *#batches(
    from: number,
    to: number,
    read: (offset: number) => Promise<Buffer>,
  ): AsyncGenerator<ReadBatch, undefined> {
    let uninterruptedBytes = 0
    const readUnlessAborted = (offset: number): Promise<Buffer> => {
      this.copies.signal?.throwIfAborted()
      return read(offset)
    }
    for await (const { buffer, headers } of scanReads({
      from,
      to,
      read: readUnlessAborted,
      emptyRead: 'no-more-batches',
    }))
      for (const header of headers) {
        verifyBatch(buffer, header)
        yield { header, buffer }
        // Neither a large response nor a cached read returns to the event loop.
        uninterruptedBytes += header.sizeBytes
        if (uninterruptedBytes < chunkBytes) continue
        uninterruptedBytes = 0
        await yieldThread()
      }
  }
}

/** Counts the offsets that hold no record. Takes consecutive batches. */
export class FreeOffsets {
  /** Between batches and inside them. Each has room for a tombstone. */
  all = 0
  /** Between batches and in emptied control batches. Only those can have held a marker, or take one. */
  forMarkers = 0
  /** Those of `all` at which the source has a marker or an aborted record. Compaction has not freed them. */
  inPlaceholders = 0
  #next: number

  constructor(from: number) {
    this.#next = from
  }

  pass(header: BatchHeader): void {
    const before = Math.max(0, header.baseOffset - this.#next)
    const inside = header.lastOffsetDelta + 1 - header.recordCount
    this.all += before + inside
    if (isPlaceholder(header)) this.inPlaceholders += inside
    this.forMarkers += before + (isControl(header) ? inside : 0)
    this.#next = header.lastOffset + 1
  }

  /** Counts a gap that no batch follows yet. */
  skipTo(offset: number): void {
    const gap = Math.max(0, offset - this.#next)
    this.all += gap
    this.forMarkers += gap
    this.#next += gap
  }
}
