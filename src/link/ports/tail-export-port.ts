/** The port that saves the records which a restore truncates, if the operator requests that. */

/** One partition from `baseOffset` on. `timeMs` is the time at which the restore began. */
export interface ExportedTail {
  readonly topic: string
  readonly partition: number
  readonly baseOffset: number
  readonly timeMs: number
}

export interface TailExports {
  /** The path of the export, whether or not it exists. */
  pathOf(tail: ExportedTail): string
  /** Creates a file for unchanged record batches. It replaces an existing file when it is closed. */
  create(tail: ExportedTail): Promise<TailExport>
  /** Rejects if no export could be created. Changes nothing. */
  assertWritable?(): Promise<void>
}

export interface TailExport {
  append(batches: Buffer): Promise<void>
  /** Resolves when the file is durable. Call it once. */
  close(): Promise<void>
}
