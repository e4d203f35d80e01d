/** Makes the broker of a node out of its parts: coordinators, gates, memory; called by both kinds of start. */

import { statfs } from 'node:fs/promises'
import { restUrlOf } from '../broker/metadata/lockstep-nodes.ts'
import { Broker, type BrokerOptions } from '../broker/server/broker.ts'
import { brokerSettings } from '../broker/server/broker-settings.ts'
import type { Clock } from '../core/async/clock.ts'
import type { Random } from '../core/async/random.ts'
import { audited } from './audited-authorizer.ts'
import type { Coordinators } from './coordinators.ts'
import type { NodeEnvironment } from './running-node.ts'
import type { NodeSettings } from './settings.ts'

export interface NodeBrokerOptions
  extends Pick<
    BrokerOptions,
    'controller' | 'replicas' | 'producerIds' | 'writeGate' | 'responseBudget' | 'joined' | 'forwarding'
  > {
  readonly settings: NodeSettings
  readonly environment: NodeEnvironment
  readonly coordinators: Pick<Coordinators, 'groups' | 'transactions' | 'shareState' | 'sharePartitions'>
  readonly clock: Clock
  readonly random: Random
}

export function makeBroker(of: NodeBrokerOptions): Broker {
  const { settings, environment, coordinators, ...parts } = of
  const { nodeId: brokerId, kafka: file, authorizer, dataDirectory: path } = settings
  const { logger, loggers } = environment
  const { advertisedUrl, endpoint } = settings.rest
  const restUrl = advertisedUrl ?? restUrlOf({ ...endpoint, tls: endpoint.protocol === 'SSL' })
  return new Broker({
    ...parts,
    ...coordinators,
    brokerId,
    authorizer: audited(authorizer, logger),
    settings: Object.assign(brokerSettings(file), { restUrl }),
    logDirectory: { path, space: () => spaceOf(path) },
    loggers,
    logger,
  })
}

/** Of the volume that holds the directory, as DescribeLogDirs tells it. */
async function spaceOf(directory: string): Promise<{ totalBytes: bigint; usableBytes: bigint }> {
  const { blocks, bavail, bsize } = await statfs(directory, { bigint: true })
  return { totalBytes: blocks * bsize, usableBytes: bavail * bsize }
}
