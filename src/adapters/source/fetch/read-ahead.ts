/**
 * Keeps several fetches of one partition in flight. Kafka addresses a log by offset and limits a response in bytes, so
 * the start of each range is estimated. Overlaps are dropped and shortfalls are fetched, so a wrong estimate costs only
 * time: the sink receives what a sequential fetch at its own position would return.
 */

import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import type { FetchedBatches } from '../../../link/ports/index.ts'
import type { BackfillShare } from './backfill-window.ts'

/** Below this round-trip time, one connection fills the line. */
export const DISTANT_MS = 5
/** A smaller backlog is left to the fetch slots, which combine many partitions in one request. */
const BACKLOG_BYTES_MIN = 256 * 1024
/** Bounds of the share of a range that overlaps the next one, to absorb varying record sizes. */
const OVERLAP_MIN = 0.01
const OVERLAP_MAX = 0.15

/** What the last response showed about a partition. */
export interface Backlog {
  readonly highWatermark: number
  readonly bytesPerOffset: number
  readonly batchBytes: number
  /** The batch that the byte limit truncated, if its header arrived. */
  readonly truncated?: { readonly baseOffset: number; readonly lastOffset: number } | undefined
}

export interface FetchedRange {
  readonly batches: FetchedBatches
  /** Returns the response's memory. */
  readonly release: () => void
}

export interface ReadAheadPorts {
  /** The next offset that the sink wants. */
  position(): number
  /** Undefined when the partition's turn is over. */
  share(batchBytes: number): BackfillShare | undefined
  /** Reserves bytes, in the order of the calls, and resolves to the function that releases them. Never rejects. */
  reserve(bytes: number, isAhead: boolean): Promise<() => void>
  /** Undefined for an error or an empty response. Never rejects. */
  fetch(offset: number, bytes: number): Promise<FetchedRange | undefined>
  /** Resolves to false if the sink wants no more. */
  deliver(batches: FetchedBatches): Promise<boolean>
}

interface Range {
  readonly offset: number
  readonly bytes: number
  readonly reserved: Promise<() => void>
  readonly response: Promise<FetchedRange | undefined>
}

export const isLarge = ({ highWatermark, bytesPerOffset }: Backlog, position: number): boolean =>
  (highWatermark - position) * bytesPerOffset >= BACKLOG_BYTES_MIN

/** Reads batch headers only. Undefined if there is no whole batch. */
export function backlogOf({
  records,
  ...ends
}: Pick<FetchedBatches, 'records' | 'highWatermark' | 'readableEnd'>): Backlog | undefined {
  const highWatermark = ends.readableEnd ?? ends.highWatermark
  const cursor = new BatchCursor()
  if (cursor.moveTo(records, 0) !== 'whole') return undefined
  const { baseOffset } = cursor
  let [bytes, endOffset, batchBytes] = [0, baseOffset + 1, 0]
  for (; cursor.moveTo(records, bytes) === 'whole'; bytes += cursor.sizeBytes) {
    endOffset = Math.max(endOffset, cursor.lastOffset + 1)
    batchBytes = Math.max(batchBytes, cursor.sizeBytes)
  }
  const isTruncated = cursor.moveTo(records, bytes) === 'partial'
  const truncated = isTruncated ? { baseOffset: cursor.baseOffset, lastOffset: cursor.lastOffset } : undefined
  return { highWatermark, bytesPerOffset: bytes / (endOffset - baseOffset), batchBytes, truncated }
}

/** What a fetch at `position` would have returned, of a response that starts no later. Undefined without a batch. */
export function batchesFrom(batches: FetchedBatches, position: number): FetchedBatches | undefined {
  const { records } = batches
  const cursor = new BatchCursor()
  let start = 0
  while (cursor.moveTo(records, start) === 'whole' && cursor.lastOffset < position) start += cursor.sizeBytes
  if (cursor.moveTo(records, start) !== 'whole') return undefined
  return { ...batches, records: records.subarray(start), fetchOffset: position }
}

/** One turn of one partition. */
export class ReadAhead {
  readonly #ports: ReadAheadPorts
  readonly #ranges: Range[] = []
  #backlog: Backlog
  #overlap = OVERLAP_MIN

  constructor(ports: ReadAheadPorts, backlog: Backlog) {
    this.#ports = ports
    this.#backlog = backlog
  }

  /** Resolves to the remaining backlog, or to undefined if a fetch or the sink interrupted the turn. */
  async run(): Promise<Backlog | undefined> {
    try {
      for (;;) {
        this.#request()
        const [range, next] = this.#ranges
        if (!range) return this.#backlog
        if (!(await this.#deliver(await range.response))) return undefined
        if (next && !(await this.#fillUpTo(next.offset, range.bytes))) return undefined
        this.#ranges.shift()
        void range.reserved.then(release => release())
      }
    } finally {
      for (const { response, reserved } of this.#ranges) void response.then(() => reserved).then(release => release())
    }
  }

  #request(): void {
    const { bytesPerOffset, batchBytes } = this.#backlog
    const share = this.#ports.share(batchBytes)
    while (share && this.#ranges.length < share.requests) {
      const last = this.#ranges.at(-1)
      // A response starts with the whole batch that holds its offset, which is up to one batch early.
      const stride = last ? Math.floor((last.bytes * (1 - this.#overlap) - batchBytes) / bytesPerOffset) : 0
      const offset = Math.max(this.#ports.position(), last ? last.offset + stride : 0)
      if ((last && stride < 1) || !isLarge(this.#backlog, offset)) return
      const { bytes } = share
      const reserved = this.#ports.reserve(bytes, last !== undefined)
      this.#ranges.push({ offset, bytes, reserved, response: reserved.then(() => this.#ports.fetch(offset, bytes)) })
    }
  }

  /** True if a fetch at `offset` skips nothing: it starts at or before the next batch that the sink wants. */
  #reaches(offset: number): boolean {
    const position = this.#ports.position()
    const { truncated } = this.#backlog
    return offset <= (truncated?.baseOffset === position ? truncated.lastOffset : position)
  }

  /** Runs under the finished range's reservation. A new one could wait for ever behind the ranges that follow. */
  async #fillUpTo(offset: number, bytesMax: number): Promise<boolean> {
    this.#overlap = Math.min(OVERLAP_MAX, Math.max(OVERLAP_MIN, this.#overlap * (this.#reaches(offset) ? 0.98 : 2)))
    while (!this.#reaches(offset)) {
      const position = this.#ports.position()
      const { bytesPerOffset, batchBytes } = this.#backlog
      const bytes = Math.min(bytesMax, Math.ceil((offset - position) * bytesPerOffset * 1.5) + 2 * batchBytes)
      if (!(await this.#deliver(await this.#ports.fetch(position, bytes)))) return false
    }
    return true
  }

  async #deliver(range: FetchedRange | undefined): Promise<boolean> {
    if (!range) return false
    try {
      const { records, fetchOffset } = range.batches
      const position = this.#ports.position()
      const backlog = backlogOf(range.batches)
      const cursor = new BatchCursor()
      cursor.moveTo(records, 0)
      // A range that starts above the position would look like an offset gap, and skip records.
      if (!backlog || Math.min(fetchOffset, cursor.baseOffset) > position) return false
      this.#backlog = backlog
      const batches = batchesFrom(range.batches, position)
      if (!batches) return fetchOffset < position
      return (await this.#ports.deliver(batches)) && this.#ports.position() > position
    } finally {
      range.release()
    }
  }
}
