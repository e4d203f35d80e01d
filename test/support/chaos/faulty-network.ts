/** Proxies between one node and the destination's brokers, which delay or lose chosen requests or their responses. */
import { setTimeout as delay } from 'node:timers/promises'
import { freePorts } from '../free-port.ts'
import { BrokerProxy, type ProxiedConnection } from '../hostile/broker-proxy.ts'
import type { KafkaNode } from '../kafka/node.ts'
import { Opened } from '../opened.ts'

/** A `late request` reaches the broker although the node's connection was reset, as behind a load balancer. */
export type Effect = 'delayed request' | 'late request' | 'lost request' | 'delayed response' | 'lost response'

export interface Interference {
  readonly effect: Effect
  readonly delayMs: number
  /** Default: all. */
  readonly apiKeys?: readonly number[] | undefined
  /** Called for each request that is affected. */
  readonly onRequest: () => void
}

/** A broker needs this long to read the last requests of a connection that the node has closed. */
const LINGER_MS = 1000
const SIZE_BYTES = 4

export class FaultyNetwork {
  interference: Interference | undefined
  readonly #opened = new Opened()
  readonly #proxyPorts: Record<number, number> = {}

  static async start(brokers: readonly KafkaNode[]): Promise<FaultyNetwork> {
    const network = new FaultyNetwork()
    for (const [index, port] of (await freePorts(brokers.length)).entries()) {
      const target = Number(brokers[index]?.address.split(':').at(-1))
      const serve = (connection: ProxiedConnection) => network.#relay(connection)
      await network.#opened.add(BrokerProxy.start(port, target, serve, { outlivesClient: true }))
      network.#proxyPorts[target] = port
    }
    return network
  }

  /** The environment of the node that is to use this network. */
  get env(): Record<string, string> {
    return {
      LOCKSTEP_PROXY_PORTS: JSON.stringify(this.#proxyPorts),
      NODE_OPTIONS: `--import=${import.meta.resolve('./port-redirection.ts')}`,
    }
  }

  close(): Promise<void> {
    return this.#opened.close()
  }

  #relay({ client, broker, cut }: ProxiedConnection): void {
    const [toBroker, toClient] = [inOrder(), inOrder()]
    let unsent: Buffer = Buffer.alloc(0)
    let responseDelayMs = 0
    let isBlackHole = false
    let losesResponse = false
    const forward = (request: Buffer): void => {
      const { interference } = this
      const isAffected = interference?.apiKeys?.includes(request.readInt16BE(SIZE_BYTES)) ?? true
      const { effect, delayMs = 0, onRequest } = (isAffected && interference) || {}
      isBlackHole ||= effect === 'lost request'
      losesResponse ||= effect === 'lost response'
      responseDelayMs = effect === 'delayed response' ? delayMs : 0
      if (effect === 'late request') client.destroy()
      const isHeld = effect === 'late request' || effect === 'delayed request'
      if (!isBlackHole) toBroker(isHeld ? delayMs : 0, () => broker.write(request))
      onRequest?.()
    }
    client.setNoDelay().on('data', (chunk: Buffer) => {
      unsent = Buffer.concat([unsent, chunk])
      while (unsent.length >= SIZE_BYTES && unsent.length >= SIZE_BYTES + unsent.readInt32BE()) {
        const end = SIZE_BYTES + unsent.readInt32BE()
        forward(unsent.subarray(0, end))
        unsent = unsent.subarray(end)
      }
    })
    client.on('close', () => toBroker(0, () => setTimeout(cut, LINGER_MS)))
    broker.setNoDelay().on('data', chunk => {
      if (losesResponse) client.destroy()
      else toClient(responseDelayMs, () => client.write(chunk))
    })
  }
}

/** Returns a function that runs a step after its delay, and never before an earlier step. */
function inOrder(): (delayMs: number, step: () => unknown) => void {
  let last: Promise<unknown> = Promise.resolve()
  return (delayMs, step) => {
    last = Promise.all([last, delayMs > 0 && delay(delayMs)]).then(step)
  }
}
