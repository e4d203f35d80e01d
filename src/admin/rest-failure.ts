/** The errors of a REST request. */

/** The node returned an error response. */
export class RestFailure extends Error {
  /** The HTTP status. */
  readonly status: number
  /** The `error_code` of the response, or the status if it had none. */
  readonly errorCode: number
  readonly hint: string | undefined

  constructor(status: number, message: string, hint: string | undefined, errorCode: number = status) {
    super(message)
    this.name = 'RestFailure'
    this.status = status
    this.errorCode = errorCode
    this.hint = hint
  }
}

/** No complete response arrived. A request that changes something may still have been carried out. */
export class NodeUnreachable extends Error {
  constructor(url: string, reason: string, cause?: unknown) {
    super(`cannot reach a Lockstep node at ${url}: ${reason}`, { cause })
    this.name = 'NodeUnreachable'
  }
}

/** True if the node is unreachable or not ready yet, so that a read can be retried. */
export const isAway = (error: unknown): error is NodeUnreachable | RestFailure =>
  error instanceof NodeUnreachable || (error instanceof RestFailure && error.status === 503)
