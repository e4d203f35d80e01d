/** The one error of questions to a source cluster; part of the ports, thrown by `source/`, read by the engine. */

/** Why the source could not be asked; each kind is shown to the operator as it is. */
export type SourceFailure =
  | 'dns'
  | 'tcp'
  | 'tls'
  | 'login'
  /** This node cannot decrypt a secret of the link, or does not allow the link a file, variable or URL. */
  | 'secret'
  | 'authorization'
  | 'cluster-id'
  | 'timeout'
  | 'advertised-listener'
  | 'unsupported-version'
  | 'unknown-topic'
  | 'retriable'
  | 'protocol'

const TRANSIENT: ReadonlySet<SourceFailure> = new Set(['dns', 'tcp', 'timeout', 'advertised-listener', 'retriable'])

/** True if the same request may succeed later, or at another broker. */
export const isTransientSourceError = (error: unknown): boolean =>
  error instanceof SourceError && TRANSIENT.has(error.failure)

/** A failed request to the source. The message names host, topic or api. */
export class SourceError extends Error {
  readonly failure: SourceFailure
  /** The broker had accepted the connection, which then closed. */
  readonly isDisconnect: boolean

  constructor(failure: SourceFailure, message: string, options?: ErrorOptions & { isDisconnect?: boolean }) {
    super(message, options)
    this.name = 'SourceError'
    this.failure = failure
    this.isDisconnect = options?.isDisconnect ?? false
  }
}
