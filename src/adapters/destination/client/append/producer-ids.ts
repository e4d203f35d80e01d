/** The producer ids of this node's new mirror partitions. Producer state is per partition, so they can share them. */

import { Batcher } from '../../../../core/async/batcher.ts'
import { checked } from '../../../../kafka/client/broker-error.ts'
import { initProducerId, over } from '../../../../kafka/client/transaction-requests.ts'
import type { WriterClient } from './writer-ports.ts'

export class ProducerIds {
  readonly forRecords = this.#once()
  readonly forMarkers = this.#once()
  /** An adopted log may have the state of `forRecords` from an earlier mirror. Concurrent calls share a new id. */
  readonly forAdopted = new Batcher<undefined, bigint>(async calls => {
    const id = await this.allocate()
    return calls.map(() => id)
  })
  readonly #pool: WriterClient['pool']

  constructor(pool: WriterClient['pool']) {
    this.#pool = pool
  }

  allocate(): Promise<bigint> {
    return this.#pool.sendToAny(async to => checked('InitProducerId', await initProducerId(over(to))).producerId)
  }

  #once(): () => Promise<bigint> {
    let id: Promise<bigint> | undefined
    return () => {
      id ??= this.allocate().catch(error => {
        id = undefined
        throw error
      })
      return id
    }
  }
}
