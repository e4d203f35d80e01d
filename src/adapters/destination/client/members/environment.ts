/** What every part of this folder is given. */

import type { Clock } from '../../../../core/async/clock.ts'
import type { Random } from '../../../../core/async/random.ts'
import type { Logger } from '../../../../core/logger.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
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
