/**
 * One history of client mode, from its seed alone. Nodes with the product's wiring mirror between two brokers in
 * memory, through faults and operator actions. Then the faults end, all mirrors settle, and all of them are stopped.
 */
import type { Clock } from '../../../../src/core/async/clock.ts'
import { messageOf } from '../../../../src/core/errors.ts'
import { FindCoordinatorApi } from '../../../../src/kafka/protocol/messages/10-find-coordinator.ts'
import type { Simulator } from '../simulator.ts'
import { type Outcome, runHistory } from './chronicle.ts'
import {
  APPLICATION,
  aclOf,
  applicationGrant,
  NODE_PERMISSIONS,
  SYNCED_APPLICATION,
  TOPIC_PREFIX,
} from './destination-rules.ts'
import { checkStopped, hasTombstones, unsettled } from './ending.ts'
import { Faults } from './faults.ts'
import { Mirror } from './mirror.ts'
import { Operator } from './operator.ts'
import { GROUP, Plan } from './plan.ts'
import { SimulatedNode } from './simulated-node.ts'
import { Site } from './site.ts'
import type { SourcePartition } from './source.ts'
import { checkStatus, viewOf } from './status-checks.ts'

const STEPS = 60

export function simulateClient(seed: number): Promise<Outcome> {
  const create = (time: Clock): Site => new Site(seed, time, random => new Plan(random))
  return runHistory(seed, create, site => new History(site).run())
}

export const clientSimulator: Simulator = async seed => (await simulateClient(seed)).counts

class History {
  readonly #site: Site
  readonly #faults: Faults
  readonly #operator: Operator

  constructor(site: Site) {
    this.#site = site
    this.#faults = new Faults(site)
    this.#operator = new Operator(site)
  }

  async run(): Promise<void> {
    const site = this.#site
    await this.#startClusters()
    for (let id = 1; id <= site.plan.nodes; id++) site.nodes.push(new SimulatedNode(id, site))
    await this.#until(() => (site.coordinator ? undefined : 'there is no link coordinator'))
    this.#operator.createLink()
    await this.#until(() => (site.coordinator?.listLinks().length ? undefined : 'the link is not created'))
    const firstStop = site.below(STEPS)
    // A stop is most likely to go wrong while a request is delayed.
    const stopSoon = (): unknown => site.random() < 0.4 && site.time.after(site.below(500), () => this.#operator.stop())
    for (let step = 0; step < STEPS; step++) {
      if (step === firstStop) this.#faults.onDelayed = stopSoon
      if (step === firstStop && site.plan.has('overtakenWrites')) this.#overtakeWrite()
      if (step === 1) for (const mirror of site.mirrors) if (site.random() < 0.8) this.#operator.createMirror(mirror)
      await this.#step(step >= firstStop)
      await site.pass(Math.round(site.random() ** 3 * 4000))
      await this.#check()
    }
    await this.#heal()
    await this.#strikeSettled()
    await this.#stopAll()
  }

  async #startClusters(): Promise<void> {
    const site = this.#site
    const { source, destination } = site
    const onImage = (): void => {
      try {
        for (const mirror of destination.isUp ? site.mirrors : []) mirror.checkFence()
      } catch (error) {
        site.fail(messageOf(error))
      }
    }
    destination.onStarted = async ({ controller }) => {
      this.#faults.installPolicy()
      await controller.subscribe({ name: 'applications', onImage })
    }
    await Promise.all([source.broker.start(), destination.start()])
    const grants = NODE_PERMISSIONS.map(permission => aclOf('lockstep', 'ALLOW', permission))
    await destination.node.controller.acls.createAcls([...grants, applicationGrant(APPLICATION)])
    await source.broker.node.controller.acls.createAcls([applicationGrant(SYNCED_APPLICATION)])
    await source.broker.node.call(FindCoordinatorApi, { key: GROUP }, { version: 3 })
    for (const name of ['orders', 'payments', 'returns'].slice(0, 1 + site.below(3)))
      site.mirrors.push(new Mirror(site, await source.createTopic(TOPIC_PREFIX + name)))
  }

  async #step(mayStop: boolean): Promise<void> {
    const site = this.#site
    const { source, plan } = site
    const chance = (share: number): boolean => site.random() < share
    const mirror = site.pick(site.mirrors)
    const isFaulty = chance(0.3)
    if (isFaulty) await site.pick<(() => unknown) | undefined>(this.#faults.actions)?.()
    await source.trickle()
    for (const partition of source.partitions) if (chance(0.2)) await source.produce(partition)
    if (plan.has('groups') && chance(0.3)) await source.commitOffset(site.pick(source.partitions))
    if (plan.has('sourceRetention') && chance(0.1)) await source.deleteRecords(site.pick(source.partitions))
    if (plan.has('sourceConfigs') && chance(0.1)) await source.alterConfigs(mirror.source)
    if (chance(0.1)) await mirror.writeAsApplication(site.pick(mirror.partitions))
    if (chance(isFaulty ? 0.3 : 0.08)) site.pick(this.#operator.actions(mayStop))()
  }

  async #check(): Promise<void> {
    const site = this.#site
    for (const mirror of site.destination.isUp ? site.mirrors : []) {
      await mirror.checkRecords()
      await checkStatus(site, mirror)
    }
  }

  async #heal(): Promise<void> {
    const site = this.#site
    site.note('the faults end')
    await this.#faults.heal()
    for (const partition of site.source.partitions) await site.source.endTransactions(partition)
    await this.#settle()
  }

  async #settle(): Promise<void> {
    const site = this.#site
    await this.#until(() => (site.elapsedMs > this.#faults.lastArrivalMs ? undefined : 'a request is in flight'))
    await this.#until(() => unsettled(site, this.#operator))
  }

  /** These faults need a mirror that is writing, which is rare among other faults. */
  async #strikeSettled(): Promise<void> {
    const { coordinator, mirrors, plan, source } = this.#site
    const mirror = mirrors.find(each => coordinator && viewOf(coordinator, each)?.status === 'ACTIVE')
    if (!mirror) return
    const partition = this.#site.pick(mirror.partitions).source
    if (plan.has('groups') && plan.has('lateCommits')) await this.#delayCommit(partition)
    if (plan.has('foreignWrites')) await this.#faults.writeForeign(mirror)
    else if (plan.has('overtakenWrites')) {
      this.#overtakeWrite()
      source.trickling.add(partition)
    }
    await source.trickle()
    this.#faults.failOver = undefined
    await this.#settle()
  }

  /** The group keeps committing at the source, so the next link coordinator has newer offsets than the late commit. */
  async #delayCommit(partition: SourcePartition): Promise<void> {
    const site = this.#site
    this.#faults.outlivesCommit = true
    for (let left = 6; left > 0; left--) {
      await site.source.produce(partition)
      await site.source.endTransactions(partition)
      await site.source.commitOffset(partition)
      await site.pass(1000)
      await this.#check()
    }
    this.#faults.outlivesCommit = false
    await this.#settle()
  }

  #overtakeWrite(): void {
    this.#faults.failOver = mirror => this.#operator.alter('failover', [mirror], { acceptFillers: true })
  }

  async #stopAll(): Promise<void> {
    const site = this.#site
    site.note('all mirrors have settled')
    const running = (): Mirror[] => site.mirrors.filter(mirror => mirror.topicId && !mirror.isReleased)
    const stop = (mirror: Mirror): void => {
      const isActive = site.coordinator && viewOf(site.coordinator, mirror)?.status === 'ACTIVE'
      if (isActive) site.count('caught-up mirrors')
      if (isActive && !hasTombstones(mirror) && site.random() < 0.7) this.#operator.alter('promote', [mirror])
      else this.#operator.alter('failover', [mirror], { acceptFillers: true })
    }
    for (const mirror of running()) stop(mirror)
    await this.#until(async () => {
      const text = await unsettled(site, this.#operator)
      if (text !== undefined || running().length === 0) return text
      // A connection that the last fault has cut can fail a request when all looks settled.
      for (const mirror of running()) if (mirror.isStopRefused) stop(mirror)
      return `${running().map(({ name }) => name)} does not stop`
    })
    const { coordinator } = site
    for (const mirror of site.mirrors) if (coordinator && mirror.topicId) await checkStopped(site, mirror, coordinator)
  }

  /** Lets time pass, with all checks, until nothing is missing. */
  #until(missing: () => string | undefined | Promise<string | undefined>): Promise<void> {
    return this.#site.until(() => this.#check().then(missing))
  }
}
