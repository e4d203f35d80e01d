/**
 * Sizes the fetches of a slot. The window grows while responses are full and shrinks while they are small, so that idle
 * slots hold little of the byte budget.
 */
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'

const WINDOW_BYTES_MIN = 256 * 1024
/** The smallest share of one partition, because each delivery to a sink has a fixed cost. */
const SHARE_BYTES_MIN = 1024 * 1024

/** Even on the thinnest line, smaller responses would be mostly overhead. */
const THIN_LINE_BYTES_MIN = 8 * 1024
export const BATCHES_PER_RESPONSE_MIN = 8

/**
 * How long a response should take: long enough to amortize the round trip, short enough to let partitions take turns.
 */
export const responseTargetMs = (roundTripMs: number): number => Math.max(1000, 8 * roundTripMs)

/**
 * Kafka always returns the first batch whole, but truncates the last one at the limit, which wastes the line. A limit
 * therefore covers either one batch or many.
 */
export function fitToBatches(bytes: number, batchBytes: number): number {
  const fitted =
    bytes < 2 * batchBytes ? Math.min(bytes, batchBytes) : Math.max(bytes, BATCHES_PER_RESPONSE_MIN * batchBytes)
  return Math.max(THIN_LINE_BYTES_MIN, Math.floor(fitted))
}

export function firstBatchBytes(records: Buffer): number {
  const cursor = new BatchCursor()
  return cursor.moveTo(records, 0) === 'whole' ? cursor.sizeBytes : 0
}

interface Transfer {
  /** Without the time that the source may have waited for records. */
  readonly elapsedMs: number
  readonly roundTripMs: number
  readonly batchBytes: number
}

export class FetchWindow {
  readonly #bytesMax: number
  #bytes: number
  #atTail = true

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#bytes = Math.min(bytesMax, WINDOW_BYTES_MIN)
  }

  /** The byte limit of the next fetch. */
  get bytes(): number {
    return this.#bytes
  }

  /** The byte limit per partition, so that a few partitions cannot fill the whole response. */
  shareBytes(partitions: number, bytesMax: number): number {
    return Math.min(bytesMax, Math.max(SHARE_BYTES_MIN, Math.ceil(this.#bytes / partitions)))
  }

  /** True if the last response was so small that the slot has probably caught up. */
  get atTail(): boolean {
    return this.#atTail
  }

  /** Adjusts the window to the size of a response. */
  record(responseBytes: number, transfer?: Transfer): void {
    this.#atTail = responseBytes * 4 < this.#bytes
    if (responseBytes * 2 >= this.#bytes)
      this.#bytes = Math.min(this.#bytesMax, lineLimit(this.#bytes * 4, responseBytes, transfer))
    else if (responseBytes * 8 < this.#bytes && this.#bytes > WINDOW_BYTES_MIN)
      this.#bytes = Math.max(Math.min(this.#bytesMax, WINDOW_BYTES_MIN), Math.floor(this.#bytes / 2))
  }
}

/** Reduces `wanted` to what the line carries in the target time. */
function lineLimit(wanted: number, responseBytes: number, transfer: Transfer | undefined): number {
  if (!transfer) return wanted
  const carried = (responseBytes * responseTargetMs(transfer.roundTripMs)) / Math.max(1, transfer.elapsedMs)
  return carried >= wanted ? wanted : fitToBatches(carried, transfer.batchBytes)
}
