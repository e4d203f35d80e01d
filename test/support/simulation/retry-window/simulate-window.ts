/**
 * One history of retry windows, from its seed alone. It uses the nodes and the faults of the engine's simulator in a
 * cluster with Kafka brokers, and spends its steps after the stop, which a history of that simulator rarely does.
 */

import { buildBatch } from '../../../../src/kafka/protocol/batches/build-batch.ts'
import { forwardedProducerId } from '../../../../src/kafka/protocol/batches/forwarded-producer-id.ts'
import { linkRequest, mirrorRequest } from '../../../../src/link/fakes/engine-fixture.ts'
import { chosen, localActions, restartEnded } from '../actions.ts'
import { SimulationFixture } from '../fixture.ts'
import { Promises } from '../promises.ts'
import { healNodes, SimulationFailure, type SimulationReport, stopped } from '../simulate.ts'
import type { Simulator } from '../simulator.ts'
import { WindowWatch } from './window-watch.ts'

const TOPICS = ['orders', 'payments'] as const
const PARTITIONS = 3
const STEPS = 60
/** How long the windows may last once the faults have ended, beyond their own length. */
const SETTLE_MS_MAX = 120_000

export async function simulateWindow(seed: number): Promise<SimulationReport> {
  const fixture = new SimulationFixture(seed)
  try {
    await new History(fixture).run()
  } catch (error) {
    throw new SimulationFailure(fixture, error)
  }
  return { counts: fixture.counts, trace: fixture.trace }
}

export const windowSimulator: Simulator = async seed => (await simulateWindow(seed)).counts

class History {
  readonly #fixture: SimulationFixture
  readonly #windowMs: number
  readonly #watch: WindowWatch
  #soundSinceMs = 0
  #changes = 0

  constructor(fixture: SimulationFixture) {
    this.#fixture = fixture
    this.#windowMs = fixture.pick([8000, 25_000, 70_000]) ?? 0
    this.#watch = new WindowWatch(fixture, this.#windowMs)
  }

  async run(): Promise<void> {
    const fixture = this.#fixture
    await this.#forward()
    const promises = new Promises()
    const deletionStep = fixture.below(4 * STEPS)
    for (let step = 0; step < STEPS; step++) {
      if (!restartEnded(fixture) && fixture.random() < 0.5) chosen(fixture, localActions).act(fixture, promises)
      if (fixture.random() < 0.3) this.#stop([fixture.pick(TOPICS) ?? 'orders'])
      if (fixture.random() < 0.3) this.#disturbPartition()
      if (step === deletionStep) this.#deleteLink()
      if (fixture.random() < 0.7) this.#watch.write()
      await this.#pass(Math.round(fixture.random() ** 2 * 1500))
    }
    healNodes(fixture)
    for (const { logs } of fixture.cluster.topics.values()) for (const log of logs) log.isUnreachable = false
    const isOver = () => fixture.witness.durable.mirrors().every(each => each.state === 'STOPPED' && !each.retryWindow)
    for (const untilMs = fixture.witness.nowMs + this.#windowMs + SETTLE_MS_MAX; !isOver(); await this.#pass(2000)) {
      if (fixture.witness.nowMs > untilMs) throw new Error('a retry window does not end')
      this.#stop(TOPICS)
    }
    await stopped(fixture)
  }

  /** Up to two producers write to each partition through the nodes. */
  async #forward(): Promise<void> {
    const fixture = this.#fixture
    const { clock, cluster, nodes } = fixture
    cluster.fence.override(new Map([['max.message.bytes', '78']]))
    for (const topic of TOPICS) fixture.source.create(topic, PARTITIONS)
    nodes.start()
    await clock.advance(1000)
    const configs = {
      'bootstrap.servers': 'west:9092',
      'mirror.produce.forwarding.enable': 'true',
      'mirror.produce.forwarding.retry.window.ms': String(this.#windowMs),
    }
    const options = { validateOnly: false, validateLink: true }
    void fixture.request('create the link', fixture.engine.createLink(linkRequest('west', configs), options))
    await clock.advance(1000)
    for (const topic of TOPICS)
      void fixture.request(`mirror ${topic}`, fixture.engine.createMirror('west', mirrorRequest(topic)))
    await clock.advance(2000)
    for (const { topicId, logs } of cluster.topics.values())
      for (const partition of logs.keys())
        for (const localId of [9000n, 9001n]) {
          const route = nodes.leaderOf(topicId, partition).engine.forwarding.route(topicId)
          if (route?.kind !== 'open') throw new Error('the link does not forward')
          if (fixture.random() < 0.4) continue
          const producer = { producerId: forwardedProducerId(route.forwardingKey, localId) ?? -1n, producerEpoch: 0 }
          const records = buildBatch({
            ...producer,
            baseSequence: 0,
            records: [{ timestamp: 0n, key: null, value: null }],
          })
          void route.send({ partition, records, timeoutMs: 5000, sendWithinMs: 5000, sender: 1 })
        }
    await clock.advance(2000)
    // With Kafka brokers, a kill loses nothing that was acknowledged.
    for (const { logs } of cluster.topics.values()) for (const log of logs) log.flushedOffset = log.logEndOffset
  }

  #stop(topics: readonly string[]): void {
    const fixture = this.#fixture
    const running = fixture.witness.durable.mirrors().filter(({ state, stopping }) => state !== 'STOPPED' && !stopping)
    const names = [...running].map(({ mirrorTopic }) => mirrorTopic).filter(topic => topics.includes(topic))
    if (names.length === 0) return
    const action = fixture.random() < 0.5 ? 'promote' : 'failover'
    const request = { selection: { names }, validateOnly: false, accept: ['SOURCE_WRITES'] }
    void fixture.request(`${action} ${names}`, fixture.engine.alterMirrors('west', action, request))
  }

  #deleteLink(): void {
    const fixture = this.#fixture
    this.#watch.deletionMs = fixture.witness.nowMs
    void fixture.request('delete the link', fixture.engine.deleteLink('west', { force: true, validateOnly: false }))
  }

  /** A partition's leader stops or starts responding, or a Kafka broker is elected. */
  #disturbPartition(): void {
    const fixture = this.#fixture
    const { name, topicId, log } = fixture.pick(this.#watch.partitions) ?? {}
    if (!topicId || !log) return
    if (fixture.random() < 0.1 && fixture.witness.isStopped(topicId)) {
      log.isLedByKafka = true
      return fixture.note(`a Kafka broker leads ${name}`)
    }
    log.isUnreachable = !log.isUnreachable
    if (log.isUnreachable) fixture.count('unreachableLeaders')
    fixture.note(`the leader of ${name} ${log.isUnreachable ? 'does not respond' : 'responds'}`)
  }

  async #pass(ms: number): Promise<void> {
    const { clock, witness, nodes } = this.#fixture
    await clock.advance(ms)
    const changes = nodes.incarnations + nodes.term
    const isDown = nodes.all.some(({ isStopping, process }) => isStopping || process.killed)
    if (isDown || changes !== this.#changes || witness.nowMs < witness.slowUntilMs) this.#soundSinceMs = witness.nowMs
    this.#changes = changes
    const [problem] = [...witness.violations, ...this.#watch.problems(witness.nowMs - this.#soundSinceMs > 2000)]
    if (problem !== undefined) throw new Error(problem)
  }
}
