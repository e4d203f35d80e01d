/** A source and a destination in each mode, all with TLS, SCRAM and an authorizer, and all open or all closed. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { javaProperties } from '../clients/client-security.ts'
import type { Mode } from '../cutover/cutover-fixture.ts'
import { blocksOf } from '../documents/command-blocks.ts'
import { DocumentShell } from '../documents/document-shell.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import type { InstalledPackage } from '../installed-package.ts'
import type { JavaDriver } from '../java/driver.ts'
import { KafkaCluster, shortSession } from '../kafka/cluster.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { RestClient } from '../rest-client.ts'
import type { Acl } from '../security/acls-in-force.ts'
import type { Credentials } from '../security/credentials.ts'
import { Application } from './application.ts'
import { type Names, runCommands, withNames } from './runbook-commands.ts'
import { securedProperties } from './site-security.ts'

export interface SiteOptions {
  /** `allow.everyone.if.no.acl.found`. The open source is Apache Kafka, and the closed one a Lockstep node. */
  readonly isOpen: boolean
  readonly installed: InstalledPackage
  readonly credentials: Credentials
  readonly driver: JavaDriver
}

interface Cluster {
  /** The listener for the operator, who is a super user. */
  readonly bootstrap: string
  /** The listener for applications and the link. */
  readonly secure: string
}

interface Source extends Cluster {
  readonly clusterId: string
  readonly process: { readonly kill: () => Promise<void>; readonly start: () => Promise<void> }
}

export interface Destination extends Cluster {
  readonly node: LockstepNode
  readonly rest: RestClient
  /** Runs commands of a runbook in the operator's terminal for this destination. */
  readonly run: (commands: string, names?: Names) => Promise<string>
}

export interface Site extends SiteOptions {
  readonly source: Source
  readonly destinations: Readonly<Record<Mode, Destination>>
}

/** A group of another team. It has an ACL at an open source too. */
export const LISTED_GROUP = 'audit'

const propertiesOf = ({ credentials, isOpen }: SiteOptions): Record<string, string> => ({
  ...securedProperties(credentials),
  'allow.everyone.if.no.acl.found': String(isOpen),
  'offsets.topic.num.partitions': '4',
  'group.initial.rebalance.delay.ms': '0',
})

export async function startSite(opened: Opened, options: SiteOptions): Promise<Site> {
  const source = await startSource(opened, options)
  await createUser(options, source)
  const standalone = await startDestination(opened, 'standalone', { ...options, source })
  const joined = await startDestination(opened, 'joined', { ...options, source })
  return { ...options, source, destinations: { standalone, joined } }
}

async function startSource(opened: Opened, options: SiteOptions): Promise<Source> {
  const [port = 0] = await freePorts(1)
  const secure = `127.0.0.1:${port}`
  if (options.isOpen) {
    const cluster = await startKafka(opened, options, port)
    return { bootstrap: cluster.bootstrap, clusterId: cluster.clusterId, secure, process: cluster.node(1) }
  }
  const settings = { root: options.installed.root, properties: propertiesOf(options), listeners: { SECURE: port } }
  const node = await opened.add(LockstepNode.start(settings))
  return { bootstrap: node.bootstrap, clusterId: node.clusterId, secure, process: node }
}

function startKafka(opened: Opened, options: SiteOptions, port: number): Promise<KafkaCluster> {
  const properties = { ...propertiesOf(options), ...shortSession }
  return opened.add(KafkaCluster.start({ version: '4.3.1', properties, listeners: { SECURE: port } }))
}

async function startDestination(opened: Opened, mode: Mode, site: Omit<Site, 'destinations'>): Promise<Destination> {
  const { credentials, driver, installed, source } = site
  const [nodePort = 0, kafkaPort = 0] = await freePorts(2)
  const host = mode === 'joined' ? await startKafka(opened, site, kafkaPort) : undefined
  const properties = { ...propertiesOf(site), 'rest.users': credentials.file('users') }
  const settings = { root: installed.root, properties, listeners: { SECURE: nodePort } }
  const node = await opened.add(host ? startJoinedNode(host, settings) : LockstepNode.start(settings))
  const cluster = { bootstrap: (host ?? node).bootstrap, secure: `127.0.0.1:${host ? kafkaPort : nodePort}` }
  await createUser(site, cluster)
  const rest = new RestClient(node.rest.origin, node.clusterId, 'admin:admin-s3cret')
  await eventually(() => rest.call('GET', '/links'))

  const names: Names = {
    'SOURCE:9092': source.bootstrap,
    'SOURCE:9093': source.secure,
    CLUSTER_ID: source.clusterId,
    ALLOW_EVERYONE: String(site.isOpen),
    LISTED_GROUP,
    SECRET: 'link-s3cret',
    PASSWORD: 'admin-s3cret',
    'http://127.0.0.1:8090': node.rest.origin,
    '/etc/lockstep/links/link.secret': credentials.file('link.secret'),
    '/etc/lockstep/links/source-ca.pem': credentials.file('ca.pem'),
  }
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-runbooks-'))
  await opened.add(Promise.resolve({ close: () => rm(folder, { recursive: true, force: true }) }))
  const link = blocksOf('docs/reference/migration-commands.md').find(({ language }) => language === 'properties')
  ok(link)
  await writeFile(join(folder, 'link.properties'), `${withNames(link.text, names).join('\n')}\n`)
  const shell = await opened.add(DocumentShell.open(folder, installed.env))
  const run = (commands: string, more: Names = {}): Promise<string> =>
    runCommands({ shell, driver }, withNames(commands, { ...names, ...more }))
  return { ...cluster, node, rest, run }
}

async function createUser({ driver }: SiteOptions, { bootstrap }: Cluster): Promise<void> {
  const upsert = [['app', 'SCRAM-SHA-512', 4096, 'app-s3cret']]
  await driver.call('admin-security', { op: 'alter-scram', bootstrap, upsert })
  await awaitUser(driver, bootstrap, 'app')
}

/** A broker applies the controller's records in order, so it then also enforces earlier ACLs. */
export const awaitUser = (driver: JavaDriver, bootstrap: string, user: string): Promise<void> =>
  eventually(async () => ok(user in (await driver.call<object>('admin-security', { op: 'scram', bootstrap }))))

const allow = (type: string, name: string, operation: string): Acl => {
  return [type, name, 'LITERAL', 'User:app', '*', operation, 'ALLOW']
}

/** At an open source, only the application's last topic has ACLs. */
export function aclsOf({ isOpen }: Site, { topics, group }: Application): Acl[] {
  const ofTopics = topics
    .slice(isOpen ? -1 : 0)
    .flatMap(topic => ['READ', 'WRITE'].map(op => allow('TOPIC', topic, op)))
  return [...ofTopics, allow('GROUP', isOpen ? LISTED_GROUP : group, 'READ')]
}

/** Creates an application's topics and ACLs at the source, and starts it there. `opened` removes the topics. */
export async function deployApplication(opened: Opened, site: Site, name: string): Promise<Application> {
  const { driver, credentials, source } = site
  const { bootstrap } = source
  const security = javaProperties({
    protocol: 'SASL_SSL',
    caFile: credentials.file('ca.pem'),
    mechanism: 'SCRAM-SHA-512',
    user: 'app',
    password: 'app-s3cret',
  })
  const application = new Application(name, driver, security)
  await driver.call('admin-security', { op: 'create-acls', bootstrap, acls: aclsOf(site, application) })
  const topics = application.topics.map(topic => ({ name: topic, partitions: 2, replicationFactor: 1 }))
  await driver.call('create-topics', { bootstrap, topics })
  const close = async (): Promise<void> => {
    await application.close(1)
    for (const topic of application.topics) await driver.call('delete-topic', { bootstrap, topic })
  }
  await opened.add(Promise.resolve({ close }))
  await application.start(source.secure)
  await application.assertWorks()
  return application
}

export async function awaitMirrors({ rest }: Destination, { topics }: Application, status: string): Promise<void> {
  const statusOf = async (topic: string): Promise<string> =>
    ((await rest.call('GET', `/links/from-source/mirrors/${topic}`)) as { mirror_status: string }).mirror_status
  const check = async (): Promise<void> => deepStrictEqual(await Promise.all(topics.map(statusOf)), [status, status])
  await eventually(check, { timeoutMs: 45_000, intervalMs: 200 })
}
