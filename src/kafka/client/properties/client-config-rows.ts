/** The properties of a Kafka client, one row each. Every link has them too, and its reference shows their texts. */

import { type ConfigRow, enumRow, intRow, listRow, stringRow } from '../../../core/config-rows.ts'
import { IDLE_MS_MAX } from '../../../core/idle-flows.ts'
import { securityRows } from './security-config-rows.ts'

export const ms = (initial: number, doc: string, min = 1) => intRow({ default: initial, min, doc })
const longMs = (initial: number, doc: string) => intRow({ default: initial, min: 0, long: true, doc })

/** Why the text is not a valid `host:port` or `[v6]:port`, if it is not. */
function addressProblem(address: string): string | undefined {
  const match = /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:[\]/]+)):(\d{1,5})$/.exec(address)
  if (!match) return `must list host:port, not "${address}"`
  const port = Number(match[3])
  return port >= 1 && port <= 65535 ? undefined : `has a port outside 1-65535 in "${address}"`
}

export function addressesRow(doc: string): ConfigRow<readonly string[]> {
  const row = listRow({
    doc,
    check: items => (items.length === 0 ? 'must name at least one host:port' : items.map(addressProblem).find(p => p)),
  })
  return { ...row, parse: text => row.parse(text.replace(/(^|,)\s*[\w-]+:\/\//g, '$1')) }
}

const shortText = (doc: string): ConfigRow<string> =>
  stringRow({ doc, check: text => (text.length > 255 ? 'must have at most 255 characters' : undefined) })

export const identityRows = {
  'bootstrap.servers': addressesRow(
    'Addresses of the remote cluster, host:port separated by commas. A prefix such as SASL_SSL:// is dropped. ' +
      'With link.mode=SOURCE, REST listeners of the destination. Required unless connection.mode is INBOUND.',
  ),
  'client.id': shortText("Client ID for the source's quotas and logs. Default: lockstep-link-NAME."),
  'client.rack': shortText(
    'Rack of the link. A source with a replica selector then serves it from a replica in that rack.',
  ),
}

export const connectionRows = {
  'metadata.max.age.ms': longMs(300_000, 'Interval between refreshes of the source metadata, capped at 30 seconds.'),
  'request.timeout.ms': ms(30_000, 'A request times out after this long without receiving a byte.'),
  'retry.backoff.ms': longMs(100, 'Initial backoff before a request is retried.'),
  'reconnect.backoff.ms': longMs(50, 'Initial backoff before connecting to a broker again. It doubles per failure.'),
  'reconnect.backoff.max.ms': longMs(
    1000,
    'Upper limit of the reconnect backoff. If only reconnect.backoff.ms is set, the backoff is constant.',
  ),
  'max.connection.creation.rate': intRow({
    min: 1,
    doc:
      'New connections per second from a node to one source broker, counting all links. ' +
      'If not set, 3 with AWS IAM and otherwise unlimited.',
  }),
  'connections.max.idle.ms': intRow({
    default: IDLE_MS_MAX,
    min: -1,
    long: true,
    doc: 'Idle connections are closed after this time; -1 keeps them open. Keep it below the idle timeout of any NAT or proxy on the path.',
  }),
  'socket.connection.setup.timeout.ms': longMs(10_000, 'Initial timeout for establishing a connection.'),
  'socket.connection.setup.timeout.max.ms': longMs(
    30_000,
    'Upper limit of the connection timeout, which grows after each failure.',
  ),
  'client.dns.lookup': enumRow({
    default: 'use_all_dns_ips',
    values: ['use_all_dns_ips', 'resolve_canonical_bootstrap_servers_only'],
    doc:
      'Both values try every IP address of a host. ' +
      'The second also resolves bootstrap servers to their canonical names.',
  }),
  'default.api.timeout.ms': ms(60_000, 'Timeout of a request to the source, including retries.'),
}

export const clientConfigRows = { ...identityRows, ...connectionRows, ...securityRows }

export type ClientConfigKey = keyof typeof clientConfigRows

/** The names that librdkafka uses. */
export const clientConfigSynonyms: Readonly<Record<string, ClientConfigKey>> = {
  'metadata.broker.list': 'bootstrap.servers',
  'sasl.mechanisms': 'sasl.mechanism',
  'sasl.oauthbearer.client.id': 'sasl.oauthbearer.client.credentials.client.id',
  'sasl.oauthbearer.client.secret': 'sasl.oauthbearer.client.credentials.client.secret',
  'ssl.ca.location': 'ssl.truststore.location',
  'ssl.ca.pem': 'ssl.truststore.certificates',
  'ssl.certificate.pem': 'ssl.keystore.certificate.chain',
  'ssl.key.pem': 'ssl.keystore.key',
}
