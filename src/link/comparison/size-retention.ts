/** Judges from samples whether `retention.bytes` can have deleted records of a log. No request returns a log's size. */
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import type { ReadableLog } from '../ports/index.ts'

const SAMPLES = 8
const SAMPLE_BYTES = 512 * 1024
/** An estimated size below this share of `retention.bytes` cannot have justified a deletion. */
const ESTIMATED_SHARE = 0.25

/** Compaction shrinks a log, so the estimate gives every offset a record as large as those of the densest sample. */
export async function mayHaveReached(log: ReadableLog, retentionBytes: number): Promise<boolean> {
  if (retentionBytes <= 0) return retentionBytes === 0
  const { logStartOffset, highWatermark, logEndOffset } = await log.refresh()
  const readable = highWatermark - logStartOffset
  const samples = Math.min(SAMPLES, readable)
  // Retention also counts the records above the high watermark, which cannot be sampled.
  if (samples <= 0) return logEndOffset > highWatermark
  for (let sample = 0; sample < samples; sample++) {
    const offset = logStartOffset + Math.floor((sample * readable) / samples)
    const batches = [...batchesIn(await log.readBatches({ offset, maxBytes: SAMPLE_BYTES }))]
    const sumOf = (key: 'sizeBytes' | 'recordCount'): number => batches.reduce((sum, batch) => sum + batch[key], 0)
    const recordBytes = sumOf('sizeBytes') / Math.max(1, sumOf('recordCount'))
    if (recordBytes * (logEndOffset - logStartOffset) >= ESTIMATED_SHARE * retentionBytes) return true
  }
  return false
}
