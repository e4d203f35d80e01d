/** Reassignments and elections of one partition by the rules of Kafka's controller, for tests of placement. */

import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import type { NamedPartition, Reassignment } from '../../../metadata/cluster-commands.ts'
import type { ConfigAlteration, ImageSubscriber } from '../../../metadata/controller-port.ts'
import { joinedImage } from '../../../metadata/fakes/joined-images.ts'
import { javaBrokers } from '../../../metadata/lockstep-nodes.ts'
import { wholeImageDelta } from '../../../metadata/metadata-delta.ts'
import type { BrokerImage, MetadataImage, PartitionImage } from '../../../metadata/metadata-image.ts'
import { isCordoned } from '../../../metadata/placement/usable-brokers.ts'

export interface FakeReassignerOptions {
  /** Kafka 3.9 waits for all target replicas. Kafka 4.3 does that only if the replica set shrinks. */
  readonly version: '3.9' | '4.3'
  readonly brokers: readonly BrokerImage[]
  readonly topic: string
  readonly placed: PartitionImage
}

export class FakeReassigner {
  placed: PartitionImage
  refusesConfigs = false
  readonly subscribers: ImageSubscriber[] = []
  readonly #options: FakeReassignerOptions
  readonly #brokerConfigs: Record<number, Record<string, string>> = {}
  #brokers: readonly BrokerImage[]

  constructor(options: FakeReassignerOptions) {
    this.#options = options
    this.#brokers = options.brokers
    this.placed = options.placed
  }

  get image(): MetadataImage {
    const topics = { [this.#options.topic]: [this.placed] }
    return joinedImage({ brokers: this.#brokers, topics, brokerConfigs: this.#brokerConfigs })
  }

  readonly cluster = {
    alterPartitionReassignments: async (requests: readonly Reassignment[]) =>
      requests.map(({ topic, partition, replicas }) => {
        // As on Kafka 4.3.2. The cordon of a node is lifted for its assignments.
        if (javaBrokers(this.image).some(broker => isCordoned(broker) && replicas?.includes(broker.id)))
          return { topic, partition, errorCode: ErrorCode.INVALID_REPLICA_ASSIGNMENT, errorMessage: 'cordoned' }
        const errorCode = replicas ? this.#reassign(replicas) : this.#cancel()
        return { topic, partition, errorCode, errorMessage: null }
      }),
    electLeaders: async (_type: string, partitions: readonly NamedPartition[] | null) =>
      (partitions ?? []).map(named => {
        const [leader = -1] = this.placed.replicas
        const isInSync = this.placed.isr.includes(leader)
        if (isInSync) this.#change({ leader })
        const errorCode = isInSync ? ErrorCode.NONE : ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE
        return { ...named, errorCode, errorMessage: null }
      }),
  }

  async incrementalAlterConfigs(alterations: readonly ConfigAlteration[]) {
    return alterations.map(({ resource, changes }) => {
      if (this.refusesConfigs) return { resource, errorCode: ErrorCode.POLICY_VIOLATION, errorMessage: null }
      const values = Object.entries(this.#brokerConfigs[Number(resource.name)] ?? {})
      const kept = values.filter(([name]) => changes.every(({ key }) => key !== name))
      const set = changes.flatMap(({ key, value }) => (value === null ? [] : [[key, value]]))
      this.#brokerConfigs[Number(resource.name)] = Object.fromEntries([...kept, ...set])
      return { resource, errorCode: ErrorCode.NONE, errorMessage: null }
    })
  }

  /** The controller as a node sees it that is fenced after this many requests, and reaches it no more. */
  mortalNode(id: number, requests: number) {
    let left = requests
    const mortal =
      <Args extends unknown[], Result>(send: (...args: Args) => Promise<Result>) =>
      async (...args: Args): Promise<Result> => {
        if (left === 0) throw new Error('the node is dead')
        const result = send(...args)
        if (--left === 0) this.changeBroker(id, { fenced: true })
        return await result
      }
    const kafka = this
    const controller = {
      get image(): MetadataImage {
        return kafka.image
      },
      incrementalAlterConfigs: mortal(this.incrementalAlterConfigs.bind(this)),
      cluster: {
        alterPartitionReassignments: mortal(this.cluster.alterPartitionReassignments),
        electLeaders: mortal(this.cluster.electLeaders),
      },
    }
    return { controller, hasDied: (): boolean => left === 0 }
  }

  /** A broker that is fenced or shutting down leaves the ISR. */
  changeBroker(id: number, change: Partial<BrokerImage>): void {
    this.#brokers = this.#brokers.map(broker => (broker.id === id ? { ...broker, ...change } : broker))
    this.#change({ isr: this.placed.isr.filter(member => this.#isActive(member)) })
  }

  /** Every running replica joins the ISR. */
  catchUp(): void {
    this.#change({ isr: this.placed.replicas.filter(id => this.#isActive(id)) })
  }

  publish(): void {
    const { image } = this
    for (const subscriber of this.subscribers) void subscriber.onImage(image, wholeImageDelta(image))
  }

  #isActive(id: number): boolean {
    return this.#brokers.some(broker => broker.id === id && !broker.fenced && !broker.inControlledShutdown)
  }

  #reassign(target: readonly number[]): number {
    if (target.some(id => !this.image.brokers.has(id))) return ErrorCode.INVALID_REPLICA_ASSIGNMENT
    const removing = without(this.placed.replicas, target)
    const adding = without(target, this.placed.replicas)
    this.#change({
      replicas: [...target, ...removing],
      ...(removing.length > 0 && { removingReplicas: removing }),
      ...(adding.length > 0 && { addingReplicas: adding }),
    })
    return ErrorCode.NONE
  }

  #cancel(): number {
    const { replicas, isr, addingReplicas, removingReplicas } = this.placed
    if (addingReplicas.length + removingReplicas.length === 0) return ErrorCode.NO_REASSIGNMENT_IN_PROGRESS
    const kept = { replicas: without(replicas, addingReplicas), isr: without(isr, addingReplicas) }
    this.#change({ ...kept, addingReplicas: [], removingReplicas: [] })
    return ErrorCode.NONE
  }

  #change(change: Partial<PartitionImage>): void {
    let placed = { ...this.placed, ...change }
    const { addingReplicas: adding, removingReplicas: removing } = placed
    const [replicas, isr] = [without(placed.replicas, removing), without(placed.isr, removing)]
    const is39 = this.#options.version === '3.9'
    const awaited = is39 ? replicas : [...adding, ...(adding.length < removing.length ? replicas : [])]
    if (isr.length > 0 && without(awaited, isr).length === 0)
      placed = { ...placed, replicas, isr, addingReplicas: [], removingReplicas: [] }
    const leader = [placed.leader, ...placed.replicas].find(id => placed.isr.includes(id)) ?? -1
    this.placed = { ...placed, leader }
    this.publish()
  }
}

const without = (ids: readonly number[], others: readonly number[]): number[] => ids.filter(id => !others.includes(id))
