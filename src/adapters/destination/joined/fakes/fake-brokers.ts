/** Brokers of a cluster that answer typed requests from functions, for tests of what a joined node asks them. */

import type { Closable } from '../../../../kafka/client/elastic-connections.ts'
import type { Connection, Connections } from '../../../../kafka/client/shared-requests.ts'
import { ConnectionError } from '../../../../kafka/network/connection-error.ts'

/** What one broker answers: by the name of the request, its decoded form. `undefined` = the connection is lost. */
export type Handlers = Readonly<Record<string, (request: never) => unknown>>

export class FakeBrokers implements Connections {
  readonly responses = new Map<number, Handlers>()
  /** `broker request`, in order. */
  readonly requested: string[] = []

  async open(brokerId: number): Promise<Connection & Closable> {
    return { ...(await this.to(brokerId)), isOpen: true, close: () => {} }
  }

  async to(brokerId: number): Promise<Connection> {
    const responses = this.responses.get(brokerId)
    if (!responses) throw new ConnectionError('tcp', `broker ${brokerId} is not there`)
    const versionFor: Connection['versionFor'] = (_key, range) => range?.max ?? 1
    const send: Connection['send'] = async (api, request, { version = Math.min(1, api.request.versions.max) } = {}) => {
      const { name } = api.request
      this.requested.push(`${brokerId} ${name}`)
      // Through the codec: what a broker gets must be there in that version.
      const sent = Buffer.concat(api.request.encodeChunks(request, version))
      const decode = api.request as unknown as { decode(bytes: Buffer, version: number): never }
      const responded = responses[name]?.(decode.decode(sent, version))
      if (responded === undefined) throw new ConnectionError('closed', `broker ${brokerId} went away`)
      const response = { throttleTimeMs: 0, ...(responded as object) }
      const codec = api.response as unknown as { encode(value: unknown, version: number): Buffer }
      return { version, response: api.response.decode(codec.encode(response, version), version), release: () => {} }
    }
    return { versionFor, send }
  }
}
