/**
 * Writes whole blocks past the page cache (O_DIRECT); node-file-system.ts uses it for data that no reader waits for.
 * Allocating page cache is the largest cost of copying a backlog, especially in a virtual machine whose host reclaims
 * free memory.
 */
import * as fs from 'node:fs'
import { systemCode } from './log-error.ts'

/** Positions and lengths of direct writes are multiples of this. */
export const BLOCK_BYTES = 4096
const STAGE_BYTES = 2 * 1024 * 1024
/** Each write occupies a file thread until the disk has responded, and reads and flushes need the others. */
const STAGES = 4

/** The system calls, which tests replace. */
export interface DirectCalls {
  open(path: string): number
  /** Resolves to the number of bytes written. */
  write(descriptor: number, bytes: Buffer, position: number): Promise<number>
  close(descriptor: number): void
}

/** Undefined where the operating system has no O_DIRECT. */
export const systemDirectCalls: DirectCalls | undefined =
  fs.constants.O_DIRECT === undefined
    ? undefined
    : {
        open: path => fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_DIRECT),
        write: (descriptor, bytes, position) =>
          new Promise((resolve, reject) =>
            fs.write(descriptor, bytes, 0, bytes.length, position, (error, count) =>
              error ? reject(error) : resolve(count),
            ),
          ),
        close: fs.closeSync,
      }

export class DirectWriter {
  readonly #calls: DirectCalls
  /** Aligned buffers that no write uses. The last one is taken first, because it is most likely in the CPU's cache. */
  readonly #idle: Buffer[] = []
  readonly #waiting: ((stage: Buffer) => void)[] = []
  #stages = 0
  #isSupported = true

  constructor(calls: DirectCalls) {
    this.#calls = calls
  }

  /**
   * Resolves to the number of bytes written, and the caller writes the rest through the page cache. That is all of them
   * if the file system rejects O_DIRECT. The bytes are durable only after fdatasync on any descriptor of the file.
   */
  async write(path: string, blocks: Buffer, position: number): Promise<number> {
    if (!this.#isSupported) return 0
    const stage = await this.#takeStage()
    let descriptor: number | undefined
    let written = 0
    try {
      descriptor = this.#calls.open(path)
      while (written < blocks.length) {
        const length = blocks.copy(stage, 0, written)
        const count = await this.#calls.write(descriptor, stage.subarray(0, length), position + written)
        written += count
        if (count < length) break
      }
    } catch (error) {
      if (systemCode(error) === 'EINVAL') this.#isSupported = false
      // The caller's own descriptor still works if the process cannot open another.
      else if (descriptor !== undefined) throw error
    } finally {
      this.#returnStage(stage)
      if (descriptor !== undefined) this.#calls.close(descriptor)
    }
    return written
  }

  async #takeStage(): Promise<Buffer> {
    const idle = this.#idle.pop()
    if (idle) return idle
    if (this.#stages === STAGES) return await new Promise(resolve => this.#waiting.push(resolve))
    // O_DIRECT needs aligned memory. V8 maps whole pages for a resizable buffer, and uses malloc for any other.
    const stage = Buffer.from(new ArrayBuffer(STAGE_BYTES, { maxByteLength: STAGE_BYTES }), 0, STAGE_BYTES)
    this.#stages++
    return stage
  }

  #returnStage(stage: Buffer): void {
    const next = this.#waiting.shift()
    if (next) next(stage)
    else this.#idle.push(stage)
  }
}
