/**
 * One history of two sites in client mode, from its seed alone. The topics move between the clusters several times, by
 * a reverse or by a stop and a restore, while applications write and faults hit the steps. Then the copies must agree.
 */
import type { Clock } from '../../../../../src/core/async/clock.ts'
import { messageOf } from '../../../../../src/core/errors.ts'
import { CreateAclsApi } from '../../../../../src/kafka/protocol/messages/30-create-acls.ts'
import { linkRequest, mirrorRequest } from '../../../../../src/link/fakes/engine-fixture.ts'
import type { Simulator } from '../../simulator.ts'
import { type Outcome, runHistory } from '../chronicle.ts'
import { TOPIC_PREFIX } from '../destination-rules.ts'
import { Applications } from './applications.ts'
import type { Copy } from './copy.ts'
import { Faults } from './faults.ts'
import { LINK, Plan } from './plan.ts'
import { type Site, Sites } from './sites.ts'
import { type Method, Switchover } from './switchover.ts'
import { Topic } from './topic.ts'

const REVERSES = ['reverse-and-start-mirror', 'reverse-and-pause-mirror'] as const

export function simulateFailback(seed: number): Promise<Outcome> {
  const create = (time: Clock): Sites => new Sites(seed, time, random => new Plan(random))
  return runHistory(seed, create, sites => new History(sites).run())
}

export const failbackSimulator: Simulator = async seed => (await simulateFailback(seed)).counts

class History {
  readonly #sites: Sites
  readonly #topics: readonly Topic[]
  readonly #applications: Applications
  readonly #faults: Faults
  /** The writable copy of each topic between two rounds. */
  readonly #primaries = new Map<Topic, Copy>()

  constructor(sites: Sites) {
    this.#sites = sites
    this.#topics = sites.pick([['orders'], ['orders', 'payments']]).map(name => new Topic(sites, TOPIC_PREFIX + name))
    this.#applications = new Applications(sites, this.#topics)
    this.#faults = new Faults(sites)
  }

  async run(): Promise<void> {
    const sites = this.#sites
    await this.#start()
    const methods: Method[] = [sites.pick(REVERSES), 'promote', 'failover', sites.pick([...REVERSES, 'failover'])]
    while (methods.length > 0) {
      await sites.pass(sites.pick([0, 300, 3000]))
      await this.#switchOver(methods.splice(sites.below(methods.length), 1)[0] as Method)
    }
    sites.note('the faults end')
    this.#faults.left = 0
    await this.#applications.stop()
    await this.#until(() => (sites.elapsedMs > this.#faults.endMs ? undefined : 'a fault lasts'))
    for (const [topic, primary] of this.#primaries) {
      const mirror = topic.peerOf(primary)
      await this.#until(() => sites.turns.run(() => topic.difference(primary, mirror.viewAt(mirror.site.coordinator))))
    }
  }

  async #start(): Promise<void> {
    const sites = this.#sites
    for (const site of sites.both) await site.startBroker().then(() => this.#observe(site))
    for (const site of sites.both) site.startNodes()
    await sites.until(() => (sites.both.every(site => site.isWhole) ? undefined : 'the nodes do not start'))
    for (const { coordinator, peer } of sites.both) {
      const { clusterId: remoteClusterId } = peer.broker.node.controller.image
      const request = { ...linkRequest(LINK), configs: sites.plan.linkProperties, remoteClusterId }
      // The peer may not have published its status yet.
      const options = { validateOnly: false, validateLink: true }
      await sites.until(() => coordinator?.createLink(request, options).then(() => undefined, messageOf))
    }
    void this.#applications.run()
    for (const topic of this.#topics) {
      const site = sites.pick(sites.both)
      await topic.create(site)
      this.#primaries.set(topic, topic.at(site))
      await site.peer.coordinator?.createMirror(LINK, mirrorRequest(topic.name))
    }
    if (sites.plan.has('aclSync')) await this.#startAclSync()
  }

  /** It starts once the first mirrors are published. */
  async #startAclSync(): Promise<void> {
    await this.#sites.pass(1000)
    const changes = [{ name: 'acl.sync.enable', value: 'true', operation: 'SET' }] as const
    for (const { coordinator } of this.#sites.both)
      await coordinator?.alterLinkConfigs(LINK, changes, { validateOnly: false })
  }

  /** Checks each change of the metadata. Applications write at the worst moments: before a fence, and after it. */
  async #observe(site: Site): Promise<void> {
    const sites = this.#sites
    const { controller } = site.broker.node
    const fail = (error: unknown): void => sites.fail(messageOf(error))
    const writeSome = (): void => {
      for (const topic of this.#topics) if (sites.random() < 0.4) this.#applications.write(topic.at(site))
    }
    const onImage = (): void => {
      try {
        for (const topic of this.#topics) topic.checkMetadata(topic.at(site))
        writeSome()
      } catch (error) {
        fail(error)
      }
    }
    await controller.subscribe({ name: 'applications', onImage })
    site.broker.onArrival = ({ apiKey }) => apiKey === CreateAclsApi.key && writeSome()
    const deleteTopics = controller.deleteTopics.bind(controller)
    controller.deleteTopics = (deleted, options) =>
      sites.turns.run(async () => {
        for (const topic of this.#topics) {
          const copy = topic.at(site)
          if (deleted.some(one => one.topicId === copy.topicId || one.name === copy.name))
            await topic.checkDeletion(copy).catch(fail)
        }
        return await deleteTopics(deleted, options)
      })
  }

  /** The late requests and the network partition of one round can last into the next. */
  async #switchOver(method: Method): Promise<void> {
    const sites = this.#sites
    sites.note(`the operator begins: ${method}`)
    const running = new Set<Switchover>()
    for (const [topic, from] of this.#primaries) {
      const mirroredEnd = (partition: number): number => topic.peerOf(from).log(partition).logEndOffset
      if (sites.plan.has('deletedRecords') && sites.random() < 0.3)
        await this.#applications.deleteRecords(topic, from, mirroredEnd)
      const switchover = new Switchover(sites, this.#applications, { topic, method, from })
      await switchover.prepare()
      running.add(switchover)
      const interrupt = (): unknown => running.has(switchover) && switchover.interrupt()
      if (sites.random() < 0.3) sites.time.after(1 + sites.below(sites.pick([1000, 4000, 15_000])), interrupt)
    }
    this.#faults.left = sites.pick([0, 1, 2, 3])
    if (method === 'failover' && sites.plan.has('networkPartitions')) this.#faults.partitionNetwork()
    await this.#until(async () => {
      const missing: string[] = []
      for (const switchover of running) {
        const text = await switchover.advance()
        if (text !== undefined) missing.push(text)
        else if (running.delete(switchover)) this.#primaries.set(switchover.topic, switchover.primary)
      }
      return missing.join('\n') || undefined
    })
  }

  /** Lets time pass, with all checks, until nothing is missing. */
  #until(missing: () => string | undefined | Promise<string | undefined>): Promise<void> {
    const sites = this.#sites
    return sites.until(async () => {
      await sites.turns.run(async () => {
        for (const topic of this.#topics) await topic.checkRecords().then(() => topic.checkHealth())
      })
      return await missing()
    })
  }
}
