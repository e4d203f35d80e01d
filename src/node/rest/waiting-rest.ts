/** Holds the REST port while a node waits for its cluster, so that probes and operators learn why it is not ready. */
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { Clock } from '../../core/async/clock.ts'
import type { Logger } from '../../core/logger.ts'
import { errorResponse, restError } from '../../rest/errors.ts'
import { loadListenerSecurity } from '../security/listener-security.ts'
import type { NodeSettings } from '../settings.ts'

/** Resolves to the function that frees the port. It reveals only what `/readyz` does, so it needs no authentication. */
export async function serveWaitingRest(
  { rest: { endpoint }, kafka }: Pick<NodeSettings, 'rest' | 'kafka'>,
  { reason, clock, logger }: { readonly reason: () => string; readonly clock: Clock; readonly logger: Logger },
): Promise<() => Promise<void>> {
  const respond: RequestListener = (request, response) => {
    const [status, body] = responseTo(request.url?.split('?')[0], reason())
    response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(JSON.stringify(body))
  }
  const { tls } = (await loadListenerSecurity(endpoint, kafka, { scram: () => undefined, clock, logger })).security
  const server = tls ? createTlsServer(tls.options, respond) : createServer(respond)
  await once(server.listen(endpoint.port, endpoint.host), 'listening')
  return async () => {
    // This frees the port at once. A client that never completes its TLS handshake must not delay the start.
    server.close()
  }
}

function responseTo(path: string | undefined, reason: string): readonly [status: number, body: object] {
  if (path === '/healthz') return [200, { status: 'up' }]
  if (path === '/readyz') return [503, { status: 'not ready', reasons: [reason] }]
  const { status, body } = errorResponse(restError('NOT_READY', { reasons: reason }))
  return [status, body]
}
