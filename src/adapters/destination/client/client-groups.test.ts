/** Both kinds of groups through the client port. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { OffsetCommitApi } from '../../../kafka/protocol/messages/08-offset-commit.ts'
import { OffsetFetchApi } from '../../../kafka/protocol/messages/09-offset-fetch.ts'
import { NotLinkCoordinator } from '../../../link/ports/index.ts'
import { ClientBench, createMirror } from './fakes/client-bench.ts'

const offsets = [{ topic: 'orders', partition: 0, offset: 0, metadata: '' }]

test('consumer groups and share groups are written, read and listed apart', async t => {
  const destination = await (await ClientBench.start(t)).open()
  await createMirror(destination, 'orders')
  const { groups, shareGroups } = destination
  deepEqual(await destination.commitGroupOffsets('app', offsets), { kind: 'committed' })
  deepEqual(await destination.setShareGroupOffsets('queue', offsets), { kind: 'committed' })
  deepEqual(await shareGroups?.offsets('queue'), { kind: 'offsets', offsets, hasMembers: false })
  deepEqual([await groups.groupIds(), await shareGroups?.groupIds()], [['app'], ['queue']])
})

test('only the link coordinator commits offsets', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  bench.leadership.term = undefined
  await rejects(destination.commitGroupOffsets('app', offsets), NotLinkCoordinator)
})

// A commit that arrived after the next one rewound the group. The sync took that offset for a client's, and stopped.
test('a group is not read while a commit without a response may still arrive', async t => {
  const bench = await ClientBench.start(t)
  const predecessor = await bench.open()
  await createMirror(predecessor, 'orders')
  await predecessor.commitGroupOffsets('app', offsets)
  const clock = new ManualClock()
  const destination = await bench.open({ clock })
  const lost = Promise.withResolvers<void>()
  bench.interceptions.set(OffsetCommitApi.key, () => {
    bench.interceptions.clear()
    lost.resolve()
    throw new Error('the connection was reset')
  })
  destination.commitGroupOffsets('app', offsets).catch(() => {})
  await lost.promise
  await clock.advance(0)
  const read = destination.groups.offsets('app')
  await clock.advance(9999)
  equal(bench.sent.includes(OffsetFetchApi.key), false)
  await clock.advance(1)
  deepEqual(await read, { kind: 'offsets', offsets, hasMembers: false })
})
