/** Reads a KafkaMirrorMaker2 resource of Strimzi, v1 or earlier, into the connector configs that its operator makes. */
import { formatJaas } from '../../core/jaas.ts'
import type { DocumentNode } from './document-node.ts'
import { type Connector, type Deployment, type Flow, ImportError, placeText, type Setting } from './flow.ts'

type Entry = [string, Setting]

/** The later of two fields with the same property takes precedence. */
const PATTERNS = [
  ['topicsPattern', 'topics'],
  ['topicsBlacklistPattern', 'topics.exclude'],
  ['topicsExcludePattern', 'topics.exclude'],
  ['groupsPattern', 'groups'],
  ['groupsBlacklistPattern', 'groups.exclude'],
  ['groupsExcludePattern', 'groups.exclude'],
] as const

/** A key of a Kubernetes Secret becomes a reference to `secretsDir/SECRET/KEY`. */
export function readStrimziResource(resource: DocumentNode, secretsDir: string): Deployment {
  const spec = resource.at('spec')
  const version = spec?.at('version')?.setting()
  const settings: Setting[] = []
  const cluster = (mirror: DocumentNode, role: string, v1: DocumentNode | undefined): DocumentNode => {
    const alias = mirror.text(`${role}Cluster`)
    const found =
      v1 ??
      spec
        ?.at('clusters')
        ?.children()
        .find(one => one.text('alias') === alias)
    if (found) return found
    throw new ImportError(`${placeText(mirror.place)}: the resource does not define the ${role} cluster of this mirror`)
  }
  const flows = (spec?.at('mirrors')?.children() ?? []).flatMap((mirror): Flow[] => {
    const source = cluster(mirror, 'source', mirror.at('source'))
    const target = cluster(mirror, 'target', spec?.at('target'))
    const clusters = [
      ...prefixed('source.cluster.', [...connectionOf(source, secretsDir), ...entriesOf(source.at('config'))]),
      ...prefixed('target.cluster.', addressOf(target)),
    ]
    const patterns = PATTERNS.flatMap(([field, key]) => entry(key, mirror.at(field)))
    const [sourceConnector, checkpointConnector] = ['sourceConnector', 'checkpointConnector'].map(
      (field): Connector | undefined => {
        const connector = mirror.at(field)
        const own = [
          ...entriesOf(connector?.at('config')),
          ...['state', 'pause'].flatMap(key => entry(key, connector?.at(key))),
        ]
        const config = new Map([...clusters, ...own, ...patterns])
        for (const [key, setting] of [...clusters, ...own, ...patterns])
          settings.push({ ...setting, unused: config.get(key) === setting ? 'otherFlow' : 'overridden' })
        return connector && config
      },
    )
    if (!sourceConnector && !checkpointConnector) return []
    const aliases = { source: source.text('alias') ?? 'source', target: target.text('alias') ?? 'target' }
    return [{ ...mirror.place, ...aliases, sourceConnector, checkpointConnector, version }]
  })
  const rest = (spec?.unread() ?? []).map((setting): Setting => ({ ...setting, unused: reasonOf(setting.name) }))
  return { flows, settings: [...settings, ...rest] }
}

const OPERATOR_FIELDS =
  /^(spec\.(replicas|image|connectCluster|resources|livenessProbe|readinessProbe|jvmOptions|jmxOptions|logging|clientRackInitImage|rack|metrics|metricsConfig|tracing|template|externalConfiguration|affinity|tolerations)|mirrors\.(heartbeatConnector|sourceConnector|checkpointConnector)|\w+Connector\.(tasksMax|autoRestart|listOffsets|alterOffsets|version)|target\.(groupId|\w+StorageTopic))$/

function reasonOf(name: string): 'runtime' | 'target' | 'unknown' {
  if (OPERATOR_FIELDS.test(name)) return 'runtime'
  return /^(clusters|target)\.(bootstrapServers|tls|authentication|config)$/.test(name) ? 'target' : 'unknown'
}

const entry = (key: string, node: DocumentNode | undefined, value?: string): Entry[] =>
  node ? [[key, { ...node.setting(value), key }]] : []

const entriesOf = (node: DocumentNode | undefined): Entry[] =>
  (node?.children() ?? []).flatMap(child => entry(child.key, child))

const prefixed = (prefix: string, entries: readonly Entry[]): Entry[] =>
  entries.map(([key, setting]) => [prefix + key, { ...setting, key: prefix + key }])

const addressOf = (cluster: DocumentNode): Entry[] => [
  ...entry('alias', cluster.at('alias')),
  ...entry('bootstrap.servers', cluster.at('bootstrapServers')),
]

function connectionOf(cluster: DocumentNode, secretsDir: string): Entry[] {
  const tls = cluster.at('tls')
  const authentication = cluster.at('authentication')
  const type = authentication?.at('type')
  const kind = type?.setting().value
  const usesSasl = kind === 'custom' ? authentication?.text('sasl') === 'true' : kind !== undefined && kind !== 'tls'
  const protocol = `${usesSasl ? 'SASL_' : ''}${tls ? 'SSL' : 'PLAINTEXT'}`
  const trusted = tls?.at('trustedCertificates')
  const reference: Reference = (secret, field) =>
    `\${file:${secretsDir}/${secret?.text('secretName')}/${secret?.text(field)}}`
  const [first, second] = trusted?.children() ?? []
  // A link takes one reference. Any other placeholder makes the import request a file for the whole value.
  const certificates = first?.at('certificate') && !second ? reference(first, 'certificate') : `\${certificates}`
  return [
    ...addressOf(cluster),
    ...entry('security.protocol', type ?? tls, protocol),
    ...entry('ssl.truststore.certificates', first && trusted, certificates),
    ...(authentication ? credentialsOf(authentication, reference) : []),
  ]
}

type Reference = (secret: DocumentNode | undefined, field: string) => string

function credentialsOf(authentication: DocumentNode, reference: Reference): Entry[] {
  const type = authentication.at('type')
  const kind = authentication.text('type') ?? ''
  const login = (module: string, options: Record<string, string | undefined>): Entry[] =>
    entry('sasl.jaas.config', type, formatJaas(`org.apache.kafka.common.security.${module}LoginModule`, options))
  if (kind === 'custom') return entriesOf(authentication.at('config'))
  if (kind === 'tls') {
    const pair = authentication.at('certificateAndKey')
    return [
      ...entry('ssl.keystore.certificate.chain', pair, reference(pair, 'certificate')),
      ...entry('ssl.keystore.key', pair, reference(pair, 'key')),
    ]
  }
  if (kind === 'oauth') {
    const secret = authentication.at('clientSecret')
    return [
      ...entry('sasl.mechanism', type, 'OAUTHBEARER'),
      ...entry('sasl.oauthbearer.token.endpoint.url', authentication.at('tokenEndpointUri')),
      ...login('oauthbearer.OAuthBearer', {
        clientId: authentication.text('clientId'),
        clientSecret: secret && reference(secret, 'key'),
        scope: authentication.text('scope'),
      }),
    ]
  }
  const secret = authentication.at('passwordSecret')
  return [
    ...entry('sasl.mechanism', type, kind.toUpperCase()),
    ...login(kind === 'plain' ? 'plain.Plain' : 'scram.Scram', {
      username: authentication.text('username'),
      password: secret && reference(secret, 'password'),
    }),
  ]
}
