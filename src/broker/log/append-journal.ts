/**
 * Writes the small appends of one turn of the event loop with one system call, whatever files they belong to. Each file
 * receives its appends later, many at once, and reads them from the journal's memory until then. Like the page cache,
 * the journal only makes an append survive the death of the process, and not a power failure.
 */
import { closeSync, fdatasync, openSync, writeSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Batcher } from '../../core/async/batcher.ts'
import { type Clock, repeat, type Timer } from '../../core/async/clock.ts'
import type { Pending } from '../../core/async/maybe-promise.ts'
import { PRIVATE_FILE_MODE } from '../../core/private-modes.ts'
import type { CallingThread } from './calling-thread.ts'
import { JournalFrames, NO_ENTRY } from './journal-frames.ts'
import { journalPath } from './journal-replay.ts'

const JOURNAL_BYTES = 4 * 1024 * 1024
/** The journal file grows in steps of this size. */
const RESERVE_BYTES = 256 * 1024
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
  readonly clock: Clock
  /** Removes the journal file durably. */
  readonly remove: () => Promise<void>
  readonly capacityBytes?: number | undefined
}

export class AppendJournal {
  readonly #options: AppendJournalOptions
  readonly #frames: JournalFrames
  /** The files that have a held range. */
  readonly #holders = new Set<JournaledFile>()
  readonly #forgetting = new Batcher<JournaledFile, JournaledFile>(files => this.#forget(files), { serial: true })
  #descriptor: number | undefined
  /** The size of the journal file. */
  #reservedBytes = 0
  /** Set while a generation takes appends. The next one begins when all files have been written back. */
  #aging: Timer | undefined
  #hasCommitted = false
  #writingBack: Promise<void> | undefined
  #isForgetting = false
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
    if (!this.#aging && !this.#beginGeneration()) return false
    const name = file.generation === frames.generation ? undefined : this.#nameOf(file)
    const end = frames.endAfter(bytes.length + (name?.length ?? 0))
    if (end > this.#reservedBytes && !this.#reserve(end)) {
      void this.#endGeneration()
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

  /** True if a replay could find appends of the file. */
  mayHave(file: JournaledFile): boolean {
    return file.generation >= this.#oldestGeneration
  }

  /**
   * Must precede a truncation of the file, and any reuse of its path. A replay would otherwise bring removed records
   * back. It discards the file's held range.
   */
  async forget(file: JournaledFile): Promise<void> {
    this.writtenBack(file, file.heldFrom + file.heldBytes)
    if (this.mayHave(file)) await this.#forgetting.call(file)
  }

  async #forget(files: readonly JournaledFile[]): Promise<readonly JournaledFile[]> {
    if (!files.some(file => this.mayHave(file))) return files
    this.#isForgetting = true
    try {
      await this.#endGeneration()
      // The journal is the only copy of what could not be written back.
      await (this.#holders.size === 0 ? this.#remove() : this.#erase(files))
    } finally {
      this.#isForgetting = false
    }
    return files
  }

  async #remove(): Promise<void> {
    const descriptor = this.#descriptor
    this.#descriptor = undefined
    this.#reservedBytes = 0
    if (descriptor !== undefined) closeSync(descriptor)
    await this.#options.remove()
    this.#oldestGeneration = this.#frames.generation + 1
  }

  /** Needs no disk space. The flush also replaces the earlier generations on the disk. */
  async #erase(files: readonly JournaledFile[]): Promise<void> {
    const frames = this.#frames
    for (const file of files) if (file.generation === frames.generation) frames.erase(file.nameAt)
    this.#write(frames.sealed, 0)
    await promisify(fdatasync)(this.#descriptor as number)
    for (const file of files) file.generation = 0
  }

  #nameOf({ path }: JournaledFile): Buffer {
    return Buffer.from(path.slice(this.#options.directory.length + 1))
  }

  /** An append has succeeded when its frame is written, so the disk must have had room for that before. */
  #reserve(end: number): boolean {
    const { capacityBytes } = this.#frames
    if (end > capacityBytes) return false
    const size = Math.min(capacityBytes, end + RESERVE_BYTES)
    try {
      this.#descriptor ??= openSync(journalPath(this.#options.directory), 'w', PRIVATE_FILE_MODE)
      this.#write(Buffer.alloc(size - this.#reservedBytes), this.#reservedBytes)
    } catch {
      return false
    }
    this.#reservedBytes = size
    return true
  }

  readonly #commit = (): void => {
    if (this.#frames.isFrameEmpty) return
    const { at, frame } = this.#frames.seal()
    this.#hasCommitted = true
    try {
      this.#write(frame, at)
    } catch {
      void this.#endGeneration()
    }
  }

  #write(bytes: Buffer, at: number): void {
    const descriptor = this.#descriptor as number
    const written = this.#options.callingThread.run(() => writeSync(descriptor, bytes, 0, bytes.length, at))
    if (written < bytes.length) throw new Error(`the disk took only ${written} of ${bytes.length} bytes of the journal`)
  }

  #beginGeneration(): boolean {
    if (this.#holders.size > 0 || this.#writingBack || this.#isForgetting) return false
    this.#frames.beginGeneration()
    let periods = 0
    this.#aging = repeat(this.#options.clock, PERIOD_MS, () => {
      if (!this.#hasCommitted || ++periods >= PERIODS_MAX) void this.#endGeneration()
      this.#hasCommitted = false
    })
    return true
  }

  #endGeneration(): Promise<void> {
    this.#aging?.cancel()
    this.#aging = undefined
    this.#writingBack ??= this.#writeAllBack().finally(() => {
      this.#writingBack = undefined
    })
    return this.#writingBack
  }

  /** A file that fails keeps its held range. Its next append or flush tries again, and reports the error. */
  async #writeAllBack(): Promise<void> {
    const files = [...this.#holders]
    do {
      // A timer of the clock would let the process exit while its stop waits here.
      await pause(1)
      await Promise.allSettled(files.splice(0, FILES_PER_STEP).map(async file => await file.writeBack()))
    } while (files.length > 0)
  }
}
