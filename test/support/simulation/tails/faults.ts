/** Starts and kills the nodes and brokers of a history, and slows them down. Each fault ends by itself. */

import { systemError } from '../../../../src/broker/log/fakes/memory-file-system.ts'
import type { Delays } from '../../../../src/broker/replica/fakes/replica-cluster.ts'
import { LogRetention } from '../../../../src/broker/replica/log-retention.ts'
import { silentLogger } from '../../../../src/core/logger.ts'
import type { DiskWatch } from './disk-watch.ts'
import type { Mirror } from './mirror.ts'
import { type Feature, NODES, type Site } from './site.ts'

const FAULT_MS_MAX = 6000
/** Every fetch takes a little time, so that the followers are at different offsets. */
const SOUND: Delays = { fetchMs: 40 }

export class Faults {
  readonly #site: Site
  readonly #mirrors: readonly Mirror[]
  readonly #disks: DiskWatch
  readonly #lasting = new Set<Promise<void>>()
  /** The brokers that are down, or about to be killed. */
  readonly #doomed = new Set<number>()
  readonly #retentions = new Map<number, LogRetention>()

  constructor(site: Site, mirrors: readonly Mirror[], disks: DiskWatch) {
    this.#site = site
    this.#mirrors = mirrors
    this.#disks = disks
  }

  async start(id: number): Promise<void> {
    const { cluster, retention, time: clock } = this.#site
    this.#disks.watch(id)
    cluster.delays.set(id, { ...SOUND, ...cluster.delays.get(id) })
    await cluster.start(id)
    this.#doomed.delete(id)
    const replicas = cluster.replicas(id)
    if (!replicas || !NODES.includes(id)) return
    const gate = { isOrdinary: () => false, limitsOf: () => ({ ...retention, endOffset: Number.POSITIVE_INFINITY }) }
    const onRefused = async (_: unknown, { reason }: { readonly reason: string }): Promise<void> =>
      this.#site.demand(false, () => `the two checks of retention disagree: ${reason}`)
    const options = { replicas, gate, onRefused, intervalMs: 2000, clock, logger: silentLogger }
    this.#retentions.set(id, new LogRetention(options))
  }

  beginAtRandom(): void {
    const site = this.#site
    const [node, broker] = [site.pick(NODES), site.pick(site.brokers)]
    const any = site.random() < 0.7 ? broker : node
    const faults: readonly (readonly [Feature, () => Promise<void>])[] = [
      ['nodeKills', () => this.#killSoon(node)],
      ['brokerKills', () => this.#killSoon(broker)],
      ['powerCuts', () => this.#cutPower()],
      ['lateFetches', () => this.#delay(any, { fetchMs: site.pick([200, 500, 900, 4000]) })],
      ['bursts', () => this.#burst(site.pick(this.#mirrors.filter(mirror => !mirror.isQuiet)))],
      ['lateMetadata', () => this.#delay(any, { metadataMs: site.pick([50, 400, 2500]) })],
      ['lateReads', () => this.#delay(broker, { readMs: site.pick([20, 300, 1500]) })],
      ['unreachableBrokers', () => this.#refuseReads(broker, 'unreachable')],
      ['quotas', () => this.#refuseReads(broker, 'throttling')],
      ['elections', () => this.#elect(site.pick(this.#mirrors))],
      ['truncations', async () => this.#replaceRecords(site.pick(this.#mirrors))],
      ['sourceRetention', async () => this.#expireRecords(site.pick(this.#mirrors))],
    ]
    const [feature, begin] = site.pick(faults)
    if (!site.has(feature)) return
    const lasting: Promise<void> = begin().finally(() => this.#lasting.delete(lasting))
    this.#lasting.add(lasting)
  }

  async ended(): Promise<void> {
    await Promise.all(this.#lasting)
  }

  async endRetention(): Promise<void> {
    for (const retention of this.#retentions.values()) await retention.close()
  }

  /**
   * A leader that has restarted cannot know that the additional records of a replica which returns late are uncommitted.
   * It refuses that replica, and asks the operator for another restart.
   */
  async restartRefusingNodes(): Promise<void> {
    const { cluster, brokers } = this.#site
    // The simulated brokers run the code of a node, so they refuse too.
    for (const id of [...NODES, ...brokers]) {
      const problems = cluster.replicas(id)?.problems().join() ?? ''
      const refusals = [...problems.matchAll(/-(\d+): broker (\d+) returned with records/g)]
      for (const [text, index, follower] of refusals) {
        const [own, other] = [id, follower].map(each => cluster.replica(Number(each), Number(index))?.log)
        const end = other?.logEndOffset ?? 0
        const sharedEnd = own?.endOffsetForEpoch(other?.epochAt(end - 1) ?? -1)
        const isShared = sharedEnd?.epoch === other?.epochAt(end - 1) && (sharedEnd?.endOffset ?? 0) >= end
        this.#site.demand(!isShared, () => `node ${id} has all of them, but reports: ${text}`)
      }
      if (refusals.length > 0) await this.#kill(id, 'nothing')
    }
  }

  /** Half of the kills hit one of the next disk operations, such as a step of a drop. */
  async #killSoon(id: number): Promise<void> {
    const site = this.#site
    if (this.#doomed.has(id)) return
    this.#doomed.add(id)
    let killing: Promise<void> | undefined
    if (site.random() < 0.5) {
      let left = site.below(40)
      this.#disks.traps.set(id, ({ name, path }) => {
        if (name === 'read' || left-- > 0) return undefined
        site.count('kills at a disk operation')
        site.note(`${id} is about to ${name} ${path}`)
        killing = this.#kill(id, this.#lossOf(id))
        return systemError('EIO', path)
      })
      await site.pass(2000)
    }
    await (killing ?? this.#kill(id, this.#lossOf(id)))
  }

  /** Kafka keeps committed records only while one in-sync replica keeps its data. */
  #lossOf(id: number): 'nothing' | 'unflushed data' | 'its disk' {
    const site = this.#site
    const { cluster, assignments, brokers } = site
    const isCopy = (other: number): boolean =>
      other !== id && brokers.includes(other) && cluster.running.includes(other)
    const hasCopies = assignments.every((ids, index) => !ids.includes(id) || cluster.assignment(index).isr.some(isCopy))
    return site.has('lostData') && hasCopies ? site.pick(['nothing', 'unflushed data', 'its disk'] as const) : 'nothing'
  }

  async #kill(id: number, loss: 'nothing' | 'unflushed data' | 'its disk'): Promise<void> {
    const site = this.#site
    this.#disks.traps.delete(id)
    this.#disks.check(id)
    site.note(`${id} is killed, and loses ${loss}`)
    site.count(`a ${NODES.includes(id) ? 'node' : 'broker'} loses ${loss}`)
    void this.#retentions.get(id)?.close()
    await site.cluster.kill(id, loss === 'nothing' ? 'process' : 'machine')
    if (loss === 'its disk') site.cluster.replaceDisk(id)
    await this.#last()
    site.note(`${id} starts`)
    await this.start(id)
  }

  async #cutPower(): Promise<void> {
    const site = this.#site
    if (site.hasHadPowerCut || this.#doomed.size > 0) return
    site.hasHadPowerCut = true
    site.count('power cuts')
    for (const id of site.brokers) this.#doomed.add(id)
    await Promise.all(site.brokers.map(id => this.#kill(id, 'unflushed data')))
  }

  async #delay(id: number, delays: Delays): Promise<void> {
    const site = this.#site
    site.note(`${id} lags: ${JSON.stringify(delays)}`)
    site.cluster.delays.set(id, { ...site.cluster.delays.get(id), ...delays })
    await this.#last()
    site.note(`${id} no longer lags`)
    site.cluster.delays.set(id, SOUND)
  }

  async #burst({ source, index }: Mirror): Promise<void> {
    const site = this.#site
    const { replicas, leader } = site.cluster.assignment(index)
    const lagging = this.#delay(replicas.find(id => site.brokers.includes(id)) ?? -1, { fetchMs: 700 })
    for (const mirror of this.#mirrors) mirror.source.append(site.time.nowMs())
    for (let count = 0; count < 20; count++) source.append(site.time.nowMs())
    await site.pass(400)
    const standby = site.cluster.assignment(index).isr.find(id => NODES.includes(id) && id !== leader)
    if (standby !== undefined && site.cluster.running.includes(standby) && site.has('elections')) {
      site.note(`${standby} is elected for partition ${index} in a burst`)
      await site.cluster.elect(standby, index)
    }
    await lagging
  }

  async #refuseReads(broker: number, how: 'unreachable' | 'throttling'): Promise<void> {
    const site = this.#site
    site.note(`broker ${broker} is ${how}`)
    site.cluster[how].add(broker)
    await this.#last()
    site.note(`broker ${broker} is no longer ${how}`)
    site.cluster[how].delete(broker)
  }

  async #elect({ index }: Mirror): Promise<void> {
    const site = this.#site
    const { cluster } = site
    const candidates = cluster.assignment(index).isr.filter(id => cluster.running.includes(id))
    if (candidates.length === 0) return
    const id = site.pick(candidates)
    site.note(`${id} is elected for partition ${index}`)
    await cluster.elect(id, index)
  }

  #replaceRecords({ source, index, deletableOffset }: Mirror): void {
    const site = this.#site
    const from = source.batches.length - 1 - site.below(site.pick([5, 30, 80]))
    const { baseOffset = 0 } = source.batches[from] ?? {}
    if (baseOffset <= deletableOffset) return
    site.note(`the source replaces partition ${index} from offset ${baseOffset} on`)
    source.replaceFrom(from, site.time.nowMs())
  }

  #expireRecords({ source, index }: Mirror): void {
    const { baseOffset = 0 } = source.batches[this.#site.below(source.batches.length)] ?? {}
    source.logStartOffset = Math.max(source.logStartOffset, baseOffset)
    this.#site.note(`the source's partition ${index} starts at ${source.logStartOffset}`)
  }

  #last(): Promise<void> {
    return this.#site.pass(this.#site.below(FAULT_MS_MAX))
  }
}
