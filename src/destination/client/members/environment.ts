/** What every part of this folder is given. */

import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Clock } from '../../../core/clock.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Random } from '../../../core/random.ts'
import type { TopicClient } from '../cache/controller-requests.ts'
import type { MemberNames } from './names.ts'

export interface Environment {
  readonly client: Pick<KafkaClient, 'connections' | 'brokers'> & TopicClient
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** Default: those of the nodes. */
  readonly names?: MemberNames
}
