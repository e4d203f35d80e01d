/** Opens the Kafka client of a node in client mode, for a start and for `--check`. */

import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { messageOf } from '../../core/errors.ts'
import { KafkaClient } from '../../kafka/client/kafka-client.ts'
import type { BrokerPoolOptions } from '../../kafka/client/pool/broker-pool.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { statusTopicName } from '../../link/index.ts'
import type { Connectors } from '../security/credential-watch.ts'
import type { NodeCredentials } from '../security/node-credentials.ts'
import type { NodeSettings } from '../settings.ts'
import { SettingsError } from '../settings-error.ts'
import { type ClientModeSettings, withDestinationPrefix } from './client-mode-settings.ts'

export type ClientNodeSettings = NodeSettings & { readonly client: ClientModeSettings }

const STATUS_TOPIC_TAKEN =
  `the destination has ${stateTopicName}, so Lockstep brokers own its ${statusTopicName}. Set ` +
  `lockstep.client.status.topic=__lockstep_client_status, or delete ${stateTopicName} if those brokers are gone for good`

/**
 * The client knows the brokers, and is pinned to the cluster id, so that a bootstrap address that later leads to
 * another cluster receives no write. Rejects with SourceError, or with SettingsError if a property must change.
 */
export async function connectToDestination(
  { client: { destination, statusTopic }, clusterId: expectedClusterId, linkAccess, credentials }: ClientNodeSettings,
  environment: Pick<BrokerPoolOptions, 'clock' | 'random' | 'logger' | 'dialFor'>,
): Promise<{ client: KafkaClient; clusterId: string }> {
  // As in Kafka, these two lists apply to every client of the process. The others restrict only links.
  const access = { allowedUrls: linkAccess.allowedUrls, allowedAssertionFiles: linkAccess.allowedAssertionFiles }
  const options = { ...environment, access, remote: 'destination', failsFast: true } as const
  const open = (clusterId?: string): KafkaClient =>
    new KafkaClient({ ...options, renewedSecurity: credentials.ofDestination, settings: { ...destination, clusterId } })
  const first = open()
  const { clusterId, brokers, topics } = await loadCredentials(first)
    .then(() => first.pool.metadata([stateTopicName]))
    .finally(() => first.close())
  if (expectedClusterId !== undefined && expectedClusterId !== clusterId)
    throw new SettingsError([`cluster.id is ${expectedClusterId}, but the destination is cluster ${clusterId}`])
  // Each publisher removes the records that it does not know, so two would hide each other's mirrors.
  if (statusTopic === statusTopicName && topics.get(stateTopicName)?.kind === 'present')
    throw new SettingsError([STATUS_TOPIC_TAKEN])
  const client = open(clusterId)
  client.pool.learnBrokers(brokers)
  return { client, clusterId }
}

/** Reads the stores and builds the SASL mechanism without a request, so that a failure is one of the configuration. */
async function loadCredentials({ pool }: KafkaClient): Promise<void> {
  try {
    await pool.userNames()
  } catch (error) {
    throw new SettingsError([withDestinationPrefix(messageOf(error))])
  }
}

export function destinationConnectors({ pool }: KafkaClient, credentials: NodeCredentials): Connectors {
  if ((credentials.ofDestination()['security.protocol'] ?? 'PLAINTEXT') === 'PLAINTEXT') return new Map()
  const connect = async (): Promise<BrokerConnection> => {
    credentials.noteExpiry('destination', await pool.certificateExpiryMs())
    return await pool.connectToCluster()
  }
  return new Map([['the destination', connect]])
}
