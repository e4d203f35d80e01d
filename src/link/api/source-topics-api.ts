/** The engine's API for a link's source topics: whether each is mirrored, and why not. */
import type { MirrorStatus } from './statuses.ts'

export interface SourceTopicView {
  readonly sourceTopicName: string
  /** The name that its mirror has, or would have. */
  readonly mirrorTopicName: string
  /** 0 if the source does not list the topic. */
  readonly numPartitions: number
  /** There is a mirror of it that is not stopped. */
  readonly mirrored: boolean
  readonly mirrorStatus: MirrorStatus | null
  /** A reason code. Null if the topic has a mirror that follows its source. */
  readonly reason: string | null
  readonly message: string | null
  /** Present if the link has mirrored the topic, in either direction, and now neither copy follows the other. */
  readonly mirroringEnded?: true
}

export interface TopicExplanation {
  readonly linkName: string
  readonly sourceTopicName: string
  readonly mirrorTopicName: string
  readonly mirrored: boolean
  /** One sentence. */
  readonly conclusion: string
  readonly conditions: readonly {
    readonly name: string
    /** YES if this condition does not prevent mirroring. */
    readonly answer: 'YES' | 'NO' | 'UNKNOWN'
    readonly detail: string
    readonly hint: string | null
  }[]
}

/** A topic that a link would create again as a mirror if it were deleted here. */
export interface ReturningTopic {
  readonly linkName: string
  readonly sourceTopicName: string
  /** The longest time until the link creates it, if the source is available. */
  readonly withinMs: number
}

/** Every method throws or rejects with OperationalError. */
export interface SourceTopicsApi {
  /**
   * The topics that the link may describe, mirrors or names in a filter, sorted by name. A selected prefix that the
   * link may not describe has a row too, named like `shop.*`. Rejects with LINK_NOT_FOUND or SOURCE_NOT_AVAILABLE.
   */
  list(link: string): Promise<SourceTopicView[]>
  /** Works while the source is unavailable. Rejects with LINK_NOT_FOUND or MIRROR_NAME_NOT_PREFIXED. */
  explain(
    link: string,
    which: { readonly sourceTopic: string } | { readonly mirrorTopic: string },
  ): Promise<TopicExplanation>
  /** Uses only what this node knows, and sends no request to a source. */
  returning(topic: string): ReturningTopic[]
}
