/** Whose a topic is, as far as placement cares; the evictor and the watch over mirrors ask. */
import type { Clock } from '../../../../core/async/clock.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import {
  ConfigResourceType,
  configOverrides,
  type MetadataImage,
  type TopicImage,
} from '../../../metadata/metadata-image.ts'
import { OWN_TOPICS } from '../../../metadata/placement/own-topics.ts'

/**
 * `unknown`: not known yet, so nothing is done with it. `promoted`: a former mirror in its retry window, which the link
 * coordinator moves to the Kafka brokers.
 */
export type TopicOwner = 'mirror' | 'promoted' | 'own' | 'foreign' | 'unknown'

export interface TopicOwnersOptions {
  readonly image: () => MetadataImage
  /**
   * The link engine's answer: `writable` = no mirror, `mirror` also for one that is being created. `isStaged`: it is to
   * be one, and is copied here meanwhile.
   */
  readonly statusOf: (
    topicId: Uuid,
    topic: string,
  ) => { readonly kind: 'writable' | 'unknown' | 'mirror'; readonly isStaged?: true }
  /** Why `statusOf` may not know the latest mirrors, if it may not. */
  readonly outdatedState: () => string | undefined
  readonly isInRetryWindow?: (topicId: Uuid) => boolean
  readonly clock: Clock
}

/**
 * How long a topic that carries the fence is spared although no link is known to own it: its record may be on its way
 * to this node.
 */
const GRACE_MS = 10_000
/** The write fence of mirrors: room for a transaction marker, and for nothing else. No application sets this. */
const FENCE = ['max.message.bytes', '78'] as const

export const isOwnTopic = ({ name }: TopicImage): boolean => OWN_TOPICS.some(own => own === name)

export const carriesFence = (image: MetadataImage, { name }: TopicImage): boolean =>
  configOverrides(image, { type: ConfigResourceType.TOPIC, name }).get(FENCE[0]) === FENCE[1]

export function topicOwners(options: TopicOwnersOptions): (topic: TopicImage) => TopicOwner {
  const { image, statusOf, outdatedState, clock } = options
  const sparedUntilMs = new Map<Uuid, number>()
  return topic => {
    if (isOwnTopic(topic)) return 'own'
    const { kind, isStaged } = statusOf(topic.id, topic.name)
    if (kind !== 'writable' || isStaged) {
      sparedUntilMs.delete(topic.id)
      return kind === 'writable' ? 'unknown' : kind
    }
    if (options.isInRetryWindow?.(topic.id)) return 'promoted'
    if (!carriesFence(image(), topic)) {
      sparedUntilMs.delete(topic.id)
      return 'foreign'
    }
    // A node that is cut off from the coordinator would otherwise evict every mirror created since.
    if (outdatedState() !== undefined) sparedUntilMs.delete(topic.id)
    const untilMs = sparedUntilMs.get(topic.id) ?? clock.monotonicMs() + GRACE_MS
    sparedUntilMs.set(topic.id, untilMs)
    return clock.monotonicMs() < untilMs ? 'unknown' : 'foreign'
  }
}
