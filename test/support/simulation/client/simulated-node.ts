/** One node of client mode with the product's wiring, and the supervisor that starts it again whenever it has ended. */

import { kafkaSource } from '../../../../src/adapters/source/source-cluster.ts'
import { sleep } from '../../../../src/core/async/clock.ts'
import { messageOf } from '../../../../src/core/errors.ts'
import { type Logger, silentLogger } from '../../../../src/core/logger.ts'
import { Engine } from '../../../../src/link/engine.ts'
import { NodeSignatures } from '../../../../src/node/calls/node-signatures.ts'
import { clientApplication } from '../../../../src/node/client/client-application.ts'
import { type ClientNodeSettings, connectToDestination } from '../../../../src/node/client/destination-client.ts'
import { type ClientLinks, openLinks } from '../../../../src/node/client/open-links.ts'
import { SecretKeyBox } from '../../../../src/node/secret-key-box.ts'
import { parseSettings } from '../../../../src/node/settings.ts'
import { Startup } from '../../../../src/node/startup.ts'
import { FORWARDED_HEADER } from '../../../../src/rest/ports.ts'
import type { Chronicle } from './chronicle.ts'
import type { SimulatedBroker } from './simulated-broker.ts'
import { ProcessClock } from './virtual-time.ts'

interface Surroundings extends Pick<Chronicle, 'time' | 'random' | 'elapsedMs' | 'note'> {
  readonly plan: { readonly nodeProperties: ReadonlyMap<string, string> }
  readonly source: { readonly broker: SimulatedBroker }
  readonly destination: SimulatedBroker
  readonly nodes: readonly SimulatedNode[]
}

const KEY = Buffer.alloc(32, 1)
const signatures = { ofRequests: new NodeSignatures([KEY]), ofProposals: new NodeSignatures([KEY]) }
/** Kubernetes kills a process that has not stopped by then. */
const STOP_MS_MAX = 30_000
/** The trace leaves out a log message that is repeated within this time. */
const REPEAT_MS = 5000

export class SimulatedNode {
  readonly id: number
  /** That of the present process. */
  clock: ProcessClock
  /** Undefined while the process starts or stops, when it serves no REST request. */
  links: ClientLinks | undefined
  /** What the REST routes use. It is that of the last process that has started. */
  application: ReturnType<typeof clientApplication> | undefined
  /** While true, the other nodes cannot reach its REST listener. */
  isUnreachable = false
  readonly #site: Surroundings
  #startup = new Startup()

  constructor(id: number, site: Surroundings) {
    this.id = id
    this.#site = site
    this.clock = new ProcessClock(site.time)
    void this.#start()
  }

  get url(): string {
    return `http://node-${this.id}.invalid`
  }

  /** Undefined unless it can respond to the operator now. */
  get engine(): Engine | undefined {
    return this.clock.isRunning && this.links?.engine.replayed ? this.links.engine : undefined
  }

  kill(downMs: number): void {
    if (this.clock.isKilled) return
    this.clock.isKilled = true
    this.links = undefined
    this.#site.time.after(downMs, () => {
      this.clock = new ProcessClock(this.#site.time)
      this.#startup = new Startup()
      void this.#start()
    })
  }

  /** SIGTERM. */
  async stop(downMs: number): Promise<void> {
    const { clock } = this
    if (!this.links || !clock.isRunning) return
    this.links = undefined
    await Promise.race([this.#startup.stop(), sleep(this.#site.time, STOP_MS_MAX)])
    if (this.clock === clock) this.kill(downMs)
  }

  async #start(): Promise<void> {
    const { clock } = this
    const { source, destination, random, plan } = this.#site
    const startup = this.#startup
    const settings = parseSettings(plan.nodeProperties) as ClientNodeSettings
    const environment = { clock, random, logger: this.#logger() }
    const [toSource, toDestination] = [source.broker.dial(clock), destination.dial(clock)]
    try {
      const connected = await connectToDestination(settings, { ...environment, dialFor: () => toDestination })
      const { client } = connected
      startup.onStop('destination client', () => client.close())
      const sources = kafkaSource({ ...environment, dialFor: () => toSource })
      const { reverseTransactionWaitMs } = settings
      const own = { sources, secrets: new SecretKeyBox([KEY]), reverseTransactionWaitMs }
      const links = await openLinks({
        ...environment,
        mode: settings.client,
        nodeId: this.id,
        signatures,
        client,
        startup,
        openEngine: async ports => ({ engine: new Engine({ ...ports, ...own }) }),
        transport: { fetch: (url, init) => this.#call(clock, url, init) },
      })
      if (clock.isKilled) return
      this.links = links
      const { statusTopic } = settings.client
      this.application = clientApplication(links, {
        ...connected,
        statusTopic,
        version: '1.2.3',
        restUrl: () => this.url,
      })
      await links.members.start(this.url)
      void links.engine.start()
    } catch (error) {
      if (clock.isKilled) return
      this.#site.note(`node ${this.id} did not start: ${messageOf(error)}`)
      this.kill(2000)
    }
  }

  /** Stands in for HTTP and for the REST route of calls between nodes. */
  #call(clock: ProcessClock, url: string, { signal, headers, body }: RequestInit): Promise<Response> {
    const { time, nodes } = this.#site
    const { promise, resolve, reject } = Promise.withResolvers<Response>()
    const target = nodes.find(node => url.startsWith(node.url))
    const respond = (settle: () => void): unknown => time.after(1, () => clock.deliver(settle))
    const serve = async ({ forwarding, nodeCalls }: ClientLinks): Promise<void> => {
      const from = forwarding.nodeOf((headers as Record<string, string>)[FORWARDED_HEADER] ?? '') ?? -1
      const name = url.slice(url.lastIndexOf('/') + 1)
      const text = JSON.stringify(await nodeCalls.respond(name, JSON.parse(String(body)), from))
      respond(() => resolve({ headers: new Map(), json: async () => JSON.parse(text) } as unknown as Response))
    }
    const abort = (): void => clock.deliver(() => reject(signal?.reason))
    if (signal?.aborted) abort()
    signal?.addEventListener('abort', abort)
    time.after(1, () => {
      if (target?.isUnreachable) return
      const links = target?.links
      if (links) target.clock.deliver(() => void serve(links))
      else respond(() => reject(new Error('connection refused')))
    })
    return promise.finally(() => signal?.removeEventListener('abort', abort))
  }

  /** Warnings and errors go to the trace. */
  #logger(): Logger {
    const notedMs = new Map<string, number>()
    const note = (message: string, fields = {}): void => {
      if (this.#site.elapsedMs < (notedMs.get(message) ?? -REPEAT_MS) + REPEAT_MS) return
      notedMs.set(message, this.#site.elapsedMs)
      this.#site.note(`node ${this.id} logs: ${message} ${JSON.stringify(fields)}`)
    }
    const logger: Logger = { ...silentLogger, warn: note, error: note, child: () => logger }
    return logger
  }
}
