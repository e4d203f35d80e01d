/**
 * Knows the `segment.bytes` of the Kafka brokers that follow this node, and raises it on a mirror that has a larger
 * batch. The source accepts such a batch if its own segments are larger, or were when the batch was written.
 */

import { configLayers } from '../../../broker/metadata/config-resolution.ts'
import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { isJavaBroker } from '../../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../../broker/metadata/metadata-image.ts'
import { topicSettings } from '../../../broker/metadata/topic-settings.ts'
import type { FollowerSegments } from '../../../broker/replica/replica-peers.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { isRaisedSegmentBytes, raisedSegmentBytes } from '../../../core/vocabulary/raised-segment-bytes.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { type AlterTopicConfigs, configAlterations } from '../controller-batches.ts'
import { hasSizeLimit } from './fence-values.ts'

export interface BrokerSegmentsOptions {
  readonly controller: Pick<Controller, 'image' | 'incrementalAlterConfigs'>
  readonly client: Pick<BrokerClient, 'topicConfig'>
  /** The properties of the Kafka brokers. The node's own `log.segment.bytes` applies only to its own files. */
  readonly brokerFile: () => ReadonlyMap<string, string>
  readonly clock: Clock
  readonly logger: Logger
}

const KEY = 'segment.bytes'
const RETRY_MS = 10_000

export class BrokerSegments implements FollowerSegments {
  readonly #options: BrokerSegmentsOptions
  readonly #alter: AlterTopicConfigs
  #cache:
    | { configs: MetadataImage['configs']; file: ReadonlyMap<string, string>; bytes: Map<string, Map<number, number>> }
    | undefined
  /** What each broker has reported for a topic whose limit was raised. */
  readonly #reported = new Map<string, { bytes: number; isPending: boolean }>()
  readonly #raising = new Set<string>()

  constructor(options: BrokerSegmentsOptions) {
    this.#options = options
    this.#alter = configAlterations(options.controller)
  }

  /** A broker can apply a raised limit later than this node, so it gets no larger batch before it has reported that. */
  bytesMax(topic: string, follower: number): number {
    const { controller, client } = this.#options
    const bytes = this.#configured(topic, follower)
    if (!isRaisedSegmentBytes(bytes) || !isJavaBroker(controller.image, follower)) return bytes
    const reported = this.#reported.get(`${follower} ${topic}`) ?? { bytes: 0, isPending: false }
    this.#reported.set(`${follower} ${topic}`, reported)
    if (reported.bytes < bytes && !reported.isPending) {
      reported.isPending = true
      // A broker that this node cannot reach can still fetch from it, and must not be held up for good.
      void client
        .topicConfig(follower, topic, KEY)
        .then(Number, () => bytes)
        .then(value => Object.assign(reported, { bytes: value, isPending: false }))
    }
    return Math.min(bytes, reported.bytes)
  }

  onTooLarge(topic: string, batchBytes: number, follower: number): void {
    const { controller, clock, logger } = this.#options
    const isMirror = hasSizeLimit(controller.image, topic)
    if (!isMirror || batchBytes <= this.#configured(topic, follower) || this.#raising.has(topic)) return
    const about = { topic, batchBytes, segmentBytes: raisedSegmentBytes(batchBytes) }
    this.#raising.add(topic)
    this.#alter(topic, new Map([[KEY, String(about.segmentBytes)]])).then(
      () => {
        this.#raising.delete(topic)
        logger.info(`raised ${KEY} so that the brokers accept a batch of the source`, about)
      },
      error => {
        clock.after(RETRY_MS, () => this.#raising.delete(topic))
        logger.warn(`the brokers cannot replicate a batch until ${KEY} is raised`, {
          ...about,
          reason: messageOf(error),
        })
      },
    )
  }

  #configured(topic: string, brokerId: number): number {
    const { image } = this.#options.controller
    const file = this.#options.brokerFile()
    if (this.#cache?.configs !== image.configs || this.#cache.file !== file)
      this.#cache = { configs: image.configs, file, bytes: new Map() }
    const known = this.#cache.bytes.get(topic)?.get(brokerId)
    if (known !== undefined) return known
    const bytes = topicSettings(configLayers(image, { brokerId, file, topic })).segmentBytes
    this.#cache.bytes.set(topic, (this.#cache.bytes.get(topic) ?? new Map()).set(brokerId, bytes))
    return bytes
  }
}
