/**
 * Runs the real command line in this process and under the virtual clock. Its HTTP requests reach the real REST routes
 * of a site's node, without a socket.
 */
import { EventEmitter } from 'node:events'
import http from 'node:http'
import { Readable } from 'node:stream'
import timers from 'node:timers/promises'
import type { FastifyInstance, InjectOptions } from 'fastify'
import { COMMANDS } from '../../../../../src/cli/command-table.ts'
import { fakeTerminal } from '../../../../../src/cli/fakes/fake-terminal.ts'
import { Program } from '../../../../../src/cli/program.ts'
import { sleep } from '../../../../../src/core/async/clock.ts'
import { silentLogger } from '../../../../../src/core/logger.ts'
import type { RestContext } from '../../../../../src/rest/context.ts'
import { FakeEngine, fakeContext } from '../../../../../src/rest/fakes/fake-engine.ts'
import { buildRestApplication } from '../../../../../src/rest/server.ts'
import type { Result } from '../../../careless/operator.ts'
import type { SiteName } from '../failback/plan.ts'
import type { Site, Sites } from '../failback/sites.ts'
import type { VirtualTime } from '../virtual-time.ts'

type Response = {
  readonly statusCode: number
  readonly rawPayload: Buffer
  readonly headers?: http.OutgoingHttpHeaders
}

/** Building the routes is slow, so all histories share them. The routes read their context at each request. */
async function restServer(): Promise<{ context: RestContext; app: FastifyInstance }> {
  const context = fakeContext(new FakeEngine())
  return { context, app: await buildRestApplication(context) }
}

const SERVERS = { east: await restServer(), west: await restServer() }
// A module that is loaded during a history could draw from its random numbers.
await Promise.all(COMMANDS.map(row => row.load()))

/** No command repeats a request after this response. */
const LOGGED_OUT: Response = { statusCode: 401, rawPayload: Buffer.from('{"message":"the operator has left"}') }

export const urlOf = (site: SiteName): string => `http://${site}.invalid`

export class Terminals {
  readonly #sites: Sites
  #session = new AbortController()
  /** For each change that a node is serving, whether its command has left. */
  readonly #serving = new Set<() => boolean>()

  constructor(sites: Sites, time: VirtualTime) {
    this.#sites = sites
    const setTimeout = async (delayMs: number, value: unknown, { signal }: { signal?: AbortSignal } = {}) => {
      await sleep(time, delayMs, signal)
      signal?.throwIfAborted()
      return value
    }
    time.awaitsFiles = true
    time.replace(timers, { setTimeout })
    time.replace(performance, { now: () => time.monotonicMs() })
    time.replace(Date, { now: () => time.nowMs() })
    time.replace(http, { request: (url: URL, options: http.RequestOptions) => this.#request(url, options) })
  }

  /** A node carries out a request although its command was interrupted. */
  get hasAbandonedRequest(): boolean {
    return this.#serving.values().some(isAbandoned => isAbandoned())
  }

  async run(args: readonly string[]): Promise<Result> {
    const { signal } = this.#session
    const terminal = fakeTerminal()
    const interruptible = <T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> => work(signal)
    const environment = { terminal: { ...terminal, interruptible }, env: { HOME: '/nonexistent' } }
    const code = await new Program(environment, '').run(args)
    return { code, text: terminal.written.out + terminal.written.err }
  }

  /** Interrupts every command, and refuses all requests until `ended` resolves. */
  async interrupt(ended: Promise<unknown>): Promise<void> {
    this.#session.abort()
    await ended
    this.#session = new AbortController()
  }

  /** The part of `http.request` that the admin client uses. */
  #request(url: URL, { method, headers, timeout = 0, signal }: http.RequestOptions): EventEmitter {
    const [sites, serving] = [this.#sites, this.#serving]
    const site = sites.both.find(({ name }) => urlOf(name) === url.origin)
    if (!site) throw new Error(`no site has the address ${url.origin}`)
    const ended = new AbortController()
    const finish = (event: 'response' | 'error', value: unknown): void => {
      if (ended.signal.aborted) return
      ended.abort()
      timer.cancel()
      request.emit(event, value)
    }
    const respond = ({ statusCode, rawPayload, headers = {} }: Response): void => {
      const headersDistinct = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, [value].flat()]))
      finish('response', Object.assign(Readable.from([rawPayload]), { statusCode, headersDistinct }))
    }
    const destroy = (error: unknown): void => finish('error', error)
    const timer = sites.time.after(timeout, () => request.emit('timeout'))
    const end = (payload: string | undefined): void => {
      const session = this.#session.signal
      session.addEventListener('abort', () => respond(LOGGED_OUT), { signal: ended.signal })
      signal?.addEventListener('abort', () => destroy(signal.reason), { signal: ended.signal })
      sites.time.after(1, () => {
        if (session.aborted) return respond(LOGGED_OUT)
        const injected = { method, url: url.pathname + url.search, headers, payload } as InjectOptions
        serve(site, injected, ended.signal).then(respond, destroy)
      })
    }
    const request = Object.assign(new EventEmitter(), { destroy, end })
    return request

    async function serve({ name, nodes: [node] }: Site, injected: InjectOptions, done: AbortSignal): Promise<Response> {
      if (!node?.links || !node.clock.isRunning) throw new Error('connection refused')
      const { clock } = node
      const { context, app } = SERVERS[name]
      const error = (message: string, fields = {}): void =>
        sites.note(`node ${node.id} logs: ${message} ${Reflect.get(fields, 'error')}`)
      Object.assign(context, node.application, { clock, logger: { ...silentLogger, error } })
      const reset = async (): Promise<never> => {
        while (!clock.isKilled && !done.aborted) await sleep(sites.time, 1000, done)
        throw new Error('the connection was reset')
      }
      const isAbandoned = (): boolean => done.aborted && !clock.isKilled
      if (method !== 'GET') serving.add(isAbandoned)
      return await Promise.race([app.inject(injected).finally(() => serving.delete(isAbandoned)), reset()])
    }
  }
}
