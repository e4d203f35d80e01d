/** The server properties that share groups obey as groups; GroupSettings carries them. */
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import type { PropertyText } from '../runtime/internal-topics.ts'

export interface ShareGroupSettings {
  /** `group.share.session.timeout.ms` */
  readonly sessionTimeoutMs: number
  /** `group.share.heartbeat.interval.ms` */
  readonly heartbeatIntervalMs: number
  /** `group.share.assignment.interval.ms`: least time between two targets of a group (KIP-1263). */
  readonly assignmentIntervalMs: number
  /** `group.share.max.size` */
  readonly membersMax: number
  /** `group.share.initialize.retry.interval.ms`: until the share coordinator is asked again. */
  readonly initialiseRetryMs: number
}

/** From properties that have been validated. */
export const shareGroupSettings = (property: PropertyText): ShareGroupSettings => ({
  sessionTimeoutMs: Number(property('group.share.session.timeout.ms')),
  heartbeatIntervalMs: Number(property('group.share.heartbeat.interval.ms')),
  assignmentIntervalMs: Number(property('group.share.assignment.interval.ms')),
  membersMax: Number(property('group.share.max.size')),
  initialiseRetryMs: Number(property('group.share.initialize.retry.interval.ms')),
})

/** Level of the feature `share.version`: 1 has share groups. */
export const shareProtocolLevel = (image: MetadataImage): number => image.features.get('share.version') ?? 0
