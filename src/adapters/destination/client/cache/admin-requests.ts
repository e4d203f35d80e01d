/** Changes of topics, configs and ACLs through the client port. Concurrent calls share a request. */

import type { ApiError } from '../../../../broker/metadata/api-error.ts'
import { createAcls, deleteAcls } from '../../../../kafka/client/acl-requests.ts'
import { alterConfigs } from '../../../../kafka/client/config-requests.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import type { Connection } from '../../../../kafka/client/shared-requests.ts'
import { createPartitions, createTopics } from '../../../../kafka/client/topic-requests.ts'
import type { BrokerConnection } from '../../../../kafka/network/broker-connection.ts'
import { asValidation } from '../../../../kafka/network/mutation-quota.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import type { AclBinding, DestinationAdmin } from '../../../../link/ports/index.ts'
import { batched, type Command } from '../../controller-batches.ts'
import type { SendChange } from '../changes-in-flight.ts'
import { awaitController, changeTopics } from './controller-requests.ts'

export type TopicRequest = Parameters<DestinationAdmin['createTopic']>[0]
export type ConfigChanges = ReadonlyMap<string, string | null>
type NamedResult = ApiError & { readonly name: string; readonly replicationFactor?: number }

const keyOf = ({ name }: { readonly name: string }): string => name

export const sendToAny = <T>(client: KafkaClient, send: (to: BrokerConnection, signal: AbortSignal) => Promise<T>) =>
  client.timeout.run(signal => client.pool.sendToAny(to => send(to, signal), signal))

/** For a request that any broker accepts, and forwards to the controller. */
export const sendToController = <T>(
  client: KafkaClient,
  send: (to: BrokerConnection, signal: AbortSignal) => Promise<T>,
) => awaitController(client, signal => client.pool.sendToAny(to => send(to, signal), signal, 'controller'))

const sendUnderLease = <T>(
  client: KafkaClient,
  underLease: SendChange,
  send: (to: Connection, signal: AbortSignal) => Promise<T>,
): Promise<T> =>
  sendToController(client, (to, signal) => {
    return underLease(() => send(to, signal))
  })

/** `permit` runs in the turn in which a request is sent, and throws to withhold it. */
export function topicCreations(
  client: KafkaClient,
  validateOnly: boolean,
  permit = (): void => {},
): Command<TopicRequest, NamedResult> {
  const create = async (requests: readonly TopicRequest[]): Promise<readonly NamedResult[]> => {
    let withoutResponse = 0
    const results = await changeTopics(client, async (to, signal) => {
      permit()
      withoutResponse++
      const served = await createTopics(to, requests, { validateOnly, signal })
      withoutResponse--
      return served
    })
    if (validateOnly) return results.map(asValidation)
    // A request whose response was lost may have created the topic, whatever error the next attempt got.
    return results.map(result =>
      result.errorCode !== ErrorCode.NONE && withoutResponse > 0
        ? { name: result.name, errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: 'a response was lost' }
        : result,
    )
  }
  return batched<TopicRequest, NamedResult>(create, {
    keyOf,
    sizeOf: ({ partitions, configs }) => 1 + partitions + configs.size,
  })
}

export const topicGrowths = (client: KafkaClient): Command<{ name: string; count: number }> =>
  batched<{ name: string; count: number }, NamedResult>(
    growths => changeTopics(client, (to, signal) => createPartitions(to, growths, { signal })),
    { keyOf, sizeOf: ({ count }) => count },
  )

/** Alterations take effect in the order of their calls. */
export const configAlterations = (
  client: KafkaClient,
  underLease: SendChange,
  validateOnly = false,
): Command<{ name: string; changes: ConfigChanges }> =>
  batched<{ name: string; changes: ConfigChanges }, NamedResult>(
    all => sendUnderLease(client, underLease, (to, signal) => alterConfigs(to, 'topic', all, { validateOnly, signal })),
    { keyOf, sizeOf: ({ changes }) => changes.size },
  )

export const aclCreations = (client: KafkaClient, underLease: SendChange): Command<AclBinding> =>
  batched<AclBinding, ApiError>(acls =>
    sendUnderLease(client, underLease, (to, signal) => createAcls(to, acls, signal)),
  )

export const aclDeletions = (client: KafkaClient, underLease: SendChange): Command<AclBinding> =>
  batched<AclBinding, ApiError>(acls =>
    sendUnderLease(client, underLease, (to, signal) => deleteAcls(to, acls, signal)),
  )
