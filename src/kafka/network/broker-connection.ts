/**
 * A client connection to one Kafka broker that speaks typed messages in negotiated versions; source/, controller/ and
 * replica/ use it.
 */

import type { Clock } from '../../core/async/clock.ts'
import type { Deadline } from '../../core/async/deadline.ts'
import { messageOf } from '../../core/errors.ts'
import { IDLE_MS_MAX } from '../../core/idle-flows.ts'
import { version } from '../../core/version.ts'
import { apiOf } from '../protocol/api-registry.ts'
import { ProduceApi, type ProduceResponse } from '../protocol/messages/00-produce.ts'
import { type BrokerApis, negotiateVersions } from './api-negotiation.ts'
import { BrokerChannel, type ChannelOptions } from './broker-channel.ts'
import { ConnectionError } from './connection-error.ts'
import type { VersionRange } from './headers.ts'
import type { ClientSoftware } from './request-handler.ts'
import type { ClientMechanism } from './sasl/client-exchange.ts'
import { ClientSession } from './sasl/client-session.ts'

export interface ConnectOptions extends ChannelOptions {
  /**
   * Default of every request. A request without an answer in time closes the connection: later answers queue behind it.
   */
  readonly requestTimeoutMs: number
  /** The connection is closed after this time without a request, unless it is negative. Default: three minutes. */
  readonly idleMsMax?: number
  /** How we introduce ourselves (KIP-511). */
  readonly software?: ClientSoftware
  /** Told how long each answer took. */
  readonly onResponse?: ((api: string, ms: number) => void) | undefined
  /** Called at the broker's first response, before authentication. */
  readonly onAccepted?: () => void
  /** The keys of the only APIs that `send` accepts. Default: all. */
  readonly apis?: { has(apiKey: number): boolean } | undefined
  /** Default: no login. */
  readonly sasl?: ClientMechanism | undefined
}

/** An api to call, e.g. `{ request: FetchRequest, response: FetchResponse }` of protocol/messages. */
export interface CallableApi<Q, R> {
  readonly request: {
    readonly name: string
    readonly apiKey: number
    readonly versions: VersionRange
    encodeChunks(value: Q, version: number): Buffer[]
  }
  readonly response: { decode(buffer: Buffer, version: number): R }
}

export interface SendOptions {
  /** Default: the highest that both sides have. */
  readonly version?: number | undefined
  readonly timeoutMs?: number | undefined
  /** Gives up waiting; the connection stays usable. */
  readonly signal?: AbortSignal | undefined
  /** For a request that does harm if it arrives late. It is never completed after the deadline or a close. */
  readonly sendBy?: Deadline | undefined
}

const SOFTWARE_DEFAULT: ClientSoftware = { name: 'lockstep', version }

/** Every failure is a ConnectionError, or the reason of the caller's own signal. */
export class BrokerConnection {
  readonly host: string
  readonly port: number
  /** What the broker serves, by api key. */
  readonly brokerApis: BrokerApis
  readonly #channel: BrokerChannel
  readonly #requestTimeoutMs: number
  readonly #session: ClientSession | undefined
  readonly #clock: Clock
  readonly #onResponse: ConnectOptions['onResponse']
  readonly #apis: ConnectOptions['apis']
  /** Of the last request, or the last answer (monotonic). */
  #usedMs: number
  #fastestMs: number | undefined
  #mutedUntilMs = Number.NEGATIVE_INFINITY

  private constructor(
    channel: BrokerChannel,
    of: { brokerApis: BrokerApis; session: ClientSession | undefined },
    options: ConnectOptions,
  ) {
    this.host = options.host
    this.port = options.port
    this.brokerApis = of.brokerApis
    this.#session = of.session
    this.#channel = channel
    this.#requestTimeoutMs = options.requestTimeoutMs
    this.#clock = options.clock
    this.#onResponse = options.onResponse
    this.#apis = options.apis
    this.#usedMs = options.clock.monotonicMs()
    this.#closeWhenIdle(options.idleMsMax ?? IDLE_MS_MAX)
  }

  /** Connects to the first address that answers, learns the broker's api versions, and logs in. */
  static async connect(options: ConnectOptions): Promise<BrokerConnection> {
    const channel = await BrokerChannel.open(options)
    try {
      const { requestTimeoutMs: timeoutMs, signal, sasl: mechanism, clock } = options
      const software = options.software ?? SOFTWARE_DEFAULT
      const brokerApis = await negotiateVersions(channel, { software, timeoutMs, signal })
      options.onAccepted?.()
      const session = mechanism && new ClientSession({ channel, mechanism, brokerApis, timeoutMs, clock })
      await session?.start(signal)
      return new BrokerConnection(channel, { brokerApis, session }, options)
    } catch (error) {
      channel.close()
      throw error
    }
  }

  get isOpen(): boolean {
    return this.#channel.isOpen
  }

  /** Defined while a re-authentication is due or in flight. If it rejects, the connection is closed. */
  get renewal(): Promise<void> | undefined {
    return this.#session?.renewal
  }

  /** Resolves when the connection is gone: with the reason, or undefined if it was closed here. */
  get closed(): Promise<Error | undefined> {
    return this.#channel.closed
  }

  /** True while a response has partly arrived. */
  get isReceiving(): boolean {
    return this.#channel.isReceiving
  }

  /** The latency of the fastest request so far, or 0 before the first. */
  get roundTripMs(): number {
    return this.#fastestMs ?? 0
  }

  /** The monotonic time until which the broker reads no request, because a produce quota was exceeded (KIP-219). */
  get mutedUntilMs(): number {
    return this.#mutedUntilMs
  }

  /** Requests sent and not answered. */
  get pendingCount(): number {
    return this.#channel.pendingCount
  }

  /** For how long nothing has been asked; 0 while an answer is waited for. */
  get idleMs(): number {
    return this.pendingCount > 0 ? 0 : this.#clock.monotonicMs() - this.#usedMs
  }

  /** The highest version of an api that the broker, our tables and `range` have in common. */
  versionFor(apiKey: number, range?: VersionRange): number | undefined {
    const theirs = this.brokerApis.get(apiKey)
    const ours = apiOf(apiKey)?.request.versions
    if (!theirs || !ours) return undefined
    const max = Math.min(theirs.max, ours.max, range?.max ?? ours.max)
    return max >= Math.max(theirs.min, ours.min, range?.min ?? 0) ? max : undefined
  }

  /**
   * Sends at once (other requests may be under way), or as soon as the login is renewed, and waits for the answer.
   * Records and bytes in it are views of its frame; `release` may be called, once, when nobody looks at them any more.
   */
  async send<Q, R>(
    api: CallableApi<Q, R>,
    request: Q,
    options: SendOptions = {},
  ): Promise<{ version: number; response: R; release: () => void }> {
    const { name, apiKey } = api.request
    if (this.#apis?.has(apiKey) === false) throw new TypeError(`${name} is not among the declared APIs of this client`)
    const version = options.version ?? this.versionFor(apiKey)
    if (version === undefined) throw this.#noVersion(api)
    const { renewal } = this
    if (renewal) await renewal
    const sentMs = this.#clock.monotonicMs()
    this.#usedMs = sentMs
    const result = await this.#channel.exchange({
      apiKey,
      version,
      body: api.request.encodeChunks(request, version),
      timeoutMs: options.timeoutMs ?? this.#requestTimeoutMs,
      signal: options.signal,
      sendBy: options.sendBy,
    })
    this.#usedMs = this.#clock.monotonicMs()
    this.#fastestMs = Math.min(this.#fastestMs ?? Number.POSITIVE_INFINITY, this.#usedMs - sentMs)
    this.#onResponse?.(name, this.#usedMs - sentMs)
    try {
      const response = api.response.decode(result, version)
      if (apiKey === ProduceApi.key) this.#throttled((response as ProduceResponse).throttleTimeMs)
      return { version, response, release: () => this.#channel.release(result) }
    } catch (error) {
      const what = `the response from ${this.#channel.peer} to ${name} version ${version} cannot be decoded`
      throw new ConnectionError('protocol', `${what}: ${messageOf(error)}`, { cause: error })
    }
  }

  /** Closes at once; what waits is rejected with kind closed. */
  close(): void {
    this.#channel.close()
  }

  #closeWhenIdle(idleMsMax: number): void {
    if (idleMsMax < 0) return
    const check = (): void => {
      const leftMs = idleMsMax - this.idleMs
      if (leftMs <= 0) this.close()
      else timer = this.#clock.after(leftMs, check)
    }
    let timer = this.#clock.after(idleMsMax, check)
    void this.closed.then(() => timer.cancel())
  }

  /** A timeout would not withdraw a request: the broker reads what it has received even after a reset. */
  #throttled(throttleTimeMs: number): void {
    if (throttleTimeMs <= 0) return
    this.#mutedUntilMs = this.#clock.monotonicMs() + throttleTimeMs
    this.#channel.suspendTimeouts(this.#mutedUntilMs)
  }

  #noVersion<Q, R>(api: CallableApi<Q, R>): ConnectionError {
    const { name, apiKey, versions: ours } = api.request
    const theirs = this.brokerApis.get(apiKey)
    const detail = theirs
      ? `it supports ${theirs.min} to ${theirs.max}, and Lockstep supports ${ours.min} to ${ours.max}`
      : 'it does not support this API'
    return new ConnectionError(
      'unsupported-version',
      `${this.#channel.peer} has no usable version of ${name}: ${detail}`,
    )
  }
}
