/** Which records of an export count as committed, and which files are refused before any record is used. */
import { deepEqual, rejects } from 'node:assert/strict'
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { buildBatch } from '../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../kafka/protocol/batches/control-batch.ts'
import { FILLER_HEADER } from '../kafka/protocol/batches/filler-record.ts'
import { batchAt } from '../link/fakes/engine-fixture.ts'
import { filesOfOneExport } from './commands/tail/export-layout.ts'
import { openExport } from './commands/tail/exported-records.ts'

const PATH = 'shop.orders-2-2030-01-31T10-00-00-000Z/3/00000000000000000010.log'

async function saved(t: TestContext, batches: Buffer[], name = PATH): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-export-'))
  t.after(() => rm(directory, { recursive: true }))
  const path = join(directory, name)
  await mkdir(dirname(path), { recursive: true })
  await writeFile(path, Buffer.concat(batches))
  return path
}

test('a transaction that began before the range has its outcome, and fillers and common records are left out', async t => {
  const of = (producerId: bigint) => ({ producerId, transactional: true })
  const marker = (offset: number, producerId: bigint, type: 'commit' | 'abort'): Buffer =>
    buildEndMarker({ type, offset, producerId, producerEpoch: 0, coordinatorEpoch: 0, leaderEpoch: 0, timestamp: 1n })
  const filler = { timestamp: 1n, key: Buffer.from('a'), value: null, headers: [FILLER_HEADER] }
  const path = await saved(t, [
    batchAt(8, 3, of(1n)),
    marker(11, 2n, 'abort'),
    batchAt(12, 1, of(2n)),
    marker(13, 1n, 'commit'),
    marker(14, 2n, 'commit'),
    batchAt(15, 1, of(1n)),
    marker(16, 1n, 'abort'),
    buildBatch({ baseOffset: 17, records: [filler] }),
    batchAt(18, 2, of(2n)),
  ])
  const { origin, abortedRecords, undecided, committed } = await openExport(path)
  const offsets: number[] = []
  for await (const { offset } of committed()) offsets.push(offset)
  deepEqual([origin.topic, origin.partition, offsets, abortedRecords], ['shop.orders-2', 3, [10, 12], 1])
  deepEqual(undecided, [{ producerId: 2n, firstOffset: 18, lastOffset: 19, records: 2 }])
})

test('a file that was moved, is unfinished, or was joined with another is refused', async t => {
  const batch = batchAt(10, 2)
  for (const name of ['tail.log', `${PATH}.part`, 'orders/3/00000000000000000010.log'])
    await rejects(openExport(await saved(t, [batch], name)), /is not the path of a finished export/)
  await rejects(openExport(await saved(t, [batch, batch])), /has offset 10, which is below 12/)
  await rejects(openExport(await saved(t, [batchAt(0, 2)])), /has offset 0, which is below 10/)
  const path = await saved(t, [batch])
  const description = {
    cluster_id: 'c',
    topic_id: 't',
    topic: 'shop.orders-2',
    partition: 3,
    from_offset: 10,
    to_offset: 12,
  }
  const changes = [{ topic: '' }, { partition: 4 }, { to_offset: '12' }]
  for (const text of ['', 'null', ...changes.map(change => JSON.stringify({ ...description, ...change }))]) {
    await writeFile(path.replace(/log$/, 'json'), text)
    await rejects(openExport(path), /10\.json does not describe the export beside it/)
  }
})

test('the directory of an export stands for its files, and the parent of several exports is refused', async t => {
  const path = await saved(t, [batchAt(10, 2)])
  const directory = join(path, '../..')
  await writeFile(path.replace(/log$/, 'json'), '')
  await cp(dirname(path), join(directory, '4'), { recursive: true })
  deepEqual(await filesOfOneExport(path), [path])
  deepEqual(await filesOfOneExport(directory), [path, join(directory, '4/00000000000000000010.log')])
  await cp(directory, directory.replace('shop.orders-2', 'counts'), { recursive: true })
  await rejects(filesOfOneExport(dirname(directory)), /contains several exports/)
})
