/** What a destination may ask about a mirror before it is created. */

export interface PlannedMirror {
  readonly topic: string
  /** The intended overrides. */
  readonly configs: ReadonlyMap<string, string>
  /** Present in a dry run, which may take the time to read from the source. */
  readonly source: PlannedSource | undefined
  /** Set in a list of many mirrors, in which an exact copy without fillers needs no statement. */
  readonly isBrief?: boolean
}

/** The source topic, at the appender's isolation level. The methods reject with SourceError. */
export interface PlannedSource {
  /** Index = partition. */
  readonly startOffsets: readonly number[]
  endOffsets(): Promise<ReadonlyMap<number, number>>
  readBatches(partition: number, offset: number, maxBytes: number): Promise<Buffer>
}
