// One raw request to a node and its decoded answer, on a connection of its own; the parity cases ask both nodes through
// it.
import { connect } from 'node:net'
import type { Uuid } from '../../../src/core/uuid.ts'
import { ApiVersionsApi } from '../../../src/kafka/protocol/messages/18-api-versions.ts'
import type { Api } from '../../../src/kafka/protocol/schema/message.ts'
import { requestFrame, responseOf } from '../raw-request.ts'

/** One of the two nodes that are compared. */
export interface Peer {
  readonly name: 'kafka' | 'lockstep'
  readonly port: number
  /** Ids of its topics by name. */
  readonly topicIds: Map<string, Uuid>
}

export interface RawRequest<Q, QI, R, RI> {
  readonly api: Api<Q, QI, R, RI>
  readonly request: QI
  readonly version: number
  readonly clientId?: string | undefined
  /** How long an answer may take; default: 60 s. */
  readonly deadlineMs?: number | undefined
}

/** How long a node may take before it counts as silent. */
const RESPONSE_MS_MAX = 60_000
const BEHIND = 8

/** The answer, or how there was none. */
export async function send<Q, QI, R, RI>(
  peer: Peer,
  { api, request, version, clientId = 'parity', deadlineMs = RESPONSE_MS_MAX }: RawRequest<Q, QI, R, RI>,
): Promise<R | 'closed' | 'silent'> {
  const frames = [requestFrame(api, request, { version, clientId })]
  // Answers come in order: if that to the request behind it comes first, there is none to this one.
  if (expectsNoResponse(request)) frames.push(requestFrame(ApiVersionsApi, {}, { version: 0, correlationId: BEHIND }))
  const response = await exchangeFrames(peer.port, Buffer.concat(frames), deadlineMs)
  if (typeof response === 'string') return response
  return response.readInt32BE(0) === BEHIND ? 'silent' : responseOf(api, response, version)
}

/** Produce with acks=0. */
const expectsNoResponse = (request: unknown): boolean =>
  typeof request === 'object' && request !== null && 'acks' in request && request.acks === 0

export function exchangeFrames(
  port: number,
  request: Buffer,
  deadlineMs: number,
): Promise<Buffer | 'closed' | 'silent'> {
  return new Promise(resolve => {
    let received = Buffer.alloc(0)
    const socket = connect(port, '127.0.0.1', () => socket.write(request))
    const timer = setTimeout(() => end('silent'), deadlineMs)
    const end = (result: Buffer | 'closed' | 'silent') => {
      clearTimeout(timer)
      socket.destroy()
      resolve(result)
    }
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk])
      const size = received.length < 4 ? Number.POSITIVE_INFINITY : received.readInt32BE(0)
      if (received.length >= 4 + size) end(received.subarray(4, 4 + size))
    })
    socket.on('close', () => end('closed'))
    socket.on('error', () => end('closed'))
  })
}
