/** What a mirror partition reports while too few replicas are in sync for its high watermark to advance. */
import type { MirrorLogState } from '../../ports/index.ts'

/** The offset that lag is measured from. Records that consumers cannot read until a replica returns count as lag. */
export const readableEnd = (log: MirrorLogState): number => (log.underMinIsr ? log.highWatermark : log.logEndOffset)

export function minIsrProblem({ underMinIsr, highWatermark, logEndOffset }: MirrorLogState): string | undefined {
  if (!underMinIsr) return undefined
  return (
    `the ISR has ${underMinIsr.inSync} of the ${underMinIsr.required} replicas that min.insync.replicas requires, so ` +
    `consumers cannot read beyond offset ${highWatermark} (the log ends at ${logEndOffset}). ` +
    "Restart the missing brokers or lower the topic's min.insync.replicas"
  )
}
