/** The files that keep records before a log is truncated. */

/** One partition from `baseOffset` on. `timeMs` is the time of the operation that truncates it. */
export interface ExportedTail {
  readonly topic: string
  readonly partition: number
  readonly baseOffset: number
  readonly timeMs: number
}

export interface TailExports {
  /** The path of the export, whether or not it exists. */
  pathOf(tail: ExportedTail): string
  /**
   * Writes unchanged record batches, and resolves when the file is durable. Only a whole file replaces an existing one,
   * and a failure leaves no partial file.
   */
  write(tail: ExportedTail, batches: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<void>
  /** Rejects if no export could be created. Changes nothing. */
  assertWritable?(): Promise<void>
}

/** The records beyond a cut that a node exported when it lost the leadership of a partition. */
export interface FormerExport extends ExportedTail {
  readonly endOffset: number
  readonly path: string
  /** False if every record is known to belong to a transaction. */
  readonly mayHavePlainRecords: boolean
}
