/** The retention that the nodes apply to a mirror which does not follow its source's log start offset. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import type { MirrorLog } from '../../link/ports/index.ts'
import { buildBatch } from '../../protocol/batches/build-batch.ts'
import { stateOf } from './append/leader-log.ts'
import { applyOwnRetention } from './own-retention.ts'

const NOW_MS = 10_000
const defaults = new Map([
  ['retention.ms', '5000'],
  ['cleanup.policy', 'delete'],
])

/** The log has a record for each timestamp, and grows during the search. Resolves to the new log start offsets. */
async function raisedTo(
  timestamps: readonly number[],
  configs: Record<string, string> | undefined,
  { findsNothing = false } = {},
): Promise<number[]> {
  const raised: number[] = []
  const log: Pick<MirrorLog, 'state' | 'readBatches' | 'raiseLogStart'> = {
    state: () => stateOf(0, timestamps.length, 0),
    readBatches: async ({ offset }) =>
      buildBatch({
        baseOffset: offset,
        records: [{ timestamp: BigInt(timestamps[offset] ?? 0), key: null, value: null }],
      }),
    async raiseLogStart(offset) {
      raised.push(offset)
      return log.state()
    },
  }
  await applyOwnRetention({
    mirrors: () => [{ name: 'orders', topicId: ZERO_UUID, partitions: 2 }],
    intendedConfigs: () => configs && new Map(Object.entries(configs)),
    destination: {
      leads: (_, partition) => partition === 0,
      defaultTopicConfig: key => defaults.get(key),
      appender: { open: async () => log as MirrorLog },
    },
    client: {
      async listOffsets(_topic, partitions, { spec }) {
        const found = timestamps.findIndex(timestamp => typeof spec === 'object' && timestamp >= spec.timestampMs)
        return new Map(
          partitions.map(partition => [partition, found < 0 || findsNothing ? timestamps.length + 3 : found]),
        )
      },
    },
    clock: new ManualClock(NOW_MS),
    logger: silentLogger,
  })
  return raised
}

test('the owner deletes up to the first record within the intended or default retention.ms', async () => {
  deepEqual(await raisedTo([1000, 6000, 9000, 2000], { 'retention.ms': '1000' }), [2])
  deepEqual(await raisedTo([1000, 6000, 9000, 2000], {}), [1])
})

test('records that are appended during the search are kept', async () => {
  deepEqual(await raisedTo([1000, 2000], {}), [2])
})

// Kafka finds no offset if deleted fillers or markers in the first segment are newer than its records.
test('a search without a result deletes only the records that were read and have expired', async () => {
  deepEqual(await raisedTo([1000, 2000, 6000, 9000], {}, { findsNothing: true }), [2])
  deepEqual(await raisedTo([6000, 9000], {}, { findsNothing: true }), [])
  deepEqual(await raisedTo([1000, -1, 2000], {}, { findsNothing: true }), [1])
})

test('nothing is deleted with unlimited retention, compaction alone, unknown configs or no timestamps', async () => {
  deepEqual(await raisedTo([1000], { 'retention.ms': '-1' }), [])
  deepEqual(await raisedTo([1000], { 'retention.ms': '9223372036854775807' }), [])
  deepEqual(await raisedTo([1000], { 'cleanup.policy': 'compact' }), [])
  deepEqual(await raisedTo([1000], undefined), [])
  deepEqual(await raisedTo([-1, 9000], {}), [])
})
