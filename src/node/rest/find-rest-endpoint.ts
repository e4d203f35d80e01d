/** Turns a Kafka client's bootstrap servers and properties into the URL and credentials of that cluster's REST API. */

import { lookup } from 'node:dns/promises'
import type { ConnectionOptions } from 'node:tls'
import { systemClock } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import { parseJaas } from '../../core/jaas.ts'
import { silentLogger } from '../../core/logger.ts'
import { restUrlOfBroker } from '../../kafka/client/config-requests.ts'
import { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import type { SecurityTexts } from '../../kafka/client/properties/client-settings.ts'
import { parseClientProperties } from '../../kafka/client/properties/parse-client-properties.ts'
import { resolveProperties } from '../../kafka/client/security/resolved-properties.ts'
import { SourceSecurity } from '../../kafka/client/security/source-security.ts'
import { isLoopback } from '../own-properties.ts'
import { listInterfaces } from './network-interfaces.ts'

export interface RestEndpoint {
  readonly url: string
  /** The ID that the brokers report. A node of another cluster rejects requests that name it. */
  readonly cluster: string
  readonly user: string | undefined
  readonly password: string | undefined
  readonly certificates: ConnectionOptions
}

/** Kafka's tools ignore unknown properties, so a shared file can hold those of any other client. */
const CONNECTION_PROPERTY = /^((security|sasl|ssl|socket\.connection)\.|client\.(id|dns)|request\.timeout)/
const SET_URL = 'set lockstep.rest.url in the --command-config file'

export async function findRestEndpoint(
  bootstrapServers: string,
  properties: ReadonlyMap<string, string>,
): Promise<RestEndpoint> {
  const ofKafka = new Map([...properties].filter(([name]) => CONNECTION_PROPERTY.test(name)))
  const settings = parseClientProperties(ofKafka.set('bootstrap.servers', bootstrapServers), 'lockstep-admin')
  const { security } = settings
  const givenUrl = parseUrl(properties.get('lockstep.rest.url'))
  const credentials = await credentialsOf(security, properties)
  const pool = new BrokerPool({ settings, clock: systemClock, random: Math.random, logger: silentLogger })
  try {
    const { clusterId } = await pool.metadata([]).catch(error => {
      throw new Error(`${messageOf(error)}. Check --bootstrap-server and the security settings in --command-config.`)
    })
    if (!clusterId) throw new Error(`${bootstrapServers} reports no cluster ID, so it cannot run Lockstep`)
    const url = givenUrl ?? (await advertisedUrl(pool))
    const isExposed = credentials.password !== undefined && url.protocol === 'http:' && !isLoopback(url.hostname)
    if (isExposed && !givenUrl)
      throw new Error(`The password would be sent unencrypted to ${url.origin}. Use https, or ${SET_URL} to allow it.`)
    const certificates = url.protocol === 'https:' ? await tlsOptions(security) : {}
    return { url: url.href.replace(/\/+$/, ''), cluster: clusterId, ...credentials, certificates }
  } finally {
    await pool.close()
  }
}

function parseUrl(text: string | undefined): URL | undefined {
  if (text === undefined) return undefined
  const url = URL.parse(text)
  if (url && /^https?:$/.test(url.protocol)) return url
  throw new Error('lockstep.rest.url must be a URL such as https://node1:8090')
}

/** The first node that responds wins, so an unavailable broker causes no delay. */
async function advertisedUrl(pool: BrokerPool): Promise<URL> {
  const kafkaBroker = new Error('not a Lockstep node')
  const attempts = pool.brokers.map(async broker => {
    const url = await restUrlOfBroker(await pool.sharedTo(broker.id), broker)
    if (!url) throw kafkaBroker
    if (isLoopback(url.hostname) && !(await isThisMachine(broker.host)))
      throw new Error(`node ${broker.id} advertises ${url.origin}, which is reachable only on ${broker.host}`)
    return url
  })
  return await Promise.any(attempts).catch(({ errors }: AggregateError) => {
    const causes = errors.filter(error => error !== kafkaBroker).map(messageOf)
    throw new Error(
      `Cannot find Lockstep's REST API: ${causes.join('; ') || 'no broker on this listener is a Lockstep node'}. ` +
        `Check that a node is running and that you have Describe permission on the cluster, or ${SET_URL}.`,
    )
  })
}

async function isThisMachine(host: string): Promise<boolean> {
  const own = Object.values(listInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address))
  return (await lookup(host, { all: true })).some(({ address }) => isLoopback(address) || own.includes(address))
}

async function credentialsOf(
  security: SecurityTexts,
  properties: ReadonlyMap<string, string>,
): Promise<Pick<RestEndpoint, 'user' | 'password'>> {
  const given = new Map([...properties].filter(([name]) => /^lockstep\.rest\.(user|password)$/.test(name)))
  const jaas = security['sasl.jaas.config']
  if (jaas && security['security.protocol']?.startsWith('SASL_')) given.set('sasl.jaas.config', jaas)
  const { texts } = await resolveProperties(given, {})
  const options = texts['sasl.jaas.config'] ? parseJaas(texts['sasl.jaas.config']).options : undefined
  const user = (texts['lockstep.rest.user'] ?? options?.get('username')) || undefined
  return { user, password: user && (texts['lockstep.rest.password'] ?? options?.get('password')) }
}

/** The `ssl.*` properties apply to https even if the Kafka listener does not use TLS. */
async function tlsOptions(security: SecurityTexts): Promise<ConnectionOptions> {
  const texts = { ...security, 'security.protocol': 'SSL' }
  const { tls } = await new SourceSecurity(texts, { secrets: undefined, clock: systemClock }).forConnection()
  return { ...tls?.options, ...(tls?.checksHost === false && { checkServerIdentity: () => undefined }) }
}
