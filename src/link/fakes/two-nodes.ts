/**
 * Two engines over one cluster and one source: one coordinates, each mirrors the partitions that it leads; what the
 * other has read of the state can be held back.
 */

import { sleep } from '../../core/async/clock.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../core/logger.ts'
import { type ClusterNodes, type NodeEngine, NodeUnreachable } from '../api/node-api.ts'
import { Engine } from '../engine.ts'
import {
  type DestinationAdapter,
  NotLinkCoordinator,
  type StateLog,
  type StateProposal,
  type StateRecord,
} from '../ports/index.ts'
import { CrashingProcess } from './crashing-process.ts'
import { FakeCluster } from './fake-cluster.ts'
import { FakeRegistries } from './fake-registries.ts'
import { FakeSource } from './fake-source.ts'

const NODES = [1, 2] as const
type NodeId = (typeof NODES)[number]

/** The state as one node has it. */
interface Reader {
  onRecords: ((records: readonly StateRecord[]) => void) | undefined
  replayed: number
  onProposal: ((proposal: StateProposal) => Promise<void>) | undefined
  readonly listeners: Set<() => void>
  readonly waiting: Set<() => void>
}

const newReader = (): Reader => ({
  onRecords: undefined,
  replayed: 0,
  onProposal: undefined,
  listeners: new Set(),
  waiting: new Set(),
})

const other = (node: NodeId): NodeId => (node === 1 ? 2 : 1)

export class TwoNodes {
  readonly clock = new ManualClock()
  readonly source = new FakeSource(this.clock)
  readonly cluster = new FakeCluster()
  /** Index = partition; partitions beyond are led in turn. */
  readonly leaders: NodeId[] = []
  readonly registries = new FakeRegistries()
  /** Nodes that read nothing more of the state for now. */
  readonly behind = new Set<NodeId>()
  /** Nodes that answer no calls. */
  readonly silent = new Set<NodeId>()
  /** False while no other replica is in sync. */
  canElect = true
  /** How long a request of a deposed coordinator can still arrive. */
  lateRequestsMs = 0
  /** Calls to other nodes, in order. */
  readonly calls: string[] = []
  readonly #batches: (readonly StateRecord[])[] = []
  readonly #readers = new Map(NODES.map(node => [node, newReader()]))
  #coordinator: NodeId = 1
  #term = 1
  readonly engines: Readonly<Record<NodeId, Engine>> = { 1: this.#newEngine(1), 2: this.#newEngine(2) }

  async start(): Promise<void> {
    for (const node of NODES) await this.engines[node].start()
    await this.settle()
  }

  async stop(): Promise<void> {
    this.silent.clear()
    for (const node of NODES) await this.engines[node].stop()
  }

  async settle(): Promise<void> {
    for (let turn = 0; turn < 30; turn++) await new Promise<void>(resolve => setImmediate(resolve))
  }

  /** Fetches until nothing new comes. */
  async mirrorAll(): Promise<void> {
    for (let round = 0; round < 3; round++) {
      await this.settle()
      await this.source.deliver()
    }
    await this.settle()
  }

  async advance(ms: number): Promise<void> {
    await this.settle()
    await this.clock.advance(ms)
    await this.settle()
  }

  /** A node that was behind reads everything. */
  catchUp(node: NodeId): void {
    this.behind.delete(node)
    this.#deliver(node)
  }

  changeCoordinator(): void {
    this.#coordinator = other(this.#coordinator)
    this.#term++
    for (const { listeners } of this.#readers.values()) for (const listener of listeners) listener()
  }

  #leader(partition: number): NodeId {
    return this.leaders[partition] ?? (partition % 2 === 0 ? 1 : 2)
  }

  #newEngine(node: NodeId): Engine {
    return new Engine({
      stateLog: this.#stateLog(node),
      statusLog: this.cluster.statusLog(new CrashingProcess()),
      destination: this.#destination(node),
      nodes: this.#otherNodes(node),
      sources: this.source,
      tailExports: this.cluster.holds.tailExports(new CrashingProcess()),
      openSchemaSync: this.registries.opener(new CrashingProcess()),
      clock: this.clock,
      random: seededRandom(node),
      logger: silentLogger,
    })
  }

  #destination(node: NodeId): DestinationAdapter {
    const leads = (_topicId: string, partition: number) => this.#leader(partition) === node
    const destination = this.cluster.destination(new CrashingProcess(), leads)
    destination.handOver.deposeOtherNodes = async topicId => {
      if (!this.canElect) return
      for (const partition of this.cluster.topics.get(topicId)?.logs.keys() ?? []) this.leaders[partition] = node
    }
    const assertReachable = (partitions: readonly number[]) => {
      for (const leader of partitions.map(partition => this.#leader(partition)))
        if (leader !== node && this.silent.has(leader)) throw new NodeUnreachable(`node ${leader} is not responding`)
    }
    const { openLog, handOver } = destination
    const { prepare, previewLogs } = handOver
    destination.openLog = async (topicId, partition) => {
      assertReachable([partition])
      return await openLog(topicId, partition)
    }
    handOver.previewLogs = async (topicId, partitions) => {
      assertReachable(partitions)
      return await previewLogs(topicId, partitions)
    }
    handOver.prepare = async request => {
      assertReachable(request.partitions)
      return await prepare(request)
    }
    return destination
  }

  #otherNodes(node: NodeId): ClusterNodes {
    const engine = (requested: number): NodeEngine => {
      const to = requested as NodeId
      const call = async <T>(name: string, request: (service: NodeEngine) => Promise<T>): Promise<T> => {
        this.calls.push(`${to} ${name}`)
        await Promise.resolve()
        if (this.silent.has(to)) throw new Error(`node ${to} does not answer`)
        return await request(this.engines[to].nodeService)
      }
      return {
        stopFetching: (...of) => call('stop', service => service.stopFetching(...of)),
        freezeFetching: (...of) => call('hold', service => service.freezeFetching(...of)),
        unfreezeFetching: (...of) => call('release', service => service.unfreezeFetching(...of)),
        drainForwarding: (...of) => call('drain', service => service.drainForwarding(...of)),
        outlines: (...of) => call('outlines', service => service.outlines(...of)),
        formerExports: topicId => call('exports', service => service.formerExports(topicId)),
        reports: withWriters => call('reports', service => service.reports(withWriters)),
      }
    }
    const leading: ClusterNodes['leading'] = topicId => {
      const logs = this.cluster.topics.get(topicId)?.logs ?? []
      return logs.some((_, partition) => this.#leader(partition) !== node) ? [other(node)] : []
    }
    return { leading, all: () => [other(node)], engine, close: () => {} }
  }

  #stateLog(node: NodeId): StateLog {
    const nodes = this
    const reader = this.#reader(node)
    const isCoordinator = () => this.#coordinator === node
    return {
      open: async onRecords => {
        reader.onRecords = onRecords
        this.#deliver(node)
      },
      append: async records => {
        await Promise.resolve()
        if (!isCoordinator()) throw new NotLinkCoordinator(`node ${node} is not the link coordinator`)
        this.#batches.push(records)
        this.cluster.stateRecords.push(...records)
        for (const one of NODES) this.#deliver(one)
      },
      leadership: {
        propose: async records => {
          const leads = (_topicId: string, partition: number) => this.#leader(partition) === node
          const proposal = { sender: `node ${node}`, records, isCurrent: () => true, leads }
          await this.#reader(this.#coordinator).onProposal?.(proposal)
        },
        onProposal: listener => {
          reader.onProposal = listener
        },
        handOver: async () => false,
        get term() {
          return isCoordinator() ? nodes.#term : undefined
        },
        vacancy: undefined,
        onChanged: listener => {
          reader.listeners.add(listener)
          return () => reader.listeners.delete(listener)
        },
        get lateRequestsMs() {
          return nodes.lateRequestsMs
        },
        get position() {
          return reader.replayed
        },
        reached: position => this.#reached(reader, position),
        caughtUp: () => this.#reached(reader, this.#batches.length),
      },
      close: async () => {},
    }
  }

  #reader(node: NodeId): Reader {
    const reader = this.#readers.get(node)
    if (!reader) throw new RangeError(`there is no node ${node}`)
    return reader
  }

  #deliver(node: NodeId): void {
    const reader = this.#reader(node)
    if (!reader.onRecords || this.behind.has(node)) return
    for (const batch of this.#batches.slice(reader.replayed)) {
      reader.replayed++
      reader.onRecords(batch)
    }
    for (const check of reader.waiting) check()
  }

  async #reached(reader: Reader, position: number): Promise<void> {
    const reached = new AbortController()
    const check = () => reader.replayed >= position && reached.abort()
    reader.waiting.add(check)
    check()
    await sleep(this.clock, 8000, reached.signal)
    reader.waiting.delete(check)
    if (!reached.signal.aborted) throw new Error('this node is behind')
  }
}
