/** The port through which the broker learns whether clients may write to a topic. `src/adapters/destination` implements it. */

export interface WriteRefusal {
  /** A Kafka error code: POLICY_VIOLATION, or a retriable one while the link state is unknown. */
  readonly errorCode: number
  /** Names the topic, the link and the remedy. */
  readonly message: string
}

/** What a client wants to do to a topic that might be a mirror. */
export type ClientWrite =
  | 'produce'
  /** The topic does not exist yet, so the caller passes the zero topic id. */
  | 'create-topic'
  | 'delete-topic'
  | 'delete-records'
  | 'create-partitions'
  | 'transaction-markers'
  | { readonly alterConfigs: readonly string[] }

export interface WriteGate {
  /** Returns undefined if the write is allowed. Does no I/O. */
  refusal(topicId: string, topic: string, write: ClientWrite): WriteRefusal | undefined
}

/** The gate of a node without links. */
export const openWriteGate: WriteGate = { refusal: () => undefined }
