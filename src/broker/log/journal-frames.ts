/**
 * The format of the append journal, which is the same in memory and on disk. Integers are little-endian.
 *
 *     frame  CRC-32C of the rest (4), size of the whole frame (4), generation (4), entries
 *     entry  place of its file's name entry (4), place of the file's previous entry (4), length (4), position (8), bytes
 *
 * A place is a byte offset in the journal. A name entry refers to itself, and its bytes are the file's relative path.
 * Its position is 0, or ERASED if the file's entries no longer count. Each generation overwrites the previous one from the start.
 */
import { crc32c } from '../../kafka/protocol/batches/crc32c.ts'

const FRAME = { crc: 0, size: 4, generation: 8, entries: 12 }
const ENTRY = { name: 0, previous: 4, length: 8, position: 12, bytes: 20 }

export const NO_ENTRY = -1
/** The polynomial of CRC-32C. It replaces zeros without changing the frame's CRC, so a kill cannot tear an erasure. */
const ERASED = 0x1_05ec_76f1n

export interface JournaledAppend {
  readonly name: string
  readonly position: number
  readonly bytes: Buffer
}

export class JournalFrames {
  readonly #bytes: Buffer
  readonly #view: DataView
  #generation = 0
  /** The start of the frame that is being filled. */
  #frameAt = 0
  #end = FRAME.entries

  constructor(capacityBytes: number) {
    this.#bytes = Buffer.allocUnsafeSlow(capacityBytes)
    this.#view = viewOf(this.#bytes)
  }

  get generation(): number {
    return this.#generation
  }

  get isFrameEmpty(): boolean {
    return this.#end === this.#frameAt + FRAME.entries
  }

  get capacityBytes(): number {
    return this.#bytes.length
  }

  /** The complete frames of this generation. */
  get sealed(): Buffer {
    return this.#bytes.subarray(0, this.#frameAt)
  }

  /** Where the journal would end after a name entry and an append, which together have so many bytes. */
  endAfter(bytes: number): number {
    return this.#end + 2 * ENTRY.bytes + bytes
  }

  /** Returns the place of the entry. */
  addName(name: Buffer): number {
    return this.add(this.#end, NO_ENTRY, 0, name)
  }

  /** Returns the place of the entry. */
  add(nameAt: number, previousAt: number, position: number, bytes: Buffer): number {
    const view = this.#view
    const at = this.#end
    view.setInt32(at + ENTRY.name, nameAt, true)
    view.setInt32(at + ENTRY.previous, previousAt, true)
    view.setInt32(at + ENTRY.length, bytes.length, true)
    view.setFloat64(at + ENTRY.position, position, true)
    this.#bytes.set(bytes, at + ENTRY.bytes)
    this.#end = at + ENTRY.bytes + bytes.length
    return at
  }

  /** Fills `target` with a file's bytes from `position` on. The entries up to `lastAt` must have all of them. */
  copy(lastAt: number, target: Buffer, position: number): void {
    const view = this.#view
    let end = position + target.length
    for (let at = lastAt; end > position; at = view.getInt32(at + ENTRY.previous, true)) {
      const start = view.getFloat64(at + ENTRY.position, true)
      if (start >= end) continue
      const from = Math.max(start, position)
      const shift = at + ENTRY.bytes - start
      this.#bytes.copy(target, from - position, shift + from, shift + end)
      end = from
    }
  }

  /** Completes the frame, and begins the next. */
  seal(): { readonly at: number; readonly frame: Buffer } {
    const at = this.#frameAt
    const frame = this.#bytes.subarray(at, this.#end)
    this.#view.setUint32(at + FRAME.size, frame.length, true)
    this.#view.setUint32(at + FRAME.generation, this.#generation, true)
    this.#view.setUint32(at + FRAME.crc, crcOf(this.#bytes, at), true)
    this.#frameAt = this.#end
    this.#end += FRAME.entries
    return { at, frame }
  }

  /** A replay skips the appends of the file with this name entry. */
  erase(nameAt: number): void {
    this.#view.setBigUint64(nameAt + ENTRY.position, ERASED, true)
  }

  beginGeneration(): void {
    this.#generation++
    this.#frameAt = 0
    this.#end = FRAME.entries
  }
}

/** The appends in their order, up to the first frame that is incomplete, damaged or of another generation. */
export function* appendsIn(journal: Buffer): Generator<JournaledAppend> {
  const view = viewOf(journal)
  const bytesAt = (at: number): Buffer =>
    journal.subarray(at + ENTRY.bytes, at + ENTRY.bytes + view.getInt32(at + ENTRY.length, true))
  for (let frameAt = 0; isIntact(journal, frameAt); frameAt = endOf(journal, frameAt)) {
    const end = endOf(journal, frameAt)
    for (let at = frameAt + FRAME.entries; at < end; at += ENTRY.bytes + bytesAt(at).length) {
      const nameAt = view.getInt32(at + ENTRY.name, true)
      if (nameAt === at || view.getBigUint64(nameAt + ENTRY.position, true) === ERASED) continue
      const position = view.getFloat64(at + ENTRY.position, true)
      yield { name: bytesAt(nameAt).toString(), position, bytes: bytesAt(at) }
    }
  }
}

function isIntact(journal: Buffer, at: number): boolean {
  if (at + FRAME.entries > journal.length) return false
  const end = endOf(journal, at)
  return (
    end > at + FRAME.entries &&
    end <= journal.length &&
    journal.readUInt32LE(at + FRAME.generation) === journal.readUInt32LE(FRAME.generation) &&
    journal.readUInt32LE(at + FRAME.crc) === crcOf(journal, at)
  )
}

const endOf = (journal: Buffer, frameAt: number): number => frameAt + journal.readUInt32LE(frameAt + FRAME.size)

const crcOf = (journal: Buffer, frameAt: number): number =>
  crc32c(journal.subarray(frameAt + FRAME.size, endOf(journal, frameAt)))

const viewOf = ({ buffer, byteOffset, length }: Buffer): DataView => new DataView(buffer, byteOffset, length)
