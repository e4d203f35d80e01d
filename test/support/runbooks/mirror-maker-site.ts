/**
 * The clusters of a migration that begins with MirrorMaker 2, and the operator's terminal. The source has TLS, SCRAM
 * and an authorizer. The target has two brokers, SASL and an authorizer that allows access without an ACL.
 */
import { equal } from 'node:assert/strict'
import { copyFile, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MirrorMaker, MIRROR_MAKER_VERSION as version } from '../../../bench/mirror/mirror-maker.ts'
import { clientNodeProperties } from '../client-mode/client-fixture.ts'
import { jaasConfig, javaProperties } from '../clients/client-security.ts'
import { DocumentShell } from '../documents/document-shell.ts'
import { freePorts } from '../free-port.ts'
import { installedPackage } from '../installed-package.ts'
import { JavaDriver } from '../java/driver.ts'
import { quickJvm } from '../kafka/class-archive.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { destinationVersion, NEWEST_KAFKA } from '../kafka/jars.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { writeProperties } from '../properties-file.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { Credentials } from '../security/credentials.ts'
import { authOf, SUPER_USERS, securityOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { type Names, runCommands, withNames } from './runbook-commands.ts'
import { securedProperties } from './site-security.ts'

export const LINK_PASSWORD = 'link-s3cret'
/** The import names the link after MirrorMaker's alias of the source. */
export const LINK = 'source'

export interface MirrorMakerSite {
  /** The source and the target, through a super user. */
  readonly there: TopicSide
  readonly here: TopicSide
  /** The target, through the user `app`. */
  readonly application: TopicSide
  /** Closes the terminal with `own`. */
  readonly openOperator: (own: Opened) => Promise<Operator>
}

export interface Operator {
  /** The terminal's working directory. */
  readonly folder: string
  readonly adminProperties: string
  /** Runs commands of the manual, and rejects at the first that fails. */
  readonly run: (commands: string, names?: Names) => Promise<string>
  /** Runs one command that must exit with this code. Returns its output on one line. */
  readonly runRefused: (command: string, exitCode: number, names?: Names) => Promise<string>
  /** It reads as the link's user, and its file is the terminal's `mm2.properties`. */
  readonly startMirrorMaker: (
    topics: string,
    properties: Readonly<Record<string, string | undefined>>,
  ) => Promise<MirrorMaker>
  readonly startJoinedNode: (nodeId: number) => Promise<LockstepNode>
  readonly startClientNode: () => Promise<LockstepNode>
  /** The nodes that were started. */
  readonly nodes: readonly LockstepNode[]
}

const OPEN = { 'allow.everyone.if.no.acl.found': 'true' }

const prefixed = (prefix: string, properties: object) =>
  Object.fromEntries(Object.entries(properties).map(([key, value]) => [prefix + key, value]))

export async function startMirrorMakerSite(opened: Opened): Promise<MirrorMakerSite> {
  const installed = await installedPackage()
  const credentials = await opened.add(Credentials.make())
  const secretKey = await writeSecretKey(opened)
  const [securePort = 0] = await freePorts(1)
  // A mirror takes the source's size limit. With equal limits, a promoted topic has the configs of MirrorMaker's.
  const { 'message.max.bytes': _, ...ofSource } = securedProperties(credentials)
  const [source, target, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
    KafkaCluster.start({ version, properties: ofSource, listeners: { SECURE: securePort } }),
    KafkaCluster.start({
      version: destinationVersion() ?? NEWEST_KAFKA,
      brokers: { combined: 1, more: 1 },
      properties: { ...securityOf('broker'), ...OPEN },
    }),
    JavaDriver.start({ version }),
  ])
  const sideOf = (user: 'admin' | 'app') =>
    new TopicSide(driver, {
      bootstrap: target.bootstrap,
      dataDirectory: target.node(1).dataDirectory,
      auth: authOf(user),
    })
  const ofLink = { ...authOf('app'), mechanism: 'SCRAM-SHA-512', user: 'link', password: LINK_PASSWORD } as const
  const ofMirrorMaker = {
    ...prefixed('source.', {
      'security.protocol': 'SASL_SSL',
      'sasl.mechanism': ofLink.mechanism,
      'sasl.jaas.config': jaasConfig(ofLink),
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': credentials.file('ca.pem'),
    }),
    ...prefixed('target.', javaProperties(authOf('admin'))),
    'offset-syncs.topic.location': 'target',
    'plugin.discovery': 'service_load',
    'offset.storage.partitions': '1',
    'status.storage.partitions': '1',
    'tasks.max': '1',
  }
  const ofJoinedNode = {
    ...securityOf('lockstep'),
    ...OPEN,
    'rest.allow.anonymous': 'true',
    'super.users': `${SUPER_USERS};User:ANONYMOUS`,
    'lockstep.secret.key.file': secretKey,
  }

  async function openOperator(own: Opened): Promise<Operator> {
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-steps-'))
    await own.add(Promise.resolve({ close: () => rm(folder, { recursive: true, force: true }) }))
    const adminProperties = join(folder, 'admin.properties')
    await writeProperties(adminProperties, javaProperties(authOf('admin')))
    const shell = await own.add(DocumentShell.open(folder, installed.env))
    const names: Names = {
      'SOURCE:9092': source.bootstrap,
      'TARGET:9092': target.bootstrap,
      'DESTINATION:9092': target.bootstrap,
      // Kafka's tools run in the driver, which has another working directory.
      'admin.properties': adminProperties,
      'from-source': LINK,
      ALLOW_EVERYONE: 'false',
      SECRET: LINK_PASSWORD,
    }
    const run: Operator['run'] = (commands, more) =>
      runCommands({ shell, driver }, withNames(commands, { ...names, ...more }))
    const { root } = installed
    const nodes: LockstepNode[] = []
    const started = async (starting: Promise<LockstepNode>) => {
      const node = await own.add(starting)
      nodes.push(node)
      return node
    }
    return {
      nodes,
      folder,
      adminProperties,
      run,
      runRefused: async (command, exitCode, more) => {
        const output = await run(`${command} && echo 'exit 0' || echo "exit $?"`, more)
        equal(/exit (\d+)\s*$/.exec(output)?.[1], String(exitCode), `${command}\n${output}`)
        return output.replace(/\s+/g, ' ')
      },
      startMirrorMaker: async (topics, properties) => {
        const mirrorMaker = await own.add(
          MirrorMaker.start({
            source: `127.0.0.1:${securePort}`,
            target: target.bootstrap,
            topics: [topics],
            properties: { ...ofMirrorMaker, ...properties },
            jvmArguments: ['-Xmx512m', ...quickJvm],
          }),
        )
        await copyFile(mirrorMaker.file, join(folder, 'mm2.properties'))
        return mirrorMaker
      },
      startJoinedNode: nodeId => started(startJoinedNode(target, { nodeId, root, properties: ofJoinedNode })),
      startClientNode: () => {
        const properties = clientNodeProperties(target, 'lockstep', secretKey)
        return started(LockstepNode.start({ clusterId: target.clusterId, root, properties }))
      },
    }
  }

  const there = new TopicSide(driver, { bootstrap: source.bootstrap, dataDirectory: '' })
  return { there, here: sideOf('admin'), application: sideOf('app'), openOperator }
}
