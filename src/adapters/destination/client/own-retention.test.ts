/** The retention that the nodes apply to a mirror which does not follow its source's log start offset. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import type { BoundedRetention } from '../../../core/vocabulary/retention-limits.ts'
import { expiredBelow } from '../../../kafka/client/time-search.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import type { MirrorLog } from '../../../link/ports/index.ts'
import { applyOwnRetention, type OwnRetentionOptions } from './own-retention.ts'

const NOW_MS = 10_000

/**
 * Partition 1 has a record for each timestamp, in batches of three, and grows during the search. Another node owns
 * partition 0, in which nothing has expired. Resolves to the new log start offsets.
 */
async function raisedTo(
  timestamps: readonly number[],
  configs: Partial<BoundedRetention> | undefined,
  { findsNothing = false, mistakenEnd = -1, incidents = [] as string[] } = {},
): Promise<number[]> {
  const raised: number[] = []
  const opened = new Set<number>()
  const log: Pick<MirrorLog, 'state' | 'readBatches' | 'raiseLogStart'> = {
    state: () => ({
      logStartOffset: 0,
      logEndOffset: timestamps.length,
      highWatermark: timestamps.length,
      leaderEpoch: 0,
      isEmpty: false,
    }),
    async readBatches({ offset }) {
      const baseOffset = offset - (offset % 3)
      const recordAt = (at: number) => ({ timestamp: BigInt(timestamps[at] ?? 0), key: null, value: null })
      return buildBatch({ baseOffset, records: [baseOffset, baseOffset + 1, baseOffset + 2].map(recordAt) })
    },
    async raiseLogStart(offset) {
      raised.push(offset)
      return log.state()
    },
  }
  const list = async (time: bigint) => {
    const offset = findsNothing ? -1 : timestamps.findIndex(timestamp => timestamp >= time)
    return { offset, timestamp: BigInt(timestamps[offset] ?? -1), leaderEpoch: 0 }
  }
  const range = async () => ({ startOffset: 0, endOffset: timestamps.length + 3 })
  const read = (offset: number) => log.readBatches({ offset, maxBytes: 1 })
  const options: OwnRetentionOptions = {
    mirrors: () => [{ name: 'orders', topicId: ZERO_UUID, partitions: 2 }],
    retentionOf: () => configs && { retentionMs: 5000, retentionBytes: -1, endOffset: 100, ...configs },
    destination: {
      leads: (_, partition) => partition === 1,
      appender: {
        open: async (_, partition) => {
          opened.add(partition)
          return log as MirrorLog
        },
      },
    },
    client: {
      leaders: {
        async expiredBelow(_topic, partition, cutoff) {
          if (partition === 0) return 0
          return mistakenEnd < 0 ? await expiredBelow({ list, range, read }, cutoff) : mistakenEnd
        },
      },
    },
    onRefused: async (_topicId, { reason }) => void incidents.push(reason),
    clock: new ManualClock(NOW_MS),
    logger: silentLogger,
  }
  await applyOwnRetention(options)
  equal(opened.has(0), false)
  return raised
}

test('the owner deletes up to the first record within retention.ms, or up to its bound', async () => {
  deepEqual(await raisedTo([1000, 2000, 3000], { endOffset: 2 }), [2])
  deepEqual(await raisedTo([1000, 6000, 9000, 2000], { retentionMs: 1000 }), [2])
  deepEqual(await raisedTo([1000, 6000, 9000, 2000], {}), [1])
})

test('records that are appended during the search are kept', async () => {
  deepEqual(await raisedTo([1000, 2000], {}), [2])
})

// Kafka finds no offset if deleted fillers or markers in the first segment are newer than its records.
test('a search without a result deletes only the records that were read and have expired', async () => {
  deepEqual(await raisedTo([1000, 2000, 3000, 4000, 6000, 9000], {}, { findsNothing: true }), [3])
  deepEqual(await raisedTo([6000, 9000], {}, { findsNothing: true }), [])
  deepEqual(await raisedTo([1000, 1000, 1000, -1, -1, -1, 2000], {}, { findsNothing: true }), [3])
})

test('the second check refuses a mistaken deletion, and reports that', async () => {
  const incidents: string[] = []
  deepEqual(await raisedTo([1000, 6000, 9000], {}, { mistakenEnd: 2, incidents }), [])
  deepEqual(await raisedTo([6000, 1000, 9000], {}, { mistakenEnd: 2 }), [])
  equal(incidents.length, 1)
  match(
    incidents[0] ?? '',
    /delete offsets 0 to 1, although their last record is from 1970-01-01T00:00:06.* Nothing was deleted\./,
  )
})

test('nothing is deleted with unlimited retention, records that the source has, unknown configs or no timestamps', async () => {
  deepEqual(await raisedTo([1000], { retentionMs: -1 }), [])
  deepEqual(await raisedTo([1000], { retentionMs: 2 ** 63 }), [])
  deepEqual(await raisedTo([1000], { endOffset: 0 }), [])
  deepEqual(await raisedTo([1000], undefined), [])
  deepEqual(await raisedTo([-1, 9000], {}), [])
})
