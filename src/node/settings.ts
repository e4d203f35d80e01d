/** Reads a node's properties file (Kafka's names and our own) into checked settings; called by `lockstep server`. */
import { resolve } from 'node:path'
import { ownDefaults } from '../broker/metadata/applied-properties.ts'
import type { Authorizer } from '../broker/metadata/authorizer.ts'
import { brokerConfig, judgeProperty } from '../broker/metadata/broker-configs.ts'
import { ConfigValueError } from '../core/config-rows.ts'
import { messageOf } from '../core/errors.ts'
import { printableLine } from '../core/printable.ts'
import { parseProperties } from '../core/properties.ts'
import { readUserTextSync } from '../core/user-file.ts'
import type { Uuid } from '../core/uuid.ts'
import type { LinkAccess } from '../kafka/client/security/link-access.ts'
import { authorizerOf } from './authorizer-settings.ts'
import {
  type ClientModeSettings,
  clientModeSettings,
  credentialFiles,
  isDestinationProperty,
  restAuthorizer,
} from './client/client-mode-settings.ts'
import { type JoinedSettings, joinedSettings } from './joined/joined-settings.ts'
import { type ListenerSettings, parseListeners } from './listeners.ts'
import { isOwnProperty, type OwnPropertyName, type OwnPropertyValue, ownProperties } from './own-properties.ts'
import { type RestSettings, restSettings } from './rest/rest-settings.ts'
import type { FirstUser } from './security/first-users.ts'
import { securityProblems } from './security/listener-security.ts'
import { NodeCredentials } from './security/node-credentials.ts'
import { auditSecurity } from './security/security-audit.ts'
import { SettingsError } from './settings-error.ts'

export interface NodeSettings {
  readonly nodeId: number
  readonly rack: string | null
  /** From the file; undefined = from the data directory, or generated. */
  readonly clusterId: Uuid | undefined
  readonly listeners: ListenerSettings
  readonly authorizer: Authorizer
  /** Of the cluster that this node joins; undefined = it is a cluster of its own. */
  readonly joined: JoinedSettings | undefined
  /** Set in client mode, where the node has no listeners and no directories. */
  readonly client: ClientModeSettings | undefined
  readonly dataDirectory: string
  readonly metadataDirectory: string
  readonly rest: RestSettings
  readonly fetchInFlightBytesMax: number
  readonly responseBytesMax: number
  readonly directIo: boolean
  /** Undefined if the node keeps its logs in full. */
  readonly localBytesMax: number | undefined
  readonly logLevel: OwnPropertyValue<'lockstep.log.level'>
  readonly firstUsers: readonly FirstUser[]
  readonly tlsReloadMs: number
  readonly credentials: NodeCredentials
  readonly secretKeyFile: string | undefined
  readonly linkAccess: Required<LinkAccess>
  /** For what restores cut off; undefined = beside the data directory. */
  readonly exportDirectory: string | undefined
  /** How long a reverse waits for open transactions. */
  readonly reverseTransactionWaitMs: number
  /** Kafka's properties as they stand in the file, for defaults of topics and for DescribeConfigs. */
  readonly kafka: ReadonlyMap<string, string>
  /** What the operator should know, once. */
  readonly warnings: readonly string[]
}

/** Reads a properties file, and adds the `file:line` of each property to `origins`. Throws SettingsError. */
export function readPropertiesFile(path: string, origins?: Map<string, string>): Map<string, string> {
  try {
    const properties = parseProperties(readUserTextSync(path))
    for (const { name, line } of properties) origins?.set(name, `${path}:${line}`)
    return new Map(properties.map(({ name, value }) => [name, value]))
  } catch (error) {
    throw new SettingsError([messageOf(error)])
  }
}

/** Checks everything and throws one SettingsError that lists all problems. Nothing is created. */
export function parseSettings(properties: ReadonlyMap<string, string>, configFile?: string): NodeSettings {
  const problems: string[] = []
  const ignored = judgeNames(properties, problems)
  const warnings: string[] = []
  const own = <N extends OwnPropertyName>(name: N) => ownValue(properties, name, problems)
  const client = clientModeSettings(properties, own, { problems, warnings })
  if (!client) warnings.push(...ignored)
  if (configFile !== undefined && properties.size === 0)
    warnings.push(`${configFile} has no properties, so the node runs standalone with the default settings`)
  const quoted = [...properties].flatMap(([name, value]) => (/^(["']).*\1$/.test(value) ? name : []))
  if (quoted.length > 0) warnings.push(`in a properties file, quotes are part of the value: ${quoted.join(', ')}`)
  checkKafkaValues(properties, problems)
  const authorizer = client ? restAuthorizer(properties, problems) : authorizerOf(properties, { problems, warnings })
  const rest = restSettings(
    {
      listener: own('rest.listeners')?.[0] ?? 'http://127.0.0.1:0',
      advertised: own('rest.advertised.listeners')?.[0],
      usersFile: own('rest.users'),
      allowAnonymous: own('rest.allow.anonymous') ?? false,
      authorizerProperty: client ? 'super.users' : 'authorizer.class.name',
      metricsPasswordFile: own('rest.metrics.password.file'),
      metricsOpen: own('rest.metrics.without.login') ?? false,
    },
    authorizer,
    { problems, warnings },
  )
  const dataDirectory = directoryOf(properties, problems)
  const joined = !client && isBrokerOnly(properties, problems) ? joinedSettings(properties, problems) : undefined
  if (!joined && properties.has('advertised.listeners') && !properties.has('listeners'))
    warnings.push('listeners is not set, so the node listens only on loopback. Set it to serve other hosts')
  const kafka = kafkaProperties(properties)
  const settings: NodeSettings = {
    nodeId: Number(properties.get('node.id') ?? properties.get('broker.id') ?? 1),
    rack: properties.get('broker.rack') ?? null,
    clusterId: own('cluster.id') as Uuid | undefined,
    listeners: parseListeners(
      {
        // The default listener authenticates no client. Only a joined node needs it on the network, for the brokers.
        listeners: properties.get('listeners') ?? (joined ? 'PLAINTEXT://:9092' : 'PLAINTEXT://127.0.0.1:9092'),
        advertised: properties.get('advertised.listeners'),
        protocolMap: properties.get('listener.security.protocol.map'),
        controllerNames: properties.get('controller.listener.names'),
      },
      problems,
    ),
    authorizer,
    joined,
    client,
    dataDirectory,
    metadataDirectory: resolve(properties.get('metadata.log.dir') ?? dataDirectory),
    rest: { ...rest, hideDeletedMirrors: own('rest.hide.deleted.mirrors') },
    fetchInFlightBytesMax: own('lockstep.fetch.max.in.flight.bytes') ?? 0,
    directIo: own('lockstep.log.direct.io.enable') ?? true,
    localBytesMax: own('lockstep.log.local.max.bytes'),
    responseBytesMax: own('lockstep.answers.max.bytes') ?? 0,
    logLevel: own('lockstep.log.level') ?? 'info',
    firstUsers: own('lockstep.bootstrap.scram.users') ?? [],
    tlsReloadMs: own('lockstep.tls.reload.interval.ms') ?? 10_000,
    secretKeyFile: own('lockstep.secret.key.file'),
    linkAccess: {
      allowedPaths: own('config.providers.file.param.allowed.paths') ?? [],
      allowedVariables: own('config.providers.env.param.allowlist.pattern') ?? '',
      allowedIdentities: own('lockstep.link.allowed.identities') ?? [],
      allowedUrls: own('org.apache.kafka.sasl.oauthbearer.allowed.urls'),
      allowedRegistryUrls: own('lockstep.schema.registry.allowed.urls'),
      allowedAssertionFiles: own('org.apache.kafka.sasl.oauthbearer.allowed.files'),
      nodePaths: [
        ...(client ? credentialFiles(properties) : [dataDirectory]),
        ...(configFile === undefined ? [] : [configFile]),
        ...valuesOf(properties, /^(metadata\.log\.dir|rest\.users|lockstep\.secret\.key\.file)$/),
      ],
      nodeKeyStores: valuesOf(properties, /ssl\.keystore\.location$/),
      nodeVariables: [],
    },
    exportDirectory: own('lockstep.export.directory'),
    reverseTransactionWaitMs: own('mirror.reverse.transaction.wait.ms') ?? 60_000,
    kafka,
    credentials: new NodeCredentials({ kafka, joined, client }),
    warnings,
  }
  if (joined) requireFollowersListener(settings.listeners, joined, problems)
  else if (settings.localBytesMax !== undefined && properties.get('process.roles')?.trim() !== 'broker')
    problems.push(
      'lockstep.log.local.max.bytes needs Kafka brokers that keep the older records: remove it, or join a cluster',
    )
  const endpoints = [...(client ? [] : settings.listeners.listen), rest.endpoint]
  problems.push(...endpoints.flatMap(endpoint => securityProblems(endpoint, properties)))
  auditSecurity(client ? withoutClientMode(properties) : properties, endpoints, { problems, warnings })
  if (problems.length > 0) throw new SettingsError(problems.map(printableLine))
  return settings
}

/** Leaves out what does not configure a listener in client mode. */
const withoutClientMode = (properties: ReadonlyMap<string, string>): Map<string, string> =>
  new Map([...properties].filter(([name]) => name !== 'super.users' && !isDestinationProperty(name)))

const valuesOf = (properties: ReadonlyMap<string, string>, names: RegExp): string[] =>
  [...properties].flatMap(([name, value]) => (names.test(name) && value !== '' ? value : []))

/** As in Kafka: without it other brokers could not follow this one. */
function requireFollowersListener({ listen }: ListenerSettings, { brokers }: JoinedSettings, problems: string[]): void {
  const names = listen.map(({ name }) => name)
  if (listen.length === 0 || names.includes(brokers.name)) return
  problems.push(`inter.broker.listener.name is ${brokers.name}, but listeners has only ${names.join(', ')}`)
}

/** A number property of Kafka: the file's value or the default. */
export function numberOf({ kafka }: Pick<NodeSettings, 'kafka'>, name: string): number {
  const row = brokerConfig(name)?.row
  const text = kafka.get(name)
  return Number(text === undefined ? row?.default : row?.parse(text))
}

/** Where this node's default differs from Kafka's it is set, so that DescribeConfigs tells the truth. */
function kafkaProperties(properties: ReadonlyMap<string, string>): Map<string, string> {
  const id = properties.get('node.id') ?? properties.get('broker.id')
  // Each is told under both names, as Kafka does.
  const ids: [string, string][] = id === undefined ? [] : ['node.id', 'broker.id'].map(name => [name, id])
  return new Map([...Object.entries(ownDefaults), ...ids, ...[...properties].filter(([name]) => !isOwnProperty(name))])
}

/** A file that holds no properties at all has an unknown name on every line. */
const UNKNOWN_NAMES_MAX = 50

/** Unknown names are problems; known ones without effect give one warning together. */
function judgeNames(properties: ReadonlyMap<string, string>, problems: string[]): string[] {
  const ignored: string[] = []
  for (const name of properties.keys()) {
    if (isOwnProperty(name) || isDestinationProperty(name) || /^config\.providers(\.[^.]+\.class)?$/.test(name))
      continue
    if (problems.length >= UNKNOWN_NAMES_MAX) break
    const verdict = judgeProperty(name, Object.keys(ownProperties))
    if (verdict.kind === 'accepted') ignored.push(name)
    if (verdict.kind === 'unknown')
      problems.push(
        `unknown property "${name}"${verdict.nearest === undefined ? '' : `; did you mean "${verdict.nearest}"?`}`,
      )
  }
  return ignored.length === 0
    ? []
    : [`these properties have no effect in a Lockstep node: ${ignored.sort().join(', ')}`]
}

function checkKafkaValues(properties: ReadonlyMap<string, string>, problems: string[]): void {
  for (const [name, text] of properties) {
    const row = isOwnProperty(name) ? undefined : brokerConfig(name)?.row
    try {
      row?.parse(text)
    } catch (error) {
      if (!(error instanceof ConfigValueError)) throw error
      problems.push(`${name} ${row?.sensitive ? 'has an invalid value' : error.message}`)
    }
  }
}

function ownValue<N extends OwnPropertyName>(
  properties: ReadonlyMap<string, string>,
  name: N,
  problems: string[],
): OwnPropertyValue<N> | undefined {
  const text = properties.get(name)
  try {
    return (text === undefined ? ownProperties[name].default : ownProperties[name].parse(text)) as
      | OwnPropertyValue<N>
      | undefined
  } catch (error) {
    if (!(error instanceof ConfigValueError)) throw error
    problems.push(`${name} ${error.message}`)
    return undefined
  }
}

function directoryOf(properties: ReadonlyMap<string, string>, problems: string[]): string {
  const directories = (properties.get('log.dirs') ?? properties.get('log.dir') ?? ownDefaults['log.dir'] ?? '.')
    .split(',')
    .flatMap(item => item.trim() || [])
  if (directories.length !== 1) problems.push('log.dirs: exactly one directory is supported')
  return resolve(directories[0] ?? '.')
}

/** `process.roles=broker`: joined. Everything but that and the combined mode is a problem. */
function isBrokerOnly(properties: ReadonlyMap<string, string>, problems: string[]): boolean {
  const roles = (properties.get('process.roles') ?? 'broker,controller')
    .split(',')
    .map(role => role.trim())
    .sort()
    .join(',')
  if (roles === 'broker') return true
  if (roles !== 'broker,controller') problems.push(`process.roles must be broker,controller or broker, not "${roles}"`)
  const voters = properties.get('controller.quorum.voters')?.split(',') ?? []
  if (voters.length > 1)
    problems.push(
      'controller.quorum.voters: a standalone node may name only itself; to join a cluster, set process.roles=broker',
    )
  return false
}
