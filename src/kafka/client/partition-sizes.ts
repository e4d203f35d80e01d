/** Reads the sizes of partitions at their leaders, without tiered storage. */
import { DescribeLogDirsApi, type DescribeLogDirsRequest } from '../protocol/messages/35-describe-log-dirs.ts'
import { checked } from './broker-error.ts'
import type { Connection, SharedApi } from './shared-requests.ts'

export interface LedPartition {
  readonly topic: string
  readonly partition: number
  readonly leader: number
}

/** Needs Describe on the cluster. */
export const partitionSizes: SharedApi<LedPartition, number> = {
  keyOf: ({ topic, partition }) => `${topic}-${partition}`,
  async send(connection, items) {
    const topics = [...Map.groupBy(items, ({ topic }) => topic)].map(([topic, ofTopic]) => ({
      topic,
      partitions: ofTopic.map(({ partition }) => partition),
    }))
    const sizes = await describeLogSizes(connection, topics)
    return ({ topic, partition }) => {
      const size = sizes.get(`${topic}-${partition}`)
      if (size === undefined) throw new Error(`the leader of ${topic}-${partition} did not report its size`)
      return size
    }
  },
}

/** By `topic-partition`. Null stands for all topics. A replica in an offline directory has no entry. */
export async function describeLogSizes(
  to: Connection,
  topics: DescribeLogDirsRequest['topics'],
): Promise<Map<string, number>> {
  const { response } = await to.send(DescribeLogDirsApi, { topics })
  const sizes = new Map<string, number>()
  for (const { name, partitions } of checked('DescribeLogDirs', response).results.flatMap(result => result.topics))
    for (const { partitionIndex, partitionSize, isFutureKey } of partitions)
      if (!isFutureKey) sizes.set(`${name}-${partitionIndex}`, Number(partitionSize))
  return sizes
}
