/** Which exports a failover names, and which of them the operator can write back. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import type { FormerExport } from '../../core/vocabulary/tail-export.ts'
import type { CutExports } from '../api/consistency-api.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { INVOICES, ORDERS, SetFixture } from '../fakes/set-fixture.ts'
import { OtherNodes } from '../mirror/other-nodes.ts'
import { findExports } from './cut-exports.ts'

test('a topic is written back if it has records without a transaction, and the stored report agrees', async () => {
  for (const [place, hasPlain] of [
    [ORDERS, true],
    [ORDERS, false],
    [INVOICES, true],
    [INVOICES, false],
  ] as const) {
    const fixture = await SetFixture.start()
    const stalled = place === ORDERS ? INVOICES : ORDERS
    await fixture.engine.alterMirrors('west', 'pause', { selection: { names: [stalled.topic] }, validateOnly: false })
    for (const each of [place, stalled]) fixture.writer.write(each, 1, { id: 7, epoch: 1 })
    if (hasPlain) fixture.writer.write(place, 5)
    await fixture.pass(2)
    const exportsIn = (rows: readonly AlterMirrorRow[]) =>
      rows.find(row => row.mirrorTopicName === place.topic)?.consistency?.exports
    const exports = exportsIn(await fixture.failOver())
    deepEqual([exports?.paths.length, exports?.canWriteBack], [1, hasPlain])
    await fixture.start()
    deepEqual(exportsIn(fixture.engine.describeFailover('west').rows), exports)
    await fixture.engine.stop()
  }
})

const FILE = { partition: 0, baseOffset: 10, endOffset: 15, timeMs: 200, path: 'file', mayHavePlainRecords: true }

/** The cut is at offset 10. Node 1 coordinates, node 2 has the file, node 3 hangs, and node 4 is down. */
async function exportsWith(
  change: Partial<FormerExport>,
  { logStartOffset = 0, fallsBack = false } = {},
): Promise<CutExports> {
  const clock = new ManualClock()
  const engine = (node: number) => ({
    formerExports: () => (node === 3 ? new Promise(() => {}) : Promise.resolve([{ ...FILE, ...change }])),
  })
  const nodes = new OtherNodes({ clock, nodes: { all: () => [2, 3], engine } } as never)
  const destination = { formerLeaders: { nodeId: 1, nodeIds: () => [1, 2, 3, 4], exportsOf: () => [] } }
  const record = { topicId: ZERO_UUID, convertedMs: 100 }
  const ending = {
    logs: [{ end: 10, log: { state: () => ({ logStartOffset, logEndOffset: 10 }) } }],
    exportDirectory: 'directory',
  }
  const found = findExports({ destination, nodes } as never, record as never, fallsBack ? undefined : (ending as never))
  await new Promise(resolve => setImmediate(resolve))
  await clock.advance(2000)
  return await found
}

test('the files of former leaders are named, and a node that does not respond is unknown', async () => {
  const [own, former] = [
    { nodeId: 1, path: 'directory' },
    { nodeId: 2, path: 'file' },
  ]
  deepEqual(await exportsWith({}), { paths: [own, former], unknownNodes: [3, 4], canWriteBack: true, transactions: [] })
  deepEqual(await exportsWith({}, { fallsBack: true }), {
    paths: [former],
    unknownNodes: [3, 4],
    canWriteBack: false,
    transactions: [],
  })
  for (const outdated of [{ baseOffset: 5, endOffset: 10 }, { timeMs: 99 }])
    deepEqual((await exportsWith(outdated)).paths, [own])
})

test('no export is written back that could repeat a record', async () => {
  equal((await exportsWith({ baseOffset: 5 })).canWriteBack, true)
  equal((await exportsWith({ baseOffset: 5 }, { logStartOffset: 10 })).canWriteBack, false)
  equal((await exportsWith({ mayHavePlainRecords: false })).canWriteBack, false)
})
