/**
 * Reads the health of mirrors and links for the CLI and the web UI. It imports only types, so it adds nothing to a
 * bundle.
 */
import type { HealthReason, LinkHealthReason } from '../schemas/health.ts'
import type { LinkData } from '../schemas/links.ts'
import type { MirrorData } from '../schemas/mirrors.ts'

interface Health<Reason> {
  /** Undefined if the link coordinator runs an earlier release and reports no error. */
  readonly health: string | undefined
  readonly reasons: readonly Reason[]
}

/** A coordinator of an earlier release sends no health, but its errors must stay visible during a rolling upgrade. */
const reported = (status: string, message: string) =>
  status === 'FAILED'
    ? { code: 'MIRROR_FAILED', health: 'UNHEALTHY', message }
    : { code: 'PARTITION_BLOCKED', health: 'DEGRADED', message }

export function mirrorHealthOf({ health, health_reasons, mirror_status, reason }: MirrorData): Health<HealthReason> {
  if (health_reasons) return { health, reasons: health_reasons }
  if (mirror_status !== 'ACTIVE' || reason === null) return { health, reasons: [] }
  const only = { ...reported(mirror_status, reason), partitions: [] }
  return { health: only.health, reasons: [only] }
}

export function linkHealthOf(link: LinkData): Health<LinkHealthReason> {
  if (link.health_reasons) return { health: link.health, reasons: link.health_reasons }
  const reasons: LinkHealthReason[] = (link.mirror_problems ?? []).map(
    ({ mirror_topic_name, mirror_status, reason }) => ({
      ...reported(mirror_status, reason),
      mirror_count: 1,
      mirrors: [{ mirror_topic_name, message: reason }],
    }),
  )
  if (link.link_error_message !== null)
    reasons.push({
      code: 'LINK_ERROR',
      health: link.link_state === 'ACTIVE' ? 'DEGRADED' : 'UNHEALTHY',
      message: link.link_error_message,
      mirror_count: 0,
      mirrors: [],
    })
  return { health: reasons[0]?.health, reasons }
}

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
  mirrorHealthOf(mirror).reasons.find(({ partitions }) => partitions.length === 0 || partitions.includes(partition))
    ?.health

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

/** The lag of the worst partition, or of all together. Null if unknown. Earlier releases report only partitions. */
export function lagOf(
  mirror: Pick<MirrorData, 'mirror_lags' | 'max_lag' | 'total_lag'>,
  kind: 'max_lag' | 'total_lag' = 'total_lag',
): number | null {
  if (mirror[kind] !== undefined) return mirror[kind]
  let result = 0
  for (const { lag } of mirror.mirror_lags) {
    if (lag === null) return null
    result = kind === 'max_lag' ? Math.max(result, lag) : result + lag
  }
  return result
}

/** A partition that is paused or has failed does not see what the source has received since. */
export const hasUnknownLag = ({ lag, partition_state: state }: MirrorData['mirror_lags'][number]): boolean =>
  lag === null || state === 'PAUSED' || state === 'FAILED'
