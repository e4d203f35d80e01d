/**
 * This node's membership in a cluster: registers, keeps the heartbeats honest, registers again when the cluster forgot
 * us. A joined node owns one, over its observer.
 */
import type { Backoff } from '../../../core/async/backoff.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf, OperationalError } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { UnregisterBrokerApi } from '../../../kafka/protocol/messages/64-unregister-broker.ts'
import type { ImageSubscriber } from '../../metadata/controller-port.ts'
import type { EndpointImage, MetadataImage } from '../../metadata/metadata-image.ts'
import { nodesWantCordon } from '../../metadata/placement/usable-brokers.ts'
import type { BrokerIncarnation } from './broker-incarnation.ts'
import { type JoiningBroker, joiningProblems, registerOnce, registrationRequest } from './broker-registration.ts'
import type { ControllerRequests } from './controller-requests.ts'
import type { HeartbeatReport } from './heartbeat-loop.ts'
import type { HeartbeatMemory } from './heartbeat-memory.ts'
import { joinedError } from './joined-errors.ts'
import type { MetadataObserver } from './metadata-observer.ts'
import { displacedBrokerProblem, nodeIdProblem, refuseNodeId, registeredIdProblem } from './node-id.ts'

/** The heartbeat thread, as the membership sees it. */
export interface Heartbeats {
  readonly memory: HeartbeatMemory
  beatSoon(): void
  close(): Promise<void>
}

export interface ClusterMembershipOptions {
  readonly observer: MetadataObserver
  readonly controllerRequests: ControllerRequests
  readonly incarnation: BrokerIncarnation
  readonly node: Omit<JoiningBroker, 'incarnationId' | 'previousEpoch' | 'listeners'>
  /** Makes the thread; its reports go to the given function. */
  readonly heartbeats: (report: (report: HeartbeatReport) => void) => Heartbeats
  /** Between attempts to register. */
  readonly backoff: Backoff
  /** How long a registration may be refused because our own last session has not ended. */
  readonly registerMs: number
  readonly clock: Clock
  readonly logger: Logger
}

type HeartbeatResponded = Extract<HeartbeatReport, { kind: 'responded' }>

const FENCE_POLL_MS = 50

export class ClusterMembership {
  readonly #options: ClusterMembershipOptions
  readonly #heartbeats: Heartbeats
  readonly #closing = new AbortController()
  readonly #registrations = new SerialQueue()
  #brokerEpoch = -1
  #hasRegistered = false
  #serving = false
  #diskHasFailed = false
  #resigning = false
  #listeners: readonly EndpointImage[] = []
  /** Of the last answer of the controller (monotonic). */
  #lastResponseMs: number | undefined
  /** Whoever waits for a heartbeat of a kind. */
  #waiting: { holds(response: HeartbeatResponded): boolean; resolve(): void; reject(reason: unknown): void }[] = []
  #last: HeartbeatReport | undefined
  /** How often the main thread stood still so long that a heartbeat asked to be fenced, since the start. */
  stallsTotal = 0

  constructor(options: ClusterMembershipOptions) {
    this.#options = options
    this.#heartbeats = options.heartbeats(report => this.#heard(report))
    this.#heartbeats.memory.cordoned = true
  }

  /** −1 = not registered. Part of every request that only a broker may send. */
  get brokerEpoch(): number {
    return this.#brokerEpoch
  }

  /** Has the node asked to lead? Not while it starts. */
  get isServing(): boolean {
    return this.#serving
  }

  /** What the last heartbeat brought. */
  get lastHeartbeat(): HeartbeatReport | undefined {
    return this.#last
  }

  /** Subscribe it after everybody else: what it is shown, all of this node has followed. */
  get subscriber(): ImageSubscriber {
    return {
      name: 'membership',
      onImage: image => {
        this.#heartbeats.memory.metadataOffset = BigInt(image.offset)
        this.#heartbeats.memory.cordoned = nodesWantCordon(image)
      },
    }
  }

  /** For how long the controller has not answered a heartbeat; undefined = it never did. */
  get heartbeatAgeMs(): number | undefined {
    return this.#lastResponseMs === undefined ? undefined : this.#options.clock.monotonicMs() - this.#lastResponseMs
  }

  /**
   * Resolves when no earlier process with this id leads a partition or is in an ISR. Call it before any log is opened:
   * the volume may hold less than that process had, and no local check can rule that out. The session of a reused
   * incarnation is fenced at once; any other must expire. Rejects with REGISTRATION_REFUSED if it stays alive,
   * and with NODE_ID_TAKEN if the id is not a node's.
   */
  async fencePredecessor(): Promise<void> {
    const { observer, node, incarnation, clock, registerMs, logger } = this.#options
    refuseNodeId(nodeIdProblem(observer.image, node))
    const known = observer.image.brokers.get(node.nodeId)
    // A restored volume can name an incarnation that has shut down since. The controller would never elect it again.
    if (known?.incarnationId === incarnation.id && known.inControlledShutdown) await incarnation.renew()
    if (known === undefined || known.fenced) return
    logger.info('waiting until the previous process with this node.id is fenced', { brokerEpoch: known.epoch })
    if (known.incarnationId === incarnation.id) {
      this.#heartbeats.memory.brokerEpoch = BigInt(known.epoch)
      this.#heartbeats.beatSoon()
    }
    const deadline = clock.monotonicMs() + registerMs
    while (observer.image.brokers.get(node.nodeId)?.fenced === false) {
      if (this.#closing.signal.aborted || clock.monotonicMs() > deadline) throw duplicateRegistration()
      await sleep(clock, FENCE_POLL_MS, this.#closing.signal)
      refuseNodeId(registeredIdProblem(observer.image, node.nodeId))
    }
    this.#heartbeats.memory.brokerEpoch = -1n
  }

  /**
   * Registers, fenced, with these advertised listeners, and resolves when the image shows it. Rejects with
   * REGISTRATION_REFUSED, NODE_ID_TAKEN, or as `ControllerRequests.ask`.
   */
  join(listeners: readonly EndpointImage[]): Promise<void> {
    this.#listeners = listeners
    return this.#registrations.run(() => this.#register())
  }

  /** Resolves when the controller has unfenced this node: from now on it may lead. */
  async serve(): Promise<void> {
    this.#serving = true
    this.#updateFence()
    await this.#until(({ fenced }) => !fenced)
  }

  /**
   * This node must not lead any more, for example since it cannot follow the metadata: the next heartbeat, which is
   * sent now, says so.
   */
  fence(): void {
    this.#serving = false
    this.#updateFence()
  }

  /** The node stays fenced while its disk has failed, so that other replicas lead and coordinate. */
  diskChanged(hasFailed: boolean): void {
    this.#diskHasFailed = hasFailed
    this.#updateFence()
  }

  /** Gives up all leaderships and ISR memberships by being fenced for one heartbeat. */
  resign(): void {
    this.#resigning = true
    this.#updateFence()
  }

  /** The controller moves all leaderships away. Resolves when it has; afterwards this incarnation can only stop. */
  async handOver(): Promise<void> {
    this.#heartbeats.memory.wantShutDown = true
    await this.#until(({ shouldShutDown }) => shouldShutDown)
  }

  /** Sends the next heartbeat now. */
  beatSoon(): void {
    this.#heartbeats.beatSoon()
  }

  /** Heartbeats end; the session with them, after its time. */
  async close(): Promise<void> {
    this.#closing.abort()
    for (const { reject } of this.#waiting.splice(0)) reject(joinedError('CONTROLLER_CLOSED', undefined))
    this.#options.controllerRequests.close()
    await this.#registrations.idle()
    await this.#heartbeats.close()
  }

  async #register(): Promise<void> {
    const { observer, incarnation, clock, registerMs, backoff, logger } = this.#options
    const deadline = clock.monotonicMs() + registerMs
    for (;;) {
      await this.#reached()
      const epoch = await this.#attempt(observer.image)
      if (epoch !== undefined) {
        await this.#reached()
        await this.#yieldToDisplacedBroker()
        this.#hasRegistered = true
        await incarnation.registered(epoch)
        this.#brokerEpoch = epoch
        this.#heartbeats.memory.brokerEpoch = BigInt(epoch)
        // The registration has dropped the cordon, if there was one.
        this.#heartbeats.beatSoon()
        logger.info('registered as a broker of the cluster', { brokerEpoch: epoch, incarnationId: incarnation.id })
        return backoff.reset()
      }
      const delay = backoff.nextMs()
      if (this.#closing.signal.aborted || clock.monotonicMs() + delay > deadline) throw duplicateRegistration()
      await sleep(clock, delay, this.#closing.signal)
    }
  }

  /**
   * A registration is no compare-and-set, so it can replace that of a Kafka broker that the image did not show yet. The
   * node has sent no heartbeat, so it leads nothing. It unregisters, or its next start would take the id for a node's.
   */
  async #yieldToDisplacedBroker(): Promise<void> {
    const { observer, node, incarnation, controllerRequests, logger } = this.#options
    const registration = observer.image.brokers.get(node.nodeId)
    refuseNodeId(registeredIdProblem(observer.image, node.nodeId))
    if (registration?.incarnationId !== incarnation.id || !registration.replacesKafkaBroker) return
    const failure = await controllerRequests
      // A repeated request could unregister the broker, once it has registered again.
      .send(
        UnregisterBrokerApi,
        { brokerId: node.nodeId },
        { codes: ({ errorCode }) => [errorCode], repeatable: false },
      )
      .then(
        ({ response: { errorCode } }) => (errorCode === ErrorCode.NONE ? undefined : errorName(errorCode)),
        messageOf,
      )
    if (failure !== undefined) logger.error('could not unregister; do not start this node with this id', { failure })
    refuseNodeId(displacedBrokerProblem(node.nodeId))
  }

  /** As the observer's, but closing the membership ends the waiting, too. */
  async #reached(): Promise<void> {
    const { signal } = this.#closing
    const { promise, reject } = Promise.withResolvers<never>()
    const end = () => reject(joinedError('CONTROLLER_CLOSED', undefined))
    signal.addEventListener('abort', end, { once: true })
    try {
      if (signal.aborted) end()
      await Promise.race([this.#options.observer.reached(), promise])
    } finally {
      signal.removeEventListener('abort', end)
    }
  }

  #updateFence(): void {
    const wanted = !this.#serving || this.#diskHasFailed || this.#resigning
    if (wanted === this.#heartbeats.memory.wantFence) return
    this.#heartbeats.memory.wantFence = wanted
    this.#heartbeats.beatSoon()
  }

  async #attempt(image: MetadataImage): Promise<number | undefined> {
    const { node, incarnation, controllerRequests } = this.#options
    const { id: incarnationId, previousEpoch } = incarnation
    const broker = { ...node, listeners: this.#listeners, incarnationId, previousEpoch }
    refuseNodeId(this.#hasRegistered ? registeredIdProblem(image, node.nodeId) : nodeIdProblem(image, node))
    // Somebody alive under our id may be our own last life, whose session ends: the controller decides.
    const problems = joiningProblems(image, {
      ...broker,
      incarnationId: image.brokers.get(node.nodeId)?.incarnationId ?? broker.incarnationId,
    })
    if (problems.length > 0)
      throw joinedError('REGISTRATION_REFUSED', { error: 'INVALID_REGISTRATION', why: problems.join('; ') })
    return await registerOnce(controllerRequests, registrationRequest(image, broker))
  }

  #heard(report: HeartbeatReport): void {
    const { logger } = this.#options
    const before = this.#last
    if (report.kind !== 'responded' && report.kind !== before?.kind) logger.warn('a heartbeat failed', { ...report })
    this.#last = report
    if (report.kind === 'responded') this.#lastResponseMs = this.#options.clock.monotonicMs()
    if (report.kind === 'stale' && report.brokerEpoch === this.#brokerEpoch) return this.#again()
    if (report.kind !== 'responded' || report.brokerEpoch !== this.#brokerEpoch) return
    if (report.hung && !(before?.kind === 'responded' && before.hung)) {
      this.stallsTotal++
      logger.warn('this node requested fencing because its main thread was blocked')
    }
    if (report.fenced && this.#resigning) {
      this.#resigning = false
      this.#updateFence()
    }
    const done = this.#waiting.filter(({ holds }) => holds(report))
    this.#waiting = this.#waiting.filter(waiting => !done.includes(waiting))
    for (const { resolve } of done) resolve()
  }

  /** Somebody unregistered us, or the cluster came back from a copy of its metadata. */
  #again(): void {
    this.#brokerEpoch = -1
    this.#heartbeats.memory.brokerEpoch = -1n
    void this.join(this.#listeners).catch(error => {
      if (this.#closing.signal.aborted) return
      this.#options.logger.error('this node is no longer registered as a broker', { reason: messageOf(error) })
      const delay = error instanceof OperationalError && !error.retriable ? 60_000 : this.#options.backoff.nextMs()
      void sleep(this.#options.clock, delay, this.#closing.signal).then(() => {
        if (!this.#closing.signal.aborted) this.#again()
      })
    })
  }

  #until(holds: (response: HeartbeatResponded) => boolean): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    if (this.#closing.signal.aborted) reject(joinedError('CONTROLLER_CLOSED', undefined))
    else this.#waiting.push({ holds, resolve, reject })
    this.#heartbeats.beatSoon()
    return promise
  }
}

const duplicateRegistration = (): OperationalError =>
  joinedError('REGISTRATION_REFUSED', {
    error: 'DUPLICATE_BROKER_REGISTRATION',
    why: 'another running process is registered with this node.id',
  })
