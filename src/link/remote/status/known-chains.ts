/**
 * Caches the chains behind this cluster's mirrors. Mirror creation and the chain check fill it, and the status
 * publisher reads it.
 */
import type { Uuid } from '../../../core/uuid.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { MirrorChain } from './source-chain.ts'
import type { ChainHop } from './status-records.ts'

/** Identifies a mirror and its source. If the source changes, so does the chain. */
type ChainedMirror = Pick<
  MirrorRecord,
  'linkId' | 'mirrorTopic' | 'topicId' | 'sourceClusterId' | 'sourceTopic' | 'sourceTopicId'
>

export class KnownChains {
  readonly #learned = new Map<string, MirrorChain>()
  /** Fallbacks for mirrors whose chain this process has not learned. */
  readonly #assumed = new Map<string, MirrorChain>()
  readonly #listeners = new Set<() => void>()

  onChange(listener: () => void): void {
    this.#listeners.add(listener)
  }

  /** An unknown chain has only the source hop. Returns the same object until the chain changes. */
  of(mirror: ChainedMirror): MirrorChain {
    const text = textOf(mirror)
    const known = this.#learned.get(text) ?? this.#assumed.get(text)
    if (known) return known
    const assumed: MirrorChain = { hops: [sourceHop(mirror)], end: 'unchecked', isLoop: false }
    this.#assumed.set(text, assumed)
    return assumed
  }

  learn(mirror: ChainedMirror, chain: MirrorChain): void {
    const isKnown = JSON.stringify(this.of(mirror)) === JSON.stringify(chain)
    const text = textOf(mirror)
    if (isKnown && this.#learned.has(text)) return
    this.#learned.set(text, chain)
    if (!isKnown) for (const listener of this.#listeners) listener()
  }

  /** Restores a previously published chain, unless this process has learned one. */
  recall(mirror: ChainedMirror, chain: MirrorChain): void {
    if (!this.#learned.has(textOf(mirror))) this.#assumed.set(textOf(mirror), chain)
  }

  /** The learned chains become fallbacks, which `recall` can replace. */
  forgetLearned(): void {
    for (const [text, chain] of this.#learned) this.#assumed.set(text, chain)
    this.#learned.clear()
  }

  /** Forgets the chains of all other mirrors. */
  keep(mirrors: Iterable<ChainedMirror>): void {
    const kept = new Set([...mirrors].map(textOf))
    for (const chains of [this.#learned, this.#assumed])
      for (const text of [...chains.keys()]) if (!kept.has(text)) chains.delete(text)
  }
}

/** The first hop behind a mirror. */
export const sourceHop = (mirror: {
  readonly sourceClusterId: string
  readonly sourceTopic: string
  readonly sourceTopicId: Uuid
}): ChainHop => ({ clusterId: mirror.sourceClusterId, topic: mirror.sourceTopic, topicId: mirror.sourceTopicId })

const textOf = (mirror: ChainedMirror): string =>
  [mirror.linkId, mirror.topicId, mirror.sourceClusterId, mirror.sourceTopicId, mirror.sourceTopic].join('/')
