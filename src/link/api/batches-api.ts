/** The engine's API for reading a local topic, so that the operator can export it before a recopy. */

export interface BatchesRequest {
  readonly topic: string
  /** The read is refused if the topic has another id. */
  readonly topicId: string
  readonly partition: number
  readonly fromOffset: number
  /** Exclusive. */
  readonly toOffset: number
}

export interface BatchesView {
  /** Unchanged batches. The first and the last can have offsets outside of the range. Empty in an offset gap. */
  readonly batches: Buffer
  /** The batches are all that the log has from the requested offset to this one, unless its start is above that. */
  readonly nextOffset: number
  readonly logStartOffset: number
  readonly logEndOffset: number
}
