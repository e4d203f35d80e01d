/** The number of nodes that live traffic needs. The costs are those of bench/live.ts on a slow core, rounded up. */
import type { TopicInventory } from './scan/topic-inventory.ts'

type Traffic = Pick<TopicInventory, 'recordsPerSecond' | 'bytesPerSecond' | 'partitions' | 'busyPartitions'>

/** A busier node appends more records at once, and this rate keeps its latency near a second. */
const APPENDS_PER_PARTITION = 2
const APPEND_SECONDS = 0.000_25
/** The batches of a producer with `linger.ms=5`, per second. */
const BATCHES_PER_PARTITION = 200
const BATCH_SECONDS = 0.000_01
const BYTE_SECONDS = 1 / 100e6
/** The share of a core that a partition takes at rest. */
const PARTITION_CORES = 0.000_025

/** An unknown rate adds nothing, and the plan shows it as unknown. */
function coresOf({ recordsPerSecond = 0, bytesPerSecond = 0, partitions, busyPartitions }: Traffic): number {
  const appends = Math.min(recordsPerSecond, APPENDS_PER_PARTITION * busyPartitions)
  const batches = Math.min(recordsPerSecond, BATCHES_PER_PARTITION * busyPartitions)
  return (
    appends * APPEND_SECONDS + batches * BATCH_SECONDS + bytesPerSecond * BYTE_SECONDS + partitions * PARTITION_CORES
  )
}

/** One thread of a node moves all its data. */
export const workingNodes = (topics: readonly Traffic[]): number =>
  Math.max(1, Math.ceil(topics.reduce((sum, topic) => sum + coresOf(topic), 0)))
