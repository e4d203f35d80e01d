/** Reads one log of a comparison batch by batch. */

import { type BatchHeader, isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn, bytesOfBatch } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { ReadBatch } from '../../../kafka/protocol/batches/batch-scan.ts'
import { decodeControlRecord } from '../../../kafka/protocol/batches/control-batch.ts'

export interface ReadableEnd {
  /**
   * Whole batches, from the one that contains `offset` or else the next one. Empty at the log end. Rejects with
   * OffsetsGone if the log start offset has passed `offset`.
   */
  read(offset: number): Promise<Buffer>
}

/** The log start offset has passed the requested offset. */
export class OffsetsGone extends Error {
  readonly logStartOffset: number

  constructor(logStartOffset: number) {
    super(`the log start offset has advanced to ${logStartOffset}`)
    this.name = 'OffsetsGone'
    this.logStartOffset = logStartOffset
  }
}

export const batchBytes = ({ header, buffer }: ReadBatch): Buffer => bytesOfBatch(buffer, header)

/** Undefined for data, and for a marker that the cleaner has emptied. */
export function markerOf({ buffer, header }: ReadBatch): 'abort' | 'commit' | undefined {
  const type = isControl(header) ? decodeControlRecord(buffer, header)?.type : undefined
  return type === 'abort' || type === 'commit' ? type : undefined
}

export class BatchReader {
  readonly #end: ReadableEnd
  #buffer: Buffer = Buffer.alloc(0)
  #batches: BatchHeader[] = []
  #index = 0
  #position: number
  #ended = false

  constructor(end: ReadableEnd, from: number) {
    this.#end = end
    this.#position = from
  }

  /** The next batch that begins below `below`, without taking it; undefined = there is none. Throws BatchError. */
  async peek(below: number): Promise<ReadBatch | undefined> {
    for (;;) {
      const header = this.#batches[this.#index]
      if (header && header.lastOffset < this.#position) this.#index++
      else if (header) return header.baseOffset < below ? { header, buffer: this.#buffer } : undefined
      else if (this.#ended || this.#position >= below) return undefined
      else await this.#readMore()
    }
  }

  /** Advances to `offset`, and keeps the batches that are already read. */
  skipTo(offset: number): void {
    this.#position = Math.max(this.#position, offset)
  }

  /** Drops the buffered batches, and reads again from `offset`. */
  reset(offset: number): void {
    this.#batches = []
    this.#index = 0
    this.#position = offset
    this.#ended = false
  }

  async #readMore(): Promise<void> {
    this.#buffer = await this.#end.read(this.#position)
    this.#batches = [...batchesIn(this.#buffer)]
    this.#index = 0
    this.#ended = this.#batches.length === 0
  }
}
