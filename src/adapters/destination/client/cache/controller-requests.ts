/** Sends the requests that brokers forward to the controller, among them those that its mutation quota limits. */

import type { ApiError } from '../../../../broker/metadata/api-error.ts'
import type { Clock } from '../../../../core/async/clock.ts'
import { SourceError } from '../../../../core/vocabulary/source-error.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import type { Connection } from '../../../../kafka/client/shared-requests.ts'
import type { BrokerConnection } from '../../../../kafka/network/broker-connection.ts'
import { briefWait, mutesConnection, outlastThrottle } from '../../../../kafka/network/mutation-quota.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'

export const NO_CONTROLLER =
  "no response from the destination's controller, or from the broker that forwards requests to it. " +
  'Topics, configs and ACLs cannot be changed until it responds'

export async function awaitController<T>(
  client: Pick<KafkaClient, 'timeout'>,
  send: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  try {
    return await client.timeout.run(send)
  } catch (cause) {
    if (!(cause instanceof SourceError && cause.failure === 'timeout')) throw cause
    throw new SourceError('timeout', `${NO_CONTROLLER} (${cause.message})`, { cause })
  }
}

export type TopicClient = Pick<KafkaClient, 'pool' | 'timeout' | 'mutations'> & {
  readonly options: { readonly clock: Clock }
}
type SendMutation<Result> = (to: Connection, signal: AbortSignal) => Promise<readonly Result[]>

/**
 * For CreateTopics, CreatePartitions and DeleteTopics. KRaft brokers forward these requests. In a ZooKeeper cluster,
 * every broker but the controller declines them.
 */
export async function changeTopics<Result extends ApiError>(
  client: TopicClient,
  send: SendMutation<Result>,
): Promise<readonly Result[]> {
  const results = await awaitController(client, signal => {
    const sendTo = async (to: BrokerConnection): Promise<readonly Result[] | undefined> => {
      const served = await send(to, signal)
      if (mutesConnection(served)) to.close()
      return served.every(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER) ? undefined : served
    }
    return client.mutations.run(() => client.pool.sendToFirstThatServes(sendTo, signal, 'mutation'))
  })
  if (!results) throw new Error('the destination cluster has no active controller')
  return results
}

/** As `changeTopics`, but waits briefly for the mutation quota, and then repeats the whole request. */
export const changeTopicsWithinQuota = <Result extends ApiError>(
  client: TopicClient,
  send: SendMutation<Result>,
): Promise<readonly Result[]> =>
  outlastThrottle(() => changeTopics(client, send), briefWait(client.options.clock, client.pool.signal))
