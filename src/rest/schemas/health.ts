/** The health of mirrors and links. All fields are absent if the link coordinator runs an earlier release. */
import { type Static, Type } from 'typebox'
import { type Health as KnownHealth, openState } from './states.ts'

const Health = openState<KnownHealth>({
  description: 'HEALTHY, DEGRADED, UNHEALTHY, UNKNOWN, or INACTIVE (paused or stopped)',
})

const reasonFields = {
  code: Type.String(),
  /** The health that this cause implies. */
  health: Health,
  /** Names the cause and the remedy. */
  message: Type.String(),
}

/** `partitions` is empty if the cause is not specific to partitions. Otherwise the message describes the first. */
const HealthReason = Type.Object({ ...reasonFields, partitions: Type.Array(Type.Integer()) })
export type HealthReason = Static<typeof HealthReason>

const LinkHealthReason = Type.Object({
  ...reasonFields,
  summary: Type.Optional(Type.String({ description: 'A few words that complete "3 mirrors ..."' })),
  mirror_count: Type.Integer(),
  /** Up to five of the affected mirrors. */
  mirrors: Type.Array(Type.Object({ mirror_topic_name: Type.String(), message: Type.String() })),
})
export type LinkHealthReason = Static<typeof LinkHealthReason>

export const mirrorHealthFields = {
  health: Type.Optional(Health),
  /** The worst first. */
  health_reasons: Type.Optional(Type.Array(HealthReason)),
}

export const linkHealthFields = {
  health: Type.Optional(Health),
  /** The worst first. */
  health_reasons: Type.Optional(Type.Array(LinkHealthReason)),
  mirror_health_counts: Type.Optional(Type.Array(Type.Object({ health: Health, count: Type.Integer() }))),
}
