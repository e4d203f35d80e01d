/** Opens a WebSocket to the REST listener of a destination node, with the link's TLS settings and credentials. */

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { WebSocket } from 'ws'
import { KEEP_ALIVE_MS } from '../../core/idle-flows.ts'
import { printableLine } from '../../core/printable.ts'
import { TUNNEL_MESSAGE_BYTES_MAX, TUNNEL_PATH } from '../../core/vocabulary/tunnel-endpoint.ts'
import type { SourceSecurity } from '../../kafka/client/security/source-security.ts'
import { type ClientTls, describeTlsError, isTlsError } from '../../kafka/network/tls/client-tls.ts'
import { type OutboundSettings, SourceError, type SourceFailure } from '../../link/ports/index.ts'
import { proxyAgent, proxyFailureOf, proxyFor } from './https-proxy.ts'

export interface WebSocketOptions {
  readonly settings: OutboundSettings
  readonly security: SourceSecurity
  readonly signal: AbortSignal
}

/** The node does not know the link, but may not have read it yet. */
export class LinkNotKnownYet extends SourceError {}

const ERROR_BODY_CHARS_MAX = 2000
const failureByStatus: Readonly<Record<number, SourceFailure>> = { 401: 'login', 403: 'authorization', 429: 'login' }

/** A ticket selects a data connection. The socket is paused, so that no message is missed. */
export async function openWebSocket(server: string, options: WebSocketOptions, ticket?: string): Promise<WebSocket> {
  const { settings, security } = options
  const { tls, basic } = await security.forHttp()
  const query = ticket === undefined ? '' : `?${new URLSearchParams({ ticket })}`
  const path = `${TUNNEL_PATH}${encodeURIComponent(settings.linkName)}${query}`
  options.signal.throwIfAborted()
  const { connectTimeoutMs } = settings.remote
  const proxy = tls && proxyFor(server, process.env)
  const abandoned = new AbortController()
  const socket = new WebSocket(`${tls ? 'wss' : 'ws'}://${server}${path}`, {
    ...(tls && tlsOptions(tls)),
    ...(proxy && { agent: proxyAgent(proxy, connectTimeoutMs, abandoned.signal) }),
    ...(basic && { auth: basic.credentials }),
    maxPayload: TUNNEL_MESSAGE_BYTES_MAX,
    perMessageDeflate: false,
  })
  socket.on('error', () => socket.terminate())
  socket.once('upgrade', response => response.socket.setKeepAlive(true, KEEP_ALIVE_MS))
  socket.once('open', () => socket.pause())
  socket.once('unexpected-response', async (_request, response) => socket.emit('error', await refusalOf(response)))
  const timeout = AbortSignal.timeout(connectTimeoutMs)
  try {
    await once(socket, 'open', { signal: AbortSignal.any([options.signal, timeout]) })
    return socket
  } catch (error) {
    socket.terminate()
    abandoned.abort()
    const Failure = error instanceof LinkNotKnownYet ? LinkNotKnownYet : SourceError
    const { failure, message } = timeout.aborted
      ? new SourceError('timeout', 'timed out')
      : ((proxy && proxyFailureOf(error as Error)) ?? failureOf(error as Error))
    const route = proxy ? `${server} through the proxy ${proxy.origin}` : server
    throw new Failure(failure, `cannot open a tunnel to ${route}: ${basic?.redact(message) ?? message}`)
  }
}

function tlsOptions({ options, checksHost }: ClientTls): object {
  return {
    ...options,
    rejectUnauthorized: true,
    ...(checksHost ? {} : { checkServerIdentity: () => undefined }),
    // Masking keeps proxies from reading payload as HTTP. Under TLS it only costs two passes over every byte.
    generateMask: (mask: Buffer) => mask.fill(0),
  }
}

const CHECK_LISTENER = 'check that this is the REST listener of a Lockstep node, and that security.protocol matches it'

function failureOf(error: NodeJS.ErrnoException): SourceError {
  if (error instanceof SourceError) return error
  if (isTlsError(error as Error)) return new SourceError('tls', describeTlsError(error as Error))
  if (error.syscall === 'getaddrinfo') return new SourceError('dns', error.message)
  const hint = error.code === 'ECONNRESET' ? `; ${CHECK_LISTENER}` : ''
  return new SourceError('tcp', `${error.message || error.code}${hint}`)
}

async function refusalOf(response: IncomingMessage): Promise<SourceError> {
  const { statusCode = 0 } = response
  const detail = (await restMessageOf(response).catch(() => undefined)) ?? CHECK_LISTENER
  const Failure = statusCode === 404 && response.headers['retry-after'] ? LinkNotKnownYet : SourceError
  return new Failure(failureByStatus[statusCode] ?? 'protocol', printableLine(`HTTP ${statusCode}: ${detail}`))
}

async function restMessageOf(response: IncomingMessage): Promise<string | undefined> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk
    if (text.length > ERROR_BODY_CHARS_MAX) return undefined
  }
  const body = JSON.parse(text)
  return typeof body.error_code === 'number' ? String(body.message) : undefined
}
