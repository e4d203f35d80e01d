/** Asks the in-sync Kafka followers for their log ends, which a new leader does not know before their first fetches. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { DEBUGGING_REPLICA, LATEST } from '../../../kafka/client/partition-requests.ts'

export interface KafkaFollowers {
  readonly topic: string
  readonly partition: number
  readonly leader: number
  readonly leaderEpoch: number
  readonly brokers: readonly number[]
}

/** The request names the leader epoch, because a broker that does not know it yet can still fetch from the old leader. */
export async function replicaAhead(
  client: Pick<BrokerClient, 'listOffset'>,
  { brokers, leader, ...place }: KafkaFollowers,
  offset: number,
): Promise<string | undefined> {
  const problems = await mapAll(brokers, id =>
    client.listOffset(id, { ...place, timestamp: LATEST, replicaId: DEBUGGING_REPLICA }).then(
      end =>
        end > offset &&
        `broker ${id} has records up to offset ${end}, but its leader ends at ${offset}. Check that the broker can fetch from node ${leader}`,
      error =>
        `broker ${id} has not reported its log end offset (${messageOf(error)}). Check that the link coordinator can reach it`,
    ),
  )
  return problems.find(text => text !== false)
}
