/** Finds the source's leader for a forwarded batch, from a metadata cache of the topics that are being written. */

import type { Clock } from '../../../core/async/clock.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { partitionOf } from '../../../core/vocabulary/cluster-metadata.ts'
import type { ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import type { DirectoryListener, TopicDirectory } from '../../../kafka/client/topic-directory.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { AddressedBatch } from './produce-exchange.ts'

/** A broker id, the reason to wait for one, or the result of a batch that must not be sent. */
export type Leader = number | { readonly kind: 'wait'; readonly reason: string } | ForwardResult

const IDLE_TOPIC_MS = 300_000

export const partitionKey = ({ topic, batch }: AddressedBatch): string => `${topic.name}/${batch.partition}`

export class ProduceLeaders {
  readonly #directory: TopicDirectory
  readonly #clock: Clock
  /** When each tracked topic was last written. */
  readonly #usedMs = new Map<string, number>()
  /** The partitions whose leader has failed since the last refresh. */
  readonly #outdated = new Set<string>()
  #failure: string | undefined

  constructor(open: (listener: DirectoryListener) => TopicDirectory, clock: Clock, onChange: () => void) {
    this.#clock = clock
    const refreshed = (failure: string | undefined) => {
      this.#failure = failure
      this.#outdated.clear()
      this.#forgetIdle()
      onChange()
    }
    this.#directory = open({ onUpdate: () => refreshed(undefined), onFailure: error => refreshed(error.message) })
  }

  of(addressed: AddressedBatch): Leader {
    const { name, topicId } = addressed.topic
    const isTracked = this.#usedMs.has(name)
    this.#usedMs.set(name, this.#clock.monotonicMs())
    if (!isTracked) this.#directory.track(name)
    const found = this.#directory.find(name)
    const topic = found?.kind === 'present' ? found.topic : undefined
    const isRecreated =
      topic !== undefined && ![topic.topicId, topicId].includes(ZERO_UUID) && topic.topicId !== topicId
    const leader = (topic && partitionOf(topic, addressed.batch.partition)?.leader) ?? -1
    if (leader >= 0 && !isRecreated && !this.#outdated.has(partitionKey(addressed))) return leader
    this.refresh()
    if (isRecreated) return { kind: 'unsent', message: `Source topic '${name}' was recreated, and is not mirrored.` }
    if (found?.kind !== 'unauthorized')
      return { kind: 'wait', reason: this.#failure ?? `no leader of ${name}-${addressed.batch.partition} is known` }
    return { kind: 'rejected', errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, message: name, recordErrors: [] }
  }

  /** Makes the partition's next batches wait for a refresh, instead of following this one to a former leader. */
  doubt(addressed: AddressedBatch): void {
    this.#outdated.add(partitionKey(addressed))
    this.refresh()
  }

  refresh(): void {
    this.#directory.refreshSoon()
  }

  close(): void {
    this.#directory.close()
  }

  #forgetIdle(): void {
    for (const [name, usedMs] of this.#usedMs) {
      if (this.#clock.monotonicMs() - usedMs < IDLE_TOPIC_MS) continue
      this.#usedMs.delete(name)
      this.#directory.untrack(name)
    }
  }
}
