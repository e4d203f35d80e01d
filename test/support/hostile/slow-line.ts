/** A loopback relay with latency, and one rate that all responses share. It models neither TCP windows nor loss. */
import type { Socket } from 'node:net'
import { BrokerProxy } from './broker-proxy.ts'

/** May be changed while the relay runs. */
export interface Line {
  roundTripMs: number
  bytesPerSecond: number
  /** Discards what the sender sends. Its connections must end before this is reset. */
  isOneWay?: boolean
}

/** A connection sends for this long before the next one takes its turn. */
const TURN_MS = 10

/** The rate applies to what `sender` sends. In a tunnel, the client sends the responses. */
export function startSlowLine(
  port: number,
  target: number,
  line: Line,
  sender: 'server' | 'client' = 'server',
): Promise<BrokerProxy> {
  let busyUntilMs = 0
  const occupy = (bytes: number) => {
    busyUntilMs = Math.max(busyUntilMs, performance.now()) + (1000 * bytes) / line.bytesPerSecond
    return busyUntilMs
  }
  const forward = async (from: Socket, to: Socket, departure: (bytes: number) => number) => {
    let arrived = Promise.resolve()
    for await (const chunk of from as AsyncIterable<Buffer>) {
      if (line.isOneWay && departure === occupy) continue
      const step = Math.ceil((line.bytesPerSecond * TURN_MS) / 1000)
      for (let at = 0; at < chunk.length && !to.destroyed; at += step) {
        const piece = chunk.subarray(at, at + step)
        const leavesMs = departure(piece.length)
        arrived = arrived.then(() => until(leavesMs + line.roundTripMs / 2)).then(() => void to.write(piece))
        await until(leavesMs - 2 * TURN_MS)
      }
    }
  }
  return BrokerProxy.start(port, target, ({ client, broker, cut }) => {
    const [responder, requester] = sender === 'server' ? [broker, client] : [client, broker]
    forward(requester.setNoDelay(), responder.setNoDelay(), () => performance.now()).catch(cut)
    forward(responder, requester, occupy).catch(cut)
  })
}

async function until(timeMs: number): Promise<void> {
  const waitMs = timeMs - performance.now()
  if (waitMs > 0) await new Promise(resolve => setTimeout(resolve, waitMs))
}
