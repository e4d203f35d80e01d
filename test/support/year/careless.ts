/**
 * The year's last event: the careless operator of the simulator works on the real pair while the applications run. It
 * may leave any state behind, so no other event can follow.
 */
import { join } from 'node:path'
import { AdminClient } from '../../../src/admin/admin-client.ts'
import { RestClient } from '../../../src/admin/rest-client.ts'
import { resolveEndpoint } from '../../../src/cli/endpoint.ts'
import type { Random } from '../../../src/core/async/random.ts'
import { exportedRecords } from '../careless/exports.ts'
import { violationsOf, Waivers } from '../careless/laws.ts'
import type { NamedLoss } from '../careless/named-losses.ts'
import { CarelessOperator, type Cluster, type Desk } from '../careless/operator.ts'
import { runTool } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import type { Application } from './application.ts'
import { type Company, linksFileOf } from './company.ts'
import { contentsOf } from './oracle.ts'
import { LINK, type Region } from './region.ts'

const COMMANDS = 10
/** The operator then kills the command. */
const PATIENCE_MS = 30_000

export async function carelessDay(company: Company, random: Random): Promise<void> {
  const { folder, env } = company.premises
  const regions = new Map(company.regions.map(region => [clusterOf(folder, region), region]))
  const teams = company.applications.map(application => new Team(company, application))
  const follow = async (): Promise<void> => {
    for (const [cluster, region] of regions) {
      const mirrors = await mirrorsAt(cluster)
      if (mirrors) await Promise.all(teams.map(team => team.observe(region, mirrors.has(team.topic))))
    }
    await Promise.all(teams.map(team => team.followTopic()))
  }
  const desk: Desk = {
    link: LINK,
    clusters: [...regions.keys()],
    topics: teams.map(({ topic }) => topic),
    groups: company.applications.map(({ name }) => name),
    exportDirectory: join(folder, 'stranded'),
    async run(args) {
      const { status, stdout, stderr } = await runTool('lockstep', args, { cwd: folder, env, timeoutMs: PATIENCE_MS })
      return { code: status, text: stdout + stderr }
    },
    async during({ cluster, topics, losses }, send) {
      const concerned = teams.filter(({ topic }) => topics.includes(topic))
      for (const team of concerned) await team.consent(regions.get(cluster) as Region, losses)
      const result = await send()
      await follow()
      return result
    },
    note: company.options.log,
  }
  const operator = new CarelessOperator(desk, random)
  await follow()
  for (let count = 0; count < COMMANDS; count++) await operator.act()
  for (const team of teams)
    for (const [cluster, region] of [...regions].toSorted(([, one]) => (one === team.home ? -1 : 1))) {
      const isWritable = (timeoutMs: number): Promise<boolean> =>
        eventually(() => follow().then(() => team.probe(region)), { timeoutMs, intervalMs: 2000 }).then(
          () => true,
          () => false,
        )
      if (await isWritable(0)) continue
      if (!(await operator.makeWritable(cluster, team.topic, isWritable))) team.readOnlyAt.push(region.name)
    }
  await Promise.all(teams.map(team => team.judge()))
}

const clusterOf = (folder: string, region: Region): Cluster => ({
  name: region.name,
  clusterId: region.kafka.clusterId,
  context: join(folder, region.directory, 'context.json'),
  linksFile: join(folder, linksFileOf(region)),
})

/** The topics that are mirrors, or about to become mirrors. Undefined while the nodes do not respond. */
async function mirrorsAt({ context }: Cluster): Promise<Set<string> | undefined> {
  const admin = new AdminClient(new RestClient(() => resolveEndpoint({ context }, {}), {}))
  const mirrors = await admin.listMirrors().catch(() => undefined)
  return mirrors && new Set(mirrors.flatMap(row => (row.mirror_status === 'STOPPED' ? [] : row.mirror_topic_name)))
}

/** Restarts its application at the cluster that has taken its topic over, and collects the facts for the laws. */
class Team {
  readonly topic: string
  readonly readOnlyAt: string[] = []
  home: Region
  readonly #company: Company
  readonly #application: Application
  readonly #waivers = new Waivers()
  readonly #mirrors = new Set<Region>()
  /** The losses that requests have named since the application last moved. */
  #losses: NamedLoss[] = []
  #takeover: Region | undefined

  constructor(company: Company, application: Application) {
    this.#company = company
    this.#application = application
    this.topic = application.topic
    this.home = company.primary
  }

  async consent(region: Region, losses: readonly NamedLoss[]): Promise<void> {
    this.#losses.push(...losses)
    if (!losses.some(({ kind }) => kind === 'deletion' || kind === 'last-copy')) return
    const isDeleted = losses.some(({ kind }) => kind === 'deletion')
    // A record that is acknowledged between this reading and the deletion would have no waiver.
    if (isDeleted && region === this.home) await this.#application.collect('kill')
    const [own, other] = [await this.#valuesAt(region), await this.#valuesAt(this.#otherThan(region))]
    for (const value of own.difference(other)) this.#waivers.lost.add(value)
  }

  async observe(region: Region, isMirror: boolean): Promise<void> {
    if (isMirror) this.#mirrors.add(region)
    else if (this.#mirrors.delete(region) && (await this.#existsAt(region))) this.#takeover = region
  }

  async followTopic(): Promise<void> {
    const application = this.#application
    const isGivenUp = this.#mirrors.has(this.home) || !(await this.#existsAt(this.home))
    const to = this.#takeover ?? (isGivenUp ? this.#otherThan(this.home) : this.home)
    this.#takeover = undefined
    if (this.#mirrors.has(to) || !(await this.#existsAt(to))) return
    if (to !== this.home) {
      await application.collect('kill')
      await this.#waiveAtMove(to)
      this.#company.options.log(`${application.name} moves to the ${to.name}`)
      this.home = to
    }
    if (!application.isRunning) await application.start(to)
  }

  /** Rejects unless the application's user can write there, or the operator has deleted the topic. */
  async probe(region: Region): Promise<void> {
    if (this.#mirrors.has(region)) throw new Error(`${this.topic} is a mirror`)
    if (!(await this.#existsAt(region))) return
    await region.as(this.#application.name).produce(this.topic, { records: [{ value: 'probe' }], idempotent: false })
  }

  async judge(): Promise<void> {
    const [company, application] = [this.#company, this.#application]
    const { name, acknowledged, processed, output } = application
    // A job also needs its output topic, which may have stayed at the other cluster.
    const works = !output && this.readOnlyAt.length === 0 && (await this.#existsAt(this.home))
    if (works) await application.awaitWork()
    await application.collect('kill')
    const kept = new Set(exportedRecords(company.premises.folder, this.topic).map(({ value }) => String(value)))
    for (const region of company.regions) for (const value of await this.#valuesAt(region)) kept.add(value)
    const violations = violationsOf({
      name: this.topic,
      acknowledged: [...acknowledged].map(([value, { partition }]) => ({ value, partition, isExpired: false })),
      isKept: value => kept.has(value),
      // A job's transaction can commit although the job is killed before it notes the records.
      processed: new Map(output ? [] : [[name, processed]]),
      waivers: this.#waivers,
      readOnlyAt: this.readOnlyAt,
    })
    for (const violation of violations) company.violate(violation)
    company.options.log(`${name} has ${acknowledged.size} acknowledged records, and ${violations.length} violations`)
  }

  async #waiveAtMove(to: Region): Promise<void> {
    const { name, acknowledged } = this.#application
    const present = await this.#valuesAt(to)
    const ofGroup = this.#losses.filter(loss => loss.kind === 'offsets').filter(({ groups }) => groups.includes(name))
    const mayDiverge = this.#losses.some(({ kind }) => kind === 'stranded' || kind === 'deletion')
    for (const value of acknowledged.keys()) {
      if (mayDiverge && !present.has(value)) this.#waivers.unread.add(value)
      if (ofGroup.length > 0) this.#waivers.of(name).add(value)
    }
    // The clusters stay diverged until one of them mirrors the other again.
    const stays = (loss: NamedLoss): boolean =>
      loss.kind === 'offsets' ? loss.isLasting : loss.kind === 'stranded' && !this.#mirrors.has(this.home)
    this.#losses = this.#losses.filter(stays)
  }

  #otherThan(region: Region): Region {
    return this.#company.regions.find(other => other !== region) ?? region
  }

  #existsAt({ admin }: Region): Promise<boolean> {
    return admin.describe(this.topic).then(
      () => true,
      error => (/UnknownTopic/.test(error.javaClass) ? false : Promise.reject(error)),
    )
  }

  async #valuesAt(region: Region): Promise<Set<string>> {
    return new Set((await this.#existsAt(region)) ? (await contentsOf(region, this.topic)).keys() : [])
  }
}
