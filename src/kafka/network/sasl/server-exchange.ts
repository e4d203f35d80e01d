/**
 * What one login of one client is to the connection: messages in, answers out, at the end an identity. Implemented per
 * mechanism.
 */

/** Who logged in. */
export interface Authenticated {
  readonly name: string
  /** Wall clock time at which what the client showed loses its worth; undefined = never. */
  readonly expiresMs?: number | undefined
}

export interface SaslStep {
  readonly reply: Buffer
  /** Set by the last step. */
  readonly identity?: Authenticated
}

/** The server's side of one exchange. */
export interface SaslExchange {
  /** Rejects with AuthenticationFailed; nothing may be asked of the exchange after that. */
  respond(message: Buffer): Promise<SaslStep> | SaslStep
}

/** The login fails. The message is for our log and holds no secret. */
export class AuthenticationFailed extends Error {
  /** Told to the client; undefined = only that it failed, since more would help a guesser. */
  readonly clientMessage: string | undefined

  constructor(reason: string, clientMessage?: string) {
    super(reason)
    this.name = 'AuthenticationFailed'
    this.clientMessage = clientMessage
  }
}
