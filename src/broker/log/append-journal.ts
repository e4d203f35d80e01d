/**
 * Writes the small appends of one turn of the event loop with one system call, whatever files they belong to. Each file
 * receives its appends later, many at once, and reads them from the journal's memory until then. The journal is never
 * flushed. Like the page cache, it only makes an append survive the death of the process.
 */
import { closeSync, openSync, writeSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import type { Pending } from '../../core/async/maybe-promise.ts'
import type { CallingThread } from './calling-thread.ts'
import { JournalFrames, NO_ENTRY } from './journal-frames.ts'
import { journalPath } from './journal-replay.ts'

const JOURNAL_BYTES = 4 * 1024 * 1024
/** A read searches the held range, and a write-back of it should fit the calling thread. */
export const HELD_BYTES_MAX = 64 * 1024
/** A generation ends after a period without appends, or after so many periods, so that the segments are soon whole. */
const PERIOD_MS = 200
const PERIODS_MAX = 20
/** Live records wait for at most so many write-backs. */
const FILES_PER_STEP = 32

/** Only the journal writes these fields. They are part of the file, because another object costs a cache miss. */
export interface JournaledFile {
  readonly path: string
  /** The range of the file that only the journal has. */
  heldFrom: number
  heldBytes: number
  /** The generation of its last entry, and the places of that entry and of its name. */
  generation: number
  lastAt: number
  nameAt: number
  /** Writes the held range to the file, and calls `writtenBack`. */
  writeBack(): Pending
}

export interface AppendJournalOptions {
  /** It must have no journal file. */
  readonly directory: string
  readonly callingThread: CallingThread
  /** Removes the journal file durably. */
  readonly remove: () => Promise<void>
  readonly capacityBytes?: number | undefined
}

export class AppendJournal {
  readonly #options: AppendJournalOptions
  readonly #frames: JournalFrames
  /** The files that have a held range. */
  readonly #holders = new Set<JournaledFile>()
  #descriptor: number | undefined
  /** The generation takes no more appends. The next one begins when all files have been written back. */
  #isClosed = false
  #watch: NodeJS.Timeout | undefined
  #hasCommitted = false
  #writingBack: Promise<void> | undefined
  #removing: Promise<void> | undefined
  /** After a power failure, the journal file may have any generation from this one on. */
  #oldestGeneration = 1

  constructor(options: AppendJournalOptions) {
    this.#options = options
    this.#frames = new JournalFrames(options.capacityBytes ?? JOURNAL_BYTES)
  }

  /** `position` must be the end of the file. False if the caller must write the file back, and then these bytes. */
  add(file: JournaledFile, bytes: Buffer, position: number): boolean {
    const frames = this.#frames
    if (file.heldBytes + bytes.length > HELD_BYTES_MAX || !this.#options.callingThread.allows(bytes.length))
      return false
    if ((this.#isClosed && !this.#reopen()) || (!this.#watch && !this.#begin())) return false
    const name = file.generation === frames.generation ? undefined : this.#nameOf(file)
    if (!frames.hasRoom(bytes.length + (name?.length ?? 0))) {
      void this.#close()
      return false
    }
    // This runs before the reads that the append wakes.
    if (frames.isFrameEmpty) queueMicrotask(this.#commit)
    if (name) {
      file.nameAt = frames.addName(name)
      file.lastAt = NO_ENTRY
      file.generation = frames.generation
    }
    if (file.heldBytes === 0) {
      file.heldFrom = position
      this.#holders.add(file)
    }
    file.lastAt = frames.add(file.nameAt, file.lastAt, position, bytes)
    file.heldBytes += bytes.length
    return true
  }

  /** Fills `target` from the file's held range. */
  copy(file: JournaledFile, target: Buffer, position: number): void {
    this.#frames.copy(file.lastAt, target, position)
  }

  /** The file now has its held range up to this position. */
  writtenBack(file: JournaledFile, end: number): void {
    const bytes = Math.min(end - file.heldFrom, file.heldBytes)
    file.heldFrom += bytes
    file.heldBytes -= bytes
    if (file.heldBytes === 0) this.#holders.delete(file)
  }

  /**
   * Must precede a truncation of the file, and any reuse of its path. A replay would otherwise bring removed records
   * back. A held range that cannot be written back is lost.
   */
  forget(file: JournaledFile): Pending {
    if (file.generation < this.#oldestGeneration && file.heldBytes === 0) return undefined
    this.#removing ??= this.#remove().finally(() => {
      this.#removing = undefined
    })
    return this.#removing.then(() => this.writtenBack(file, file.heldFrom + file.heldBytes))
  }

  async #remove(): Promise<void> {
    await this.#close()
    const descriptor = this.#descriptor
    this.#descriptor = undefined
    if (descriptor !== undefined) closeSync(descriptor)
    await this.#options.remove()
    this.#oldestGeneration = this.#frames.generation + 1
  }

  #nameOf({ path }: JournaledFile): Buffer {
    return Buffer.from(path.slice(this.#options.directory.length + 1))
  }

  readonly #commit = (): void => {
    if (this.#frames.isFrameEmpty) return
    const { at, frame } = this.#frames.seal()
    this.#hasCommitted = true
    if (!this.#tryWrite(frame, at)) void this.#close()
  }

  #tryWrite(frame: Buffer, at: number): boolean {
    const descriptor = this.#descriptor as number
    try {
      return this.#options.callingThread.run(() => writeSync(descriptor, frame, 0, frame.length, at)) === frame.length
    } catch {
      return false
    }
  }

  /** Precedes the first append of a generation. False if the journal file cannot be opened. */
  #begin(): boolean {
    try {
      this.#descriptor ??= openSync(journalPath(this.#options.directory), 'w', 0o644)
    } catch {
      return false
    }
    let periods = 0
    this.#watch = setInterval(() => {
      if (!this.#hasCommitted || ++periods >= PERIODS_MAX) void this.#close()
      this.#hasCommitted = false
    }, PERIOD_MS).unref()
    return true
  }

  #close(): Promise<void> {
    clearInterval(this.#watch)
    this.#watch = undefined
    this.#isClosed = true
    this.#writingBack ??= this.#writeAllBack().finally(() => {
      this.#writingBack = undefined
    })
    return this.#writingBack
  }

  /** A file that fails keeps its held range. Its next append or flush tries again, and reports the error. */
  async #writeAllBack(): Promise<void> {
    const files = [...this.#holders]
    do {
      await pause(1)
      await Promise.allSettled(files.splice(0, FILES_PER_STEP).map(async file => await file.writeBack()))
    } while (files.length > 0)
  }

  #reopen(): boolean {
    if (this.#holders.size > 0 || this.#writingBack || this.#removing) return false
    this.#frames.beginGeneration()
    this.#isClosed = false
    return true
  }
}
