/**
 * One history of tails, from its seed alone. Two nodes with a disk limit and two or three brokers replicate the
 * partitions of a mirror through faults. Then the faults end, and every replica must equal the source.
 */
import { messageOf } from '../../../../src/core/errors.ts'
import { seededRandom } from '../../../../src/core/fakes/seeded-random.ts'
import { VirtualTime } from '../client/virtual-time.ts'
import type { Simulator } from '../simulator.ts'
import { ClientChecks } from './client-checks.ts'
import { DiskWatch, RETRIED_MS } from './disk-watch.ts'
import { Faults } from './faults.ts'
import { Mirror } from './mirror.ts'
import { NODES, Site } from './site.ts'

const STEPS = 50
/** How long the replicas may take to catch up once the faults have ended. */
const SETTLE_MS_MAX = 120_000
/** Longer than any delay of a message, and than a node skips a broker that has not responded. */
const QUIET_MS = 5000
/** The last entries of the trace in the message of a failure. The environment variable STEPS asks for more. */
const STEPS_SHOWN = Number(process.env['STEPS'] ?? 40)

export async function simulateTails(seed: number): Promise<Pick<Site, 'trace' | 'counts'>> {
  const time = new VirtualTime()
  const site = new Site(seed, time)
  try {
    await time.run(seededRandom(~seed), () => new History(site).run())
  } catch (cause) {
    const steps = site.trace.slice(-STEPS_SHOWN).join('\n  ')
    const where = cause instanceof Error && cause.name !== 'AssertionError' ? cause.stack : messageOf(cause)
    throw new Error(`seed ${seed} at ${site.elapsedMs} ms: ${where}\n  ${site.plan}\n  ${steps}`, { cause })
  }
  return { trace: site.trace, counts: site.counts }
}

export const tailsSimulator: Simulator = async seed => (await simulateTails(seed)).counts

class History {
  readonly #site: Site
  readonly #mirrors: readonly Mirror[]
  readonly #clients: readonly ClientChecks[]
  readonly #faults: Faults

  constructor(site: Site) {
    this.#site = site
    this.#mirrors = site.assignments.map((_, index) => new Mirror(site, index))
    this.#clients = this.#mirrors.map(mirror => new ClientChecks(site, mirror))
    this.#faults = new Faults(site, this.#mirrors, new DiskWatch(site, this.#mirrors))
  }

  async run(): Promise<void> {
    const site = this.#site
    await this.#startCluster()
    for (const mirror of this.#mirrors) void mirror.run()
    for (let step = 0; step < STEPS; step++) {
      // No producer can retry the first records any more.
      const ageMs = site.has('forwarding') && step < STEPS / 3 ? 2 * RETRIED_MS : 0
      const { source, isQuiet } = site.pick(this.#mirrors)
      for (let count = site.below(isQuiet ? 2 : 12); count > 0; count--) source.append(site.time.nowMs() - ageMs)
      if (site.random() < 0.8) this.#faults.beginAtRandom()
      for (const client of this.#clients) void client.requestAtRandom()
      await site.pass(Math.round(site.random() ** 2 * 1000))
    }
    await this.#faults.ended()
    await this.#faults.endRetention()
    site.note('the faults have ended')
    await site.pass(QUIET_MS)
    await this.#faults.restartRefusingNodes()
    await this.#settle()
    await this.#checkReplicas()
    site.isOver = true
  }

  async #startCluster(): Promise<void> {
    const { cluster, brokers } = this.#site
    cluster.hasTopic = false
    for (const id of [...NODES, ...brokers]) await this.#faults.start(id)
    cluster.hasTopic = true
    await cluster.publish()
  }

  #isCaughtUp({ index, source }: Mirror): boolean {
    const site = this.#site
    const { replicas, isr } = site.cluster.assignment(index)
    const leader = site.leadingNode(index)
    if (!leader?.log.tail.knowsProducers || isr.length < replicas.length) return false
    return replicas.every(id => {
      const replica = site.cluster.replica(id, index)
      const last = replica && this.#mirrors[index]?.batchesOf(replica).at(-1)
      const isAtEnd = last === source.batches.at(-1) && replica?.highWatermark === source.logEndOffset
      return isAtEnd && replica.log.logStartOffset >= Math.max(source.logStartOffset, leader.log.logStartOffset)
    })
  }

  async #checkReplicas(): Promise<void> {
    const site = this.#site
    for (const [index, client] of this.#clients.entries()) {
      const leader = site.leadingNode(index)
      site.demand(leader !== undefined, () => `partition ${index} has lost its leader without a fault`)
      client.isHealed = true
      for (const id of site.assignments[index] ?? []) {
        const replica = site.cluster.replica(id, index)
        if (replica) await client.checkDisk(id, replica)
      }
      if (leader) await client.readAll(leader)
    }
  }

  async #settle(): Promise<void> {
    const site = this.#site
    const untilMs = site.elapsedMs + SETTLE_MS_MAX
    const failure = () =>
      ['a replica does not catch up', ...this.#mirrors.flatMap(each => each.problem ?? [])].join('; ')
    while (!this.#mirrors.every(mirror => this.#isCaughtUp(mirror))) {
      site.demand(site.elapsedMs < untilMs, failure)
      await site.pass(500)
    }
  }
}
