/** The clock and the network of one node in tests. Its requests go to a broker in memory, and can be held or lost. */

import { type TestNode, testClient } from '../../../../../broker/server/fakes/test-node.ts'
import { abortable } from '../../../../../core/async/abort.ts'
import type { Clock } from '../../../../../core/async/clock.ts'
import { SerialQueue } from '../../../../../core/async/serial-queue.ts'
import { BrokerClient } from '../../../../../kafka/client/broker-client.ts'
import { fetchMetadata } from '../../../../../kafka/client/metadata-request.ts'
import { ApiTimeout } from '../../../../../kafka/client/pool/api-timeout.ts'
import type { BrokerConnection, SendOptions } from '../../../../../kafka/network/broker-connection.ts'
import type { Api } from '../../../../../kafka/protocol/schema/message.ts'
import type { Environment } from '../environment.ts'

/** Runs in place of a request, which `deliver` passes to the broker. */
export type Interception = (deliver: () => Promise<unknown>) => Promise<unknown>

export class BenchProcess {
  readonly clock: Clock
  readonly client: Environment['client']
  /** The API keys of the requests that the broker has received. */
  readonly sent: number[] = []
  readonly #broker: TestNode
  readonly #time: Clock
  readonly #ended = new AbortController()
  readonly #interceptions = new Map<number, Interception>()
  #frozen: { readonly thawed: PromiseWithResolvers<void>; readonly stoppedAtMs: number | undefined } | undefined
  #lostMs = 0

  constructor(broker: TestNode, time: Clock) {
    this.#broker = broker
    this.#time = time
    this.clock = {
      nowMs: () => time.nowMs(),
      monotonicMs: () => (this.#frozen?.stoppedAtMs ?? time.monotonicMs()) - this.#lostMs,
      after: (delayMs, action) => {
        let isCancelled = false
        const timer = time.after(delayMs, () => void this.#running().then(() => isCancelled || action()))
        return {
          cancel() {
            isCancelled = true
            timer.cancel()
          },
        }
      },
    }
    const connectTo = async (): Promise<BrokerConnection> => this.#connection()
    const sendToAny = <T>(request: (connection: BrokerConnection) => Promise<T>) => request(this.#connection())
    const pool = {
      signal: this.#ended.signal,
      brokers: [{ id: 1 }],
      broker: () => ({ id: 1 }),
      connectTo,
      sendToAny,
      sendToFirstThatServes: sendToAny,
      metadata: (names: readonly string[]) => fetchMetadata(this.#connection(), names),
    } as unknown as Environment['client']['pool']
    const connections = { to: connectTo }
    this.client = {
      pool,
      connections,
      brokers: new BrokerClient(connections),
      timeout: new ApiTimeout({ clock: this.clock, timeoutMs: 60_000 }),
      mutations: new SerialQueue(),
      options: { clock: this.clock },
    }
  }

  /** Applies to the next request of that API. */
  intercept(api: { readonly key: number }, interception: Interception): void {
    this.#interceptions.set(api.key, interception)
  }

  /** Holds timers, requests and responses. The monotonic clock runs on under SIGSTOP, and stops in a suspended VM. */
  freeze({ stopsClock = false } = {}): void {
    this.#frozen ??= { thawed: Promise.withResolvers(), stoppedAtMs: stopsClock ? this.#time.monotonicMs() : undefined }
  }

  thaw(): void {
    const nowMs = this.#time.monotonicMs()
    this.#lostMs += nowMs - (this.#frozen?.stoppedAtMs ?? nowMs)
    this.#frozen?.thawed.resolve()
    this.#frozen = undefined
  }

  /** Fails all requests from now on. */
  disconnect(): void {
    this.#ended.abort(new Error('the connection is closed'))
  }

  async #running(): Promise<void> {
    while (this.#frozen) await this.#frozen.thawed.promise
  }

  #connection(): BrokerConnection {
    const closed = new AbortController()
    const versionFor = (apiKey: number, range?: { readonly max: number }): number =>
      Math.min(this.#broker.broker.served.get(apiKey)?.max ?? 0, range?.max ?? Number.POSITIVE_INFINITY)
    const send = async (api: Api<unknown, unknown, unknown, unknown>, request: unknown, options: SendOptions = {}) => {
      const signal = AbortSignal.any([closed.signal, this.#ended.signal])
      const { version = versionFor(api.key) } = options
      const deliver = (): Promise<unknown> => {
        this.sent.push(api.key)
        return this.#broker.call(api, request, { version, client: testClient(signal) })
      }
      await this.#running()
      signal.throwIfAborted()
      const interception = this.#interceptions.get(api.key)
      this.#interceptions.delete(api.key)
      const response = await abortable(interception ? interception(deliver) : deliver(), signal)
      await this.#running()
      return { version, response, release: () => {} }
    }
    const close = (): void => closed.abort(new Error('the connection is closed'))
    return { versionFor, send, close } as unknown as BrokerConnection
  }
}
