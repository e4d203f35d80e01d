/**
 * Learns which api versions a broker serves (ApiVersions, KIP-35 and KIP-511); BrokerConnection calls it on every new
 * connection.
 */
import { messageOf } from '../../core/errors.ts'
import { ErrorCode, errorName } from '../protocol/errors.ts'
import { ApiVersionsRequest, ApiVersionsResponse } from '../protocol/messages/18-api-versions.ts'
import type { BrokerChannel } from './broker-channel.ts'
import { ConnectionError } from './connection-error.ts'
import { API_VERSIONS_KEY, type VersionRange } from './headers.ts'
import type { ClientSoftware } from './request-handler.ts'

/** Versions that a broker serves, by api key; apis that our tables do not know included. */
export type BrokerApis = ReadonlyMap<number, VersionRange>

/** Version 5 adds only fields that this client does not send, and would cost a round trip before Kafka 4.4. */
const FIRST_VERSION = 4

/**
 * Our newest version first; a broker that lacks it answers in version 0 with the versions it has. Rejects with
 * ConnectionError.
 */
export async function negotiateVersions(
  channel: BrokerChannel,
  options: { software: ClientSoftware; timeoutMs: number; signal?: AbortSignal | undefined },
): Promise<BrokerApis> {
  let response = await send(channel, FIRST_VERSION, options)
  if (response.errorCode === ErrorCode.UNSUPPORTED_VERSION) {
    // Before 2.4 the answer lists nothing; version 0 is served by all.
    const theirs = response.apiKeys.find(api => api.apiKey === API_VERSIONS_KEY)
    response = await send(channel, Math.min(theirs?.maxVersion ?? 0, FIRST_VERSION - 1), options)
  }
  if (response.errorCode !== ErrorCode.NONE)
    throw new ConnectionError('protocol', `ApiVersions failed on ${channel.peer} with ${errorName(response.errorCode)}`)
  return new Map(response.apiKeys.map(api => [api.apiKey, { min: api.minVersion, max: api.maxVersion }]))
}

async function send(
  channel: BrokerChannel,
  version: number,
  options: { software: ClientSoftware; timeoutMs: number; signal?: AbortSignal | undefined },
): Promise<ApiVersionsResponse> {
  const { software, timeoutMs, signal } = options
  const value = { clientSoftwareName: software.name, clientSoftwareVersion: software.version }
  const body = ApiVersionsRequest.encodeChunks(value, version)
  const response = await channel.exchange({ apiKey: API_VERSIONS_KEY, version, body, timeoutMs, signal })
  try {
    const refused = response.length >= 2 && response.readInt16BE(0) === ErrorCode.UNSUPPORTED_VERSION
    return ApiVersionsResponse.decode(response, refused ? 0 : version)
  } catch (error) {
    const what = `the response from ${channel.peer} to ApiVersions version ${version} cannot be decoded`
    throw new ConnectionError('protocol', `${what}: ${messageOf(error)}`, { cause: error })
  }
}
