/** Sends one admin request to the destination, for REST routes and `--check`. */

import { sendToAny, sendToController } from '../../adapters/destination/client/cache/admin-requests.ts'
import type { KafkaClient } from '../../kafka/client/kafka-client.ts'
import type { BrokerConnection, CallableApi } from '../../kafka/network/broker-connection.ts'
import { CreateAclsApi } from '../../kafka/protocol/messages/30-create-acls.ts'
import { DeleteAclsApi } from '../../kafka/protocol/messages/31-delete-acls.ts'

const FORWARDED = new Set<number>([CreateAclsApi, DeleteAclsApi].map(({ key }) => key))

export interface Target {
  /** Default: any broker. */
  readonly brokerId?: number
  /** Default: the newest version that both sides support. */
  readonly versions?: { readonly min: number; readonly max: number }
}

/** Rejects with SourceError. The caller reads the error codes of the response. */
export function send<Request, Response>(
  client: KafkaClient,
  api: CallableApi<Request, Response>,
  request: Request,
  { brokerId, versions }: Target = {},
): Promise<Response> {
  const sendTo = async (connection: BrokerConnection, signal: AbortSignal): Promise<Response> => {
    const version = connection.versionFor(api.request.apiKey, versions)
    return (await connection.send(api, request, { version, signal })).response
  }
  if (brokerId === undefined) return (FORWARDED.has(api.request.apiKey) ? sendToController : sendToAny)(client, sendTo)
  return client.timeout.run(async signal => sendTo(await client.pool.sharedTo(brokerId, signal), signal))
}
