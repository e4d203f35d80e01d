/** The health of mirrors and links. */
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
  summary: Type.String({ description: 'A few words that complete "3 mirrors ..."' }),
  mirror_count: Type.Integer(),
  /** Up to five of the affected mirrors. */
  mirrors: Type.Array(Type.Object({ mirror_topic_name: Type.String(), message: Type.String() })),
})
export type LinkHealthReason = Static<typeof LinkHealthReason>

export const mirrorHealthFields = {
  health: Health,
  /** The worst first. */
  health_reasons: Type.Array(HealthReason),
}

export const linkHealthFields = {
  health: Health,
  /** The worst first. */
  health_reasons: Type.Array(LinkHealthReason),
  mirror_health_counts: Type.Array(Type.Object({ health: Health, count: Type.Integer() })),
}
