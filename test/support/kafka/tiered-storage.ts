/** Tiered storage for a Kafka cluster, with Kafka's test plugin and a folder as the remote tier. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { javaProperties } from '../clients/client-security.ts'
import { authOf } from '../security/plain-cluster.ts'
import { type KafkaVersion, tieredStorageJars } from './jars.ts'

export interface TieredStorage {
  readonly version: KafkaVersion
  readonly plugins: string
  readonly properties: Readonly<Record<string, string>>
  /** Removes the remote tier. */
  readonly close: () => Promise<void>
}

export async function openTieredStorage(version: KafkaVersion): Promise<TieredStorage> {
  const plugins = join(await tieredStorageJars(version), '*')
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-tier-'))
  const properties = {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.manager.class.name': 'org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
    'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
    'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
    'rlmm.config.remote.log.metadata.topic.min.isr': '1',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'remote.log.manager.task.interval.ms': '200',
    'log.initial.task.delay.ms': '0',
    'log.retention.check.interval.ms': '200',
    'rsm.config.dir': folder,
  }
  return { version, plugins, properties, close: () => rm(folder, { recursive: true, force: true }) }
}

/** For brokers with SASL. The test jar of Kafka 4.4 lacks the plugin, and that of 4.3 does not run on it. */
export async function openSecuredTieredStorage(): Promise<TieredStorage> {
  const tier = await openTieredStorage('4.3.1')
  const ofClient = Object.entries(javaProperties(authOf('broker'))).map(([name, value]) => [
    `rlmm.config.remote.log.metadata.common.client.${name}`,
    value,
  ])
  return { ...tier, properties: { ...tier.properties, ...Object.fromEntries(ofClient) } }
}
