/** One Kafka broker with SASL under the rules of a service, and client-mode nodes for it. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { repositoryRoot } from '../cache.ts'
import { runTool } from '../child-process.ts'
import { clientNodeProperties, NODE_PERMISSIONS } from '../client-mode/client-fixture.ts'
import { freePorts } from '../free-port.ts'
import { HiddenApisProxy } from '../hostile/hidden-apis-proxy.ts'
import type { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { destinationVersion, NEWEST_KAFKA } from '../kafka/jars.ts'
import type { TieredStorage } from '../kafka/tiered-storage.ts'
import { LockstepNode } from '../lockstep-process.ts'
import { Opened } from '../opened.ts'
import { writeProperties } from '../properties-file.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { authOf, grant, securityOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { openRulesFile } from './rules-file.ts'
import type { Rules, Service } from './services.ts'
import { startZstdRefusingProxy } from './zstd-refusing-proxy.ts'

type Properties = Readonly<Record<string, string>>

export interface ManagedOptions {
  /** Default: none if the service allows everyone, and otherwise the nodes' documented permissions. */
  readonly acls?: readonly Acl[]
  /** Further broker properties. */
  readonly properties?: Properties
  /** It decides the Kafka version. */
  readonly tier?: TieredStorage
}

export interface ManagedDestination {
  readonly cluster: KafkaCluster
  /** The destination as a super user, whom only the policies bind. */
  readonly here: TopicSide
  /** The destination as the user `app`, who has no ACL at first. */
  readonly application: TopicSide
  /** Replaces all rules, with effect on the next request. */
  readonly setRules: (rules: Rules) => Promise<void>
  readonly startNode: (properties?: Properties) => Promise<LockstepNode>
  /** Runs `lockstep server --check`. */
  readonly check: (properties?: Properties) => ReturnType<typeof runTool>
  readonly close: () => Promise<void>
}

export async function startManagedDestination(
  driver: JavaDriver,
  service: Service,
  options: ManagedOptions = {},
): Promise<ManagedDestination> {
  const opened = new Opened()
  try {
    return await start(opened, driver, service, options)
  } catch (error) {
    await opened.close()
    throw error
  }
}

async function start(
  opened: Opened,
  driver: JavaDriver,
  service: Service,
  { acls = service.allowsEveryone ? [] : NODE_PERMISSIONS, properties, tier }: ManagedOptions,
): Promise<ManagedDestination> {
  const version = tier?.version ?? destinationVersion() ?? NEWEST_KAFKA
  const rules = await opened.add(openRulesFile(version))
  const { port, bootstrap } = await startProxies(opened, service)
  const security = securityOf('broker')
  const cluster = await opened.add(
    KafkaCluster.start({
      version,
      plugins: tier ? `${rules.plugins}:${tier.plugins}` : rules.plugins,
      listeners: { CLIENT: port },
      advertised: { CLIENT: bootstrap },
      properties: {
        ...security,
        'listener.security.protocol.map': `${security['listener.security.protocol.map']},CLIENT:SASL_PLAINTEXT`,
        'listener.name.client.plain.sasl.jaas.config': security['listener.name.plaintext.plain.sasl.jaas.config'] ?? '',
        'allow.everyone.if.no.acl.found': String(service.allowsEveryone ?? false),
        ...service.defaults,
        ...rules.policies,
        ...rules.authorizer,
        ...tier?.properties,
        ...properties,
      },
    }),
  )
  const { dataDirectory } = cluster.node(1)
  const here = new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory, auth: authOf('admin') })
  await rules.set(service.rules, here)
  if (acls.length > 0) await grant(cluster, here, acls)
  const ofNode = {
    ...clientNodeProperties(cluster, 'lockstep', await writeSecretKey(opened)),
    'destination.bootstrap.servers': bootstrap,
  }
  return {
    cluster,
    here,
    application: new TopicSide(driver, { bootstrap, dataDirectory, auth: authOf('app') }),
    setRules: next => rules.set(next, here),
    startNode: more =>
      opened.add(LockstepNode.start({ clusterId: cluster.clusterId, properties: { ...ofNode, ...more } })),
    check: more => runCheck({ ...ofNode, ...more }),
    close: () => opened.close(),
  }
}

/** Resolves to the port for the broker's listener, and the address at which clients reach it. */
async function startProxies(opened: Opened, { refusesZstd, missingApis }: Service) {
  const [port = 0, zstdPort = 0, hidingPort = 0] = await freePorts(3)
  let front = port
  if (refusesZstd) {
    await opened.add(startZstdRefusingProxy(zstdPort, front))
    front = zstdPort
  }
  if (missingApis) {
    const newest = Array.from({ length: 256 }, (_, key) => (missingApis.includes(key) ? -1 : 0x7fff))
    await opened.add(HiddenApisProxy.start(hidingPort, front, newest))
    front = hidingPort
  }
  return { port, bootstrap: `127.0.0.1:${front}` }
}

async function runCheck(properties: Properties): ReturnType<typeof runTool> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-check-'))
  try {
    const file = join(folder, 'server.properties')
    const [port] = await freePorts(1)
    await writeProperties(file, { ...properties, 'rest.listeners': `http://127.0.0.1:${port}` })
    const command = [join(repositoryRoot, 'src/bin/lockstep.ts'), 'server', '--config', file, '--check']
    return await runTool(process.execPath, command, { cwd: folder, timeoutMs: 120_000 })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
