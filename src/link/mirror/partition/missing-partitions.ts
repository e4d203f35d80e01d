/** Names the partitions that a source topic has and its mirror lacks, for promotes and failovers. */
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

/** Undefined if the mirror has all `sourceCount` partitions. */
export function missingPartitions(
  { sourceTopic, startOffsets }: Pick<MirrorRecord, 'sourceTopic' | 'startOffsets'>,
  sourceCount: number,
): string | undefined {
  const [first, last] = [startOffsets.length, sourceCount - 1]
  if (last < first) return undefined
  return `${first === last ? `partition ${first}` : `partitions ${first} to ${last}`} of source topic "${sourceTopic}"`
}
