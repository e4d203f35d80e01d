/** One incarnation of a node: its engine, and the ports through which that reaches the simulated world. */

import { withDeadline } from '../../../src/core/async/time-limit.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { silentLogger } from '../../../src/core/logger.ts'
import type { Uuid } from '../../../src/core/uuid.ts'
import { type ClusterNodes, type NodeEngine, NodeUnreachable } from '../../../src/link/api/node-api.ts'
import { Engine } from '../../../src/link/engine.ts'
import { FakeMirrorLog, type FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import type { DestinationAdapter } from '../../../src/link/ports/index.ts'
import { FencedProcess, SimulatedProcess } from './simulated-process.ts'
import { simulatedSources } from './simulated-source.ts'
import { type InternalTopic, type LogReader, SharedStateLog, SimulatedStateLog } from './simulated-state-log.ts'
import type { SimulatedWorld } from './world.ts'

/** What no leader epoch protects from a process that was the link coordinator a moment ago. */
const unfenced: ReadonlySet<string> = new Set([
  'commit group offsets',
  'create ACLs',
  'delete ACLs',
  'alter topic configs',
  'raise producer ids',
])

/** What a node knows of its cluster. */
export interface NodeSet {
  readonly all: readonly SimulatedNode[]
  readonly coordinator: SimulatedNode
  readonly term: number
  readonly incarnations: number
  readonly stateTopic: InternalTopic
  readonly statusTopic: InternalTopic
  leaderOf(topicId: Uuid, partition: number): SimulatedNode
  elect(log: FakePartition, id: number): void
}

export class SimulatedNode implements LogReader {
  readonly id: number
  readonly process: SimulatedProcess
  /** The effects that only the link coordinator may have. */
  readonly asCoordinator: FencedProcess
  readonly stateLog: SimulatedStateLog
  readonly statusLog: SimulatedStateLog
  readonly engine: Engine
  readonly topicListeners = new Set<() => void>()
  isStopping = false
  readonly #world: SimulatedWorld
  readonly #nodes: NodeSet

  constructor(id: number, world: SimulatedWorld, nodes: NodeSet) {
    this.#nodes = nodes
    this.id = id
    this.#world = world
    const { clock, localFaults, networkFaults: faults } = world
    const random = seededRandom(world.seed * 1000 + nodes.incarnations)
    const process = new SimulatedProcess({ clock, random, faults: localFaults })
    this.process = process
    this.asCoordinator = new FencedProcess(process, name => (unfenced.has(name) ? 0 : this.term))
    const isShared = world.has('secondNode')
    this.stateLog = new (isShared ? SharedStateLog : SimulatedStateLog)(nodes.stateTopic, this)
    this.statusLog = new SimulatedStateLog(nodes.statusTopic, this)
    const sourceAt = (address: string) => (address.startsWith('east') ? world.east : world.source)
    this.engine = new Engine({
      stateLog: this.stateLog,
      statusLog: this.statusLog,
      destination: this.#destination(),
      ...(isShared && { nodes: this.#otherNodes() }),
      sources: simulatedSources({ process, faults, hasLateAcls: world.has('lateAcls') }, sourceAt),
      openSchemaSync: world.registries.opener(this.asCoordinator),
      clock: process.clock,
      random,
      logger: silentLogger,
    })
  }

  /** Undefined unless this process is the link coordinator. */
  get term(): number | undefined {
    const { coordinator, term } = this.#nodes
    return coordinator === this ? term : undefined
  }

  get other(): SimulatedNode | undefined {
    return this.#nodes.all.find(({ id }) => id !== this.id)
  }

  readonly leads = (topicId: Uuid, partition: number): boolean =>
    this.#nodes.leaderOf(topicId, partition).id === this.id

  #destination(): DestinationAdapter {
    const { cluster } = this.#world
    const nodes = this.#nodes
    const adapter = cluster.destination(this.asCoordinator)
    const open = async (topicId: Uuid, partition: number) => {
      const log = cluster.topics.get(topicId)?.logs[partition]
      if (!log) throw new Error(`partition ${partition} of ${topicId} is not open here`)
      const epoch = () => (nodes.leaderOf(topicId, partition) === this ? log.leaderEpoch : undefined)
      return new FakeMirrorLog(log, new FencedProcess(this.process, epoch))
    }
    const truncate = async (topicId: Uuid, partition: number, offset: number) => {
      const log = await open(topicId, partition)
      await log.truncateTo(offset)
      await log.flush()
    }
    const onTopicsChanged = (listener: () => void) => {
      this.topicListeners.add(listener)
      return () => this.topicListeners.delete(listener)
    }
    const unsubscribe = adapter.onTopicsChanged(() => (this.process.killed ? unsubscribe() : this.onTopicsChanged()))
    adapter.handOver.deposeOtherNodes = topicId =>
      this.asCoordinator.effect('depose other nodes', () => {
        this.count('deposedLeaders')
        for (const log of cluster.topics.get(topicId)?.logs ?? []) nodes.elect(log, this.id)
      })
    const appender = { ...adapter.appender, tracksLeaderEpochs: this.#world.has('secondNode'), open, truncate }
    return Object.assign(adapter, { appender, leads: this.leads, onTopicsChanged })
  }

  count(name: string): void {
    this.#world.count(name)
  }

  onTopicsChanged(): void {
    if (this.stateLog instanceof SharedStateLog) this.stateLog.onLeadersChanged()
    for (const listener of this.topicListeners) listener()
  }

  #otherNodes(): ClusterNodes {
    const { cluster } = this.#world
    const { process } = this
    let isClosed = false
    const call = async <T>(request: (service: NodeEngine) => Promise<T>): Promise<T> => {
      await process.pass()
      const { other } = this
      if (isClosed || this.#world.areNodesCutOff || !other || other.process.killed || this.term === undefined)
        throw new NodeUnreachable('simulated: the other node does not respond')
      return await withDeadline(process.clock, 10_000, () => request(other.engine.nodeService)).finally(() =>
        process.pass(),
      )
    }
    const engine: NodeEngine = {
      stopFetching: (...given) => call(service => service.stopFetching(...given)),
      freezeFetching: (...given) => call(service => service.freezeFetching(...given)),
      unfreezeFetching: (...given) => call(service => service.unfreezeFetching(...given)),
      drainForwarding: (...given) => call(service => service.drainForwarding(...given)),
      outlines: (...given) => call(service => service.outlines(...given)),
      formerExports: topicId => call(service => service.formerExports(topicId)),
      reports: () => call(service => service.reports()),
    }
    const otherId = 1 - this.id
    return {
      leading: topicId =>
        cluster.topics.get(topicId)?.logs.some((_, partition) => !this.leads(topicId, partition)) ? [otherId] : [],
      all: () => [otherId],
      engine: () => engine,
      close: () => {
        isClosed = true
      },
    }
  }
}
