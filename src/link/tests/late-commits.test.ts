/** An offset commit, or the record of one, takes effect after the link has moved on. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round, rows, syncing } from '../fakes/groups-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'

/** Node 2 has just taken over. The group has offset 3, node 1's commit of 5 is in flight, and the source has 8. */
async function takenOver() {
  const nodes = new TwoNodes()
  await nodes.start()
  const request = linkRequest('west', { ...syncing, 'consumer.offset.sync.ms': '1000' })
  await nodes.engines[1].createLink(request, { validateOnly: false, validateLink: false })
  nodes.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 10))
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  await nodes.mirrorAll()
  const pass = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left--) await nodes.advance(1000)
  }
  const commitAtSource = (offset: number) => nodes.source.groups.set('billing', new Map([['orders/0', offset]]))
  const commitHere = (offset: number) =>
    nodes.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset, metadata: 'of billing' }])
  const here = () => nodes.cluster.groups.get('billing')?.offsets.get('orders/0')?.offset
  for (const offset of [3, 5]) {
    commitAtSource(offset)
    await pass(2)
    equal(here(), offset)
  }
  commitHere(3)
  commitAtSource(8)
  nodes.lateRequestsMs = 10_000
  nodes.changeCoordinator()
  await nodes.settle()
  const state = () => nodes.engines[2].listGroupOffsets('west')[0]?.state
  return { nodes, pass, commitHere, here, state }
}

for (const [who, offset, expected] of [
  ['the deposed coordinator is overwritten', 5, [8, 'SYNCED']],
  ['a client is kept', 6, [6, 'CONFLICT']],
] as const)
  test(`a late commit of ${who}`, async () => {
    const { nodes, pass, commitHere, here, state } = await takenOver()
    await pass(8)
    commitHere(offset)
    await pass(5)
    deepEqual([here(), state()], expected)
    await nodes.stop()
  })

test('a failover right after the takeover still syncs the group once more', async () => {
  const { nodes, pass, commitHere, here } = await takenOver()
  const rows = nodes.engines[2].alterMirrors('west', 'failover', {
    selection: { names: ['orders'] },
    validateOnly: false,
  })
  await pass(8)
  commitHere(5)
  await pass(5)
  const [row] = await rows
  deepEqual([row?.errorMessage, row?.groupOffsets?.[0]?.state, here()], [null, 'SYNCED', 8])
  await nodes.stop()
})

test('an offset is not restored while a newer record of its group may still become durable', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  await round(fixture)
  commitAtSource(fixture, 'billing', { 'orders/0': 7 })
  fixture.cluster.groups.delete('billing')
  fixture.cluster.areAppendsInDoubt = true
  await round(fixture)
  await round(fixture)
  fixture.cluster.areAppendsInDoubt = false
  await round(fixture)
  await round(fixture)
  deepEqual([here(fixture, 'billing'), rows(fixture)], [{ 'orders/0': 7 }, [['billing', 0, 'SYNCED', false]]])
})
