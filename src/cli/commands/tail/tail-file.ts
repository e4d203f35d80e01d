/** A file of whole record batches, such as the export of a restore or a log segment. It is never read as a whole. */
import { constants, type FileHandle, open } from 'node:fs/promises'
import { messageOf } from '../../../core/errors.ts'
import { type BatchHeader, isControl, readBatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import { HEADER_BYTES } from '../../../kafka/protocol/batches/batch-layout.ts'
import { decodeControlRecord } from '../../../kafka/protocol/batches/control-batch.ts'
import { verifyBatch } from '../../../kafka/protocol/batches/verify-batch.ts'

/** A batch that claims to be larger is damaged. */
const BATCH_BYTES_MAX = 1024 * 1024 * 1024
const READ_BYTES = 256 * 1024

/** The outcome of a transaction. It is open if the file lacks its marker. */
export type TransactionEnd = 'committed' | 'aborted' | 'open'

export interface FileBatch {
  readonly bytes: Buffer
  /** Its position is 0, in `bytes`. */
  readonly header: BatchHeader
  readonly filePosition: number
}

/** Consecutive transactions of one producer that have the same outcome, up to the last of their markers. */
interface Outcomes {
  filePosition: number
  readonly end: TransactionEnd
}

export class TailFile {
  readonly path: string
  /** By producer id, in the order of the file. */
  readonly #outcomes = new Map<bigint, Outcomes[]>()

  private constructor(path: string) {
    this.path = path
  }

  /** Reads the markers. Rejects if the file holds anything but whole batches. */
  static async open(path: string): Promise<TailFile> {
    const file = new TailFile(path)
    for await (const batch of file.batches()) if (isControl(batch.header)) file.#noteMarker(batch)
    return file
  }

  /** Every batch, markers included. Their CRCs are not checked. */
  async *batches(): AsyncGenerator<FileBatch> {
    const file = await open(this.path, constants.O_RDONLY | constants.O_NONBLOCK)
    try {
      const stats = await file.stat()
      // A pipe or a device has no size, and would look like a file without batches.
      if (!stats.isFile()) throw new Error(`${this.path} is not a regular file; save the data to a file first`)
      yield* this.#batchesOf(file, stats.size)
    } finally {
      await file.close()
    }
  }

  /** The outcome of a transactional batch. Its producer's next marker decides, wherever the transaction began. */
  endOf({ header, filePosition }: FileBatch): TransactionEnd {
    const outcomes = this.#outcomes.get(header.producerId) ?? []
    let [low, high] = [0, outcomes.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((outcomes[middle]?.filePosition ?? 0) > filePosition) high = middle
      else low = middle + 1
    }
    return outcomes[low]?.end ?? 'open'
  }

  /** Checks the CRC, and then runs `decode`. An error of either names the file. */
  decode<T>({ bytes, header }: FileBatch, decode: (bytes: Buffer, header: BatchHeader) => T): T {
    return this.#naming(() => {
      verifyBatch(bytes, header)
      return decode(bytes, header)
    })
  }

  async *#batchesOf(file: FileHandle, size: number): AsyncGenerator<FileBatch> {
    let [buffer, bufferPosition] = [Buffer.alloc(0), 0]
    const bytesAt = async (position: number, length: number): Promise<Buffer> => {
      if (position + length > bufferPosition + buffer.length) {
        const read = Buffer.allocUnsafe(Math.max(length, Math.min(READ_BYTES, size - position)))
        const { bytesRead } = await file.read(read, 0, read.length, position)
        if (bytesRead < length)
          throw new Error(`${this.path}: the file ends in the middle of a batch, at byte ${position}`)
        ;[buffer, bufferPosition] = [read.subarray(0, bytesRead), position]
      }
      return buffer.subarray(position - bufferPosition, position - bufferPosition + length)
    }
    for (let position = 0; position < size;) {
      const head = await bytesAt(position, HEADER_BYTES)
      const header = this.#naming(() => readBatchHeader(head, 0))
      if (header.sizeBytes > BATCH_BYTES_MAX || position + header.sizeBytes > size)
        throw new Error(`${this.path}: the batch at byte ${position} has an invalid size of ${header.sizeBytes} bytes`)
      yield { bytes: await bytesAt(position, header.sizeBytes), header, filePosition: position }
      position += header.sizeBytes
    }
  }

  #noteMarker(marker: FileBatch): void {
    const type = this.decode(marker, decodeControlRecord)?.type
    if (type !== 'commit' && type !== 'abort') return
    const end = type === 'commit' ? 'committed' : 'aborted'
    const { header, filePosition } = marker
    const outcomes = this.#outcomes.get(header.producerId) ?? []
    const last = outcomes.at(-1)
    if (last?.end === end) last.filePosition = filePosition
    else outcomes.push({ filePosition, end })
    this.#outcomes.set(header.producerId, outcomes)
  }

  #naming<T>(read: () => T): T {
    try {
      return read()
    } catch (cause) {
      throw new Error(`${this.path}: ${messageOf(cause)}`, { cause })
    }
  }
}
