/** The source cluster as a source-side node reaches it, with the link's `local.*` properties. */

import { BrokerPool, type BrokerPoolOptions } from '../../kafka/client/pool/broker-pool.ts'
import { sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { type OutboundSettings, SourceError } from '../../link/ports/index.ts'

export interface LocalEnvironment extends Omit<BrokerPoolOptions, 'settings'> {
  /** The addresses of a listener of the node's own cluster, found by name or else by protocol. Throws if none fits. */
  readonly ownBrokers: (listener: string | undefined, protocol: string) => string[]
}

export class LocalCluster {
  readonly #pool: BrokerPool

  constructor({ local, localListener }: OutboundSettings, environment: LocalEnvironment) {
    const { secrets, ownBrokers } = environment
    this.#pool = new BrokerPool({
      ...environment,
      // A secret is sealed together with the full name of its property.
      secrets: secrets && { open: (name, sealed) => secrets.open(`local.${name}`, sealed) },
      settings: {
        ...local,
        get bootstrapServers() {
          if (local.bootstrapServers.length > 0) return local.bootstrapServers
          return ownBrokers(localListener, local.security['security.protocol'] ?? 'PLAINTEXT')
        },
      },
    })
  }

  /** Reads the current brokers, and returns the cluster id. Rejects with SourceError. */
  async refresh(): Promise<string> {
    try {
      return (await this.#pool.metadata([])).clusterId
    } catch (error) {
      const { failure, message } = sourceErrorOf(error)
      throw new SourceError(failure, `cannot use the source cluster with the local.* properties: ${message}`)
    }
  }

  /** Connects to a bootstrap server, or to an address that the cluster itself advertises. */
  async connect(address: string | undefined): Promise<BrokerConnection> {
    if (address === undefined) return await this.#pool.connectToCluster()
    if (this.#brokerAt(address) === undefined) await this.refresh()
    const brokerId = this.#brokerAt(address)
    if (brokerId === undefined) throw new SourceError('tcp', `${address} is not a broker of the source cluster`)
    return await this.#pool.connectTo(brokerId)
  }

  close(): Promise<void> {
    return this.#pool.close()
  }

  #brokerAt(address: string): number | undefined {
    return this.#pool.brokers.find(({ host, port }) => `${host}:${port}` === address)?.id
  }
}
