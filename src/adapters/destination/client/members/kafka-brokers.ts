/** Counts the brokers that can keep a replica of an ordinary topic. Metadata also lists joined Lockstep nodes. */

import { withDeadline } from '../../../../core/async/time-limit.ts'
import type { SourceBroker } from '../../../../core/vocabulary/cluster-metadata.ts'
import { restUrlOfBroker } from '../../../../kafka/client/config-requests.ts'
import type { Environment } from './environment.ts'

const TIMEOUT_MS = 5000

/** A broker counts unless it reveals that it is a node. A standalone node is the one broker of its cluster. */
export async function countKafkaBrokers({
  client: { pool },
  clock,
}: Pick<Environment, 'client' | 'clock'>): Promise<number> {
  if (pool.brokers.length <= 1) return 1
  const restUrlOf = (broker: SourceBroker): Promise<URL | undefined> =>
    withDeadline(clock, TIMEOUT_MS, async signal => restUrlOfBroker(await pool.sharedTo(broker.id, signal), broker))
  const urls = await Promise.all(pool.brokers.map(broker => restUrlOf(broker).catch(() => undefined)))
  return Math.max(1, urls.filter(url => url === undefined).length)
}
