/** Short forms of `startSite`, for suites that run each case in several modes. */
import type { JavaDriver } from '../java/driver.ts'
import type { KafkaCluster } from '../kafka/cluster.ts'
import { type Opened, settled } from '../opened.ts'
import { type Site, startSite } from './site.ts'
import { TopicSide } from './topic-side.ts'

export type ModeDestination = Omit<Site, 'cluster'>

/** Only the Kafka broker gets `brokerProperties`. The node that joins it keeps its defaults. */
export const startBothModes = (
  opened: Opened,
  driver: JavaDriver,
  brokerProperties: Readonly<Record<string, string>> = {},
): Promise<readonly ModeDestination[]> =>
  settled([
    startSite(opened, driver, { mode: 'standalone' }),
    startSite(opened, driver, { mode: 'joined', brokerProperties }),
  ])

export const startClientMode = (opened: Opened, driver: JavaDriver): Promise<ModeDestination> =>
  startSite(opened, driver, { mode: 'client' })

export const kafkaSide = (driver: JavaDriver, cluster: KafkaCluster): TopicSide =>
  new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory: cluster.node(1).dataDirectory })
