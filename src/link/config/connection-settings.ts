/** Derives the settings of the source connection and the tunnel from link properties. */

import { clientSettings, METADATA_AGE_MS_MAX } from '../../kafka/client/properties/client-settings.ts'
import { INBOUND_BOOTSTRAP, type SourceConnectionSettings, type TunnelSettings } from '../ports/index.ts'
import type { LinkConfigs } from './link-configs.ts'
import { isInbound, localProperties, opensTunnel } from './tunnel-configs.ts'

const fetchLimits = ['replica.fetch.max.bytes', 'replica.fetch.response.max.bytes'] as const
/** A mirror whose source has not confirmed its end for long counts as lagging, even if it is idle. */
const FETCH_WAIT_MS_MAX = 5000

/** How often to check the source for added partitions. */
export const partitionSyncPeriodMs = (configs: LinkConfigs): number =>
  Math.min(Math.max(configs.must('metadata.max.age.ms'), 1000), METADATA_AGE_MS_MAX)

export function connectionSettings(
  configs: LinkConfigs,
  link: { name: string; remoteClusterId: string | undefined },
): SourceConnectionSettings {
  const inbound = isInbound(configs.overrides)
  const client = clientSettings(configs.overrides, `lockstep-link-${link.name}`, inbound ? {} : undefined)
  return {
    ...client,
    ...(inbound && { bootstrapServers: [INBOUND_BOOTSTRAP], bootstrapLookup: 'use_all_dns_ips' }),
    clusterId: link.remoteClusterId,
    linkName: link.name,
    fetch: {
      connectionsPerBroker: configs.must('num.cluster.link.fetchers'),
      partitionBytesMax: configs.must('replica.fetch.max.bytes'),
      responseBytesMax: configs.must('replica.fetch.response.max.bytes'),
      backfillBytesMax: Math.min(
        ...fetchLimits.filter(name => configs.overrides.has(name)).map(name => configs.must(name)),
      ),
      minBytes: configs.must('replica.fetch.min.bytes'),
      waitMaxMs: Math.min(configs.must('replica.fetch.wait.max.ms'), FETCH_WAIT_MS_MAX),
      backoffMs: configs.must('replica.fetch.backoff.ms'),
      inFlightBytesMax: configs.must('fetch.max.in.flight.bytes'),
      timeoutMs: fetchTimeoutMs(configs),
    },
  }
}

/** Undefined for a link without a tunnel. */
export function tunnelSettings(configs: LinkConfigs, linkName: string): TunnelSettings | undefined {
  if (isInbound(configs.overrides)) return { direction: 'inbound', linkName }
  if (!opensTunnel(configs.overrides)) return undefined
  const settings = connectionSettings(configs, { name: linkName, remoteClusterId: undefined })
  const security = Object.fromEntries(localProperties(configs.overrides))
  return {
    direction: 'outbound',
    linkName,
    remote: { ...settings, bootstrapServers: configs.value('remote.rest.servers') ?? settings.bootstrapServers },
    local: {
      ...settings,
      bootstrapServers: configs.value('local.bootstrap.servers') ?? [],
      connectionRateMax: clientSettings(configs.overrides, settings.clientId, security).connectionRateMax,
      security,
    },
    localListener: configs.value('local.listener.name'),
    allowsWriteBlock: configs.must('tunnel.allow.write.block'),
    allowsProduce: configs.must('tunnel.allow.produce'),
  }
}

/** Fetches use `request.timeout.ms` unless `replica.socket.timeout.ms` is set. */
const fetchTimeoutMs = (configs: LinkConfigs): number =>
  configs.must(configs.overrides.has('replica.socket.timeout.ms') ? 'replica.socket.timeout.ms' : 'request.timeout.ms')
