/**
 * The login of a client connection: handshake, exchange, and renewal before the session ends (KIP-368);
 * BrokerConnection owns one where a login is asked for.
 */
import { abortable } from '../../../core/async/abort.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { SaslHandshakeRequest, SaslHandshakeResponse } from '../../protocol/messages/17-sasl-handshake.ts'
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from '../../protocol/messages/36-sasl-authenticate.ts'
import type { BrokerApis } from '../api-negotiation.ts'
import type { BrokerChannel } from '../broker-channel.ts'
import { ConnectionError } from '../connection-error.ts'
import { AuthenticationAborted, type ClientMechanism } from './client-exchange.ts'
import { ScramMessageError } from './scram.ts'

const HANDSHAKE_KEY = 17
const HANDSHAKE_VERSION = 1
const AUTHENTICATE_KEY = 36
/** More rounds than any mechanism has: a server that never ends. */
const ROUNDS_MAX = 10
/** Part of a session's life after which it is renewed with the next request. */
const RENEWED_AFTER = 0.8
/**
 * Rejections that say nothing about the credentials: Amazon MSK's connection rate limit, its own failures and a nearly
 * expired session, and Kafka's response to a renewed credential with another session name. A new connection succeeds.
 */
const TRANSIENT_REJECTION =
  /(^|: )(Too many connects|Internal error|Session too short|Cannot change principals during re-authentication)/

export interface ClientSessionOptions {
  readonly channel: BrokerChannel
  readonly mechanism: ClientMechanism
  readonly brokerApis: BrokerApis
  readonly timeoutMs: number
  readonly clock: Clock
}

export class ClientSession {
  readonly #options: ClientSessionOptions
  readonly #closed = new AbortController()
  #renewAtMs = Number.POSITIVE_INFINITY
  #renewing: Promise<void> | undefined

  constructor(options: ClientSessionOptions) {
    this.#options = options
    const message = `authentication with ${options.channel.peer} failed: the connection was closed locally`
    void options.channel.closed.then(reason => this.#closed.abort(reason ?? new ConnectionError('closed', message)))
  }

  /** Logs in. Rejects with ConnectionError of kind login, or what happened to the connection. */
  async start(signal?: AbortSignal): Promise<void> {
    const { clock } = this.#options
    const beganMs = clock.monotonicMs()
    const lifetimeMs = await this.#runExchange(signal)
    this.#renewAtMs = lifetimeMs > 0 ? beganMs + lifetimeMs * RENEWED_AFTER : Number.POSITIVE_INFINITY
  }

  /**
   * To be awaited before the next request, if it is there: nothing else may be sent meanwhile. A failure closes the
   * connection.
   */
  get renewal(): Promise<void> | undefined {
    if (!this.#renewing && this.#options.clock.monotonicMs() >= this.#renewAtMs) {
      this.#renewing = this.start()
        .catch(error => {
          this.#options.channel.close()
          throw error
        })
        .finally(() => {
          this.#renewing = undefined
        })
    }
    return this.#renewing
  }

  async #runExchange(signal: AbortSignal | undefined): Promise<number> {
    const { mechanism, channel } = this.#options
    await this.#handshake(signal)
    try {
      const host = channel.peer.slice(0, channel.peer.lastIndexOf(':'))
      const exchange = mechanism.begin(host)
      let challenge: Buffer | undefined
      let lifetimeMs = 0
      for (let round = 0; round < ROUNDS_MAX; round++) {
        // A token may take its time; nobody waits for it in vain.
        const next = Promise.resolve(exchange.next(challenge))
        const message = await abortable(abortable(next, this.#closed.signal), signal)
        if (message === undefined) return lifetimeMs
        const response = await this.#authenticate(message, signal)
        challenge = response.authBytes
        lifetimeMs = Number(response.sessionLifetimeMs)
      }
      throw new AuthenticationAborted('the SASL exchange has too many steps')
    } catch (error) {
      if (!(error instanceof AuthenticationAborted || error instanceof ScramMessageError)) throw error
      throw new ConnectionError(
        'login',
        `${mechanism.name} authentication with ${channel.peer} failed: ${messageOf(error)}`,
        { cause: error },
      )
    }
  }

  async #handshake(signal: AbortSignal | undefined): Promise<void> {
    const { channel, mechanism, brokerApis, timeoutMs } = this.#options
    if ((brokerApis.get(HANDSHAKE_KEY)?.max ?? 0) < HANDSHAKE_VERSION)
      throw new ConnectionError('unsupported-version', `${channel.peer} has no usable version of SaslHandshake`)
    const body = SaslHandshakeRequest.encodeChunks({ mechanism: mechanism.name }, HANDSHAKE_VERSION)
    const request = { apiKey: HANDSHAKE_KEY, version: HANDSHAKE_VERSION, body, timeoutMs, signal }
    const response = SaslHandshakeResponse.decode(await channel.exchange(request), HANDSHAKE_VERSION)
    if (response.errorCode === ErrorCode.NONE) return
    const reason =
      response.errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM
        ? `it offers ${response.mechanisms.join(', ') || 'none'}`
        : response.errorCode === ErrorCode.ILLEGAL_SASL_STATE
          ? 'this listener does not use SASL'
          : errorName(response.errorCode)
    throw new ConnectionError('login', `${channel.peer} rejected the SASL mechanism ${mechanism.name}: ${reason}`)
  }

  async #authenticate(authBytes: Buffer, signal: AbortSignal | undefined): Promise<SaslAuthenticateResponse> {
    const { channel, mechanism, brokerApis, timeoutMs } = this.#options
    const version = Math.min(brokerApis.get(AUTHENTICATE_KEY)?.max ?? 0, SaslAuthenticateRequest.versions.max)
    const body = SaslAuthenticateRequest.encodeChunks({ authBytes }, version)
    const request = { apiKey: AUTHENTICATE_KEY, version, body, timeoutMs, signal }
    const response = SaslAuthenticateResponse.decode(await channel.exchange(request), version)
    if (response.errorCode === ErrorCode.NONE) return response
    const message = response.errorMessage ?? errorName(response.errorCode)
    const reason = mechanism.redact?.(message) ?? message
    const kind = TRANSIENT_REJECTION.test(message) ? 'retriable' : 'login'
    throw new ConnectionError(kind, `${channel.peer} rejected ${mechanism.name} authentication: ${reason}`)
  }
}
