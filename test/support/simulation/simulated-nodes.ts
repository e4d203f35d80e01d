/** The one or two nodes of a history: which of them coordinates, which leads each partition, and how they restart. */
import type { Uuid } from '../../../src/core/uuid.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import { type NodeSet, SimulatedNode } from './simulated-node.ts'
import { type InternalTopic, SharedStateLog } from './simulated-state-log.ts'
import type { SimulatedWorld } from './world.ts'

export class SimulatedNodes implements NodeSet {
  /** The index is the id. */
  readonly all: SimulatedNode[] = []
  readonly stateTopic: InternalTopic
  readonly statusTopic: InternalTopic
  incarnations = 0
  term = 0
  readonly #world: SimulatedWorld
  readonly #leaders = new WeakMap<FakePartition, number>()
  #coordinatorId = 0

  constructor(world: SimulatedWorld) {
    this.#world = world
    this.stateTopic = {
      effect: 'append state',
      records: world.cluster.stateRecords,
      onDurable: records => {
        world.witness.decided(records)
        this.#replicate('stateLog', this.stateTopic)
      },
    }
    const onDurable = () => this.#replicate('statusLog', this.statusTopic)
    this.statusTopic = { effect: 'append status', records: world.cluster.statusRecords, onDurable }
  }

  start(): void {
    for (const id of this.#world.has('secondNode') ? [0, 1] : [0]) this.#start(id)
  }

  get coordinator(): SimulatedNode {
    return this.all[this.#coordinatorId] as SimulatedNode
  }

  leaderOf(topicId: Uuid, partition: number): SimulatedNode {
    const topic = this.#world.cluster.topics.get(topicId)
    const log = topic?.logs[partition]
    const preferred = ((topic?.name.charCodeAt(0) ?? 0) + partition) % this.all.length
    return this.all[(log && this.#leaders.get(log)) ?? preferred] as SimulatedNode
  }

  /** Begins a new leader epoch of the partition. */
  elect(log: FakePartition, id: number): void {
    this.#leaders.set(log, id)
    log.leaderEpoch++
    for (const node of this.#running) node.onTopicsChanged()
  }

  /** Begins a new term of the link coordinator. */
  appoint(id: number): void {
    this.#coordinatorId = id
    this.term++
    this.#world.onNewCoordinator()
    for (const { stateLog } of this.#running) if (stateLog instanceof SharedStateLog) stateLog.onTermChanged()
  }

  /** The machine loses its power, and another process starts. */
  kill(node: SimulatedNode): void {
    const world = this.#world
    node.process.kill()
    const successor = () => (world.random() < 0.5 ? node.id : (node.other?.id ?? node.id))
    for (const { topicId, logs } of world.cluster.topics.values())
      for (const [partition, log] of logs.entries()) {
        // Two nodes replicate their logs, and a new incarnation never inherits a leader epoch.
        if (!node.other) this.#loseUnflushed(log)
        else if (node.leads(topicId, partition)) this.elect(log, successor())
      }
    if (node === this.coordinator) this.appoint(successor())
    this.#start(node.id)
  }

  /** Another process takes over a single node while this one still runs for a while. Nothing on disks is lost. */
  takeOver(zombieMs: number): void {
    const { witness, clock } = this.#world
    const { process, id } = this.coordinator
    witness.zombieUntilMs = Math.max(witness.zombieUntilMs, clock.monotonicMs() + zombieMs)
    clock.after(zombieMs, () => process.kill())
    this.appoint(id)
    this.#start(id)
  }

  /** Ends or begins a network partition between the nodes. */
  cutOff(isCut: boolean): void {
    this.#world.areNodesCutOff = isCut
    this.#world.slow()
    this.#replicate('stateLog', this.stateTopic)
    this.#replicate('statusLog', this.statusTopic)
  }

  get #running(): SimulatedNode[] {
    return this.all.filter(({ process }) => !process.killed)
  }

  /** Any part of what was not flushed may be gone. */
  #loseUnflushed(log: FakePartition): void {
    const unflushed = log.batches.filter(batch => batch.header.lastOffset >= log.flushedOffset)
    const survivor = unflushed[this.#world.below(unflushed.length + 1) - 1]
    if (survivor) log.flushedOffset = survivor.header.lastOffset + 1
    log.loseUnflushed()
  }

  #start(id: number): void {
    this.incarnations++
    const node = new SimulatedNode(id, this.#world, this)
    this.all[id] = node
    void node.engine.start()
  }

  #replicate(log: 'stateLog' | 'statusLog', { records: { length } }: InternalTopic): void {
    const follower = this.coordinator.other
    if (this.#world.areNodesCutOff) return
    const delayMs = this.#world.below(20)
    follower?.process.clock.after(delayMs, () => follower[log].replay(length))
  }
}
