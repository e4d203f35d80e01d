/**
 * Lists the closed segments of a replicated log with their sizes, so that recovery detects a missing or shortened one.
 * The log alone cannot show such damage: compacted topics and mirrors have legitimate offset gaps, and a lost first
 * segment looks like retention.
 *
 * The list never claims too much. A segment is added after it is durable, and removed before it is changed or deleted.
 */
import { formatCheckpoint, parseCheckpoint } from './checkpoint-file.ts'
import { segmentFileName } from './file-names.ts'
import { type FileSystem, loadText, saveFile } from './file-system.ts'

const FILE_NAME = 'lockstep-segments'

interface ListedSegment {
  readonly baseOffset: number
  readonly sizeBytes: number
}

export class SegmentInventory {
  readonly #fs: FileSystem
  readonly #directory: string
  /** The contents of the file; empty while a write has an unknown outcome. */
  #text: string

  private constructor(fs: FileSystem, directory: string, text: string) {
    this.#fs = fs
    this.#directory = directory
    this.#text = text
  }

  /** A missing or unreadable list counts as empty. */
  static async load(fs: FileSystem, directory: string): Promise<SegmentInventory> {
    const text = await loadText(fs, `${directory}/${FILE_NAME}`)
    return new SegmentInventory(fs, directory, text ?? formatCheckpoint([]))
  }

  /** The base offset of the first listed segment that is missing or has another size. */
  async firstDamaged(): Promise<number | undefined> {
    for (const [baseOffset, sizeBytes] of parseCheckpoint(this.#text, 2) ?? []) {
      const path = `${this.#directory}/${segmentFileName(Number(baseOffset), 'log')}`
      if ((await this.#fs.sizeOf(path)) !== Number(sizeBytes)) return Number(baseOffset)
    }
    return undefined
  }

  /** Replaces the list durably. Empty segments are left out, because a roll may delete them at any time. */
  async save(segments: readonly ListedSegment[]): Promise<void> {
    const listed = segments.filter(({ sizeBytes }) => sizeBytes > 0)
    const text = formatCheckpoint(listed.map(({ baseOffset, sizeBytes }) => `${baseOffset} ${sizeBytes}`))
    if (text === this.#text) return
    this.#text = ''
    await saveFile(this.#fs, `${this.#directory}/${FILE_NAME}`, text)
    this.#text = text
  }
}
