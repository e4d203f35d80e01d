/**
 * The port that decides whether a consumer is sent to another replica (KIP-392); the Fetch handler asks it,
 * broker/joined implements it.
 */

import type { ClientContext } from '../../kafka/network/request-handler.ts'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts'

/** A consumer wants to read a partition that this node leads, at an offset that every in-sync replica has. */
export interface ConsumerRead {
  readonly image: MetadataImage
  readonly topic: TopicImage
  readonly partition: number
  readonly client: ClientContext
  /** `client.rack` of the consumer; '' = not said. */
  readonly rack: string
}

/** The `preferred_read_replica` of a Fetch response that names no replica. */
export const NO_REPLICA = -1

export interface ReadRedirect {
  /**
   * Id of the broker to read from; `NO_REPLICA` = respond without records and without a redirect; undefined = read
   * here.
   */
  replicaFor(read: ConsumerRead): number | undefined
}

/** Of a cluster without other replicas. */
export const readHere: ReadRedirect = { replicaFor: () => undefined }
