/**
 * One history of a careless operator at the two sites of the `failback` simulator, from its seed alone. The operator
 * runs real commands while applications work and clusters fail, and must finally make each copy writable.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { AclPattern, WILDCARD } from '../../../../../src/broker/metadata/acl.ts'
import { messageOf } from '../../../../../src/core/errors.ts'
import { type Uuid, ZERO_UUID } from '../../../../../src/core/uuid.ts'
import { FindCoordinatorApi } from '../../../../../src/kafka/protocol/messages/10-find-coordinator.ts'
import { allowEveryone, denyWrites, isWriteBlock, markerOf } from '../../../../../src/link/ports/write-block-acls.ts'
import { FAILOVERS, ROUTINES } from '../../../careless/commands.ts'
import { CarelessOperator, type Cluster, type Desk, FAILOVER_MS } from '../../../careless/operator.ts'
import { pick } from '../../../scenarios/chance.ts'
import type { Simulator } from '../../simulator.ts'
import { type Outcome, runHistory } from '../chronicle.ts'
import { aclOf, installPolicy, TOPIC_PREFIX } from '../destination-rules.ts'
import { Applications } from '../failback/applications.ts'
import type { Copy } from '../failback/copy.ts'
import { Faults } from '../failback/faults.ts'
import { LINK } from '../failback/plan.ts'
import { type Site, Sites } from '../failback/sites.ts'
import { Administrators } from './administrators.ts'
import type { GroupKind } from './group.ts'
import { Outages } from './outages.ts'
import { CarelessPlan } from './plan.ts'
import { imitateReplicas } from './replicas.ts'
import { RETIRED } from './staff.ts'
import { Terminals, urlOf } from './terminals.ts'
import { type Consent, Topic } from './topic.ts'

const COMMANDS_PER_HISTORY = 14
/** The operator then opens another terminal, and lets the command run on. */
const PATIENCE_MS = 8000
const STEP_MS = 500
const SLOW_PRODUCER_MS = 12_000
/** Of the commands in a history with administrators. */
const ROUTINE_SHARE = 0.75

export async function simulateCareless(seed: number): Promise<Outcome> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-careless-'))
  let terminals: Terminals
  try {
    return await runHistory(
      seed,
      time => {
        const sites = new Sites(seed, time, random => new CarelessPlan(random, seed))
        terminals = new Terminals(sites, time)
        return sites
      },
      async sites => {
        for (const site of sites.both) await site.startBroker()
        await new History(sites, terminals, folder).run()
      },
    )
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export const carelessSimulator: Simulator = async seed => (await simulateCareless(seed)).counts

function groupsOf(plan: CarelessPlan): GroupKind[] {
  const hasResident = plan.is('residentGroup') && !plan.is('shortRetention')
  return [
    { name: 'shop-web', pollMs: 1500 },
    { name: 'billing', pollMs: 8000 },
    ...(plan.is('shareGroup') ? [{ name: 'shop-jobs', pollMs: 4000, isShare: true } as const] : []),
    ...(hasResident ? [{ name: 'audit', pollMs: 12_000, isResident: true } as const] : []),
  ]
}

class History {
  /** The sites at which the deletion of a link has reported a write block that stays. */
  readonly #leftBlocked = new Set<Site>()
  readonly #sites: Sites<CarelessPlan>
  readonly #terminals: Terminals
  readonly #outages: Outages
  readonly #faults: Faults
  /** Those that still have applications. */
  readonly #topics: Topic[]
  readonly #administrators: Administrators | undefined
  readonly #applications: Applications
  readonly #clusters: ReadonlyMap<Site, Cluster>
  readonly #operator: CarelessOperator
  readonly #running = new Set<Promise<void>>()
  /** The replication factors at the sites that have several brokers. */
  readonly #factors = new Map<Site, ReadonlyMap<Uuid, number>>()
  /** Where and when each topic's producer has last written. */
  readonly #lastWrites = new Map<Topic, { readonly site: Site; readonly atMs: number }>()

  constructor(sites: Sites<CarelessPlan>, terminals: Terminals, folder: string) {
    this.#sites = sites
    this.#terminals = terminals
    this.#outages = new Outages(sites)
    this.#faults = new Faults(sites)
    const groups = groupsOf(sites.plan)
    const exportDirectory = join(folder, 'stranded')
    const names = sites.pick([['orders'], ['orders', 'payments']]).map(name => TOPIC_PREFIX + name)
    const { administration } = sites.plan
    this.#administrators = administration && new Administrators(sites, administration, names)
    const accessLaw = this.#administrators?.law
    const world = { sites, outages: this.#outages, faults: this.#faults, terminals, groups, exportDirectory, accessLaw }
    this.#topics = names.map(name => new Topic(world, name))
    this.#applications = new Applications(sites, this.#topics)
    this.#clusters = new Map(sites.both.map(site => [site, clusterOf(site, folder)]))
    const desk: Desk = {
      link: LINK,
      clusters: [...this.#clusters.values()],
      topics: names,
      groups: groups.map(({ name }) => name),
      exportDirectory,
      run: args => terminals.run(args),
      during: (request, send) => this.#during(request, send),
      note: text => sites.note(text.replaceAll(folder, '.')),
    }
    this.#operator = new CarelessOperator(desk, sites.random)
  }

  async run(): Promise<void> {
    try {
      await this.#startClusters()
      await this.#startLink()
      await this.#actCarelessly()
      if (this.#topics.length === 0) return
      await this.#makeWritable()
      await this.#loseDisks()
    } finally {
      // A command that is left behind could have a file open.
      const { trace } = this.#sites
      const steps = trace.length
      await this.#interruptCommands()
      trace.length = steps
    }
  }

  async #startClusters(): Promise<void> {
    const sites = this.#sites
    for (const site of sites.both) await this.#observe(site)
    await this.#administrators?.prepare()
    for (const site of sites.both) site.startNodes()
    await sites.until(() => (sites.both.every(site => site.isWhole) ? undefined : 'the nodes do not start'))
    // The policy would refuse the configs of the coordinators' topics, so these are created first.
    const ofShares = { keyType: 2, coordinatorKeys: [`group:${ZERO_UUID}:0`] }
    await sites.west.broker.node.call(FindCoordinatorApi, ofShares, { version: 6 })
    if (sites.plan.is('westHasPolicy')) installPolicy(sites.west.broker.node, () => true)
    const writeHistory = async (topic: Topic): Promise<void> => {
      for (let batch = 0; batch < 4; batch++) this.#applications.write(topic.home)
      await this.#applications.endTransactions()
    }
    for (const topic of this.#topics) {
      await topic.create()
      await writeHistory(topic)
      await topic.startGroups({ purged: sites.plan.is('purgedHistory') })
      await writeHistory(topic)
    }
  }

  async #observe(site: Site): Promise<void> {
    const sites = this.#sites
    const { controller } = site.broker.node
    const { hasAuthorizer, allowIfNoAcl } = sites.plan.brokerOf(site.name)
    const ofGroups = { ...aclOf('lockstep', 'ALLOW', ['READ', 'GROUP', WILDCARD]), patternType: AclPattern.LITERAL }
    if (hasAuthorizer && !allowIfNoAcl) await controller.acls.createAcls([ofGroups])
    if (sites.plan.is('replicatedTopics') && !(site === sites.west && sites.plan.is('westHasOneBroker')))
      this.#factors.set(site, imitateReplicas(site.broker.node))
    const onImage = (): void => {
      for (const topic of this.#topics) topic.at(site).topicId = controller.image.topicIds.get(topic.name)
    }
    await controller.subscribe({ name: 'applications', onImage })
    const deleteTopics = controller.deleteTopics.bind(controller)
    controller.deleteTopics = (deleted, options) =>
      sites.turns.run(async () => {
        for (const topic of this.#topics) {
          const copy = topic.at(site)
          if (deleted.some(one => one.topicId === copy.topicId || one.name === copy.name))
            await topic.beforeDeletion(copy)
        }
        return await deleteTopics(deleted, options)
      })
  }

  async #startLink(): Promise<void> {
    const sites = this.#sites
    const succeed = async (site: Site, args: readonly string[]): Promise<string> => {
      let printed = ''
      // The peer may not have published its status yet.
      await sites.until(async () => {
        const { code, text } = await this.#terminals.run([...args, '--url', urlOf(site.name)])
        printed = text
        return code === 0 ? undefined : text
      })
      return printed
    }
    for (const [site, { linksFile }] of this.#clusters) {
      const remote = `--remote-cluster=${this.#clusters.get(site.peer)?.clusterId}`
      await succeed(site, ['link', 'create', LINK, remote, ...sites.plan.linkOptionsOf(site.name)])
      writeFileSync(linksFile, await succeed(site, ['export']))
    }
    // No node can know that a slow producer will write again before it has paused once.
    await this.#pass(sites.plan.is('slowProducers') ? SLOW_PRODUCER_MS + 1500 : 8000)
  }

  async #actCarelessly(): Promise<void> {
    const sites = this.#sites
    this.#faults.left = sites.pick([0, 0, 1, 2])
    for (let count = 0; count < COMMANDS_PER_HISTORY; count++) {
      await this.#administer()
      if (this.#topics.length === 0) return
      const site = sites.pick([sites.pick(this.#topics).home.site, sites.pick(sites.both)])
      const isOutage = this.#outages.isOver && sites.random() < 0.15
      if (isOutage) await this.#await(this.#outages.draw(site))
      const isAlarmed = isOutage && !this.#outages.isOver && sites.random() < 0.6
      const isRoutine = !isAlarmed && (sites.plan.administration?.random() ?? 1) < ROUTINE_SHARE
      const command = isRoutine ? this.#runRoutine() : this.#operator.act(isAlarmed ? FAILOVERS : undefined)
      const acting: Promise<void> = command.finally(() => this.#running.delete(acting))
      this.#running.add(acting)
      await this.#await(acting, isRoutine ? FAILOVER_MS : PATIENCE_MS)
      await this.#pass(sites.pick([0, 0, 1000, 4000]))
      if (sites.random() < 0.05) await this.#await(this.#interruptCommands())
    }
    sites.note('the faults end')
    this.#faults.left = 0
    await this.#await(this.#interruptCommands())
    await this.#awaitRecovery()
  }

  #runRoutine(): Promise<void> {
    const [topic] = this.#topics as [Topic]
    const other = topic.at(topic.home.site.peer)
    const lines = ROUTINES[other.isWritable ? 'afterFailover' : 'withStandby']
    return this.#operator.act(lines, [this.#clusters.get(other.site) as Cluster])
  }

  /** The site of all applications, unless they are split or moving. A change at any other site need not follow them. */
  get #primary(): Site | undefined {
    const site = this.#topics[0]?.home.site
    // A cutover leaves its mirrors active while it waits.
    const links = site?.peer.coordinator?.listLinks() ?? []
    if (links.some(({ cutover }) => cutover && !['COMPLETED', 'ROLLED_BACK'].includes(cutover.state))) return undefined
    return this.#topics.every(topic => topic.isSettled && topic.home.site === site) ? site : undefined
  }

  /** The administrators work between the operator's commands. */
  async #administer(): Promise<void> {
    const [sites, administrators, primary] = [this.#sites, this.#administrators, this.#primary]
    const { administration } = sites.plan
    if (!administration || !administrators || !primary || this.#running.size > 0) return
    const { random } = administration
    if (administration.is('emptyPrimary') && this.#outages.isOver && random() < 0.2)
      return await this.#losePrimary(administrators, primary)
    const retired = this.#topics.findIndex(({ name }) => name === RETIRED.topic)
    const mayRetire = administration.is('retiredTopic') && !sites.plan.is(`${primary.name}DeletesNoTopic`)
    // The ACLs of a deleted topic are most at risk while the other cluster has a writable copy.
    const share = this.#topics[retired]?.at(primary.peer).isWritable ? 0.8 : 0.05
    if (mayRetire && retired >= 0 && random() < share) {
      await this.#stopApplications(retired, 1)
      await administrators.retire(primary)
    } else await administrators.act(primary)
    await this.#pass(pick([0, 6000, 11_000], random))
    // A later failover would excuse a change that has not arrived, but a green drill does not.
    const standby = this.#clusters.get(primary.peer) as Cluster
    if (random() < 0.6) await this.#await(this.#operator.act(ROUTINES.scheduled, [standby]))
  }

  /** Ends the history, of which only the third law still applies. The operator fails over once the link has reacted. */
  async #losePrimary(administrators: Administrators, primary: Site): Promise<void> {
    const standby = primary.peer
    const copies = this.#topics.map(topic => topic.at(standby)).filter(({ topicId }) => topicId)
    const names = this.#topics.map(({ name }) => name)
    this.#faults.left = 0
    await this.#stopApplications(0, names.length)
    await administrators.loseCluster(primary, names)
    await this.#pass(30_000)
    const { context } = this.#clusters.get(standby) as Cluster
    const failover = this.#terminals.run(['failover', '--force', '--context', context])
    await this.#await(failover)
    const { code, text } = await failover
    this.#sites.note(`a failover at ${standby.name} ends with ${code}: ${text.replaceAll(/\s+/g, ' ').slice(-500)}`)
    if (code !== 0) return
    this.#sites.count('failovers from an empty primary')
    for (const { name } of copies) administrators.law.move(name, standby.name, ['revocations', 'grants'])
    await this.#pass(11_000)
  }

  async #stopApplications(index: number, count: number): Promise<void> {
    await this.#applications.endTransactions()
    this.#topics.splice(index, count)
  }

  async #awaitRecovery(): Promise<void> {
    const sites = this.#sites
    const isHealed = (): boolean =>
      this.#outages.isOver && sites.elapsedMs > this.#faults.endMs && sites.both.every(site => site.isWhole)
    assert(await this.#pass(180_000, isHealed), 'the nodes do not recover from the faults')
  }

  /** The last takeover also shows where the groups would resume at the standby. */
  async #makeWritable(): Promise<void> {
    for (const topic of this.#topics)
      for (const copy of [topic.home, topic.at(topic.home.site.peer)]) {
        if (this.#leftBlocked.has(copy.site)) await this.#removeBlock(copy)
        if (await this.#remedy(topic, copy)) continue
        // A node may refuse to make a second copy writable while the primary responds.
        this.#outages.start(copy.site.peer, 'lostSites', FAILOVER_MS)
        if (!(await this.#remedy(topic, copy))) topic.readOnlyAt.push(copy.site.name)
        await this.#awaitRecovery()
      }
    await this.#pass(10_000, () => this.#topics.every(({ isMoving }) => !isMoving))
    await this.#pass(9000)
  }

  /** The manual's `kafka-acls` commands for a write block that has outlived its link. */
  async #removeBlock({ site, name }: Copy): Promise<void> {
    const { controller } = site.broker.node
    const acls = [...controller.image.acls.values()]
    const block = [denyWrites(name), allowEveryone(name)].filter(entry => isWriteBlock(entry, acls))
    await this.#await(controller.acls.deleteAcls([...block, ...block.map(markerOf)]))
  }

  async #loseDisks(): Promise<void> {
    for (const [site, factors] of this.#factors)
      for (const topic of this.#topics) {
        const copy = topic.at(site)
        // Once the operator has deleted the replicated topic, a new mirror only has a source with one replica.
        if (topic.deletedAt.has(site) && !this.#factors.has(site.peer)) continue
        if (copy.topicId && !factors.has(copy.topicId)) await this.#sites.turns.run(() => topic.loseDisk(copy))
        this.#sites.count('lost disks')
      }
  }

  async #remedy(topic: Topic, copy: Copy): Promise<boolean> {
    const isDone = (): boolean => copy.topicId === undefined || topic.isUsable(copy)
    if (isDone()) return true
    for (const each of topic.copies) {
      const view = each.viewAt(each.site.coordinator)
      if (view) this.#sites.note(`${each} is ${view.status}: ${view.reason}`)
    }
    const cluster = this.#clusters.get(copy.site) as Cluster
    const remedies = this.#operator.makeWritable(cluster, topic.name, ms => this.#passFor(ms, isDone))
    await this.#await(remedies)
    this.#sites.count('remedies')
    return await remedies
  }

  /** Only waits, because `#await` runs the steps meanwhile. */
  async #passFor(ms: number, isDone: () => boolean): Promise<boolean> {
    const sites = this.#sites
    for (const untilMs = sites.elapsedMs + ms; !isDone() && sites.elapsedMs < untilMs;) await sites.pass(STEP_MS)
    return isDone()
  }

  readonly #during: Desk['during'] = async ({ line, cluster, topics, losses }, send) => {
    const sites = this.#sites
    const consent: Consent = { site: sites[cluster.name as Site['name']], losses, endedMs: undefined }
    for (const topic of this.#topics) if (topics.includes(topic.name)) topic.consents.add(consent)
    const primary = this.#primary
    const result = await send()
    const isGreenDrill = line === 'drill' && result.code === 0 && losses.length === 0
    if (isGreenDrill && primary && primary === this.#primary) this.#administrators?.judgeDrill(primary.peer)
    consent.endedMs = sites.elapsedMs
    sites.count(result.code === 0 ? 'successful requests' : 'failed requests')
    if (/only\s+kafka-acls\s+can\s+remove/.test(result.text)) this.#leftBlocked.add(consent.site.peer)
    if (result.text.includes('--accept ')) sites.count('offers to accept a loss')
    return result
  }

  #interruptCommands(): Promise<void> {
    return this.#terminals.interrupt(Promise.allSettled(this.#running))
  }

  /** Runs the steps until the work has ended, or for that long. */
  async #await(work: Promise<unknown>, ms = Number.POSITIVE_INFINITY): Promise<void> {
    let hasEnded = false
    work.then(
      () => {
        hasEnded = true
      },
      error => this.#sites.fail(messageOf(error)),
    )
    await this.#pass(ms, () => hasEnded)
  }

  /** Lets time pass in steps, with the applications and the laws. Resolves to true once `isDone`. */
  async #pass(ms: number, isDone = (): boolean => false): Promise<boolean> {
    const sites = this.#sites
    for (const untilMs = sites.elapsedMs + ms; !isDone() && sites.elapsedMs < untilMs;) {
      await sites.pass(STEP_MS)
      for (const topic of this.#topics) {
        await sites.turns.run(() => topic.advance())
        this.#produce(topic)
      }
      this.#administrators?.judge()
    }
    return isDone()
  }

  /** A producer writes as soon as it has started, and then steadily to the cluster whose address it has. */
  #produce(topic: Topic): void {
    const { elapsedMs, plan } = this.#sites
    const { site } = topic.home
    const last = this.#lastWrites.get(topic)
    const isDue = last?.site !== site || elapsedMs >= last.atMs + (plan.is('slowProducers') ? SLOW_PRODUCER_MS : 900)
    if (!isDue || this.#outages.isLost(site)) return
    this.#lastWrites.set(topic, { site, atMs: elapsedMs })
    this.#applications.write(topic.home)
  }
}

/** Writes the site's context, as a plan does. */
function clusterOf({ name, peer, broker }: Site, folder: string): Cluster {
  const { clusterId } = broker.node.controller.image
  const context = join(folder, `${name}.json`)
  writeFileSync(context, JSON.stringify({ url: urlOf(name), cluster: clusterId, name, peer: `${peer.name}.json` }))
  return { name, clusterId, context, linksFile: join(folder, `${name}.yaml`) }
}
