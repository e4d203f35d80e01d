/** Detects the partitions of a link that make no progress although their source is ahead. */
import type { PartitionWatch } from '../../mirror/partition/partition-watch.ts'
import type { IsolationLevel, SourceCluster, SourceConnectionSettings } from '../../ports/index.ts'

export const watchdogPeriodMs = 10_000
/** The most partitions that one check queries. The others remain suspect until a later check. */
const requestedMax = 256
const stallMsMin = 60_000
const backoffMsMax = 12_000

/** How long a partition may make no progress. Within this time, a fetch would have reported an unresponsive source. */
export function stallMsOf({ requestTimeoutMs, connectTimeoutMs, fetch }: SourceConnectionSettings): number {
  const silenceMs = requestTimeoutMs + connectTimeoutMs + fetch.waitMaxMs + Math.max(backoffMsMax, fetch.backoffMs)
  return Math.max(stallMsMin, 2 * silenceMs)
}

/** Queries the source's end offset for each suspect partition. Never waits for a partition, and never rejects. */
export async function watchPartitions(
  source: SourceCluster,
  watches: readonly PartitionWatch[],
  { isolation, signal }: { readonly isolation: IsolationLevel; readonly signal: AbortSignal },
): Promise<void> {
  const suspects = watches.filter(watch => watch.check()).slice(0, requestedMax)
  await Promise.all(
    suspects.map(async watch => {
      const { sourceTopic, partition } = watch
      // A restart would discard a large batch that is still arriving.
      if (source.fetcher.waitsForLine(sourceTopic, partition)) return watch.excuse()
      try {
        const query = { spec: 'latest', isolation, signal } as const
        const latest = await source.listOffsets(sourceTopic, [partition], query)
        if (!signal.aborted) watch.judge(latest.get(partition) ?? -1)
      } catch {
        // The source is failing, not the partition. The fetcher reports that error.
        watch.excuse()
      }
    }),
  )
}
