/** A company that has set up a standby with the installed package, and with the files and grants of a plan. */
import { equal } from 'node:assert/strict'
import { copyFileSync, existsSync, readFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { runTool } from '../child-process.ts'
import { installLauncher } from '../documents/document-shell.ts'
import { installedPackage } from '../installed-package.ts'
import { JavaDriver } from '../java/driver.ts'
import type { KafkaCluster } from '../kafka/cluster.ts'
import type { Opened } from '../opened.ts'
import { nodeOption } from '../runbooks/plan-site.ts'
import { allow, CLUSTER } from '../security/secured-cluster.ts'
import { previousRelease, type Release } from '../upgrade/previous-release.ts'
import { Application, type Kind } from './application.ts'
import { Certificates, replaceFile } from './certificates.ts'
import { type Premises, Region, startKafka } from './region.ts'

export interface CompanyOptions {
  readonly folder: string
  /** Of the west. A plan's nodes at the source, which is the east, are always clients. */
  readonly mode: 'client' | 'joined'
  readonly brokers: number
  /** The release with which the year begins. Default: this version. */
  readonly release: Release | undefined
  readonly log: (text: string) => void
}

/** A user that may read one topic, or could until it was revoked. */
export interface Reader {
  readonly user: string
  readonly topic: string
  isRevoked: boolean
}

const DAY_MS = 86_400_000

export class Company {
  readonly premises: Premises
  readonly options: CompanyOptions
  primary: Region
  standby: Region
  applications: Application[] = []
  readers: Reader[] = []
  /** The broken promises. */
  readonly violations: string[] = []
  /** By region, updates a client file that the operator has forgotten. */
  readonly forgottenFiles = new Map<Region, () => void>()
  /** For each failover of a consistency set, whether its result was consistent. */
  readonly setResults: boolean[] = []
  #deployed = 0

  private constructor(
    premises: Premises,
    options: CompanyOptions,
    [east, west]: readonly [KafkaCluster, KafkaCluster],
  ) {
    this.premises = premises
    this.options = options
    this.primary = new Region(premises, 'east', east)
    this.standby = new Region(premises, 'west', west)
  }

  static async found(opened: Opened, options: CompanyOptions): Promise<Company> {
    const { folder, mode, brokers, release } = options
    const env = {
      ...(await installedPackage()).env,
      HOME: folder,
      NODE_COMPILE_CACHE: join(folder, 'compiled'),
    } as NodeJS.ProcessEnv
    if (release) {
      await mkdir(join(folder, 'bin'))
      await installLauncher(join(folder, 'bin'), await previousRelease(release))
      env['PATH'] = [join(folder, 'bin'), env['PATH']].join(delimiter)
    }
    const certificates = await opened.add(Promise.resolve(new Certificates(folder)))
    const [east, west, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
      startKafka(certificates, brokers, []),
      // The runbook of an earlier release plans joined mode as an administrator.
      startKafka(certificates, brokers, mode === 'joined' && release ? ['lockstep-west'] : []),
      JavaDriver.start({ version: '4.3.1' }),
    ])
    const company = new Company({ folder, driver, certificates, env }, options, [east, west])
    for (const region of company.regions) await opened.add(Promise.resolve({ close: () => region.kill() }))
    return company
  }

  get regions(): Region[] {
    return [this.standby, this.primary]
  }

  /** True while `lockstep` is an earlier release, which has only the commands for single steps. */
  get runsRelease(): boolean {
    return existsSync(join(this.premises.folder, 'bin'))
  }

  /** The contexts that an earlier release has planned do not name each other. */
  get hasPairContext(): boolean {
    return this.options.release === undefined
  }

  /** The region whose context the operator uses for a command that must reach `target`. */
  contextFor(target: Region): Region {
    return (this.hasPairContext && this.regions.find(({ name }) => name === 'west')) || target
  }

  violate(text: string): void {
    this.options.log(`VIOLATION: ${text}`)
    this.violations.push(text)
  }

  swap(): void {
    ;[this.primary, this.standby] = [this.standby, this.primary]
  }

  /** Its topic begins with records that are older than the brokers' default retention. */
  async deploy(kind: Kind, regionsOfUser = this.regions): Promise<Application> {
    const application = new Application(`${kind}-${++this.#deployed}`, kind)
    const { name, topic } = application
    const { primary } = this
    const reader = { user: `reader-${this.#deployed}`, topic, isRevoked: false }
    for (const region of regionsOfUser) await region.setUser(name)
    for (const region of this.regions) await region.setUser(reader.user)
    for (const each of application.topics)
      await primary.admin.createTopic(each, {
        partitions: 2,
        replicationFactor: this.options.brokers,
        configs: { 'retention.ms': '-1' },
      })
    await primary.grant([...application.acls, ...allow(reader.user, ['TOPIC', topic], 'READ')])
    const records = Array.from({ length: 5 }, (_, index) => ({
      value: `old-${index}`,
      timestamp: Date.now() - 30 * DAY_MS,
    }))
    await primary.admin.produce(topic, { partition: 0, records, idempotent: false })
    for (const [offset, { value }] of records.entries()) application.acknowledged.set(value, { partition: 0, offset })
    await application.start(primary)
    this.applications.push(application)
    this.readers.push(reader)
    return application
  }

  async installLockstep(): Promise<void> {
    const { primary: east, standby: west } = this
    const { folder, certificates } = this.premises
    const { mode, brokers } = this.options
    east.writeClientFile('admin', 'admin')
    for (const region of this.regions) (await region.changePassword())()
    if (mode === 'joined') await west.grant(allow('lockstep-west', CLUSTER, 'DESCRIBE_CONFIGS'))
    await this.#shell(
      `lockstep plan --for disaster-recovery --mode ${mode} --topics 'shop.*' --sample 200ms --directory dr --source-allows-everyone false ` +
        `--source-bootstrap-server ${east.kafka.bootstrap} --source-command-config east.properties ` +
        `--destination-bootstrap-server ${west.kafka.bootstrap} --destination-command-config west.properties ` +
        `${await nodeOption(2)} ${await nodeOption(brokers > 1 ? 2 : 1, '--source-node')}`,
    )
    const scripts = this.runsRelease ? ['grants.sh', 'failback/grants.sh'] : ['grants.sh']
    for (const script of scripts) await this.#runGrants(join(folder, 'dr', script))
    // The plan of an earlier release has other names for the halves of the link.
    if (this.runsRelease)
      for (const [half, region] of Object.entries({ source: east, destination: west }))
        copyFileSync(join(folder, `dr/failback/${half}-links.yaml`), join(folder, linksFileOf(region)))
    if (mode === 'joined')
      copyFileSync(join(west.kafka.node(1).dataDirectory, '../server.properties'), join(folder, 'dr/broker.properties'))
    // On its own host, a node has its own stores at the brokers' paths.
    for (const file of west.nodeFiles)
      replaceFile(
        file,
        readFileSync(file, 'utf8')
          .replace(certificates.brokerStore, certificates.nodeStore)
          .replace(certificates.allAuthorities, certificates.nodeTrust),
      )
    await this.#nameSets()
    await Promise.all(this.regions.map(region => region.startNodes()))
    if (this.runsRelease) for (const region of this.regions) await region.run(applyOf(region))
    else await this.#shell('sh dr/link-both-ways.sh')
  }

  /** Runs the arguments of a `kafka-acls` command in the driver's JVM, which is much faster than a JVM of its own. */
  async kafkaAcls(command: string, region?: Region): Promise<void> {
    const words = command
      .replace(/"\$\w*ADMIN_FILE"/, join(this.premises.folder, 'admin.properties'))
      .replace('"$DESTINATION"', region?.kafka.bootstrap ?? '')
    const args = words.replaceAll("'", '').split(' ').slice(1)
    const { status, out, err } = await this.premises.driver.call<Record<string, unknown>>('run-tool', {
      tool: 'org.apache.kafka.tools.AclCommand',
      args,
    })
    equal(status, 0, `${command}\n${out}${err}`)
  }

  /** A plan proposes sets only for Kafka Streams, so the operator follows docs/reference/exactly-once.md. */
  async #nameSets(): Promise<void> {
    const sets = this.applications
      .filter(({ kind }) => kind === 'exactly-once')
      .map(({ name, topics }) => ({ name, topics, groups: [name] }))
    if (sets.length === 0) return
    await this.primary.grant(allow('lockstep-east', ['TOPIC', '__consumer_offsets'], 'READ'))
    const file = join(this.premises.folder, linksFileOf(this.standby))
    const line = `mirror.consistency.sets: '${JSON.stringify({ sets })}'`
    replaceFile(file, readFileSync(file, 'utf8').replace(/^( +)bootstrap\.servers:/m, `$1${line}\n$&`))
  }

  async #runGrants(script: string): Promise<void> {
    for (const line of existsSync(script) ? readFileSync(script, 'utf8').split('\n') : []) {
      if (line.startsWith('"$tool"')) await this.kafkaAcls(line)
      if (line.startsWith('exec ')) await this.#shell(line)
    }
  }

  async #shell(line: string): Promise<void> {
    const { status, stdout, stderr } = await runTool('sh', ['-c', line], {
      cwd: this.premises.folder,
      env: this.premises.env,
    })
    equal(status, 0, `${line}\n${stdout}${stderr}`)
  }
}

export const linksFileOf = ({ directory }: Region): string => `${directory}/links.yaml`

export const applyOf = (region: Region): string => `apply -f ${linksFileOf(region)}`
