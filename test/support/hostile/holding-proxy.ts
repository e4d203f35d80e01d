/** A proxy in front of a broker that holds one request back, and can deliver it after its client has gone. */
import { once } from 'node:events'
import { BrokerProxy, type ProxiedConnection } from './broker-proxy.ts'

export interface HeldRequest {
  readonly apiKey: number
  /** Resolves when the broker has responded. */
  readonly deliver: () => Promise<void>
}

type Choice = (request: { readonly apiKey: number; readonly clientId: string }) => boolean

export class HoldingProxy {
  #proxy: BrokerProxy | undefined
  #trap: { readonly chooses: Choice; readonly resolve: (held: HeldRequest) => void } | undefined

  static async start(port: number, target: number): Promise<HoldingProxy> {
    const holding = new HoldingProxy()
    holding.#proxy = await BrokerProxy.start(port, target, one => holding.#forward(one), { outlivesClient: true })
    return holding
  }

  /** Holds the next request that `chooses` accepts. Replaces an earlier choice. */
  hold(chooses: Choice): Promise<HeldRequest> {
    return new Promise(resolve => {
      this.#trap = { chooses, resolve }
    })
  }

  holdNothing(): void {
    this.#trap = undefined
  }

  async close(): Promise<void> {
    await this.#proxy?.close()
  }

  #forward({ client, broker, cut }: ProxiedConnection): void {
    let unsent = Buffer.alloc(0)
    let isHolding = false
    broker.on('data', chunk => client.writable && client.write(chunk))
    client.on('close', () => isHolding || cut())
    client.on('data', (chunk: Buffer) => {
      unsent = Buffer.concat([unsent, chunk])
      while (!isHolding && unsent.length >= 4 && unsent.length >= 4 + unsent.readInt32BE(0)) {
        const frame = unsent.subarray(0, 4 + unsent.readInt32BE(0))
        unsent = unsent.subarray(frame.length)
        const apiKey = frame.readInt16BE(4)
        const trap = this.#trap
        isHolding = trap?.chooses({ apiKey, clientId: frame.toString('utf8', 14, 14 + frame.readInt16BE(12)) }) ?? false
        if (!isHolding) broker.write(frame)
        else {
          this.#trap = undefined
          const deliver = async (): Promise<void> => {
            broker.write(frame)
            await once(broker, 'data')
            isHolding = false
            if (client.destroyed) cut()
          }
          trap?.resolve({ apiKey, deliver })
        }
      }
    })
  }
}
