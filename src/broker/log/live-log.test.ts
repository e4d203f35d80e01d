/** Small appends, and the reads that follow them, need no promise on a real disk. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { defaultLogConfig } from './log-config.ts'
import { nodeFileSystem } from './node-file-system.ts'
import { PartitionLog } from './partition-log.ts'

test('a reader at the log end gets what `read` returns, and nothing across a truncation or above its bound', async t => {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-log-'))
  const clock = new ManualClock()
  const log = await PartitionLog.open({
    topic: 'orders',
    partition: 0,
    recover: false,
    directory,
    config: defaultLogConfig,
    fs: nodeFileSystem({ clock }),
    clock,
    logger: silentLogger,
  })
  t.after(() => log.close().then(() => rm(directory, { recursive: true })))
  const append = (value: string) => {
    const records = [{ timestamp: 1n, key: null, value: Buffer.from(value) }]
    return log.appendMirror(buildBatch({ baseOffset: log.logEndOffset, records }), {
      leaderEpoch: 0,
      expectedEndOffset: log.logEndOffset,
    })
  }
  const from = (offset: number, maxOffset = 100) => ({ offset, maxOffset, maxBytes: 1000, minOneBatch: true })
  await append('a')
  await log.read(from(0))
  for (const value of ['b', 'c']) ok(!(append(value) instanceof Promise))
  equal(log.tryRead(from(1, 1)), undefined)
  for (const request of [from(1, 2), from(2), from(1)]) deepEqual(log.tryRead(request), await log.read(request))
  const truncating = log.truncateTo(2)
  const refused = Promise.resolve(append('d')).catch(error => error.kind)
  await truncating
  equal(await refused, 'conflict')
  await append('a longer value')
  await append('e')
  equal(log.tryRead(from(3)), undefined)
})
