/** The faults of a history. Each ends by itself, or when the history heals. */
import { uuidToBytes } from '../../../../src/core/uuid.ts'
import { parseRequestHeader } from '../../../../src/kafka/network/headers.ts'
import { apiOf } from '../../../../src/kafka/protocol/api-registry.ts'
import { DescribeProducersRequest } from '../../../../src/kafka/protocol/messages/61-describe-producers.ts'
import { ALTER_CLUSTER, aclOf, installPolicy, NODE_PERMISSIONS } from './destination-rules.ts'
import type { Mirror } from './mirror.ts'
import type { Feature } from './plan.ts'
import type { Fault, Request } from './simulated-broker.ts'
import type { SimulatedNode } from './simulated-node.ts'
import type { Site } from './site.ts'

/** The requests that append to a log without a transaction coordinator. */
const WRITES: ReadonlySet<string | undefined> = new Set(['Produce', 'WriteTxnMarkers'])
/** A stop waits ten seconds for these, so a longer delay is a documented limit. */
const CHANGES: ReadonlySet<string | undefined> = new Set([
  'CreateTopics',
  'CreateAcls',
  'DeleteAcls',
  'IncrementalAlterConfigs',
  'OffsetCommit',
])
const CHANGE_DELAY_MS_MAX = 8000

type Strike = (node: SimulatedNode, written: Mirror | undefined) => unknown

const apiName = ({ apiKey }: Request): string | undefined => apiOf(apiKey)?.name

export class Faults {
  readonly #site: Site
  /** Ends each fault that lasts. */
  readonly #lasting = new Map<string, () => unknown>()
  /** What happens to the node that sends the next write or change. */
  #trap: { readonly strike: Strike; readonly beforeLastByte: boolean } | undefined
  /** Lets each delayed write arrive now. Its worst moment is right before another write. */
  readonly #held: (() => void)[] = []
  #isHealed = false
  #restart: Promise<void> | undefined
  /** When the last delayed request arrives. */
  lastArrivalMs = 0
  /** Called when a write or a change is delayed. */
  onDelayed: () => void = () => {}
  /** The next offset commit is to arrive after a change of link coordinator. */
  outlivesCommit = false
  /** Fails a mirror over. While it is set, a failover can overtake a batch. */
  failOver: ((mirror: Mirror) => void) | undefined

  constructor(site: Site) {
    const { destination, source } = site
    this.#site = site
    destination.faultOf = request => this.#faultAtDestination(request)
    destination.onWithheld = request => {
      this.#checkLease(request)
      this.#spring(request, true)
    }
    destination.onArrival = request => {
      const isDeposed = site.nodes.some(({ clock, engine }) => clock !== request.sender && engine?.ready)
      if (apiName(request) === 'OffsetCommit' && isDeposed) site.count('commits of deposed coordinators')
      if (site.plan.has('producerExpiry') && WRITES.has(apiName(request)) && site.random() < 0.5)
        this.#expireProducers()
      if (apiName(request) === 'DescribeProducers') this.#noteReads(request)
      if (site.elapsedMs - request.beganMs <= site.plan.requestTimeoutMs) return
      for (const mirror of this.#writtenBy(request)) mirror.disturb('late writes')
    }
    source.broker.faultOf = () => (source.broker.outage ? { loses: 'request' } : undefined)
  }

  /** For each start of the destination's broker. */
  installPolicy(): void {
    installPolicy(this.#site.destination.node, () => this.#lasting.has('refused configs'))
  }

  /** The faults that the plan enables. */
  get actions(): (() => unknown)[] {
    const site = this.#site
    const downMs = (): number => site.pick([100, 3000, 15_000])
    const all: { readonly [Name in Feature]?: () => unknown } = {
      lostRequests: () => this.#during('lost requests'),
      delayedRequests: () => this.#during('delayed requests'),
      lateWrites: () => this.#during('late writes'),
      kills: () => this.#strike('kills', node => node.kill(downMs())),
      stops: () => this.#strike('stops', node => void node.stop(downMs())),
      freezes: () => this.#strike('freezes', node => this.#freeze(node)),
      isolation: () => this.#during(`isolation of node ${site.pick(site.nodes).id}`),
      unreachableNodes: () => this.#cutOffRest(site.pick(site.nodes)),
      leaderChanges: () => this.#changeLeader(),
      brokerRestarts: () => {
        this.#restart ??= this.#restartBroker()
      },
      refusedConfigs: () => this.#during('refused configs'),
      deniedPermissions: () => this.#deny(),
      foreignWrites: () => this.#soon((_, written = site.pick(site.mirrors)) => this.writeForeign(written)),
      sourceOutages: () => this.#cutOffSource(),
    }
    return [...site.plan.features].flatMap(feature => all[feature] ?? [])
  }

  async heal(): Promise<void> {
    this.#isHealed = true
    this.#trap = undefined
    this.failOver = undefined
    await this.#restart
    for (const name of this.#lasting.keys()) await this.#end(name)
  }

  /** Does nothing while the same fault lasts. `begin` returns what ends the fault. */
  #during(name: string, begin: () => () => unknown = () => () => {}): void {
    const site = this.#site
    if (this.#lasting.has(name)) return
    const forMs = site.pick([500, 4000, 12_000, 35_000, 50_000])
    site.note(`fault for ${forMs} ms: ${name}`)
    site.faultEndsMs.set(name, Number.POSITIVE_INFINITY)
    this.#lasting.set(name, begin())
    site.time.after(forMs, () => this.#isHealed || void this.#end(name))
  }

  async #end(name: string): Promise<void> {
    const end = this.#lasting.get(name)
    this.#lasting.delete(name)
    this.#site.faultEndsMs.set(name, this.#site.elapsedMs)
    await end?.()
  }

  #strike(name: string, fault: (node: SimulatedNode) => void): void {
    const site = this.#site
    this.#soon(node => {
      site.note(`fault: ${name} node ${node.id}${node.engine?.ready ? ', the link coordinator' : ''}`)
      site.count(name)
      fault(node)
    })
  }

  /** Now, or when a node next sends a write or a change. */
  #soon(strike: Strike): void {
    const site = this.#site
    if (site.random() < 0.4) strike(site.pick(site.nodes), undefined)
    else this.#trap = { strike, beforeLastByte: site.random() < 0.4 }
  }

  /** True if the request has sprung the trap. */
  #spring(request: Request, beforeLastByte: boolean): boolean {
    const trap = this.#trap
    if (trap?.beforeLastByte !== beforeLastByte) return false
    const node = this.#site.nodes.find(({ clock }) => clock === request.sender)
    if (!node || !(CHANGES.has(apiName(request)) || this.#namedBy(request).length > 0)) return false
    this.#trap = undefined
    this.#site.note(`node ${node.id} sends ${apiName(request)}${beforeLastByte ? ' without its last byte' : ''}`)
    this.#site.count('faults with a write in flight')
    trap.strike(node, this.#namedBy(request)[0])
    return true
  }

  /** The source then gets more batches than may land behind the write, each in its own fetch response. */
  async writeForeign(mirror: Mirror): Promise<void> {
    const site = this.#site
    const partition = site.pick(mirror.partitions)
    await mirror.writeForeign(partition)
    if (this.#isHealed || site.random() < 0.5) site.source.trickling.add(partition.source)
  }

  #freeze({ id, clock }: SimulatedNode): void {
    const stopsClock = this.#site.random() < 0.3
    this.#during(`${stopsClock ? 'suspension' : 'freeze'} of node ${id}`, () => {
      clock.freeze({ stopsClock })
      return () => clock.thaw()
    })
  }

  /** Sequences and epochs refuse most writes of a former owner, so the records alone would rarely show one. */
  #checkLease(request: Request): void {
    const { nodes, elapsedMs } = this.#site
    const node = nodes.find(({ clock }) => clock === request.sender)
    if (node?.links?.members.membership.hasLease() !== false || request.beganMs < elapsedMs) return
    const [mirror] = this.#namedBy(request)
    if (mirror) this.#site.fail(`node ${node.id} writes to ${mirror.name} without a lease`)
  }

  #noteReads({ frame }: Request): void {
    const { destination, mirrors } = this.#site
    const { bodyStart, apiVersion } = parseRequestHeader(frame, destination.node.broker.served)
    for (const { name, partitionIndexes } of DescribeProducersRequest.decode(frame.subarray(bodyStart), apiVersion)
      .topics) {
      const mirror = mirrors.find(each => each.name === name && each.topicId && each.stopRequestedMs !== undefined)
      if (!mirror) continue
      for (const partition of mirror.partitions.filter(({ source }) => partitionIndexes.includes(source.index)))
        partition.endAtLastRead = mirror.log(partition).logEndOffset
    }
  }

  #writtenBy(request: Request): Mirror[] {
    return request.frame.includes('__lockstep') ? [] : this.#namedBy(request)
  }

  /** The mirrors whose log or link state the request writes. */
  #namedBy(request: Request): Mirror[] {
    if (!WRITES.has(apiName(request))) return []
    // Produce names its topics by id, and WriteTxnMarkers by name.
    const nameOf = ({ name, topicId }: Mirror) =>
      apiName(request) === 'Produce' ? topicId && uuidToBytes(topicId) : name
    return this.#site.mirrors.filter(mirror => request.frame.includes(nameOf(mirror) ?? 'no topic yet'))
  }

  #faultAtDestination(request: Request): Fault | undefined {
    const site = this.#site
    const sender = site.nodes.find(({ clock }) => clock === request.sender)
    if (this.#lasting.has(`isolation of node ${sender?.id}`)) return { loses: 'request' }
    const isBatch = apiName(request) === 'Produce' && this.#writtenBy(request).length > 0
    if (isBatch && this.failOver && (this.#isHealed || site.random() < 0.1))
      return this.#overtake(request, this.failOver)
    if (sender && this.outlivesCommit && apiName(request) === 'OffsetCommit') return this.#outlive(sender)
    const isTrapped = this.#spring(request, false)
    const [isWrite, isChange] = [this.#namedBy(request).length > 0, CHANGES.has(apiName(request))]
    if (isWrite && site.random() < 0.5) this.#held.shift()?.()
    if (!isTrapped && site.random() >= (isChange ? 0.5 : isWrite ? 0.25 : 0.02)) return undefined
    const { requestTimeoutMs } = site.plan
    const closes = site.random() < 0.7
    const delayMs = site.below(site.pick([500, isChange ? CHANGE_DELAY_MS_MAX : requestTimeoutMs - 500]))
    const faults: Fault[] = []
    if (this.#lasting.has('lost requests')) faults.push({ loses: 'request', closes }, { loses: 'response', closes })
    if (this.#lasting.has('delayed requests') || isTrapped)
      faults.push({ requestDelayMs: delayMs, closes }, { requestDelayMs: delayMs }, { responseDelayMs: delayMs })
    if (isWrite && (this.#lasting.has('delayed requests') || isTrapped)) {
      const onHeld = (release: () => void): unknown => this.#held.push(release)
      faults.push(...Array<Fault>(3).fill({ requestDelayMs: requestTimeoutMs - 500, closes: true, onHeld }))
    }
    if (this.#lasting.has('late writes') && isWrite)
      faults.push({ requestDelayMs: requestTimeoutMs + site.below(20_000), closes })
    const fault = site.pick<Fault | undefined>(faults)
    if (!fault) return undefined
    site.note(`fault: ${apiName(request)} of node ${sender?.id}: ${JSON.stringify(fault)}`)
    site.count(fault.loses ? 'lost requests and responses' : 'delayed requests and responses')
    this.lastArrivalMs = Math.max(this.lastArrivalMs, site.elapsedMs + (fault.requestDelayMs ?? 0))
    if ((isWrite || isChange) && (fault.requestDelayMs ?? 0) > 1000) this.onDelayed()
    return fault
  }

  /** The network holds a batch during a failover. The source is briefly down, so the node cannot repeat the batch. */
  #overtake(request: Request, failOver: (mirror: Mirror) => void): Fault {
    const site = this.#site
    const { broker } = site.source
    this.failOver = undefined
    const requestDelayMs = site.plan.requestTimeoutMs + site.pick([-500, 15_000])
    site.note(`fault: a failover overtakes a Produce request that takes ${requestDelayMs} ms`)
    site.count('overtaken writes')
    this.lastArrivalMs = Math.max(this.lastArrivalMs, site.elapsedMs + requestDelayMs)
    if (!broker.outage) {
      broker.outage = 'refused'
      broker.closeConnections()
      site.time.after(1000, () => {
        if (!this.#lasting.has('source outage')) broker.outage = undefined
      })
    }
    for (const mirror of this.#writtenBy(request)) site.time.after(0, () => failOver(mirror))
    return { requestDelayMs, closes: true }
  }

  /** The link coordinator stops while the network holds its offset commit. */
  #outlive(sender: SimulatedNode): Fault {
    const site = this.#site
    this.outlivesCommit = false
    site.note(`fault: node ${sender.id} stops while its OffsetCommit is delayed`)
    this.lastArrivalMs = site.elapsedMs + CHANGE_DELAY_MS_MAX
    site.time.after(0, () => void sender.stop(3000))
    return { requestDelayMs: CHANGE_DELAY_MS_MAX, closes: true }
  }

  #cutOffRest(node: SimulatedNode): void {
    this.#during(`unreachable REST listener of node ${node.id}`, () => {
      node.isUnreachable = true
      return () => {
        node.isUnreachable = false
      }
    })
  }

  #cutOffSource(): void {
    const { broker } = this.#site.source
    this.#during('source outage', () => {
      broker.outage = this.#site.pick(['refused', 'silent'] as const)
      if (broker.outage === 'refused') broker.closeConnections()
      return () => {
        broker.outage = undefined
      }
    })
  }

  /** A new epoch of an internal topic of Kafka makes its coordinator load the state again. */
  async #changeLeader(): Promise<void> {
    const site = this.#site
    if (!site.destination.isUp) return
    const { controller } = site.destination.node
    const topic = site.pick([...controller.image.topics.values()])
    const partition = site.below(topic.partitions.length)
    site.note(`fault: new leader epoch of ${topic.name}-${partition}`)
    site.count('leader changes')
    site.faultEndsMs.set('leader change', site.elapsedMs)
    await controller.bumpLeaderEpoch(topic.id, partition)
  }

  async #restartBroker(): Promise<void> {
    const site = this.#site
    site.note('fault: the broker restarts')
    site.count('broker restarts')
    site.faultEndsMs.set('leader change', site.elapsedMs)
    await site.destination.stop()
    await site.pass(site.pick([100, 3000, 12_000]))
    await site.destination.start()
    this.#restart = undefined
  }

  /** Kafka's periodic check, which forgets the producer of old records, can run right before any write. */
  #expireProducers(): void {
    for (const log of this.#site.destination.node.logs.logs) {
      const before = [...log.producers()].length
      log.removeExpiredProducers()
      this.#site.count('expired producers', before - [...log.producers()].length)
    }
  }

  /** Takes a permission from the nodes, by deleting its grant or with a DENY. */
  #deny(): void {
    const site = this.#site
    const permission = site.random() < 0.3 ? ALTER_CLUSTER : site.pick(NODE_PERMISSIONS)
    const isDeny = site.random() < 0.5
    const acl = aclOf('lockstep', isDeny ? 'DENY' : 'ALLOW', permission)
    const set = async (isPresent: boolean): Promise<void> => {
      await this.#restart
      const { acls } = site.destination.node.controller
      await (isPresent ? acls.createAcls([acl]) : acls.deleteAcls([acl]))
    }
    this.#during(`no ${permission.join(' ')}`, () => {
      site.count('denied permissions')
      const denied = set(isDeny)
      return () => denied.then(() => set(!isDeny))
    })
  }
}
