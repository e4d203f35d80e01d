/** Routes the Produce requests that this node receives for mirrors. The broker calls it through its port. */

import type { Uuid } from '../../core/uuid.ts'
import type { ForwardingRoute, ProduceForwarding } from '../../core/vocabulary/produce-forwarding.ts'
import { forwardsProduce } from '../config/forwarding-configs.ts'
import { admitsWriters } from '../state/fenced-mirror.ts'
import { isBecomingMirror } from '../state/records/mirror-phase.ts'
import { forwardingKeyOf, type MirrorRecord } from '../state/records/mirror-record.ts'
import { ForwardedTopic, type ForwardedTopicParts } from './forwarded-topic.ts'

export class Forwarder implements ProduceForwarding {
  readonly #parts: ForwardedTopicParts
  readonly #isReplayed: () => boolean
  readonly #topics = new Map<Uuid, ForwardedTopic>()
  #isStopped = false

  constructor(parts: ForwardedTopicParts, isReplayed: () => boolean) {
    this.#parts = parts
    this.#isReplayed = isReplayed
  }

  route(topicId: string): ForwardingRoute | undefined {
    const record = this.#isReplayed() ? this.#forwarded(topicId as Uuid) : undefined
    if (!record) return undefined
    const forwardingKey = forwardingKeyOf(record)
    if (this.#isStopped)
      return { kind: 'unavailable', linkId: record.linkId, forwardingKey, message: 'This node is shutting down.' }
    const topic = this.#topics.getOrInsertComputed(record.topicId, () => new ForwardedTopic(this.#parts, record.linkId))
    return topic.route(record)
  }

  keyInRetryWindow(topicId: string): string | undefined {
    for (const record of this.#parts.desired.mirrorsOfTopic(topicId as Uuid))
      if (record.retryWindow && (record.state === 'STOPPED' || admitsWriters(record))) return forwardingKeyOf(record)
    return undefined
  }

  /**
   * Resolves when every batch that this node has accepted for the topic is below the source's high watermark, or has
   * failed. The topic must be held, or new batches can follow. Rejects if the source takes too long.
   */
  async drain(topicId: Uuid): Promise<void> {
    await this.#topics.get(topicId)?.drain()
  }

  /** The engine calls this in the turn in which it applies records, before anything can act on them. */
  recordsChanged(): void {
    for (const [topicId, topic] of this.#topics) {
      const record = this.#isStopped ? undefined : this.#forwarded(topicId)
      if (record?.linkId === topic.linkId) topic.update(record)
      else {
        topic.close()
        this.#topics.delete(topicId)
      }
    }
  }

  /** Ends every wait. */
  stop(): void {
    this.#isStopped = true
    this.recordsChanged()
  }

  #forwarded(topicId: Uuid): MirrorRecord | undefined {
    const { desired } = this.#parts
    for (const record of desired.mirrorsOfTopic(topicId)) {
      const isMirror = record.state !== 'STOPPED' && !isBecomingMirror(record)
      if (isMirror && forwardsProduce(desired.link(record.linkId)?.configs)) return record
    }
    return undefined
  }
}
