/** Reads where a share group of the source continues, for `SourceGroups`. */
import { hasOffset, type PartitionOffset } from '../../kafka/client/group-requests.ts'

interface ShareStartReads {
  /** DescribeShareGroupOffsets for all partitions of the group. */
  describe(): Promise<PartitionOffset[]>
  highWatermark(topic: string, partition: number): Promise<number | undefined>
}

const placeOf = ({ topic, partition }: PartitionOffset): string => `${topic}/${partition}`

const isDrained = (start: PartitionOffset): boolean => hasOffset(start) && start.lag === 0

/**
 * Kafka stores a start offset only with the next acknowledgement, so it trails the last acknowledged batch. With lag 0,
 * the group continues at the high watermark instead. That must be read before the lag, or a record that arrives in
 * between would be skipped. If it cannot be read, the stored start offset only repeats records.
 */
export async function readShareStarts({ describe, highWatermark }: ShareStartReads): Promise<PartitionOffset[]> {
  const stored = await describe()
  const ends = new Map<string, number>()
  await Promise.all(
    stored.filter(isDrained).map(async start => {
      const end = await highWatermark(start.topic, start.partition).catch(() => undefined)
      if (end !== undefined && end > start.offset) ends.set(placeOf(start), end)
    }),
  )
  if (ends.size === 0) return stored
  return (await describe()).map(start =>
    isDrained(start) ? { ...start, offset: Math.max(start.offset, ends.get(placeOf(start)) ?? 0) } : start,
  )
}
