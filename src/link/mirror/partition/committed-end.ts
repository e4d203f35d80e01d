/** Reads a log that has transactions as a read_committed consumer sees it, whichever broker holds the log. */

import { type BatchHeader, isControl, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { committedBatches } from '../../../kafka/protocol/batches/committed-batches.ts'
import { markerOf, type ReadableEnd } from './batch-reader.ts'

interface Marker {
  readonly offset: number
  readonly isCommit: boolean
}

/** Looks ahead for the marker of each transaction. A transaction without a marker counts as aborted. */
export class CommittedEnd implements ReadableEnd {
  readonly #log: ReadableEnd
  /** The markers of the scanned range, by producer, ascending. */
  readonly #markers = new Map<bigint, Marker[]>()
  #scanned = { from: 0, to: 0 }

  constructor(log: ReadableEnd) {
    this.#log = log
  }

  async read(offset: number): Promise<Buffer> {
    const buffer = await this.#log.read(offset)
    const transactional = [...batchesIn(buffer)].filter(header => isTransactional(header) && !isControl(header))
    if (transactional.length === 0) return buffer
    this.#moveTo(offset)
    this.#scan(buffer)
    const aborted = new Set<number>()
    for (const header of transactional) if (!(await this.#isCommitted(header))) aborted.add(header.baseOffset)
    return committedBatches(buffer, aborted)
  }

  #moveTo(offset: number): void {
    const { from, to } = this.#scanned
    const isInside = from <= offset && offset <= to
    for (const [producerId, markers] of this.#markers) {
      const ahead = isInside ? markers.filter(marker => marker.offset >= offset) : []
      if (ahead.length > 0) this.#markers.set(producerId, ahead)
      else this.#markers.delete(producerId)
    }
    this.#scanned = { from: offset, to: isInside ? to : offset }
  }

  /** Returns false if the buffer has nothing new, as at the log end. */
  #scan(buffer: Buffer): boolean {
    const before = this.#scanned.to
    for (const header of batchesIn(buffer)) {
      if (header.lastOffset < this.#scanned.to) continue
      this.#scanned.to = header.lastOffset + 1
      const type = markerOf({ buffer, header })
      if (type === undefined) continue
      const markers = this.#markers.get(header.producerId) ?? []
      markers.push({ offset: header.baseOffset, isCommit: type === 'commit' })
      this.#markers.set(header.producerId, markers)
    }
    return this.#scanned.to > before
  }

  async #isCommitted({ producerId, lastOffset }: BatchHeader): Promise<boolean> {
    for (;;) {
      const marker = this.#markers.get(producerId)?.find(({ offset }) => offset > lastOffset)
      if (marker) return marker.isCommit
      if (!this.#scan(await this.#log.read(this.#scanned.to))) return false
    }
  }
}
