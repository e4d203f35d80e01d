/**
 * Generates topic configs across the whole range that Kafka accepts. The bounds are Kafka's, not read from our tables.
 */
import type { Random } from '../../../src/core/async/random.ts'
import { integerBelow, pick } from './chance.ts'

const INT_MAX = 2n ** 31n - 1n
const LONG_MAX = 2n ** 63n - 1n

const ranges: Readonly<Record<string, readonly [bigint, bigint]>> = {
  'compression.gzip.level': [1n, 9n],
  'compression.lz4.level': [1n, 17n],
  'compression.zstd.level': [-131072n, 22n],
  'delete.retention.ms': [0n, LONG_MAX],
  'file.delete.delay.ms': [0n, LONG_MAX],
  'flush.messages': [1n, LONG_MAX],
  'flush.ms': [0n, LONG_MAX],
  'index.interval.bytes': [0n, INT_MAX],
  'max.compaction.lag.ms': [1n, LONG_MAX],
  'max.message.bytes': [0n, INT_MAX],
  'message.timestamp.after.max.ms': [0n, LONG_MAX],
  'message.timestamp.before.max.ms': [0n, LONG_MAX],
  'min.compaction.lag.ms': [0n, LONG_MAX],
  'retention.bytes': [-LONG_MAX - 1n, LONG_MAX],
  'retention.ms': [-1n, LONG_MAX],
  'segment.bytes': [1048576n, INT_MAX],
  // Kafka accepts 4 to 2^31 - 1, but cannot open a log below 12, and maps two files of this size.
  'segment.index.bytes': [12n, 2n ** 26n],
  'segment.jitter.ms': [0n, LONG_MAX],
  'segment.ms': [1n, LONG_MAX],
}

const choices: Readonly<Record<string, readonly string[]>> = {
  'cleanup.policy': ['', 'compact', 'delete, compact', 'delete', 'compact,delete'],
  'message.timestamp.type': ['CreateTime', 'LogAppendTime'],
  'min.cleanable.dirty.ratio': ['0', '1', '4.9e-324', 'NaN', '0.30000000000000004', '1e-7', '.25d', '0x1p-3'],
}

export const generatedKeys: readonly string[] = [...Object.keys(ranges), ...Object.keys(choices)]

/** The first indexes give the boundary values. Later ones give random values of every magnitude. */
export function generateTopicConfigs(index: number, random: Random): Record<string, string> {
  const configs: Record<string, string> = {}
  for (const [key, values] of Object.entries(choices)) configs[key] = values[index] ?? pick(values, random)
  for (const [key, [min, max]] of Object.entries(ranges)) {
    const value =
      [min, max, max - 1n, 2n ** 53n + 1n, 2n ** 53n - 1n][index] ?? min + (randomBits(random) % (max - min + 1n))
    configs[key] = String(value > max ? max : value)
  }
  const { 'min.compaction.lag.ms': minLag = '', 'max.compaction.lag.ms': maxLag = '' } = configs
  if (BigInt(minLag) <= BigInt(maxLag)) return configs
  return { ...configs, 'min.compaction.lag.ms': maxLag, 'max.compaction.lag.ms': minLag }
}

function randomBits(random: Random): bigint {
  const half = () => BigInt(integerBelow(2 ** 32, random))
  return ((half() << 32n) | half()) >> BigInt(integerBelow(64, random))
}
