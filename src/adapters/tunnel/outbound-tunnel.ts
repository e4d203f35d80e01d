/** The source's end of a tunnel on one node: keeps a control connection to every node of the destination. */

import { setMaxListeners } from 'node:events'
import { Backoff } from '../../core/async/backoff.ts'
import { sleep } from '../../core/async/clock.ts'
import { retryUntil } from '../../core/async/time-limit.ts'
import { SourceSecurity } from '../../kafka/client/security/source-security.ts'
import { mostInformative, sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { type OutboundSettings, SourceError, type Tunnel, type TunnelOwner } from '../../link/ports/index.ts'
import type { DestinationStatus } from './control-channel.ts'
import { DestinationNode, type NodeOptions } from './destination-node.ts'
import { LocalCluster, type LocalEnvironment } from './local-cluster.ts'
import { LinkNotKnownYet } from './open-websocket.ts'

/** The interval at which the source cluster is checked and missing connections are opened. */
const ROUND_MS = { initialMs: 250, maxMs: 5000 }

export class OutboundTunnel implements Tunnel {
  readonly started: Promise<void>
  readonly #owner: TunnelOwner
  readonly #options: NodeOptions
  readonly #closing = new AbortController()
  /** Both by the `host:port` of the node. */
  readonly #nodes = new Map<string, DestinationNode>()
  readonly #failures = new Map<string, SourceError>()
  /** The destination's nodes as last seen. They serve as further bootstrap servers. */
  #servers: readonly string[] = []
  #source: string | SourceError = ''
  #wake = new AbortController()
  readonly #running: Promise<void>

  constructor(settings: OutboundSettings, owner: TunnelOwner, environment: LocalEnvironment) {
    this.#owner = owner
    this.#options = nodeOptions(settings, environment, this.#closing.signal)
    this.started = this.#round()
    this.#running = this.started.then(() => this.#run(new Backoff({ ...ROUND_MS, random: environment.random })))
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#wake.abort()
    await this.#options.local.close()
    await this.#running
  }

  async #run(backoff: Backoff): Promise<void> {
    const { clock, signal } = this.#options
    while (!signal.aborted) {
      await sleep(clock, backoff.nextMs(), this.#wake.signal)
      if (!this.#wake.signal.aborted) await this.#round()
      else {
        this.#wake = new AbortController()
        backoff.reset()
      }
    }
  }

  async #round(): Promise<void> {
    const { local, settings } = this.#options
    this.#source = await local.refresh().catch(sourceErrorOf)
    try {
      const statuses = [...this.#nodes].map(([server, { status }]) => ({ server, status }))
      if (statuses.length === 0) {
        const found = await bootstrap([...settings.remote.bootstrapServers, ...this.#servers], this.#options)
        await this.#verify(found.status)
        statuses.push(found)
      }
      this.#servers = [...new Set(statuses.flatMap(serversOf))]
    } catch (error) {
      return this.#owner.report(sourceErrorOf(error))
    }
    for (const server of this.#failures.keys()) if (!this.#servers.includes(server)) this.#failures.delete(server)
    await Promise.all(this.#servers.map(server => this.#maintain(server)))
  }

  async #maintain(server: string): Promise<void> {
    let node = this.#nodes.get(server)
    try {
      node ??= await DestinationNode.connect(server, this.#options)
      await this.#verify(node.status)
      if (!this.#nodes.has(server)) void node.closed.then(() => this.#lost(server))
      this.#nodes.set(server, node)
      this.#failures.delete(server)
    } catch (error) {
      node?.close()
      this.#failures.set(server, sourceErrorOf(error))
    }
    this.#report()
  }

  async #verify(status: DestinationStatus): Promise<void> {
    if (typeof this.#source === 'string') checkSource(this.#source, status)
    await this.#owner.acceptClusterId(status.clusterId)
  }

  #lost(server: string): void {
    this.#nodes.delete(server)
    this.#failures.set(server, new SourceError('tcp', `the tunnel to ${server} was closed`))
    this.#report()
    this.#wake.abort()
  }

  #report(): void {
    const source = this.#source
    const missing = this.#servers.find(server => !this.#nodes.has(server))
    const failure =
      missing === undefined
        ? undefined
        : (this.#failures.get(missing) ?? new SourceError('tcp', `the tunnel to ${missing} is being opened`))
    const ofSource = typeof source === 'string' ? { clusterId: source } : { failure: source.message }
    for (const node of this.#nodes.values())
      node.offer({ type: 'status', ...ofSource, ...(failure && { partialFailure: failure.message }) })
    if (typeof source === 'string') this.#owner.report(failure, this.#nodes.size > 0)
    else this.#owner.report(source)
  }
}

/** Tries the source cluster and every destination node, and returns the destination's cluster id. */
export async function checkOutbound(settings: OutboundSettings, environment: LocalEnvironment): Promise<string> {
  const done = new AbortController()
  const options = nodeOptions(settings, environment, done.signal)
  try {
    const sourceClusterId = await options.local.refresh()
    const { status } = await onceLinkIsKnown(() => bootstrap(settings.remote.bootstrapServers, options), options)
    checkSource(sourceClusterId, status)
    await Promise.all(
      status.nodes.map(server => onceLinkIsKnown(() => DestinationNode.connect(server, options), options)),
    )
    return status.clusterId
  } finally {
    done.abort()
    await options.local.close()
  }
}

/** Repeats `connect`, up to the connection timeout, while a node may not have read the destination's link yet. */
async function onceLinkIsKnown<T>(connect: () => Promise<T>, { settings, clock, signal }: NodeOptions): Promise<T> {
  const untilMs = clock.monotonicMs() + settings.remote.connectTimeoutMs
  // The error of several bootstrap servers has the most telling one as its cause.
  const when = (error: unknown): boolean => [error, (error as Error).cause].some(one => one instanceof LinkNotKnownYet)
  return await retryUntil({ clock, untilMs, delay: ROUND_MS.initialMs, when, signal }, connect)
}

function nodeOptions(settings: OutboundSettings, environment: LocalEnvironment, signal: AbortSignal): NodeOptions {
  const { secrets, access, clock } = environment
  setMaxListeners(0, signal)
  const logger = environment.logger.child({ link: settings.linkName })
  const security = new SourceSecurity(settings.remote.security, { secrets, access, clock, logger })
  return { settings, signal, security, clock, logger, local: new LocalCluster(settings, environment) }
}

interface Greeting {
  readonly server: string
  readonly status: DestinationStatus
}

/** A standalone node is reached at its bootstrap address, which may be that of a proxy. */
const serversOf = ({ server, status }: Greeting): string[] => (status.nodes.length > 0 ? status.nodes : [server])

async function bootstrap(servers: readonly string[], options: NodeOptions): Promise<Greeting> {
  const attempts = [...new Set(servers)].map(async server => {
    const node = await DestinationNode.connect(server, options)
    node.close()
    return { server, status: node.status }
  })
  return await Promise.any(attempts).catch((error: AggregateError) => {
    throw mostInformative(error.errors.map(sourceErrorOf))
  })
}

function checkSource(found: string, { sourceClusterId: expected = found }: DestinationStatus): void {
  if (found === expected) return
  const mismatch = `the destination's link mirrors cluster ${expected}, but this link serves cluster ${found}`
  throw new SourceError('cluster-id', `${mismatch}; check local.bootstrap.servers`)
}
