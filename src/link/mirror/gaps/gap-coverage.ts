/** What proves that no marker or tombstone can have expired ahead of a mirror partition. The gap guard keeps it. */

/** `sinceMs` is monotonic. Nothing that the mirror has yet to fetch expires within delete.retention.ms of it. */
export type Coverage =
  /** Fetching or appending was interrupted, and the stored checkpoint has not been read since. */
  | { readonly kind: 'interrupted' }
  /** Nothing does. The next offset gap starts an audit. */
  | { readonly kind: 'none' }
  /** The stored checkpoint has replaced an audit. The markers of open transactions are still to be checked. */
  | { readonly kind: 'checkpoint'; readonly sinceMs: number }
  /** The mirror had everything then, or was audited. */
  | { readonly kind: 'verified'; readonly sinceMs: number }

/** The coverage after an interruption. `checkpointMs` is undefined if no stored checkpoint holds. */
export const resumedCoverage = (checkpointMs: number | undefined): Coverage =>
  checkpointMs === undefined ? { kind: 'none' } : { kind: 'checkpoint', sinceMs: checkpointMs }

export const withMarkersChecked = (coverage: Coverage): Coverage =>
  coverage.kind === 'checkpoint' ? { kind: 'verified', sinceMs: coverage.sinceMs } : coverage

/** Half of delete.retention.ms is the margin for clocks that differ. */
export const mayHaveExpired = (coverage: Coverage, atMs: number, deleteRetentionMs: number): boolean =>
  !('sinceMs' in coverage) || 2 * (atMs - coverage.sinceMs) >= deleteRetentionMs
