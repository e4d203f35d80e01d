/** The connections to one cluster: opens them, and finds a broker that responds. */

import { abortable } from '../../../core/async/abort.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { SecretBox } from '../../../core/secret-box.ts'
import type { SourceBroker } from '../../../core/vocabulary/cluster-metadata.ts'
import { isTransientSourceError, SourceError } from '../../../core/vocabulary/source-error.ts'
import { BrokerConnection, type ConnectOptions } from '../../network/broker-connection.ts'
import { ConnectionError, isRetriable } from '../../network/connection-error.ts'
import type { Dial } from '../../network/dial.ts'
import type { FrameBuffers } from '../../network/frame-buffers.ts'
import { expiryMsOf } from '../../network/tls/certificate-expiry.ts'
import { fetchMetadata, type MetadataOptions, type MetadataResult } from '../metadata-request.ts'
import type { ClientSettings, SecurityTexts } from '../properties/client-settings.ts'
import type { LinkAccess } from '../security/link-access.ts'
import { type ConnectionSecurity, SourceSecurity } from '../security/source-security.ts'
import { mostInformative, sourceErrorOf } from '../source-error-of.ts'
import { type NameServices, placesOf } from './bootstrap-names.ts'
import type { HostPort } from './bootstrap-servers.ts'
import { BrokerGates } from './broker-gates.ts'
import { ConnectTimeouts } from './connect-timeouts.ts'
import type { ObservedRequest } from './observed-request.ts'
import { Reachability } from './reachability.ts'
import { type ConnectionPurpose, ReconnectBackoff } from './reconnect-backoff.ts'
import { SharedConnections } from './shared-connections.ts'

export interface BrokerPoolOptions extends NameServices {
  readonly settings: ClientSettings
  /** Replaces `settings.security` for each new connection. */
  readonly renewedSecurity?: () => SecurityTexts
  /** What errors call the cluster. Default: source. */
  readonly remote?: 'source' | 'destination'
  /** For requests that operators wait for: a silent broker gets only a brief wait, and errors name the broker. */
  readonly failsFast?: boolean
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly secrets?: Pick<SecretBox, 'open'> | undefined
  readonly access?: LinkAccess | undefined
  /** Selects another transport than TCP for a link. */
  readonly dialFor?: (settings: ClientSettings) => Dial | undefined
  /** Shared by the links of a node. Default: the pool's own. */
  readonly gates?: BrokerGates
  readonly frames?: FrameBuffers
  /** The keys of the only APIs that the connections may call. Default: all. */
  readonly apis?: ConnectOptions['apis']
  readonly observe?: ((request: ObservedRequest) => void) | undefined
  /** A connection could not be made, or was lost. */
  readonly onTransientError?: (() => void) | undefined
}

/** How many known brokers to try before the bootstrap servers. Each unresponsive one costs a connect timeout. */
const KNOWN_BROKERS_TRIED = 2
/** Silent bootstrap servers must not use up the time of a request that a known broker could serve. */
const BOOTSTRAP_MS = 25_000

/**
 * A broker handles one request of a connection at a time. Requests that it forwards to the controller therefore have
 * their own shared connections, or they would hold up all others while the controller is down. So have requests
 * that wait for the replication of `__consumer_offsets`, and those that the mutation quota can throttle.
 */
export type Lane = 'broker' | 'controller' | 'replication' | 'mutation'

/** Rejects with SourceError, or the reason of the caller's signal. Host names are resolved for every connection. */
export class BrokerPool {
  readonly remote: 'source' | 'destination'
  /** What errors call the user of the pool. */
  readonly owner: 'link' | 'node'
  bootstrapError: string | undefined
  readonly #options: BrokerPoolOptions
  readonly #closing = new AbortController()
  readonly #shared = {
    broker: new SharedConnections(),
    controller: new SharedConnections(),
    replication: new SharedConnections(),
    mutation: new SharedConnections(),
  }
  /** All open connections, shared or dedicated. */
  readonly #open = new Set<BrokerConnection>()
  /** Addresses that have responded before. A later failure there is an outage, not a wrong advertised listener. */
  readonly #reached = new Set<string>()
  readonly #reachability: Reachability
  readonly #security: SourceSecurity
  readonly #timeouts: ConnectTimeouts
  readonly #gates: BrokerGates
  readonly #backoff: ReconnectBackoff
  #brokers = new Map<number, SourceBroker>()

  constructor(options: BrokerPoolOptions) {
    this.remote = options.remote ?? 'source'
    this.owner = this.remote === 'source' ? 'link' : 'node'
    this.#options = options
    const { settings, secrets, clock, random } = options
    const { connectTimeoutMs: initialMs, connectTimeoutMaxMs: maxMs } = settings
    this.#timeouts = new ConnectTimeouts({ initialMs, maxMs, random })
    this.#gates = options.gates ?? new BrokerGates(clock)
    this.#reachability = new Reachability(options, this.signal)
    this.#backoff = new ReconnectBackoff(options)
    this.#security = new SourceSecurity(options.renewedSecurity ?? settings.security, {
      secrets,
      clock,
      access: options.access,
      logger: options.logger,
    })
  }

  /** Aborted by close(). */
  get signal(): AbortSignal {
    return this.#closing.signal
  }

  get brokers(): readonly SourceBroker[] {
    return [...this.#brokers.values()]
  }

  /** The link's own user names at the source, as far as its credentials reveal them. */
  userNames(): Promise<string[]> {
    return this.#security.userNames()
  }

  /** Adds the user and the cluster to a denial. After a switch, "source" and "destination" do not identify them. */
  async withUser(error: SourceError): Promise<SourceError> {
    if (error.failure !== 'authorization') return error
    const [user] = await this.userNames().catch(() => [])
    const who = ` (${user === undefined ? '' : `user "${user}" `}at ${this.#options.settings.bootstrapServers[0]})`
    return error.message.includes(who) ? error : new SourceError(error.failure, error.message + who, { cause: error })
  }

  /** When the pool's certificate or trust store expires. Undefined if it has neither. */
  async certificateExpiryMs(): Promise<number | undefined> {
    return expiryMsOf((await this.#security.forConnection()).tls?.options)
  }

  broker(id: number): SourceBroker | undefined {
    return this.#brokers.get(id)
  }

  /** Updates the brokers from a Metadata response, and closes shared connections to addresses that are gone. */
  learnBrokers(brokers: readonly SourceBroker[]): void {
    if (brokers.length === 0) return
    this.#brokers = new Map(brokers.map(broker => [broker.id, broker]))
    const valid = new Set(brokers.map(addressOf))
    this.#reachability.retain(valid)
    for (const shared of Object.values(this.#shared)) shared.retain(valid)
  }

  /** A new connection to a bootstrap server, tried in random order; the caller closes it. */
  async connectToBootstrap(signal?: AbortSignal): Promise<BrokerConnection> {
    const servers = this.#shuffled(this.#options.settings.bootstrapServers)
    if (servers.length === 0) throw new SourceError('dns', 'bootstrap.servers is empty')
    return await firstToConnect(servers, server => this.connectToServer(server, signal), signal)
  }

  /**
   * A new connection to a bootstrap server, or else to a broker that is still in use. Like every Kafka client, the pool
   * outlives its bootstrap servers. `bootstrapError` then says why they cannot be reached. The caller closes it.
   */
  async connectToCluster(signal?: AbortSignal): Promise<BrokerConnection> {
    const inUse = (): SourceBroker[] =>
      this.brokers.filter(
        ({ host, port }) =>
          !this.isBootstrap(`${host}:${port}`) &&
          this.#open.values().some(open => open.host === host && open.port === port),
      )
    const { clock } = this.#options
    try {
      const connection = await (inUse().length > 0
        ? withDeadline(clock, BOOTSTRAP_MS, stop => this.connectToBootstrap(stop), signal)
        : this.connectToBootstrap(signal))
      this.bootstrapError = undefined
      return connection
    } catch (error) {
      signal?.throwIfAborted()
      const brokers = inUse().slice(0, KNOWN_BROKERS_TRIED)
      if (brokers.length === 0 || (error instanceof SourceError && !['dns', 'tcp', 'timeout'].includes(error.failure)))
        throw error
      const connection = await firstToConnect(brokers, ({ id }) => this.connectTo(id, signal), signal)
      this.bootstrapError = messageOf(error)
      return connection
    }
  }

  /** A new connection to this entry of `bootstrap.servers`; the caller closes it. */
  async connectToServer(server: string, signal?: AbortSignal): Promise<BrokerConnection> {
    const places = await placesOf(server, this.#options.settings.bootstrapLookup, this.#options)
    return await firstToConnect(places, place => this.#connect(place, 'request', signal), signal)
  }

  /** A new connection to a broker; the caller closes it. */
  async connectTo(
    brokerId: number,
    signal?: AbortSignal,
    purpose: ConnectionPurpose = 'request',
  ): Promise<BrokerConnection> {
    const broker = this.#knownBroker(brokerId)
    const open = (stop: AbortSignal | undefined) =>
      this.#connect(broker, purpose, stop).catch(error => Promise.reject(this.#connectError(broker, error)))
    return await this.#reachability.connect(addressOf(broker), open, signal)
  }

  /**
   * A new connection that the link can do without; the caller closes it. It yields to essential ones, is tried once
   * and briefly, and its failure says nothing about the link's health.
   */
  async connectOptional(brokerId: number): Promise<BrokerConnection> {
    const broker = this.#knownBroker(brokerId)
    if (this.#backoff.remainingMs(`${broker.host}:${broker.port}`) > 0)
      throw new SourceError('retriable', `the last attempt to connect to broker ${brokerId} failed`)
    return await this.#dial(broker, { stop: this.signal, isOptional: true })
  }

  /** True while essential connections of any link wait for their turn to connect to this broker. */
  hasQueue(brokerId: number): boolean {
    const broker = this.#brokers.get(brokerId)
    return broker !== undefined && this.#gates.of(this.#gateKey(broker)).hasQueue
  }

  /**
   * Calls `makeRoom` when a broker accepts no essential connection of any link. `makeRoom` returns false if it has no
   * connection to close.
   */
  onRoomNeeded(makeRoom: (brokerId: number) => boolean): void {
    const listener = (key: string): boolean =>
      this.brokers.some(broker => this.#gateKey(broker) === key && makeRoom(broker.id))
    this.#gates.onRoomNeeded(listener, this.signal)
  }

  /** Brokers that the source advertises and to which the last attempt to connect failed. */
  get unreached(): readonly SourceBroker[] {
    return this.brokers.filter(broker => this.#reachability.isUnreached(addressOf(broker)))
  }

  isBootstrap(address: string): boolean {
    return this.#options.settings.bootstrapServers.includes(address)
  }

  /** True if a connection to this address has ever succeeded. */
  wasReached({ host, port }: HostPort): boolean {
    return this.#reached.has(`${host}:${port}`)
  }

  /** The shared connection for requests to a broker. Opens it if needed. */
  async sharedTo(brokerId: number, signal?: AbortSignal, lane: Lane = 'broker'): Promise<BrokerConnection> {
    const address = addressOf(this.#knownBroker(brokerId))
    const connection = await this.#shared[lane].to(address, () => this.connectTo(brokerId, this.signal), signal)
    return connection ?? (await this.sharedTo(brokerId, signal, lane))
  }

  /**
   * Sends a request to any broker. Tries up to `KNOWN_BROKERS_TRIED` known brokers, those with an open connection
   * first, and then the bootstrap servers. Only a connection failure moves on to the next broker; an error response
   * does not.
   */
  async sendToAny<T>(
    query: (connection: BrokerConnection) => Promise<T>,
    signal?: AbortSignal,
    lane: Lane = 'broker',
  ): Promise<T> {
    for (const { id } of this.#byPreference(lane).slice(0, KNOWN_BROKERS_TRIED)) {
      try {
        return await query(await this.sharedTo(id, signal, lane))
      } catch (error) {
        signal?.throwIfAborted()
        if (!isConnectionFailure(error)) throw sourceErrorOf(error)
        this.#options.logger.debug(`a ${this.remote} broker did not respond`, {
          broker: id,
          error: sourceErrorOf(error).message,
        })
      }
    }
    return await this.#queryBootstrap(query, signal)
  }

  /** Requests metadata from any broker, and learns the brokers from the response. */
  async metadata(names: readonly string[] | 'all', options: MetadataOptions = {}): Promise<MetadataResult> {
    const metadata = await this.sendToAny(connection => fetchMetadata(connection, names, options), options.signal)
    this.learnBrokers(metadata.brokers)
    return metadata
  }

  /**
   * As `sendToAny`, for a request that some brokers decline by resolving to undefined. After a decline, all other
   * brokers are tried, those with an open connection first. Resolves to undefined if none serves the request.
   */
  async sendToFirstThatServes<T>(
    request: (connection: BrokerConnection) => Promise<T | undefined>,
    signal?: AbortSignal,
    lane: Lane = 'broker',
  ): Promise<T | undefined> {
    const first = await this.sendToAny(request, signal, lane)
    if (first !== undefined) return first
    await this.metadata([], { signal })
    for (const { id } of this.#byPreference(lane)) {
      try {
        const response = await request(await this.sharedTo(id, signal, lane))
        if (response !== undefined) return response
      } catch (error) {
        signal?.throwIfAborted()
        if (!isConnectionFailure(error)) throw sourceErrorOf(error)
      }
    }
    return undefined
  }

  async close(): Promise<void> {
    this.#closing.abort(new SourceError('retriable', `the connection to the ${this.remote} is closed`))
    for (const connection of this.#open) connection.close()
    await Promise.all(Object.values(this.#shared).map(shared => shared.settled()))
  }

  /** A broker that could not be reached comes last, even while another caller is connecting to it again. */
  #byPreference(lane: Lane): SourceBroker[] {
    const rank = (address: string): number => {
      const shared = this.#shared[lane].state(address)
      if (shared === 'established') return 0
      if (this.#reachability.isUnreached(address)) return 3
      return shared ? 1 : 2
    }
    return this.#shuffled(this.brokers).sort((a, b) => rank(addressOf(a)) - rank(addressOf(b)))
  }

  async #queryBootstrap<T>(query: (connection: BrokerConnection) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const connection = await this.connectToBootstrap(signal)
    try {
      return await query(connection)
    } catch (error) {
      signal?.throwIfAborted()
      throw sourceErrorOf(error)
    } finally {
      connection.close()
    }
  }

  #knownBroker(brokerId: number): SourceBroker {
    const broker = this.#brokers.get(brokerId)
    if (!broker) throw new SourceError('retriable', `broker ${brokerId} is not in the metadata of the ${this.remote}`)
    return broker
  }

  /** Behind tunnels, equal addresses can belong to different sites. */
  #gateKey({ host, port }: HostPort): string {
    const { settings, dialFor } = this.#options
    return `${dialFor?.(settings) ? settings.linkName : ''}/${host}:${port}`
  }

  /** Opens a connection and makes sure that it leads to the right cluster. */
  async #connect(
    place: HostPort,
    purpose: ConnectionPurpose,
    signal: AbortSignal | undefined,
  ): Promise<BrokerConnection> {
    const address = `${place.host}:${place.port}`
    const stop = signal ? AbortSignal.any([signal, this.signal]) : this.signal
    stop.throwIfAborted()
    try {
      const open = () => this.#dial(place, { stop, isOptional: false })
      const connection = await this.#backoff.connect(address, purpose, open, stop)
      this.#timeouts.opened(address)
      this.#reached.add(address)
      return connection
    } catch (error) {
      if (!stop.aborted) {
        this.#timeouts.failed(address)
        this.#options.onTransientError?.()
      }
      throw error
    }
  }

  /** Waits for the broker's gate, and reports to it how the attempt went. */
  async #dial(
    place: HostPort,
    { stop, isOptional }: { stop: AbortSignal; isOptional: boolean },
  ): Promise<BrokerConnection> {
    const security = await abortable(this.#security.forConnection(), stop)
    const gate = this.#gates.of(this.#gateKey(place))
    const intervalMs = 1000 / (this.#options.settings.connectionRateMax ?? Number.POSITIVE_INFINITY)
    await (isOptional ? gate.optionalTurn(intervalMs, stop) : gate.turn(intervalMs, stop))
    const stalled = new AbortController()
    const attempt = gate.watch(() => {
      if (isOptional)
        stalled.abort(new ConnectionError('timeout', `${place.host}:${place.port} is slow to accept a connection`))
      else gate.makeRoom()
    })
    try {
      const signal = isOptional ? AbortSignal.any([stop, stalled.signal]) : stop
      return await this.#establish(place, { ...security, signal, onAccepted: attempt.accepted })
    } catch (error) {
      if (isRetriable(error)) gate.slowDown()
      else if (!isOptional && !stop.aborted && mayBeAtLimit(error) && gate.makeRoom())
        throw new ConnectionError('retriable', error.message, { cause: error })
      throw error
    } finally {
      attempt.ended()
    }
  }

  async #establish(
    { host, port }: HostPort,
    attempt: ConnectionSecurity & { signal: AbortSignal; onAccepted: () => void },
  ): Promise<BrokerConnection> {
    const { settings, clock, dnsLookup, frames, onTransientError } = this.#options
    const { clientId, linkName = clientId, requestTimeoutMs, idleMsMax } = settings
    const times = { connectTimeoutMs: this.#timeouts.timeoutMs(`${host}:${port}`), requestTimeoutMs, idleMsMax }
    const { observe, apis } = this.#options
    const onResponse = observe && ((api: string, ms: number) => observe({ linkName, api, ms }))
    const sockets = { clock, dnsLookup, frames, onResponse, apis, dial: this.#options.dialFor?.(settings) }
    const connection = await BrokerConnection.connect({ host, port, clientId, ...times, ...sockets, ...attempt })
    this.#open.add(connection)
    void connection.closed.then(reason => {
      this.#open.delete(connection)
      if (reason instanceof ConnectionError && reason.kind === 'timeout') this.#closeIdleTo(connection)
      if (reason) onTransientError?.()
    })
    try {
      await this.#checkClusterId(connection, attempt.signal)
      return connection
    } catch (error) {
      connection.close()
      throw error
    }
  }

  /** A firewall or NAT that silently dropped one connection has probably dropped these. Each would cost a timeout. */
  #closeIdleTo({ host, port }: HostPort): void {
    const idleMsMin = this.#options.settings.requestTimeoutMs / 2
    for (const other of this.#open)
      if (other.host === host && other.port === port && other.idleMs >= idleMsMin) other.close()
  }

  /**
   * After a DNS change, an address may lead to another cluster. Each new connection checks the pinned cluster id, so
   * that no records of another cluster are read.
   */
  async #checkClusterId(connection: BrokerConnection, signal: AbortSignal): Promise<void> {
    const pinned = this.#options.settings.clusterId
    if (pinned === undefined) return
    const { clusterId } = await fetchMetadata(connection, [], { signal })
    if (clusterId === pinned) return
    const where = `${connection.host}:${connection.port}`
    throw new SourceError(
      'cluster-id',
      `${where} belongs to cluster ${clusterId}, but the ${this.owner} is bound to cluster ${pinned}`,
    )
  }

  #connectError(broker: SourceBroker, cause: unknown): SourceError {
    const error = sourceErrorOf(cause)
    const address = `${broker.host}:${broker.port}`
    const suspicious = error.failure === 'dns' || error.failure === 'timeout'
    if (!suspicious || this.#reached.has(address) || this.isBootstrap(address)) {
      // The status of a mirror shows errors of both clusters, and an address does not say which one is meant.
      if (!this.#options.failsFast || !(suspicious || error.failure === 'tcp')) return error
      const message = `${this.remote} broker ${broker.id} cannot be reached: ${error.message}`
      return new SourceError(error.failure, message, { cause: error })
    }
    const what = `the ${this.remote} advertises broker ${broker.id} at ${address}, which cannot be reached from here`
    return new SourceError('advertised-listener', `${what}: ${error.message}`, { cause: error })
  }

  #shuffled<T>(items: readonly T[]): T[] {
    return items
      .map(item => ({ item, order: this.#options.random() }))
      .sort((a, b) => a.order - b.order)
      .map(({ item }) => item)
  }
}

const addressOf = (broker: SourceBroker): string => `${broker.id}@${broker.host}:${broker.port}`

async function firstToConnect<T, C>(all: readonly T[], open: (one: T) => Promise<C>, signal?: AbortSignal): Promise<C> {
  const failures: SourceError[] = []
  for (const one of all) {
    try {
      return await open(one)
    } catch (error) {
      signal?.throwIfAborted()
      failures.push(sourceErrorOf(error))
    }
  }
  throw mostInformative(failures)
}

/** At `max.connections.per.ip`, Kafka closes a new connection at once, which also breaks a TLS handshake or tunnel. */
const mayBeAtLimit = (error: unknown): error is Error =>
  error instanceof Error && ['tcp', 'tls'].includes(sourceErrorOf(error).failure)

/** True if the connection failed, as opposed to the broker returning an error. */
function isConnectionFailure(error: unknown): boolean {
  if (error instanceof ConnectionError) return error.kind !== 'unsupported-version' && error.kind !== 'protocol'
  return isTransientSourceError(error)
}
