/** Applies retention to a log that belongs to no replica. */
import { checkStart } from '../../../core/vocabulary/evidence.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { RetentionRules } from '../retention.ts'

export async function applyRetention(log: PartitionLog, highWatermark: number, rules: RetentionRules): Promise<void> {
  const evidence = await log.retentionEvidence(highWatermark, rules)
  if (!evidence) return
  checkStart(log.directory, evidence.endOffset, evidence)
  await log.raiseLogStartOffset(evidence.endOffset)
}
