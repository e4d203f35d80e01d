/** Accepts the WebSockets of source-initiated links. They are authenticated and authorized like any other request. */
import { type IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { Type } from 'typebox'
import { WebSocketServer } from 'ws'
import { TUNNEL_MESSAGE_BYTES_MAX, TUNNEL_PATH } from '../../core/vocabulary/tunnel-endpoint.ts'
import { admit, isAllowed, type RestApp, type RestContext } from '../context.ts'
import { restError } from '../errors.ts'
import { alterCluster } from '../ports.ts'

const schema = {
  hide: true,
  params: Type.Object({ link: Type.String() }),
  querystring: Type.Object({ ticket: Type.Optional(Type.String()) }),
}

export function tunnelRoutes(app: RestApp, context: RestContext): void {
  const { tunnels } = context
  if (!tunnels) return
  const server = new WebSocketServer({ noServer: true, maxPayload: TUNNEL_MESSAGE_BYTES_MAX })
  const upgrades = routeUpgrades(app)
  app.addHook('preClose', async () => {
    server.close()
    for (const socket of server.clients) socket.terminate()
  })
  app.get(`${TUNNEL_PATH}:link`, { schema }, async (request, reply) => {
    // Browsers let any site open a WebSocket, and send the user's credentials with it.
    const { origin } = request.headers
    if (origin !== undefined) throw restError('FOREIGN_PAGE', { origin })
    admit(context, request, [alterCluster])
    const head = upgrades.get(request.raw)
    if (!head) throw restError('TUNNEL_NEEDS_WEBSOCKET', undefined)
    const tunnel = tunnels.get(request.params.link)
    if (!tunnel) {
      // A joined node reads a new link after the coordinator has acknowledged it.
      if (context.forwarding || !context.engine.ready) reply.header('retry-after', '1')
      throw restError('INBOUND_LINK_NOT_FOUND', request.params)
    }
    reply.hijack()
    server.handleUpgrade(request.raw, request.socket, head, socket => {
      socket.on('error', () => socket.terminate())
      const { ticket } = request.query
      if (ticket === undefined) tunnel.acceptControl(socket, () => isAllowed(context, request, [alterCluster]))
      else tunnel.acceptData(socket, ticket)
    })
  })
}

/** Passes upgrade requests through the router and its hooks. Returns the bytes that followed each request. */
function routeUpgrades(app: RestApp): WeakMap<IncomingMessage, Buffer> {
  const upgrades = new WeakMap<IncomingMessage, Buffer>()
  // Java's HTTP client offers an upgrade to h2c with ordinary requests, which must stay ordinary.
  Object.assign(app.server, { shouldUpgradeCallback: ({ url }: IncomingMessage) => url?.startsWith(TUNNEL_PATH) })
  app.server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on('error', () => socket.destroy())
    const response = new ServerResponse(request).once('finish', () => socket.destroySoon())
    try {
      response.assignSocket(socket)
    } catch {
      // The request was pipelined behind one whose response is still being written.
      socket.destroy()
      return
    }
    upgrades.set(request, head)
    app.routing(request, response)
  })
  return upgrades
}
