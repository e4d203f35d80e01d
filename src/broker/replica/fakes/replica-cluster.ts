/**
 * A cluster of ReplicaSets in one process: a controller with Kafka's rules for one topic, brokers that can be
 * killed or slowed, and connections between them; for tests of leading and following.
 */

import { type Clock, sleep } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { silentLogger } from '../../../core/logger.ts'
import { randomUuid } from '../../../core/uuid.ts'
import type { Fetched } from '../../../kafka/client/partition-requests.ts'
import { ConnectionError } from '../../../kafka/network/connection-error.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { MemoryFileSystem, systemError } from '../../log/fakes/memory-file-system.ts'
import { LogStore } from '../../log/log-store.ts'
import type { ApiError, IsrChange } from '../../metadata/controller-port.ts'
import { LOCKSTEP_LISTENER, lockstepEndpoint } from '../../metadata/lockstep-nodes.ts'
import { type MetadataDelta, wholeImageDelta } from '../../metadata/metadata-delta.ts'
import { emptyImage, type MetadataImage, type PartitionImage } from '../../metadata/metadata-image.ts'
import type { LeaderConnection } from '../following/follow-request.ts'
import type { Replica } from '../replica.ts'
import { ReplicaSet } from '../replica-set.ts'
import { SEGMENT_SHARE } from '../tail/local-limit.ts'
import type { TailPeers } from '../tail/tailed-replica.ts'
import { assignmentOf } from './open-partition.ts'
import { servedBrokers } from './served-brokers.ts'
import { respondToFollower } from './served-follower.ts'

export const TOPIC = 'orders'
const TOPIC_ID = randomUuid()
/** Kafka waits longer for a lagging follower. */
const LAG_MS = '2000'
const THROTTLED: Fetched = { records: Buffer.alloc(0), highWatermark: -1, preferredReadReplica: -1 }

interface Member {
  readonly id: number
  fs: MemoryFileSystem
  epoch: number
  fenced: boolean
  running: { readonly replicas: ReplicaSet; readonly logs: LogStore } | undefined
  /** The delivery of the images that it has yet to get. */
  lateImages: Promise<void> | undefined
}

/** How late a broker gets each kind of message. */
export interface Delays {
  /** The responses of its leaders. */
  readonly fetchMs?: number
  /** A node's requests for dropped records. Their responses take as long. */
  readonly readMs?: number
  readonly metadataMs?: number
}

interface ReplicaClusterOptions {
  readonly clock: Clock
  readonly random: Random
  readonly brokers: readonly number[]
  /** The replicas of each partition. The default is one partition on all brokers. */
  readonly assignments?: readonly (readonly number[])[]
  /** Makes the brokers with ids above 1000 Lockstep nodes that keep this much. */
  readonly localBytesMax?: number
  readonly kindOf?: TailPeers['kindOf']
  /** The properties of every broker. */
  readonly file?: Readonly<Record<string, string>>
}

/** Leaves out the unchanged partitions, because applying one again could hide a fault of its replica. */
function deltaOf(before: MetadataImage | undefined, image: MetadataImage): MetadataDelta {
  const whole = wholeImageDelta(image)
  const [known, topic] = [before?.topics.get(TOPIC_ID), image.topics.get(TOPIC_ID)]
  if (!known || !topic) return whole
  const partitions = [...topic.partitions.keys()].filter(index => topic.partitions[index] !== known.partitions[index])
  return { ...whole, changedTopics: new Map([[TOPIC_ID, { before: known, after: topic, partitions }]]) }
}

export class ReplicaCluster {
  /** Brokers that replicate, but do not respond to a node's requests for dropped records. */
  readonly unreachable = new Set<number>()
  /** Selects the searches by time that the brokers respond to without an offset, as Kafka can. */
  findsNothing = (_timestamp: bigint): boolean => false
  /** The brokers search as if they had compacted the records before this time. */
  compactedBefore = 0n
  /** Brokers whose client quota empties the responses to a node's fetches of dropped records. */
  readonly throttling = new Set<number>()
  /** While it is false, images lack the topic. A broker does not distrust the log of a topic that is created later. */
  hasTopic = true
  /** By broker id. */
  readonly delays = new Map<number, Delays>()
  readonly #options: ReplicaClusterOptions
  readonly #clock: Clock
  readonly #random: Random
  readonly #clusterId = randomUuid()
  readonly #members: Member[]
  readonly #partitions: PartitionImage[]
  readonly #sentImages = new WeakMap<ReplicaSet, MetadataImage>()
  #offset = 0
  #publishing: Promise<void> = Promise.resolve()

  constructor(options: ReplicaClusterOptions) {
    this.#options = options
    this.#clock = options.clock
    this.#random = options.random
    this.#partitions = (options.assignments ?? [options.brokers]).map(replicas =>
      assignmentOf({ replicas: [...replicas], isr: [...replicas], leader: replicas[0] ?? -1 }),
    )
    this.#members = options.brokers.map(id => ({
      id,
      fs: new MemoryFileSystem(),
      epoch: id,
      fenced: true,
      running: undefined,
      lateImages: undefined,
    }))
  }

  /** The first partition. */
  get partition(): PartitionImage {
    return this.assignment(0)
  }

  assignment(index: number): PartitionImage {
    const found = this.#partitions[index]
    if (!found) throw new Error(`no partition ${index}`)
    return found
  }

  /** Ids of those that run. */
  get running(): number[] {
    return this.#members.flatMap(({ id, running }) => (running ? id : []))
  }

  replica(id: number, index = 0): Replica | undefined {
    try {
      return this.#member(id).running?.replicas.lookupReplica(TOPIC_ID, index)
    } catch {
      return undefined
    }
  }

  replicas(id: number): ReplicaSet | undefined {
    return this.#member(id).running?.replicas
  }

  brokerEpoch(id: number): number {
    return this.#member(id).epoch
  }

  /** Begins a new life of the broker: registered under a new epoch, unfenced. */
  async start(id: number): Promise<void> {
    const member = this.#member(id)
    const clock = this.#clock
    const bytesMax = id > 1000 ? this.#options.localBytesMax : undefined
    const { kindOf = () => 'mirror' } = this.#options
    const logs = await LogStore.open({
      tails: bytesMax === undefined ? undefined : { segmentBytesMax: bytesMax * SEGMENT_SHARE },
      directory: '/data',
      identity: { clusterId: this.#clusterId, nodeId: id },
      fs: member.fs,
      clock,
      logger: silentLogger,
    })
    member.epoch = ++this.#offset
    const replicas = new ReplicaSet({
      brokerId: id,
      logs,
      file: new Map([['replica.lag.time.max.ms', LAG_MS], ...Object.entries(this.#options.file ?? {})]),
      peers: {
        connections: { open: leader => this.#connect(id, leader) as never },
        alterPartition: changes => this.#alterPartition(id, changes),
        brokerEpoch: () => member.epoch,
        resign: () => void this.#resign(id),
        tails: bytesMax === undefined ? undefined : { bytesMax, client: this.#client(), kindOf },
      },
      clock,
      random: this.#random,
      logger: silentLogger,
    })
    member.running = { replicas, logs }
    this.#unfence(id)
    await this.publish()
  }

  /** The process dies, perhaps with the machine, and its session ends. The last member of the ISR stays it. */
  async kill(id: number, how: 'process' | 'machine'): Promise<void> {
    const member = this.#member(id)
    const { running } = member
    member.running = undefined
    if (how === 'machine') member.fs.crash(this.#random)
    else member.fs.kill()
    // The dead process must not write to the disk while it is closed, or afterwards.
    const { fs } = member
    const { failWhen } = fs
    fs.failWhen = ({ path }) => systemError('EIO', path)
    this.#fence(id)
    await running?.replicas.close().catch(() => {})
    await running?.logs.close().catch(() => {})
    fs.failWhen = failWhen
    await this.publish()
  }

  /** The file system of a broker, with its logs under `/data`. */
  disk(id: number): MemoryFileSystem {
    return this.#member(id).fs
  }

  /** For a broker that is down. */
  replaceDisk(id: number): void {
    this.#member(id).fs = new MemoryFileSystem()
  }

  /** Begins a new leader epoch, also for the same leader. */
  async elect(id: number, index = 0): Promise<void> {
    this.#elect(id, index)
    await this.publish()
  }

  /** As ElectLeaders PREFERRED. */
  async electPreferred(): Promise<void> {
    for (const [index, { replicas, leader, isr }] of this.#partitions.entries()) {
      const [preferred = -1] = replicas
      if (leader !== preferred && isr.includes(preferred) && !this.#member(preferred).fenced)
        await this.elect(preferred, index)
    }
  }

  /** Gives everybody the present image, one after the other. */
  async publish(): Promise<void> {
    this.#publishing = this.#publishing.then(() => this.#publishOnce())
    await this.#publishing
  }

  async close(): Promise<void> {
    for (const { running } of this.#members) {
      await running?.replicas.close()
      await running?.logs.close()
    }
  }

  async #resign(id: number): Promise<void> {
    if (this.#member(id).fenced) return
    this.#fence(id)
    await this.publish()
    if (this.#member(id).running) this.#unfence(id)
    await this.publish()
  }

  #fence(id: number): void {
    this.#member(id).fenced = true
    for (const [index, { isr, leader, replicas }] of this.#partitions.entries()) {
      const left = isr.filter(one => one !== id)
      if (left.length > 0 && isr.includes(id)) this.#change(index, { isr: left })
      if (leader === id) this.#elect(replicas.find(one => left.includes(one) && !this.#member(one).fenced) ?? -1, index)
    }
  }

  #unfence(id: number): void {
    this.#member(id).fenced = false
    for (const [index, { leader, isr }] of this.#partitions.entries())
      if (leader < 0 && isr.includes(id)) this.#elect(id, index)
  }

  async #publishOnce(): Promise<void> {
    const image = this.#image()
    for (const member of this.#members) {
      const { id, running, lateImages } = member
      const delta = deltaOf(running && this.#sentImages.get(running.replicas), image)
      if (running) this.#sentImages.set(running.replicas, image)
      const apply = async (): Promise<void> => await running?.replicas.onImage(image, delta).catch(() => {})
      const delayMs = this.delays.get(id)?.metadataMs
      if (delayMs === undefined && !lateImages) await apply()
      else member.lateImages = Promise.all([lateImages, sleep(this.#clock, delayMs ?? 0)]).then(apply)
    }
  }

  #image(): MetadataImage {
    const image = emptyImage(this.#clusterId)
    const topics = image.topics.edit()
    if (this.hasTopic) topics.set(TOPIC_ID, { name: TOPIC, id: TOPIC_ID, partitions: [...this.#partitions] })
    const topicIds = image.topicIds.edit()
    if (this.hasTopic) topicIds.set(TOPIC, TOPIC_ID)
    const brokers = new Map(
      this.#members.map(({ id, epoch, fenced }) => [
        id,
        {
          id,
          epoch,
          fenced,
          incarnationId: TOPIC_ID,
          listeners: new Map(id > 1000 ? [[LOCKSTEP_LISTENER, lockstepEndpoint('http://node')]] : []),
          features: new Map(),
          rack: null,
          inControlledShutdown: false,
          logDirs: [],
          cordonedLogDirs: null,
        },
      ]),
    )
    return { ...image, offset: ++this.#offset, brokers, topics: topics.finish(), topicIds: topicIds.finish() }
  }

  #connect(from: number, to: number): Promise<LeaderConnection> {
    const { running } = this.#member(to)
    if (!running || !this.#member(from).running) throw new ConnectionError('tcp', `broker ${to} is not there`)
    const isOpen = () => this.#member(to).running === running && this.#member(from).running !== undefined
    const delayMs = () => this.delays.get(from)?.fetchMs
    return Promise.resolve(respondToFollower({ replicas: running.replicas, clock: this.#clock, isOpen, delayMs }))
  }

  #client(): TailPeers['client'] {
    const send = async <T>(id: number, index: number, request: (to: TailPeers['client']) => Promise<T>): Promise<T> => {
      const delayMs = this.delays.get(id)?.readMs
      const brokers = servedBrokers(
        broker => (this.unreachable.has(broker) ? undefined : this.replica(broker, index)),
        timestamp => this.findsNothing(timestamp),
      )
      if (delayMs === undefined) return await request(brokers)
      await sleep(this.#clock, delayMs)
      return await request(brokers).finally(() => sleep(this.#clock, delayMs))
    }
    return {
      fetch: (id, range) =>
        send(id, range.partition, async to => (this.throttling.has(id) ? THROTTLED : await to.fetch(id, range))),
      findRecord: (id, lookup) => {
        const isCompacted = lookup.timestamp >= 0n && lookup.timestamp < this.compactedBefore
        const timestamp = isCompacted ? this.compactedBefore : lookup.timestamp
        return send(id, lookup.partition, to => to.findRecord(id, { ...lookup, timestamp }))
      },
      endOfEpoch: (id, lookup) => send(id, lookup.partition, to => to.endOfEpoch(id, lookup)),
      producerStates: (id, topic, index) => send(id, index, to => to.producerStates(id, topic, index)),
    }
  }

  async #alterPartition(from: number, changes: readonly IsrChange[]): Promise<(ApiError & IsrChange)[]> {
    const responses = changes.map(change => ({ ...change, errorCode: this.#judge(from, change), errorMessage: null }))
    await this.publish()
    // The answer is lost now and then.
    if (this.#random() < 0.2) throw new ConnectionError('timeout', 'no answer')
    return responses
  }

  #judge(from: number, change: IsrChange): number {
    const { leader, leaderEpoch, partitionEpoch, isr } = this.assignment(change.partition)
    if (change.leaderEpoch > leaderEpoch || change.partitionEpoch > partitionEpoch) return ErrorCode.NOT_CONTROLLER
    if (change.leaderEpoch < leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH
    if (leader !== from) return ErrorCode.INVALID_REQUEST
    if (change.partitionEpoch < partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION
    const unfit = change.isr.some(id => {
      const { fenced, epoch } = this.#member(id)
      const claimed = change.memberEpochs?.get(id) ?? -1
      return !isr.includes(id) && (fenced || (claimed !== -1 && claimed !== epoch))
    })
    if (unfit) return ErrorCode.INELIGIBLE_REPLICA
    this.#change(change.partition, { isr: change.isr })
    return ErrorCode.NONE
  }

  #elect(leader: number, index: number): void {
    this.#change(index, { leader, leaderEpoch: this.assignment(index).leaderEpoch + 1 })
  }

  #change(index: number, fields: Partial<PartitionImage>): void {
    const before = this.assignment(index)
    this.#partitions[index] = { ...before, ...fields, partitionEpoch: before.partitionEpoch + 1 }
  }

  #member(id: number): Member {
    const found = this.#members.find(member => member.id === id)
    if (!found) throw new Error(`no broker ${id}`)
    return found
  }
}
