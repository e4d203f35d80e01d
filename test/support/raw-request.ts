// Requests as bytes, for suites that speak to a node below any client: frames to write, answers to decode.
import { frameOf } from '../../src/kafka/network/fakes/raw-client.ts'
import { defaultVersion } from '../../src/kafka/protocol/fakes/default-version.ts'
import { RequestHeader } from '../../src/kafka/protocol/messages/header.ts'
import type { Api } from '../../src/kafka/protocol/schema/message.ts'

export interface RequestOptions {
  readonly version?: number | undefined
  readonly correlationId?: number | undefined
  readonly clientId?: string | undefined
}

/** With size prefix and header. */
export function requestFrame<Q, QI, R, RI>(api: Api<Q, QI, R, RI>, request: QI, options: RequestOptions = {}): Buffer {
  const { version = defaultVersion(api), correlationId = 7, clientId = 'raw' } = options
  const header = { requestApiKey: api.key, requestApiVersion: version, correlationId, clientId }
  return frameOf(RequestHeader.encode(header, api.requestHeaderVersion(version)), api.request.encode(request, version))
}

/** From a frame without its size prefix. */
export function responseOf<Q, QI, R, RI>(
  api: Api<Q, QI, R, RI>,
  frame: Buffer,
  version: number = defaultVersion(api),
): R {
  return api.response.decode(frame.subarray(api.responseHeaderVersion(version) >= 1 ? 5 : 4), version)
}
