/**
 * An imitation of an Amazon MSK listener: TLS and IAM authentication in front of a plaintext listener of real Kafka.
 */
import { ok } from 'node:assert/strict'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { createServer, type TlsOptions } from 'node:tls'
import { type ExpectedSignature, verifyIamMessage } from '../../../src/kafka/client/security/aws/fakes/iam-verifier.ts'
import { frameOf } from '../../../src/kafka/network/fakes/raw-client.ts'
import { API_VERSIONS_KEY, parseRequestHeader, responsePrefix } from '../../../src/kafka/network/headers.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import { SaslHandshakeApi } from '../../../src/kafka/protocol/messages/17-sasl-handshake.ts'
import { SaslAuthenticateApi } from '../../../src/kafka/protocol/messages/36-sasl-authenticate.ts'
import { eachFrame } from '../hostile/hidden-apis-proxy.ts'

export interface IamGateway {
  expected: ExpectedSignature
  reauthentications: number
  /** When each connection first authenticated, or tried to. */
  readonly connectsMs: number[]
  /** The reasons with which the next authentications are rejected. */
  readonly rejections: { readonly first: string[]; readonly repeated: string[] }
  readonly close: () => Promise<void>
}

const SASL_APIS = new Map([SaslHandshakeApi, SaslAuthenticateApi].map(api => [api.key, api.request.versions]))
const SESSION_MS = 1000n

export async function startIamGateway(options: {
  port: number
  target: number
  tls: TlsOptions
  expected: ExpectedSignature
}): Promise<IamGateway> {
  const sockets: Socket[] = []
  const server = createServer(options.tls, client => {
    const broker = connect(options.target, '127.0.0.1')
    sockets.push(client, broker)
    client.on('error', () => {}).on('close', () => broker.destroy())
    broker.on('error', () => {}).on('close', () => client.destroy())
    serve(gateway, client, broker)
  })
  const gateway: IamGateway = {
    expected: options.expected,
    reauthentications: 0,
    connectsMs: [],
    rejections: { first: [], repeated: [] },
    async close() {
      for (const socket of sockets) socket.destroy()
      await once(server.close(), 'close')
    },
  }
  await once(server.listen(options.port, '127.0.0.1'), 'listening')
  return gateway
}

function serve(gateway: IamGateway, client: Socket, broker: Socket): void {
  let isAuthenticated = false

  async function authenticate(body: Buffer, version: number): Promise<Buffer> {
    const { request, response } = SaslAuthenticateApi
    const message = request.decode(body, version).authBytes.toString()
    if (!isAuthenticated) gateway.connectsMs.push(performance.now())
    const errorMessage = await verifyIamMessage(message, gateway.expected).then(
      () => gateway.rejections[isAuthenticated ? 'repeated' : 'first'].shift(),
      () => 'Access denied',
    )
    if (errorMessage !== undefined) {
      const errorCode = ErrorCode.SASL_AUTHENTICATION_FAILED
      return response.encode({ errorCode, errorMessage, authBytes: Buffer.alloc(0) }, version)
    }
    if (isAuthenticated) gateway.reauthentications++
    isAuthenticated = true
    const authBytes = Buffer.from(message.startsWith('{') ? '{"version":"2020_10_22","request-id":"1"}' : '')
    return response.encode({ errorCode: 0, errorMessage: null, authBytes, sessionLifetimeMs: SESSION_MS }, version)
  }

  async function respond(frame: Buffer): Promise<Buffer> {
    const key = frame.readInt16BE(0)
    if (!SASL_APIS.has(key)) {
      ok(isAuthenticated || key === API_VERSIONS_KEY)
      broker.write(frameOf(frame))
      const [response] = await once(broker, 'frame')
      return frameOf(response)
    }
    const header = parseRequestHeader(frame, SASL_APIS)
    const body =
      key === SaslHandshakeApi.key
        ? SaslHandshakeApi.response.encode({ errorCode: 0, mechanisms: ['AWS_MSK_IAM', 'OAUTHBEARER'] }, 1)
        : await authenticate(frame.subarray(header.bodyStart), header.apiVersion)
    return Buffer.concat([responsePrefix(header, [body]), body])
  }

  // One request at a time keeps the responses in order.
  let turn: Promise<unknown> = Promise.resolve()
  eachFrame(broker, frame => broker.emit('frame', frame))
  eachFrame(client, frame => {
    turn = turn.then(async () => client.write(await respond(frame))).catch(() => client.destroy())
  })
}
