/** Writes one range of a partition to a durable file, and reads it back. The topic is deleted on that evidence. */
import { createHash } from 'node:crypto'
import { mkdir, open, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { PRIVATE_DIRECTORY_MODE, PRIVATE_FILE_MODE } from '../../../core/private-modes.ts'
import { type BatchHeader, isControl, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn, bytesOfBatch } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { BatchesData } from '../../../rest/schemas/recopy.ts'
import { descriptionOf, descriptionPath, type ExportOrigin } from './export-layout.ts'
import { TailFile } from './tail-file.ts'

export type RangeOrigin = { readonly [Field in keyof ExportOrigin]: NonNullable<ExportOrigin[Field]> }

export type FetchBatches = (fromOffset: number, toOffset: number) => Promise<BatchesData>

/** Also creates the missing parents. With `isNew`, the directory must not exist. */
export async function createDirectory(path: string, { isNew = false } = {}): Promise<void> {
  const absolute = resolve(path)
  const first = (await mkdir(dirname(absolute), { recursive: true, mode: PRIVATE_DIRECTORY_MODE })) ?? absolute
  await mkdir(absolute, { recursive: !isNew, mode: PRIVATE_DIRECTORY_MODE })
  for (let created = absolute; created.length >= first.length; created = dirname(created))
    await syncDirectory(dirname(created))
}

/** The file's directory must be one that this process has created, so that no rename replaces another file. */
export async function exportRange(path: string, origin: RangeOrigin, fetch: FetchBatches): Promise<void> {
  await createDirectory(dirname(path))
  await writeDurably(descriptionPath(path), [Buffer.from(descriptionOf(origin))])
  const download = new Download(origin, fetch)
  await writeDurably(path, download.chunks(), unfinished => download.checkFile(unfinished))
}

async function writeDurably(
  path: string,
  chunks: Iterable<Buffer> | AsyncIterable<Buffer>,
  check?: (unfinished: string) => Promise<void>,
): Promise<void> {
  const unfinished = `${path}.part`
  const file = await open(unfinished, 'wx', PRIVATE_FILE_MODE)
  try {
    try {
      // Unlike `write`, this fails if the disk takes only a part.
      for await (const chunk of chunks) await file.appendFile(chunk)
      await file.sync()
    } finally {
      await file.close()
    }
    await check?.(unfinished)
  } catch (error) {
    await rm(unfinished, { force: true }).catch(() => {})
    throw error
  }
  await rename(unfinished, path)
  await syncDirectory(dirname(path))
}

async function syncDirectory(path: string): Promise<void> {
  // Windows cannot sync a directory.
  if (process.platform === 'win32') return
  const directory = await open(path)
  await directory.sync().finally(() => directory.close())
}

class Download {
  readonly #origin: RangeOrigin
  readonly #fetch: FetchBatches
  readonly #digest = createHash('sha256')
  /** The producers whose last transaction in the range has no marker yet. */
  readonly #undecided = new Set<bigint>()
  /** The offset that the batches must reach: the end of the range, or the start of an offset gap that passes it. */
  #end: number

  constructor(origin: RangeOrigin, fetch: FetchBatches) {
    this.#origin = origin
    this.#fetch = fetch
    this.#end = origin.toOffset
  }

  /** The batches of the range, and then the later markers that decide its transactions. */
  async *chunks(): AsyncGenerator<Buffer> {
    const { fromOffset, toOffset } = this.#origin
    let [offset, logEnd] = [fromOffset, toOffset]
    while (offset < toOffset) {
      const { bytes, headers, response } = await this.#read(offset, toOffset)
      if (headers.length === 0) this.#end = offset
      for (const header of headers)
        if (isControl(header)) this.#undecided.delete(header.producerId)
        else if (isTransactional(header) && header.recordCount > 0) this.#undecided.add(header.producerId)
      this.#digest.update(bytes)
      yield bytes
      offset = response.next_offset
      logEnd = response.log_end_offset
    }
    while (this.#undecided.size > 0 && offset < logEnd) {
      const { bytes, headers, response } = await this.#read(offset, logEnd)
      const markers = headers.filter(header => isControl(header) && this.#undecided.delete(header.producerId))
      const chunk = Buffer.concat(markers.map(header => bytesOfBatch(bytes, header)))
      this.#digest.update(chunk)
      yield chunk
      offset = response.next_offset
    }
  }

  async checkFile(path: string): Promise<void> {
    const { fromOffset, toOffset } = this.#origin
    const file = await TailFile.open(path)
    const digest = createHash('sha256')
    let reached = fromOffset
    for await (const batch of file.batches()) {
      file.decode(batch, bytes => digest.update(bytes))
      if (batch.header.baseOffset < toOffset) reached = batch.header.lastOffset + 1
    }
    if (reached < this.#end) throw new Error(`${path} ends at offset ${reached}, but the range ends at ${toOffset}`)
    if (!digest.digest().equals(this.#digest.digest())) throw new Error(`${path} differs from what was written to it`)
  }

  async #read(offset: number, to: number): Promise<{ bytes: Buffer; headers: BatchHeader[]; response: BatchesData }> {
    const response = await this.#fetch(offset, to)
    // Before the first read, retention only shortens the range. Later, it could remove a marker between two reads.
    if (response.log_start_offset > offset && offset > this.#origin.fromOffset)
      throw new Error(`retention has deleted offset ${offset} meanwhile. Raise the topic's retention, and try again`)
    if (response.next_offset <= offset) throw new Error(`the node returned nothing after offset ${offset}`)
    const bytes = Buffer.from(response.batches, 'base64')
    return { bytes, headers: [...batchesIn(bytes)], response }
  }
}
