/**
 * The API versions that Kafka 4 has removed (KIP-896). A joined node serves them while a broker of its cluster runs
 * Kafka 3, because many clients send a fixed version to whichever broker the metadata names. Added by Broker.
 */

import { type AnyApi, apiOf } from '../../../kafka/protocol/api-registry.ts'
import {
  DescribeConfigsApi,
  type DescribeConfigsResponse,
} from '../../../kafka/protocol/messages/32-describe-configs.ts'
import { oldApiList } from '../../../kafka/protocol/old-messages/api-list.ts'
import { hasKafka3Broker } from '../../metadata/lockstep-nodes.ts'
import { CloseConnection } from '../close-connection.ts'
import { decoded, type Handler } from '../handler.ts'
import { oldListOffsets } from './old-list-offsets.ts'
import { oldMessageFormats } from './old-message-formats.ts'

const oldApis = new Map<number, AnyApi>(oldApiList.map(api => [api.key, api as unknown as AnyApi]))

export const hasOldVersions = (key: number): boolean => oldApis.has(key)

/** Extends each row down to version 0. */
export function withOldVersions(table: readonly Handler[]): readonly Handler[] {
  const ownHandlers = new Map([oldListOffsets, ...oldMessageFormats()].map(({ key, respond }) => [key, respond]))
  return table.map(row => {
    const [old, current] = [oldApis.get(row.key), apiOf(row.key)]
    if (!old || !current) return row
    const respondToOld = ownHandlers.get(row.key) ?? translated(row, { old, current })
    return {
      ...row,
      versions: { min: 0, max: row.versions.max },
      respond(broker, request, client) {
        if (request.apiVersion >= row.versions.min) return row.respond(broker, request, client)
        if (hasKafka3Broker(broker.controller.image)) return respondToOld(broker, request, client)
        const version = `${row.name} version ${request.apiVersion}`
        return Promise.reject(new CloseConnection(`${version} is not supported in a cluster of Kafka 4`))
      },
    }
  })
}

/** Handles a request as one of the row's oldest version. The default of each added field means what its absence did. */
const translated =
  (row: Handler, { old, current }: { readonly old: AnyApi; readonly current: AnyApi }): Handler['respond'] =>
  async (broker, request, client) => {
    const apiVersion = row.versions.min
    const body = current.request.encode(decoded(old, request), apiVersion)
    const chunks = await row.respond(broker, { ...request, apiVersion, body }, client)
    if (!chunks) return undefined
    const response = current.response.decode(Buffer.concat(chunks), apiVersion)
    const completed = row.key === DescribeConfigsApi.key ? withIsDefault(response as DescribeConfigsResponse) : response
    return old.response.encodeChunks(completed, request.apiVersion)
  }

/** The brokers of Kafka 3.9 never set this flag, and a client must get the same result from each broker. */
const withIsDefault = (response: DescribeConfigsResponse): object => ({
  ...response,
  results: response.results.map(result => ({
    ...result,
    configs: result.configs.map(config => ({ ...config, isDefault: false })),
  })),
})
