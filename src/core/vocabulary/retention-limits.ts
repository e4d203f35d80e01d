/**
 * Bounds of what a log keeps, by age and by size; -1 = none. Retention applies them, and failovers are told what they
 * would delete.
 */
export interface RetentionLimits {
  readonly retentionMs: number
  readonly retentionBytes: number
}

/** The leader reports each refusal again at its next check, which is due within `repeatMs`. */
export interface RetentionRefusal {
  readonly partition: number
  readonly reason: string
  readonly repeatMs: number
}

/** `configOf`: of `retention.ms` and `retention.bytes`; what is not set keeps everything. */
export function retentionLimits(configOf: (key: string) => string | null | undefined): RetentionLimits {
  const limit = (key: string) => Number(configOf(key) ?? -1)
  return { retentionMs: limit('retention.ms'), retentionBytes: limit('retention.bytes') }
}

export const RETENTION_KEYS = ['retention.ms', 'retention.bytes'] as const

/** Whether a value of `retention.ms` or `retention.bytes` keeps less than another. */
export const keepsLess = (value: string, other: string): boolean =>
  Number(value) >= 0 && (Number(other) < 0 || Number(value) < Number(other))

const GRACE_MS = 12 * 3_600_000

/**
 * When a mirror stops, an unread record from before this time is too close to its expiry. A group needs 12 hours to
 * start and catch up, or half of `retention.ms` if that is longer.
 */
export const expiringBeforeMs = (retentionMs: number, nowMs: number): number =>
  Math.floor(nowMs - retentionMs + Math.max(GRACE_MS, retentionMs / 2))

interface PartitionExtent {
  readonly sizeBytes: number
  readonly startOffset: number
  /** The first offset that is young enough to be kept. */
  readonly keptOffset: number
  readonly endOffset: number
}

/** Assumes records of equal size. Brokers delete whole segments, so some of this data may last longer. */
export function bytesAtRisk(extent: PartitionExtent, { retentionBytes }: RetentionLimits): number {
  const { sizeBytes, startOffset, keptOffset, endOffset } = extent
  const expired = endOffset > startOffset ? (keptOffset - startOffset) / (endOffset - startOffset) : 0
  return Math.max(0, Math.ceil(sizeBytes * expired), retentionBytes < 0 ? 0 : sizeBytes - retentionBytes)
}

/** The limits that a node applies to one partition of a mirror. They delete no record from `endOffset` on. */
export interface BoundedRetention extends RetentionLimits {
  readonly endOffset: number
}

/** True if a deletion that was decided under `decided` is still justified. */
export const stillApplies = (decided: BoundedRetention, now: BoundedRetention | undefined): boolean =>
  now?.retentionMs === decided.retentionMs &&
  now.retentionBytes === decided.retentionBytes &&
  now.endOffset >= decided.endOffset

export interface MirrorRetention extends RetentionLimits {
  /**
   * SOURCE: the mirror follows the source's log start offset, and has no limits. MIRROR: the operator has set the
   * limits. DEFAULT: they are this cluster's defaults, or values that the link once copied. UNKNOWN: nothing is deleted.
   */
  readonly origin: 'SOURCE' | 'MIRROR' | 'DEFAULT' | 'UNKNOWN'
  /** True if the limits apply only to records that the source has deleted. */
  readonly keepsSourceRecords: boolean
}
