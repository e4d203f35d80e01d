/** The settings of a Kafka client, and how they follow from its checked properties. */
import { ConfigValues } from '../../../core/config-values.ts'
import { isIamTokenHandler } from '../../../core/iam-token-handler.ts'
import { clientConfigRows } from './client-config-rows.ts'

/** `security.protocol`, `sasl.*` and `ssl.*` as texts. Secrets may be sealed, and references are not yet resolved. */
export type SecurityTexts = Readonly<Record<string, string>>

export interface ClientSettings {
  readonly bootstrapServers: readonly string[]
  /** The pinned cluster id. A connection to any other cluster fails with 'cluster-id'. */
  readonly clusterId: string | undefined
  /** Label of the metrics; default: the client ID. */
  readonly linkName?: string
  readonly clientId: string
  /** Sent with every fetch, so that the source can choose a nearby replica (KIP-392). */
  readonly clientRack?: string
  readonly requestTimeoutMs: number
  readonly connectTimeoutMs: number
  /** The upper limit of the connect timeout, which grows with consecutive failures (KIP-601). */
  readonly connectTimeoutMaxMs: number
  /** The timeout of a request, including its retries. */
  readonly apiTimeoutMs: number
  /** Connections without a request for this long are closed. A negative value keeps them open. */
  readonly idleMsMax: number
  /** client.dns.lookup */
  readonly bootstrapLookup: 'use_all_dns_ips' | 'resolve_canonical_bootstrap_servers_only'
  readonly metadataMaxAgeMs: number
  readonly retryBackoffMs: number
  /** `isExplicit` is true if either property is set. */
  readonly reconnectBackoff: { readonly initialMs: number; readonly maxMs: number; readonly isExplicit: boolean }
  /** New connections per second to one broker. Undefined means no limit. */
  readonly connectionRateMax?: number | undefined
  readonly security: SecurityTexts
}

type ClientConfigs = ConfigValues<typeof clientConfigRows>

/** Partitions are discovered at least this often, whatever the metadata age. */
export const METADATA_AGE_MS_MAX = 30_000
/** The smallest Amazon MSK brokers allow 4 per second, for all clients together. */
const IAM_CONNECTION_RATE = 3

/** `overrides` have been checked. `otherSecurity` replaces their security properties. */
export function clientSettings(
  overrides: ReadonlyMap<string, string>,
  defaultClientId: string,
  otherSecurity?: SecurityTexts,
): ClientSettings {
  const configs = new ConfigValues(clientConfigRows, overrides)
  const security = otherSecurity ?? securityTexts(configs)
  return {
    bootstrapServers: configs.value('bootstrap.servers') ?? [],
    clusterId: undefined,
    clientRack: configs.value('client.rack') ?? '',
    clientId: configs.value('client.id') || defaultClientId,
    requestTimeoutMs: configs.must('request.timeout.ms'),
    connectTimeoutMs: configs.must('socket.connection.setup.timeout.ms'),
    connectTimeoutMaxMs: configs.must('socket.connection.setup.timeout.max.ms'),
    apiTimeoutMs: configs.must('default.api.timeout.ms'),
    idleMsMax: configs.must('connections.max.idle.ms'),
    bootstrapLookup: configs.must('client.dns.lookup'),
    metadataMaxAgeMs: Math.min(configs.must('metadata.max.age.ms'), METADATA_AGE_MS_MAX),
    retryBackoffMs: configs.must('retry.backoff.ms'),
    reconnectBackoff: reconnectBackoff(configs),
    connectionRateMax: connectionRateMax(configs, security),
    security,
  }
}

/** As in the Java client, the backoff is constant if only its initial value is set. */
function reconnectBackoff(configs: ClientConfigs): ClientSettings['reconnectBackoff'] {
  const hasInitial = configs.overrides.has('reconnect.backoff.ms')
  const hasMax = configs.overrides.has('reconnect.backoff.max.ms')
  const initialMs = configs.must('reconnect.backoff.ms')
  const maxMs = hasInitial && !hasMax ? initialMs : configs.must('reconnect.backoff.max.ms')
  return { initialMs, maxMs, isExplicit: hasInitial || hasMax }
}

export const usesIam = (security: SecurityTexts): boolean =>
  security['sasl.mechanism']?.toUpperCase() === 'AWS_MSK_IAM' ||
  isIamTokenHandler(security['sasl.login.callback.handler.class'])

function connectionRateMax(configs: ClientConfigs, security: SecurityTexts): number | undefined {
  return configs.value('max.connection.creation.rate') ?? (usesIam(security) ? IAM_CONNECTION_RATE : undefined)
}

/** The security properties that are set, and the defaults that the connection needs. */
const securityTexts = (configs: ClientConfigs): SecurityTexts => ({
  'ssl.endpoint.identification.algorithm': configs.must('ssl.endpoint.identification.algorithm'),
  ...Object.fromEntries([...configs.overrides].filter(([name]) => /^(security\.protocol$|sasl\.|ssl\.)/.test(name))),
})
