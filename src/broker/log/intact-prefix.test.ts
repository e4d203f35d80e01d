/** A damaged replicated log opens as an intact prefix, and the log's own changes are never mistaken for damage. */

import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { MemoryFileSystem } from './fakes/memory-file-system.ts'
import { segmentFileName } from './file-names.ts'
import { defaultLogConfig } from './log-config.ts'
import { LogStore } from './log-store.ts'
import type { PartitionLog } from './partition-log.ts'

const batch = (): Buffer => buildBatch({ records: [{ timestamp: 1n, key: null, value: Buffer.alloc(30_000) }] })
const BATCH_BYTES = batch().length
const config = { ...defaultLogConfig, segmentBytes: 5 * BATCH_BYTES }
const segment = (baseOffset: number): string => `/data/orders-0/${segmentFileName(baseOffset, 'log')}`

async function open(fs: MemoryFileSystem): Promise<{ store: LogStore; log: PartitionLog }> {
  const identity = { clusterId: 'cluster', nodeId: 1 }
  const store = await LogStore.open({
    directory: '/data',
    identity,
    clock: new ManualClock(),
    logger: silentLogger,
    fs,
  })
  return { store, log: await store.openLog({ topic: 'orders', partition: 0, config, damage: 'refetch' }) }
}

interface Case {
  readonly change?: (log: PartitionLog) => Promise<void>
  readonly damage?: (fs: MemoryFileSystem) => Promise<void>
  readonly range: readonly [start: number, end: number]
}

/** The log has four segments of five records. */
const cases: Readonly<Record<string, Case>> = {
  'a missing first segment': { damage: fs => fs.remove(segment(0)), range: [0, 0] },
  'a missing middle segment': { damage: fs => fs.remove(segment(5)), range: [0, 5] },
  'a missing last segment': { damage: fs => fs.remove(segment(15)), range: [0, 15] },
  'a shortened middle segment': { damage: fs => fs.file(segment(5)).truncate(BATCH_BYTES), range: [0, 5] },
  'a lost last batch': { damage: fs => fs.file(segment(15)).truncate(4 * BATCH_BYTES), range: [0, 19] },
  'a corrupt tail': { damage: fs => fs.file(segment(15)).write([Buffer.of(7)], 4 * BATCH_BYTES - 9), range: [0, 18] },
  'a raised start': { change: log => log.raiseLogStartOffset(12), range: [12, 20] },
  'a raised start and a missing first segment': {
    change: log => log.raiseLogStartOffset(7),
    damage: fs => fs.remove(segment(5)),
    range: [7, 7],
  },
  'a truncation': { change: log => log.truncateTo(7), range: [0, 7] },
  'a new start': { change: log => log.truncateFullyAndStartAt(100), range: [100, 100] },
  'an offset gap': { change: log => log.extendTo(50), range: [0, 50] },
}

for (const [name, { change, damage, range }] of Object.entries(cases))
  for (const end of ['shutdown', 'crash'])
    test(`after ${name} and a ${end}, the log holds offsets ${range.join(' to ')}`, async () => {
      const fs = new MemoryFileSystem()
      const { store, log } = await open(fs)
      for (let count = 0; count < 20; count++) await log.appendAsLeader(batch(), { leaderEpoch: 0 })
      await log.flush()
      await change?.(log)
      await (end === 'shutdown' ? store.close() : store.saveCheckpoints())
      fs.kill()
      await damage?.(fs)
      for (const opening of ['first', 'second']) {
        const { logStartOffset, logEndOffset } = (await open(fs)).log
        deepStrictEqual([logStartOffset, logEndOffset], range, `${opening} opening`)
        fs.kill()
      }
    })
