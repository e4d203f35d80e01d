/** Finds the REST API of a Lockstep node through its Kafka listener. */
import { ErrorCode, errorName } from '../protocol/errors.ts'
import { DescribeConfigsApi } from '../protocol/messages/32-describe-configs.ts'
import type { BrokerConnection } from './broker-connection.ts'

/** A node returns this broker config only when a request names no other. */
export const REST_URL_CONFIG = 'rest.advertised.listeners'
const BROKER_RESOURCE = 4

/** Resolves to undefined for a Kafka broker. A wildcard address is replaced with the broker's host. */
export async function restUrlOfBroker(
  connection: Pick<BrokerConnection, 'send'>,
  { id, host }: { readonly id: number; readonly host: string },
): Promise<URL | undefined> {
  const resources = [{ resourceType: BROKER_RESOURCE, resourceName: String(id), configurationKeys: [REST_URL_CONFIG] }]
  const [result] = (await connection.send(DescribeConfigsApi, { resources })).response.results
  if (result && result.errorCode !== ErrorCode.NONE)
    throw new Error(`broker ${id} rejected DescribeConfigs with ${errorName(result.errorCode)}`)
  const value = result?.configs.find(({ name }) => name === REST_URL_CONFIG)?.value
  if (!value) return undefined
  const url = new URL(value)
  if (['0.0.0.0', '[::]'].includes(url.hostname)) url.hostname = host.includes(':') ? `[${host}]` : host
  return url
}
