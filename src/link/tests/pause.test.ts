/** Pause and resume of mirrors and links, and the way back from FAILED. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

async function mirroring(configs: Record<string, string> = {}) {
  const fixture = new EngineFixture({ canTruncate: true })
  await fixture.start()
  const partitions = fixture.source.addTopic('orders', 2).partitions
  const [first, second] = partitions
  ok(first && second)
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  first.append(batchAt(0, 10))
  second.append(batchAt(0, 5))
  await fixture.mirrorAll()
  const runAction = async (action: MirrorAction, validateOnly = false) => {
    const [row] = await fixture.engine.alterMirrors('west', action, { selection: { pattern: 'orders' }, validateOnly })
    ok(row)
    return row
  }
  const ends = () => fixture.cluster.topicNamed('orders')?.logs.map(log => log.logEndOffset)
  return { fixture, first, second, runAction, ends, view: () => fixture.engine.describeMirror('west', 'orders') }
}

const alter = (fixture: EngineFixture, name: string, value: string) =>
  fixture.engine.alterLinkConfigs('west', [{ name, operation: 'SET', value }], { validateOnly: false })

test('a paused mirror fetches nothing until it is resumed, over restarts', async () => {
  const { fixture, first, runAction, ends, view } = await mirroring()
  const effects = fixture.process.effects.length
  const dry = await runAction('pause', true)
  equal(fixture.process.effects.length, effects)
  equal(view().status, 'ACTIVE')
  const row = await runAction('pause')
  equal(row.errorCode, null)
  deepEqual(
    row.partitions.map(({ partition, endOffset, lastKnownLag }) => [partition, endOffset, lastKnownLag]),
    [
      [0, 10, 0],
      [1, 5, 0],
    ],
  )
  deepEqual(dry.partitions, row.partitions)
  equal(view().status, 'PAUSED')
  deepEqual(view().allowedActions, ['promote', 'failover', 'pause', 'resume', 'delete'])
  deepEqual(fixture.source.fetched, [])
  equal((await runAction('pause')).errorCode, null, 'asking twice is no error')
  first.append(batchAt(10, 10))
  await fixture.mirrorAll()
  await fixture.clock.advance(5000)
  equal(view().lagMs, 5000, 'nobody knows how equal a paused mirror is')
  for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
  await fixture.start()
  await fixture.mirrorAll()
  deepEqual(ends(), [10, 5])
  equal((await runAction('resume', true)).errorCode, null)
  equal(view().status, 'PAUSED')
  equal((await runAction('resume')).errorCode, null)
  await fixture.mirrorAll()
  deepEqual(ends(), [20, 5])
  equal(view().lagMs, 0)
  match((await runAction('resume')).errorMessage ?? '', /is ACTIVE, so resume is not allowed/)
  deepEqual(
    fixture.engine.describeHistory('west', 'orders').map(({ event }) => event),
    ['resume', 'pause', 'create'],
  )
  await fixture.engine.stop()
})

test('a resume tells what the source has deleted meanwhile, if the source answers', async () => {
  const { fixture, first, runAction } = await mirroring()
  const deleted = (row: Awaited<ReturnType<typeof runAction>>) => row.partitions.map(part => part.deletedAtSource)
  await runAction('pause')
  first.append(batchAt(10, 10))
  first.logStartOffset = 15
  deepEqual(deleted(await runAction('resume', true)), [15, 0])
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  deepEqual(deleted(await runAction('resume', true)), [undefined, undefined])
  fixture.source.failure = undefined
  deepEqual(deleted(await runAction('resume')), [15, 0])
})

test('a paused link stops all fetching; mirrors that are paused themselves stay so', async () => {
  const { fixture, first, runAction, ends, view } = await mirroring()
  fixture.source.addTopic('payments', 1)
  await fixture.engine.createMirror('west', mirrorRequest('payments'))
  await runAction('pause')
  await alter(fixture, 'cluster.link.paused', 'true')
  deepEqual(fixture.source.fetched, [])
  equal(view().status, 'PAUSED')
  equal(fixture.engine.describeMirror('west', 'payments').status, 'LINK_PAUSED')
  equal(fixture.engine.describeLink('west').state, 'PAUSED')
  equal(fixture.engine.describeLink('west').tasks.find(task => task.name === 'PartitionSync')?.state, 'LINK_PAUSED')
  await runAction('resume')
  equal(view().status, 'LINK_PAUSED')
  first.append(batchAt(10, 10))
  await fixture.start()
  deepEqual(fixture.source.fetched, [])
  await alter(fixture, 'cluster.link.paused', 'false')
  await fixture.mirrorAll()
  deepEqual(ends(), [20, 5])
  equal(view().status, 'ACTIVE')
  await fixture.engine.stop()
})

test('a failed mirror is resumed where its source still has what it ends with', async () => {
  const { fixture, first, runAction, ends, view } = await mirroring()
  await fixture.source.reportError({ kind: 'corrupt', message: 'a bad disk' })
  await fixture.settle()
  equal(view().error, 'CORRUPT_BATCH')
  deepEqual(fixture.source.fetched, [])
  first.append(batchAt(10, 10))
  equal((await runAction('resume', true)).errorCode, null)
  equal(view().status, 'FAILED')
  const row = await runAction('resume')
  equal(row.errorMessage, null)
  equal(view().status, 'ACTIVE')
  equal(view().error, 'NO_ERROR')
  await fixture.mirrorAll()
  deepEqual(ends(), [20, 5])
  await fixture.engine.stop()
})

test('what became of the source is checked before a failed mirror is resumed', async () => {
  const refused = async (
    change: (fixture: Awaited<ReturnType<typeof mirroring>>) => void,
    expected: RegExp,
    configs: Record<string, string> = {},
  ) => {
    const setup = await mirroring(configs)
    await setup.fixture.source.reportError({ kind: 'corrupt', message: 'a bad disk' })
    await setup.fixture.settle()
    change(setup)
    const row = await setup.runAction('resume')
    match(row.errorMessage ?? '', expected)
    equal(setup.view().status, 'FAILED')
    await setup.fixture.engine.stop()
  }
  await refused(
    ({ fixture }) => fixture.source.topics.delete('orders'),
    /the source has no topic 'orders'.*Delete the topic/,
  )
  await refused(({ fixture }) => {
    fixture.source.topics.delete('orders')
    fixture.source.addTopic('orders', 2)
  }, /it was deleted and recreated.*Delete the topic and create the mirror again/)
  await refused(
    ({ fixture }) => fixture.source.topics.get('orders')?.partitions.pop(),
    /has 1 partitions, but the mirror has 2/,
  )
  await refused(({ first }) => first.truncateTo(0), /partition 0: the source has no leader epoch 0/)
  await refused(({ first }) => {
    first.batches = [batchAt(0, 10, { producerId: 3n })]
  }, /the mirror's last batch, at offset 0, differs from the source/)
  await refused(({ fixture }) => {
    fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  }, /request to the remote cluster .* failed .*connection refused/)
})

test('after the policy was changed a truncated mirror is resumed and cut', async () => {
  const { fixture, first, runAction, ends, view } = await mirroring()
  first.append(batchAt(10, 10))
  await fixture.mirrorAll()
  first.truncateTo(10)
  first.append(batchAt(10, 3, { epoch: 1 }))
  await fixture.mirrorAll()
  equal(view().error, 'UNEXPECTED_TRUNCATION')
  match((await runAction('resume')).errorMessage ?? '', /the logs diverge at offset 10/)
  await alter(fixture, 'mirror.unclean.truncation.policy', 'truncate')
  equal((await runAction('resume')).errorCode, null)
  await fixture.mirrorAll()
  deepEqual(ends(), [13, 5])
  equal(view().status, 'ACTIVE')
  await fixture.engine.stop()
})

// The round that would have stopped the failed partition came only after the resume, and found nothing to do: the
// fetcher had been told to stop, and nobody started it again.
test('a resume right behind a failure starts the partition again', async () => {
  const { fixture, first, runAction, ends } = await mirroring()
  const seen = fixture.source.reportError({ kind: 'corrupt', message: 'a bad disk' })
  while (fixture.engine.describeMirror('west', 'orders').status !== 'FAILED') await Promise.resolve()
  const resumed = runAction('resume')
  await seen
  await resumed
  await fixture.settle()
  if (fixture.engine.describeMirror('west', 'orders').status === 'FAILED') await runAction('resume')
  first.append(batchAt(10, 10))
  await fixture.mirrorAll()
  deepEqual(ends(), [20, 5])
  await fixture.engine.stop()
})
