/** Counts the brokers that can keep a replica of an ordinary topic. Metadata also lists joined Lockstep nodes. */

import { withDeadline } from '../../../../core/async/time-limit.ts'
import type { SourceBroker } from '../../../../core/vocabulary/cluster-metadata.ts'
import { restUrlOfBroker } from '../../../../kafka/client/config-requests.ts'
import type { Environment } from './environment.ts'

const TIMEOUT_MS = 5000

export interface KafkaBrokers {
  /** A broker counts unless it reveals that it is a node. A standalone node is the one broker of its cluster. */
  readonly running: number
  /**
   * Metadata omits stopped brokers, on which the controller still places replicas. The running ones are therefore no
   * limit, unless the controller could place a replica on a joined node.
   */
  readonly replicasMax: number
}

export async function countKafkaBrokers({
  client: { pool },
  clock,
}: Pick<Environment, 'client' | 'clock'>): Promise<KafkaBrokers> {
  if (pool.brokers.length <= 1) return { running: 1, replicasMax: Number.POSITIVE_INFINITY }
  const restUrlOf = (broker: SourceBroker): Promise<URL | undefined> =>
    withDeadline(clock, TIMEOUT_MS, async signal => restUrlOfBroker(await pool.sharedTo(broker.id, signal), broker))
  const urls = await Promise.all(pool.brokers.map(broker => restUrlOf(broker).catch(() => undefined)))
  const running = Math.max(1, urls.filter(url => url === undefined).length)
  return { running, replicasMax: running < urls.length ? running : Number.POSITIVE_INFINITY }
}
