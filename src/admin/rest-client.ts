/** The admin client's HTTP transport: cluster discovery, authentication, timeouts and errors. */
import type { IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import type { ConnectionOptions, SecureContextOptions } from 'node:tls'
import { ADDRESS_ATTEMPT_MS } from '../core/address-attempt.ts'
import { VERSION_HEADER } from '../core/oldest-release.ts'
import { type ServerEvent, serverEvents } from './event-stream.ts'
import { assertSupported, withUpgradeStep } from './node-version.ts'
import { NodeUnreachable, RestFailure } from './rest-failure.ts'

export interface Endpoint {
  /**
   * The REST listener of any node, such as http://127.0.0.1:8090. Of a comma-separated list, the first that responds.
   */
  readonly url: string
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** As in `ClientOptions`, which take precedence. */
  readonly cluster?: string | undefined
  /** TLS options: `ca` for the trusted CAs, and `cert` and `key` for a client certificate. */
  readonly certificates?: (SecureContextOptions & Pick<ConnectionOptions, 'checkServerIdentity'>) | undefined
}

export interface ClientOptions {
  /** How long to wait for a response. The default is 2 minutes, because a request may wait for a source cluster. */
  readonly timeoutMs?: number | undefined
  /** Requests are refused unless the node belongs to the cluster with this id. */
  readonly cluster?: string | undefined
}

export interface CallOptions {
  readonly query?: Readonly<Record<string, string | boolean | undefined>>
  readonly body?: unknown
  readonly signal?: AbortSignal | undefined
  /** Shortens the client's timeout for this call. */
  readonly timeoutMs?: number | undefined
}

export interface StreamOptions extends CallOptions {
  readonly lastEventId?: string | undefined
  readonly onOpen?: () => void
}

interface Reply<Body> {
  readonly body: Body
  readonly version: string | undefined
}

type Clusters = { data?: { cluster_id?: string }[] } | undefined

/** A comma in the path of a URL is no separator. */
export const URL_SEPARATOR = /\s*,\s*(?=\w+:\/\/)/

/** A stream that is silent for three of the node's heartbeats has lost its connection. */
const SILENCE_MS = 45_000

/**
 * Sends requests to one node, and turns to the next URL when it is unreachable. Paths are relative to
 * /kafka/v3/clusters/{cluster_id}.
 */
export class RestClient {
  readonly #findEndpoint: () => Promise<Endpoint>
  readonly #timeoutMs: number
  readonly #expectedCluster: string | undefined
  #endpoint: Promise<Endpoint> | undefined
  #clusterId: string | undefined
  #failures = 0

  /** `findEndpoint` is called once, before the first request. */
  constructor(findEndpoint: () => Promise<Endpoint>, { timeoutMs = 120_000, cluster }: ClientOptions) {
    this.#expectedCluster = cluster
    this.#findEndpoint = findEndpoint
    this.#timeoutMs = timeoutMs
  }

  async get<T>(path: string, options: CallOptions = {}): Promise<T> {
    return this.#json('GET', await this.#inCluster(path, options), options)
  }

  async post<T>(path: string, options: CallOptions = {}): Promise<T> {
    return this.#json('POST', await this.#inCluster(path, options), options)
  }

  async put<T>(path: string, options: CallOptions = {}): Promise<T> {
    return this.#json('PUT', await this.#inCluster(path, options), options)
  }

  async delete<T>(path: string, options: CallOptions = {}): Promise<T> {
    return this.#json('DELETE', await this.#inCluster(path, options), options)
  }

  /** Ends with the response or the signal. Throws NodeUnreachable if the connection breaks. */
  async *events(method: 'GET' | 'POST', path: string, options: StreamOptions): AsyncGenerator<ServerEvent> {
    const { lastEventId, signal } = options
    const headers = { accept: 'text/event-stream', ...(lastEventId ? { 'last-event-id': lastEventId } : {}) }
    try {
      const response = await this.#send(method, await this.#inCluster(path, options), { ...options, headers })
      response.setTimeout(SILENCE_MS)
      options.onOpen?.()
      yield* serverEvents(response)
    } catch (error) {
      if (!signal?.aborted) throw await this.#failure(error)
    }
  }

  async clusterId(signal?: AbortSignal, timeoutMs?: number): Promise<string> {
    if (this.#clusterId !== undefined) return this.#clusterId
    const { body, version } = await this.#fetchClusters({ signal, timeoutMs })
    const id = body?.data?.[0]?.cluster_id
    const { url, cluster } = await this.#resolved()
    const expected = this.#expectedCluster ?? cluster
    if (id === undefined) throw notLockstep(url)
    if (id !== (expected ?? id))
      throw new RestFailure(
        404,
        `the node at ${url} belongs to cluster "${id}", not "${expected}"`,
        'Correct the cluster id (--cluster), or use the URL of a node in that cluster (--url).',
      )
    assertSupported(url, version ?? (await this.#fetchApiVersion({ signal, timeoutMs })))
    this.#clusterId = id
    return id
  }

  async #fetchClusters(call: CallOptions): Promise<Reply<Clusters>> {
    for (let left = (await this.#resolved()).urlCount - 1; ; left--) {
      try {
        return await this.#exchange<Clusters>('GET', '/kafka/v3/clusters', call)
      } catch (error) {
        if (left === 0 || !(error instanceof NodeUnreachable)) throw error
      }
    }
  }

  /**
   * The release of a node whose response has no version header. Undefined if it cannot be read, which must not prevent
   * a failover.
   */
  async #fetchApiVersion(call: CallOptions): Promise<string | undefined> {
    const api = await this.#json<{ info?: { version?: string } }>('GET', '/openapi.json', call).catch(() => undefined)
    call.signal?.throwIfAborted()
    return api?.info?.version
  }

  async #inCluster(path: string, { signal, timeoutMs }: CallOptions): Promise<string> {
    return `/kafka/v3/clusters/${encodeURIComponent(await this.clusterId(signal, timeoutMs))}${path}`
  }

  async #resolved(): Promise<Endpoint & { readonly urlCount: number }> {
    this.#endpoint ??= this.#findEndpoint()
    const endpoint = await this.#endpoint
    const urls = endpoint.url.split(URL_SEPARATOR)
    return { ...endpoint, url: urls[this.#failures % urls.length] ?? '', urlCount: urls.length }
  }

  async #json<T>(method: string, path: string, options: CallOptions): Promise<T> {
    return (await this.#exchange<T>(method, path, options)).body
  }

  async #exchange<T>(method: string, path: string, options: CallOptions): Promise<Reply<T>> {
    try {
      const response = await this.#send(method, path, options)
      const body = await text(response)
      const parsed = parseJson(body)
      if (parsed === undefined && body !== '') throw notLockstep((await this.#resolved()).url)
      return { body: parsed as T, version: versionOf(response) }
    } catch (error) {
      options.signal?.throwIfAborted()
      throw await this.#failure(error)
    }
  }

  /** Resolves to a successful response whose body is unread. */
  async #send(method: string, path: string, call: CallOptions & { headers?: object }): Promise<IncomingMessage> {
    const { url: base, user, password = '', certificates } = await this.#resolved()
    const url = new URL(base.replace(/\/+$/, '') + path)
    for (const [name, value] of Object.entries(call.query ?? {}))
      if (value !== undefined) url.searchParams.set(name, String(value))
    const body = call.body === undefined ? undefined : JSON.stringify(call.body)
    const headers = {
      accept: 'application/json',
      ...(user === undefined
        ? {}
        : { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` }),
      ...(body === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }),
      ...call.headers,
    }
    // Loading TLS would double the start time of a CLI command.
    const http = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const timeout = Math.min(this.#timeoutMs, call.timeoutMs ?? Number.POSITIVE_INFINITY)
      // Set per request, because the default belongs to the host process. A silent address leaves time for the next.
      const attempt = {
        autoSelectFamilyAttemptTimeout: Math.ceil(Math.min(ADDRESS_ATTEMPT_MS, timeout / 2 || Infinity)),
      }
      const request = http.request(url, {
        ...certificates,
        ...attempt,
        method,
        headers,
        agent: false,
        signal: call.signal,
        timeout,
      })
      request.on('timeout', () => request.destroy(new Error(`no response within ${timeout / 1000} s`)))
      request.on('response', resolve).on('error', reject).end(body)
    })
    const status = response.statusCode ?? 0
    if (status >= 200 && status < 300) return response
    const error = (parseJson(await text(response)) ?? {}) as { message?: string; hint?: string; error_code?: number }
    const message = error.message ?? `HTTP ${status} for ${method} ${url.pathname}`
    const explained = withUpgradeStep(message, { errorCode: error.error_code, version: versionOf(response) })
    throw new RestFailure(status, explained, error.hint, error.error_code)
  }

  async #failure(error: unknown): Promise<Error> {
    if (error instanceof RestFailure || error instanceof NodeUnreachable) return error
    const { message, code } = error as NodeJS.ErrnoException
    const { url } = await this.#resolved()
    this.#failures++
    return new NodeUnreachable(url, message || String(code), error)
  }
}

const versionOf = (response: IncomingMessage): string | undefined => response.headersDistinct[VERSION_HEADER]?.[0]

const notLockstep = (url: string): RestFailure =>
  new RestFailure(502, `${url} is not the REST API of a Lockstep node`, undefined)

function parseJson(json: string): unknown {
  try {
    return JSON.parse(json)
  } catch {
    return undefined
  }
}
