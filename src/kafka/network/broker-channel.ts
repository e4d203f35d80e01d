/**
 * Frames over one socket to a broker: encoded requests out, answers in, matched by correlation id; BrokerConnection
 * adds the api versions.
 */

import type { Duplex } from 'node:stream'
import type { Deadline } from '../../core/async/deadline.ts'
import { durationText } from '../../core/duration-text.ts'
import { messageOf } from '../../core/errors.ts'
import { apiOf } from '../protocol/api-registry.ts'
import { RequestHeader } from '../protocol/messages/header.ts'
import { Reader } from '../protocol/schema/reader.ts'
import { ConnectionError, type ConnectionErrorKind } from './connection-error.ts'
import { type Dial, type DialOptions, dial, peerText } from './dial.ts'
import { FrameAssembler } from './frame-assembler.ts'
import type { FrameBuffers } from './frame-buffers.ts'
import { FrameWriter } from './frame-writer.ts'
import { PendingRequests } from './pending-requests.ts'
import { resetConnection } from './reset-connection.ts'
import { describeTlsError, isTlsError } from './tls/client-tls.ts'

export interface ChannelOptions extends Omit<DialOptions, 'onBytes' | 'readInto'> {
  readonly clientId: string
  /** A larger answer closes the connection. Default 256 MiB. */
  readonly maxResponseBytes?: number
  /** Default: a TCP connection. */
  readonly dial?: Dial | undefined
  /** Where the memory of answers comes from, and goes if it is given back. Default: fresh memory. */
  readonly frames?: FrameBuffers | undefined
}

/** One encoded request. */
export interface EncodedRequest {
  readonly apiKey: number
  readonly version: number
  readonly body: readonly Buffer[]
  /** Without an answer in time the connection is closed: later answers queue behind the missing one. */
  readonly timeoutMs: number
  /** Gives up waiting; the connection stays usable. */
  readonly signal?: AbortSignal | undefined
  /** For a request that does harm if it arrives late. It is never completed after the deadline or a close. */
  readonly sendBy?: Deadline | undefined
}

/** Below what the first bytes of TLS and HTTP look like as a size. */
const RESPONSE_BYTES_MAX_DEFAULT = 256 * 1024 * 1024
/**
 * Smaller reads are copied, which costs less than a view of the frame for each. With TLS, a broker sends two records
 * for each partition of a Fetch response, and each record is one read.
 */
const IN_PLACE_BYTES_MIN = 4096

export class BrokerChannel {
  /** `host:port`, for messages. */
  readonly peer: string
  /** Resolves when the connection is gone: with the reason, or undefined if it was closed here. */
  readonly closed: Promise<Error | undefined>
  readonly #clientId: string
  readonly #assembler: FrameAssembler
  readonly #pending: PendingRequests
  readonly #resolveClosed: (reason: Error | undefined) => void
  readonly #frames: FrameBuffers | undefined
  #socket: Duplex | undefined
  #writer: FrameWriter | undefined
  #open = true
  /** The next bytes are read to where they belong in their frame. */
  #readingInPlace = false
  #lastReadBytes = 0

  private constructor(options: ChannelOptions) {
    this.peer = peerText(options)
    this.#clientId = options.clientId
    const frameBytesMax = options.maxResponseBytes ?? RESPONSE_BYTES_MAX_DEFAULT
    this.#frames = options.frames
    this.#assembler = new FrameAssembler({
      frameBytesMax,
      mayAlias: false,
      allocateAtOnceBytesMax: frameBytesMax,
      allocate: bytes => options.frames?.take(bytes) ?? Buffer.allocUnsafeSlow(bytes),
    })
    this.#pending = new PendingRequests(options.clock)
    const { promise, resolve } = Promise.withResolvers<Error | undefined>()
    this.closed = promise
    this.#resolveClosed = resolve
  }

  /** Rejects with ConnectionError (dns, tcp, tls, timeout) or the signal's reason. */
  static async open(options: ChannelOptions): Promise<BrokerChannel> {
    const channel = new BrokerChannel(options)
    const socket = await (options.dial ?? dial)({
      ...options,
      onBytes: (bytes, length) => channel.#onBytes(bytes, length ?? bytes.length),
      readInto: () => channel.#readInto(),
    })
    channel.#socket = socket
    channel.#writer = new FrameWriter(socket, () =>
      channel.#fail('timeout', 'a request could not be sent before its timeout'),
    )
    socket.on('error', error =>
      // With TLS 1.3 a broker looks at our certificate after our handshake is over.
      isTlsError(error)
        ? channel.#fail('tls', describeTlsError(error))
        : channel.#fail('closed', `the broker closed the connection (${error.message})`),
    )
    socket.on('end', () => channel.#fail('closed', 'the broker closed the connection'))
    socket.on('close', () => channel.#fail('closed', 'the broker closed the connection'))
    if (socket.destroyed) channel.#fail('closed', 'the broker closed the connection')
    return channel
  }

  get isOpen(): boolean {
    return this.#open
  }

  /** True while a response has partly arrived. */
  get isReceiving(): boolean {
    return this.#open && this.#assembler.pendingBytes > 0
  }

  /** Requests sent and not answered. */
  get pendingCount(): number {
    return this.#pending.count
  }

  /**
   * Sends at once and resolves to the answer's body, a view of its frame. Rejects with ConnectionError or the signal's
   * reason.
   */
  exchange(request: EncodedRequest): Promise<Buffer> {
    const { apiKey, version, signal, timeoutMs } = request
    const api = apiOf(apiKey)
    if (!api) throw new TypeError(`unknown API key ${apiKey}`)
    const label = `${api.name} version ${version}`
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
    if (signal?.aborted) reject(signal.reason)
    else if (!this.#open) reject(new ConnectionError('closed', `${label} to ${this.peer}: the connection is closed`))
    else {
      const succeed = (frame: Buffer) => {
        try {
          resolve(this.#bodyOf(frame, api.responseHeaderVersion(version)))
        } catch (error) {
          const what = `${label}: the response from ${this.peer} has an invalid header: ${messageOf(error)}`
          reject(new ConnectionError('protocol', what, { cause: error }))
        }
      }
      const id = this.#pending.add({ label, succeed, fail: reject }, timeoutMs, () =>
        this.#fail('timeout', `no response to ${label} in ${durationText(timeoutMs)}`),
      )
      if (signal) this.#abandonOnAbort(promise, { id, signal, reject })
      const header = { requestApiKey: apiKey, requestApiVersion: version, correlationId: id, clientId: this.#clientId }
      const chunks = [RequestHeader.encode(header, api.requestHeaderVersion(version)), ...request.body]
      this.#writer?.write(chunks, request.sendBy)
    }
    return promise
  }

  /** The broker reads no request before this monotonic time, so the timeouts begin then. */
  suspendTimeouts(untilMs: number): void {
    this.#pending.suspendUntil(untilMs)
  }

  /** Takes back the memory of an answer that nobody looks at any more. */
  release(response: Buffer): void {
    this.#frames?.give(response)
  }

  /** Closes at once; what waits is rejected with kind closed. */
  close(): void {
    this.#finish(new ConnectionError('closed', 'the connection was closed locally'), undefined)
  }

  #abandonOnAbort(
    promise: Promise<unknown>,
    waiting: { id: number; signal: AbortSignal; reject: (reason: unknown) => void },
  ): void {
    const { id, signal, reject } = waiting
    const onAbort = () => {
      this.#pending.abandon(id)
      reject(signal.reason)
    }
    signal.addEventListener('abort', onAbort, { once: true })
    const forget = () => signal.removeEventListener('abort', onAbort)
    promise.then(forget, forget)
  }

  #readInto(): Buffer | undefined {
    const space = this.#lastReadBytes >= IN_PLACE_BYTES_MIN ? this.#assembler.space : undefined
    this.#readingInPlace = space !== undefined
    return space
  }

  #onBytes(bytes: Buffer, length: number): void {
    this.#lastReadBytes = length
    try {
      if (this.#readingInPlace) {
        this.#assembler.filled(length)
        const frame = this.#assembler.take()
        if (frame) this.#onFrame(frame)
        return
      }
      for (let at = 0; at < length && this.#open;) {
        at = this.#assembler.push(bytes, at, length)
        const frame = this.#assembler.take()
        if (frame) this.#onFrame(frame)
      }
    } catch (error) {
      this.#fail('protocol', messageOf(error))
    } finally {
      if (this.isReceiving) this.#pending.progressed()
    }
  }

  #onFrame(frame: Buffer): void {
    const correlationId = frame.length < 4 ? undefined : frame.readInt32BE(0)
    if (correlationId === undefined) this.#fail('protocol', `a response of only ${frame.length} bytes`)
    else if (!this.#pending.settle(correlationId, frame))
      this.#fail('protocol', `a response with unexpected correlation id ${correlationId}`)
  }

  /** Skips the response header. */
  #bodyOf(frame: Buffer, headerVersion: number): Buffer {
    if (headerVersion === 0) return frame.subarray(4)
    const reader = new Reader(frame, 4)
    reader.skipTaggedFields()
    return frame.subarray(reader.position)
  }

  #fail(kind: ConnectionErrorKind, detail: string): void {
    const reason = new ConnectionError(kind, `${this.peer}: ${detail}`)
    this.#finish(reason, reason)
  }

  #finish(error: ConnectionError, reason: Error | undefined): void {
    if (!this.#open) return
    this.#open = false
    if (this.#socket && this.#writer?.hadDeadline && this.#pending.count > 0) resetConnection(this.#socket)
    else this.#socket?.destroy()
    this.#pending.failAll(label => new ConnectionError(error.kind, `${label}: ${error.message}`, { cause: error }))
    this.#resolveClosed(reason)
  }
}
