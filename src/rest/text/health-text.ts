/**
 * Reads the health of mirrors and links for the CLI and the web UI. It imports only types, so it adds nothing to a
 * bundle.
 */
import type { HealthReason } from '../schemas/health.ts'
import type { MirrorData } from '../schemas/mirrors.ts'

/** True if the reason is only a first copy, or the backlog after a restart, and nothing shows that it is stuck. */
export const isProgress = ({ code }: Pick<HealthReason, 'code'>, catchUp: MirrorData['catch_up']): boolean =>
  code === 'NOT_CAUGHT_UP' &&
  catchUp?.state !== 'STALLED' &&
  catchUp?.state !== 'NOT_SHRINKING' &&
  !catchUp?.stuck_mirror_count

/** True if a mirror or link is DEGRADED for no other reason. People see that as progress, and not as a fault. */
export const isCatchingUp = (
  reasons: readonly Pick<HealthReason, 'code'>[] | undefined,
  catchUp: MirrorData['catch_up'],
): boolean => reasons !== undefined && reasons.length > 0 && reasons.every(reason => isProgress(reason, catchUp))

/** The health that the worst reason of one partition implies. Undefined if no reason affects it. */
export const partitionHealth = (mirror: MirrorData, partition: number): string | undefined =>
  mirror.health_reasons.find(({ partitions }) => partitions.length === 0 || partitions.includes(partition))?.health

/** The reason with the partitions that it affects. */
export function reasonText({ message, partitions }: HealthReason): string {
  if (partitions.length === 0) return message
  const more = partitions.length > 5 ? ` and ${partitions.length - 5} more` : ''
  return (
    `${partitions.length === 1 ? 'partition' : 'partitions'} ${partitions.slice(0, 5).join(', ')}${more}: ` +
    `${message}`
  )
}

/** Completes "the mirror is …" or "the link is …". */
export const healthWords = (health: string): string =>
  health === 'UNKNOWN' ? 'of unknown health' : health.toLowerCase()

/** A partition that is paused or has failed does not see what the source has received since. */
export const hasUnknownLag = ({ lag, partition_state: state }: MirrorData['mirror_lags'][number]): boolean =>
  lag === null || state === 'PAUSED' || state === 'FAILED'
