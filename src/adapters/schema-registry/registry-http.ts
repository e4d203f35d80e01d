/** JSON requests to one schema registry, with a rate limit, timeouts and retries. Redirects are not followed. */

import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { type Clock, sleep } from '../../core/async/clock.ts'
import { durationText } from '../../core/duration-text.ts'
import { messageOf } from '../../core/errors.ts'
import { printableLine } from '../../core/printable.ts'
import { describeTlsError, isTlsError } from '../../kafka/network/tls/client-tls.ts'
import {
  type RegistrySettings,
  type SchemaFailure,
  SchemaSyncError,
  type SchemaSyncSettings,
} from '../../link/ports/index.ts'
import { loadRegistryAccess, type RegistryAccess, type RegistryEnvironment } from './registry-access.ts'

export type Side = 'source' | 'destination'
type Method = 'GET' | 'PUT' | 'POST' | 'DELETE'

interface Response {
  readonly status: number
  readonly retryAfter: string | undefined
  /** Undefined if it is not JSON. */
  readonly body: unknown
}

/** The registry responded, and did not do what was requested. `status` is undefined if the response was too large. */
export class RefusedRequest extends SchemaSyncError {
  readonly status: number | undefined

  constructor(failure: SchemaFailure, message: string, status?: number) {
    super(failure, message)
    this.status = status
  }
}

const MEDIA_TYPE = 'application/vnd.schemaregistry.v1+json'
const RESPONSE_BYTES_MAX = 32 * 1024 * 1024
const DETAIL_CHARS_MAX = 300
/** Confluent Cloud allows 75 reads and 25 writes a second, for all of its users together. */
const WRITE_TURNS = 3
const ATTEMPTS_MAX = 4
const BACKOFF_MS = 250
const RETRY_AFTER_MS_MAX = 600_000
const RETRIED_STATUSES = [408, 429, 502, 503, 504]

export class RegistryHttp {
  readonly side: Side
  readonly #registry: RegistrySettings
  readonly #settings: SchemaSyncSettings
  readonly #environment: RegistryEnvironment
  readonly #clock: Clock
  #session: { readonly access: RegistryAccess; readonly agent: http.Agent; readonly signal: AbortSignal } | undefined
  /** Monotonic times. They outlast a session, so that the next round also obeys them. */
  #nextRequestMs = 0
  #throttledUntilMs = 0

  constructor(side: Side, settings: SchemaSyncSettings, environment: RegistryEnvironment) {
    this.side = side
    this.#registry = settings[side]
    this.#settings = settings
    this.#environment = environment
    this.#clock = environment.clock
  }

  /** Reads the credentials again. Until the next call, `signal` aborts all requests. */
  async open(signal: AbortSignal): Promise<void> {
    this.close()
    const access = await loadRegistryAccess(this.#registry, this.#environment).catch(error => {
      throw new SchemaSyncError('configuration', `the ${this.side} registry cannot be used: ${messageOf(error)}`)
    })
    const { tls } = access
    const { Agent, globalAgent } = tls ? https : http
    // NODE_USE_ENV_PROXY=1 configures only the global agent.
    const { proxyEnv } = (globalAgent as { options?: http.AgentOptions }).options ?? {}
    const agent = new Agent({
      ...tls?.options,
      ...(tls?.checksHost === false && { checkServerIdentity: () => undefined }),
      rejectUnauthorized: true,
      keepAlive: true,
      timeout: this.#settings.requestTimeoutMs,
      proxyEnv,
    })
    this.#session = { access, agent, signal }
  }

  close(): void {
    this.#session?.agent.destroy()
    this.#session = undefined
  }

  /** Resolves to the JSON of a successful response. Every request of the sync is safe to repeat. */
  async request(method: Method, path: string, body?: object): Promise<unknown> {
    if (!this.#session) throw new SchemaSyncError('unavailable', `the client of the ${this.side} registry is closed`)
    const { access, agent, signal } = this.#session
    const operation = `${method} ${path.replace(/\?.*/, '')}`
    for (let attempt = 1; ; attempt++) {
      await this.#awaitTurn(method === 'GET' ? 1 : WRITE_TURNS, signal)
      let response: Response
      try {
        response = await this.#exchange({ access, agent, signal }, { method, path, body })
      } catch (error) {
        signal.throwIfAborted()
        if (error instanceof SchemaSyncError) throw error
        // The registry can close an idle connection just as it is reused.
        if (attempt < ATTEMPTS_MAX && /^(ECONNRESET|EPIPE)$/.test(Object(error).code)) continue
        const cause = describeConnectionError(error, this.#registry.prefix)
        throw new SchemaSyncError('unavailable', `cannot reach the ${this.side} registry ${access.url.host}: ${cause}`)
      }
      if (response.status >= 200 && response.status < 300) return response.body
      const isRetried = RETRIED_STATUSES.includes(response.status)
      if (isRetried) this.#throttle(response.retryAfter, attempt)
      if (!isRetried || attempt === ATTEMPTS_MAX) throw this.#refusal(operation, response, access)
    }
  }

  async #awaitTurn(turns: number, signal: AbortSignal): Promise<void> {
    do {
      const nowMs = this.#clock.monotonicMs()
      const throttledMs = this.#throttledUntilMs - nowMs
      if (throttledMs > Math.max(this.#settings.requestTimeoutMs, BACKOFF_MS * 2 ** ATTEMPTS_MAX))
        throw new SchemaSyncError(
          'unavailable',
          `the ${this.side} registry is overloaded and requested a pause (Retry-After); the sync continues after it`,
        )
      const turnMs = Math.max(nowMs, this.#nextRequestMs, this.#throttledUntilMs)
      this.#nextRequestMs = turnMs + (turns * 1000) / this.#settings.requestsPerSecondMax
      if (turnMs - nowMs >= 1) await sleep(this.#clock, turnMs - nowMs, signal)
      signal.throwIfAborted()
    } while (this.#throttledUntilMs - this.#clock.monotonicMs() >= 1)
  }

  /** Retry-After holds seconds or a date. The pause applies to all requests. */
  #throttle(retryAfter = '', attempt: number): void {
    const askedMs = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - this.#clock.nowMs()
    const pauseMs = Number.isNaN(askedMs) ? BACKOFF_MS * 2 ** (attempt - 1) : Math.min(askedMs, RETRY_AFTER_MS_MAX)
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, this.#clock.monotonicMs() + pauseMs)
  }

  async #exchange(
    { access, agent, signal }: { access: RegistryAccess; agent: http.Agent; signal: AbortSignal },
    { method, path, body }: { method: Method; path: string; body: object | undefined },
  ): Promise<Response> {
    const { url, tls, authorization } = access
    const { requestTimeoutMs } = this.#settings
    const timeout = new AbortController()
    const request = (tls ? https : http).request(url, {
      agent,
      method,
      path: url.pathname.replace(/\/+$/, '') + path,
      headers: {
        accept: `${MEDIA_TYPE}, application/json`,
        'content-type': MEDIA_TYPE,
        'user-agent': 'lockstep',
        ...(authorization && { authorization }),
      },
      signal: AbortSignal.any([signal, timeout.signal]),
    })
    const timer = this.#clock.after(requestTimeoutMs, () => timeout.abort())
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request.on('response', resolve).on('error', reject)
        request.end(body && JSON.stringify(body))
      })
      const { statusCode: status = 0, headers } = response
      return { status, retryAfter: headers['retry-after'], body: await this.#readJson(response) }
    } catch (error) {
      request.destroy()
      throw timeout.signal.aborted ? new Error(`no response within ${durationText(requestTimeoutMs)}`) : error
    } finally {
      timer.cancel()
    }
  }

  async #readJson(response: IncomingMessage): Promise<unknown> {
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of response) {
      bytes += chunk.length
      if (bytes > RESPONSE_BYTES_MAX)
        throw new RefusedRequest('rejected', `a response of the ${this.side} registry is larger than 32 MiB`)
      chunks.push(chunk)
    }
    try {
      return JSON.parse(Buffer.concat(chunks).toString())
    } catch {
      return undefined
    }
  }

  #refusal(operation: string, { status, body }: Response, { redact }: RegistryAccess): RefusedRequest {
    const { prefix } = this.#registry
    // Only an error in the registry's format is quoted, so that the URL cannot be used to read other services.
    const { error_code: code, message } = Object(body)
    const isQuoted = Number.isInteger(code) && typeof message === 'string' && status !== 401
    const detail = isQuoted ? ` (${printableLine(redact(message).slice(0, DETAIL_CHARS_MAX))})` : ''
    const refusal = (failure: SchemaFailure, remedy = '') =>
      new RefusedRequest(
        failure,
        `the ${this.side} registry returned HTTP ${status} for ${operation}${detail}${remedy && `; ${remedy}`}`,
        status,
      )
    if (status === 401) return refusal('authentication', `check ${prefix}basic.auth.user.info or bearer.auth.token`)
    if (status === 403) return refusal('authorization', "grant this permission to the link's user")
    if (status < 400) return refusal('configuration', `redirects are not followed, so set ${prefix}url to their target`)
    return refusal(RETRIED_STATUSES.includes(status) ? 'unavailable' : 'rejected')
  }
}

function describeConnectionError(error: unknown, prefix: string): string {
  // A host with several addresses fails with an AggregateError that has no message.
  if (error instanceof AggregateError) return messageOf(error.errors[0])
  // Node's own message can hold the proxy's credentials.
  if (Object(error).code === 'ERR_PROXY_TUNNEL') return 'the proxy opened no tunnel; check HTTPS_PROXY and NO_PROXY'
  if (error instanceof Error && isTlsError(error))
    return `${describeTlsError(error)}. This registry uses the properties ${prefix}ssl.*`
  return messageOf(error)
}
