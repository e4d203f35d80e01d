/** Reads the SCRAM users and the client quotas of a cluster. */

import { SourceError } from '../../core/vocabulary/source-error.ts'
import type { BrokerConnection } from '../network/broker-connection.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { DescribeClientQuotasApi } from '../protocol/messages/48-describe-client-quotas.ts'
import {
  DescribeUserScramCredentialsApi,
  type DescribeUserScramCredentialsResponse,
} from '../protocol/messages/50-describe-user-scram-credentials.ts'
import type { Connection } from './shared-requests.ts'
import { sourceErrorForCode } from './source-error-of.ts'

/** An empty list also means all users. Kafka never responds if it refuses a request whose list is null. */
export const requestScramUsers = async (
  to: Connection,
  signal?: AbortSignal,
): Promise<DescribeUserScramCredentialsResponse> =>
  (await to.send(DescribeUserScramCredentialsApi, { users: [] }, { signal })).response

/** The mechanisms of each user. */
export async function describeScramUsers(to: BrokerConnection, signal: AbortSignal): Promise<Map<string, number[]>> {
  const response = await requestScramUsers(to, signal)
  check(response, 'DescribeUserScramCredentials', 'Describe')
  return new Map(response.results.map(({ user, credentialInfos }) => [user, credentialInfos.map(one => one.mechanism)]))
}

export async function describeClientQuotas(
  to: BrokerConnection,
  signal: AbortSignal,
): Promise<{ entity: { type: string; name: string | null }[]; values: Map<string, number> }[]> {
  const { response } = await to.send(DescribeClientQuotasApi, { components: [], strict: false }, { signal })
  check(response, 'DescribeClientQuotas', 'DescribeConfigs')
  return (response.entries ?? []).map(({ entity, values }) => ({
    entity: entity.map(({ entityType, entityName }) => ({ type: entityType, name: entityName })),
    values: new Map(values.map(({ key, value }) => [key, value])),
  }))
}

function check({ errorCode }: { readonly errorCode: number }, request: string, permission: string): void {
  if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    throw new SourceError('authorization', `${request} needs ${permission} on the cluster`)
  if (errorCode !== ErrorCode.NONE) throw sourceErrorForCode(errorCode, `${request} failed`)
}
