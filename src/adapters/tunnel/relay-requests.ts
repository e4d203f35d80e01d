/** Relays the Kafka requests of one data connection to one source broker. Responses are never decoded. */
import { createWebSocketStream, type WebSocket } from 'ws'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { TUNNEL_MESSAGE_BYTES_MAX } from '../../core/vocabulary/tunnel-endpoint.ts'
import type { BrokerConnection, CallableApi } from '../../kafka/network/broker-connection.ts'
import { FrameAssembler } from '../../kafka/network/frame-assembler.ts'
import { type ParsedHeader, parseRequestHeader, RequestRefused, responsePrefix } from '../../kafka/network/headers.ts'
import { unsupportedApiVersionsResponse } from '../../kafka/network/introduction.ts'
import { type RequestPolicy, screenRequest } from './request-policy.ts'

/** The destination times out if it sees no progress, and it sees only whole messages. */
const PIECE_BYTES = 64 * 1024
/** The destination applies its own timeouts, and closes the connection. */
const RESPONSE_TIMEOUT_MS = 3_600_000
const POLICY_VIOLATION = 1008
const CLOSE_REASON_BYTES_MAX = 123

/** Resolves when either connection has closed. Like a broker, it handles one request at a time. */
export async function relayRequests(
  socket: WebSocket,
  broker: BrokerConnection,
  { policy, logger }: { readonly policy: RequestPolicy; readonly logger: Logger },
): Promise<void> {
  const stream = createWebSocketStream(socket).on('error', () => socket.terminate())
  socket.once('close', () => broker.close())
  void broker.closed.then(() => socket.close())
  try {
    for await (const frame of framesOf(stream.iterator({ destroyOnReturn: false }))) {
      const header = parseRequestHeader(frame, broker.brokerApis)
      const body = frame.subarray(header.bodyStart)
      const refusal = header.unsupportedApiVersions
        ? unsupportedApiVersionsResponse(broker.brokerApis)
        : screenRequest(header, body, policy)
      if (refusal) await respond(socket, header, refusal)
      else {
        const options = { version: header.apiVersion, timeoutMs: RESPONSE_TIMEOUT_MS }
        const { response, release } = await broker.send(opaqueApi(header), body, options)
        await respond(socket, header, response)
        release()
      }
    }
  } catch (error) {
    if (error instanceof RequestRefused) logger.warn('rejected a request from the destination', { error })
    const reason = messageOf(error).replace(/[^ -~]/g, '?')
    socket.close(POLICY_VIOLATION, reason.slice(0, CLOSE_REASON_BYTES_MAX))
    stream.resume()
  }
}

async function* framesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const frameBytesMax = TUNNEL_MESSAGE_BYTES_MAX
  const assembler = new FrameAssembler({ frameBytesMax, mayAlias: true, allocateAtOnceBytesMax: PIECE_BYTES })
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length;) {
      at = assembler.push(chunk, at)
      const frame = assembler.take()
      if (frame) yield frame
    }
}

const opaqueApi = ({ apiKey, apiVersion }: ParsedHeader): CallableApi<Buffer, Buffer> => ({
  request: { name: 'relayed', apiKey, versions: { min: apiVersion, max: apiVersion }, encodeChunks: body => [body] },
  response: { decode: body => body },
})

/** Resolves when the body's memory is no longer needed. */
function respond(socket: WebSocket, header: ParsedHeader, body: Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.send(responsePrefix(header, [body]))
    let at = 0
    for (; at + PIECE_BYTES < body.length; at += PIECE_BYTES) socket.send(body.subarray(at, at + PIECE_BYTES))
    socket.send(body.subarray(at), error => (error ? reject(error) : resolve()))
  })
}
