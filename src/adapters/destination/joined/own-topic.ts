/** Creates an internal topic of Lockstep in a joined cluster, and looks up its leader. */

import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { type PartitionImage, type TopicImage, topicByName } from '../../../broker/metadata/metadata-image.ts'
import { placeOwnTopic } from '../../../broker/metadata/placement/own-topics.ts'
import type { Random } from '../../../core/async/random.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { createWithAccepted, POLICY } from '../accepted-configs.ts'

export interface OwnTopicOptions {
  readonly name: string
  readonly configs: ReadonlyMap<string, string>
  readonly controller: Pick<Controller, 'image' | 'createTopics'>
  readonly random: Random
}

export class OwnTopic {
  readonly name: string
  readonly #options: OwnTopicOptions

  constructor(options: OwnTopicOptions) {
    this.name = options.name
    this.#options = options
  }

  get topic(): TopicImage | undefined {
    return topicByName(this.#options.controller.image, this.name)
  }

  /** Its only partition. */
  get partition(): PartitionImage | undefined {
    return this.topic?.partitions[0]
  }

  /** -1 if the partition has no leader. */
  get leader(): number {
    return this.partition?.leader ?? -1
  }

  /** Creates the topic if it does not exist. Another node may do so concurrently. */
  async ensure(): Promise<void> {
    const { name, configs, controller, random } = this.#options
    if (this.topic) return
    const place = placeOwnTopic(controller.image, random)
    if (!place)
      throw new Error(`${name} cannot be created: it needs a Lockstep node and a Kafka broker that accept replicas`)
    const topic = { name, partitions: -1, replicationFactor: -1, assignments: new Map([[0, place.replicas]]) }
    const required = new Map([...configs].filter(([key]) => key === POLICY))
    required.set('min.insync.replicas', String(place.minInsyncReplicas))
    const optional = new Map([...configs].filter(([key]) => !required.has(key)))
    const { errorCode, errorMessage } = await createWithAccepted(optional, async (accepted, validateOnly) => {
      const [created] = await controller.createTopics([{ ...topic, configs: new Map([...accepted, ...required]) }], {
        validateOnly,
        returnsThrottle: validateOnly,
      })
      return created ?? { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: 'no response' }
    })
    if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
      throw new Error(`${name} could not be created: ${errorMessage ?? errorName(errorCode)}`)
  }
}
