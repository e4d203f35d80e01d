// Stands at a Kafka broker's advertised address and diverts every request that any broker may serve to a joined node.
// Clients pick a broker at random for these, so without it a test would reach the node only by chance.
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { apiOf } from '../../../src/kafka/protocol/api-registry.ts'

/** APIs that clients send to a particular leader, coordinator or broker. */
const ADDRESSED = /Produce|Fetch|Offset|Group|Heartbeat|Txn|Transactions|LogDirs|DeleteRecords/

async function* framesOf(socket: Socket): AsyncGenerator<Buffer> {
  let bytes = Buffer.alloc(0)
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk])
    while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE()) {
      const size = 4 + bytes.readInt32BE()
      yield bytes.subarray(0, size)
      bytes = bytes.subarray(size)
    }
  }
}

interface Ports {
  readonly router: number
  readonly kafka: number
  readonly node: number
}

async function route(client: Socket, ports: Ports): Promise<void> {
  const open = (port: number) => {
    const socket = connect(port, '127.0.0.1').on('error', () => client.destroy())
    client.on('close', () => socket.destroy())
    return { socket, responses: framesOf(socket) }
  }
  const [kafka, node] = [open(ports.kafka), open(ports.node)]
  for await (const request of framesOf(client)) {
    const target = ADDRESSED.test(apiOf(request.readInt16BE(4))?.name ?? '') ? kafka : node
    target.socket.write(request)
    const response = await target.responses.next()
    if (response.done) return
    client.write(response.value)
  }
}

export async function startRequestRouter(ports: Ports): Promise<{ close: () => Promise<void> }> {
  const server = createServer(client => void route(client, ports).catch(() => client.destroy()))
  await once(server.listen(ports.router, '127.0.0.1'), 'listening')
  return { close: async () => void server.close() }
}
