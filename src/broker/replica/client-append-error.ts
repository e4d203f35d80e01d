/** The errors of a client's append, which become the partition's Produce response. */

/** One record that caused the whole batch to be refused (KIP-467). */
export interface RecordError {
  /** Position of the record in its batch, from 0. */
  readonly batchIndex: number
  readonly message: string
}

/** A rejected append. Nothing was written, except with NOT_ENOUGH_REPLICAS_AFTER_APPEND or REQUEST_TIMED_OUT. */
export class ClientAppendError extends Error {
  readonly errorCode: number
  readonly recordErrors: readonly RecordError[]

  constructor(errorCode: number, message: string, recordErrors: readonly RecordError[] = []) {
    super(message)
    this.name = 'ClientAppendError'
    this.errorCode = errorCode
    this.recordErrors = recordErrors
  }
}

/** A malformed request, which Kafka rejects before it looks up the partition. */
export class MalformedAppend extends ClientAppendError {}
