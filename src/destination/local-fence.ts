/** The write fence of a standalone node. */

import { mapAll } from '../core/bounded-work.ts'
import type { Uuid } from '../core/uuid.ts'
import type { NodeFence, ReleaseRequest } from '../link/ports/index.ts'
import type { Controller } from '../metadata/controller-port.ts'

export class LocalFence implements NodeFence {
  readonly hasOtherLeaders = false
  readonly parkedConfigs: ReadonlySet<string> = new Set()
  readonly #controller: Pick<Controller, 'image' | 'bumpLeaderEpoch'>

  constructor(controller: Pick<Controller, 'image' | 'bumpLeaderEpoch'>) {
    this.#controller = controller
  }

  async enclose(topicId: Uuid): Promise<void> {
    const topic = this.#controller.image.topics.get(topicId)
    await mapAll(topic?.partitions ?? [], (_, partition) => this.#controller.bumpLeaderEpoch(topicId, partition))
  }

  async release({ topicId }: ReleaseRequest): Promise<readonly string[]> {
    await this.enclose(topicId)
    return []
  }
}
