/**
 * Writes the request frames of one connection in order. A process that resumes after a freeze flushes its sockets
 * before any timer runs. A broker ignores an incomplete frame, so the last byte of a frame with a deadline is withheld
 * until the kernel has all others and the deadline has been checked.
 */
import type { Duplex } from 'node:stream'
import type { Deadline } from '../../core/async/deadline.ts'
import { writeChunks } from './socket-writer.ts'

interface Frame {
  readonly chunks: readonly Buffer[]
  readonly sendBy: Deadline | undefined
}

export class FrameWriter {
  readonly #socket: Duplex
  readonly #onLate: () => void
  readonly #queued: Frame[] = []
  #isWriting = false
  #hadDeadline = false

  /** `onLate` is called when a deadline has passed. Nothing more is written then. */
  constructor(socket: Duplex, onLate: () => void) {
    this.#socket = socket
    this.#onLate = onLate
  }

  /** True from the first frame with a deadline on. */
  get hadDeadline(): boolean {
    return this.#hadDeadline
  }

  /** Adds the size prefix. */
  write(chunks: readonly Buffer[], sendBy: Deadline | undefined): void {
    const prefix = Buffer.allocUnsafe(4)
    prefix.writeInt32BE(chunks.reduce((size, chunk) => size + chunk.length, 0))
    this.#hadDeadline ||= sendBy !== undefined
    this.#queued.push({ chunks: [prefix, ...chunks], sendBy })
    if (!this.#isWriting) void this.#writeQueued()
  }

  async #writeQueued(): Promise<void> {
    const socket = this.#socket
    let lastByte: Buffer[] = []
    this.#isWriting = true
    for (let frame = this.#queued.shift(); frame; frame = this.#queued.shift()) {
      const { sendBy } = frame
      const chunks = [...lastByte.splice(0), ...frame.chunks.filter(chunk => chunk.length > 0)]
      if (!sendBy) {
        void writeChunks(socket, chunks)
        continue
      }
      const last = chunks.pop() as Buffer
      await writeChunks(socket, [...chunks, last.subarray(0, -1)])
      if (socket.destroyed) return
      if (sendBy.hasPassed) return this.#onLate()
      // The byte shares a system call with the next frame, but no TLS record: the kernel could take only part of that.
      if (this.#queued.length > 0 && !('encrypted' in socket)) lastByte = [last.subarray(-1)]
      else socket.write(last.subarray(-1))
    }
    this.#isWriting = false
  }
}
