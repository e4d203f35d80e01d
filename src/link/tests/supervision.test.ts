/** What the engine offers to a log whose writes take long or can be misplaced. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { LogSupervisor } from '../ports/index.ts'

async function supervised(t: TestContext) {
  const fixture = new EngineFixture()
  const seen: { supervisor?: LogSupervisor; fillingTo?: number } = {}
  const destinationOf = fixture.cluster.destination.bind(fixture.cluster)
  fixture.cluster.destination = process => {
    const destination = destinationOf(process)
    const open: typeof destination.appender.open = async (topicId, partition) => {
      const log = await destination.appender.open(topicId, partition)
      const state = log.state.bind(log)
      log.state = () => (seen.fillingTo === undefined ? state() : { ...state(), fillingTo: seen.fillingTo })
      log.supervise = supervisor => {
        seen.supervisor = supervisor
      }
      return log
    }
    return { ...destination, appender: { ...destination.appender, open } }
  }
  await fixture.start()
  t.after(() => fixture.engine.stop())
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  const [source] = fixture.source.addTopic('orders', 1).partitions
  source?.append(batchAt(0, 3))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  const log = fixture.cluster.topicNamed('orders')?.logs[0]
  const { supervisor } = seen
  ok(source && log && supervisor)
  return { fixture, source, log, seen, supervisor, view: () => fixture.engine.describeMirror('west', 'orders') }
}

test('a log can fail an idle mirror, which aborts its signal', async t => {
  const { fixture, supervisor, view } = await supervised(t)
  supervisor.fail('another client has written offset 3')
  await fixture.mirrorAll(1)
  deepEqual([view().status, view().reason], ['FAILED', 'partition 0: another client has written offset 3'])
  ok(supervisor.signal.aborted)
})

test('a fill shows its progress, and does not count as blocked', async t => {
  const { seen, view } = await supervised(t)
  seen.fillingTo = 1000
  deepEqual(
    view().health.reasons.map(({ code, message }) => [code, message]),
    [['NOT_CAUGHT_UP', 'filling offsets that have no records, up to 1000 (at offset 3)']],
  )
})

// The mirror stayed HEALTHY with lag 0 for as long as the destination's requests took to time out.
test('a log that takes long to confirm its end is reported until it has', async t => {
  const { supervisor, view } = await supervised(t)
  supervisor.setWaiting(true)
  const { reasons } = view().health
  supervisor.setWaiting(false)
  deepEqual([reasons.map(({ code }) => code), view().health.level], [['PARTITION_BLOCKED'], 'HEALTHY'])
})

test("a tail is compared with the source, once the source's transactions have ended there", async t => {
  const { source, log, supervisor } = await supervised(t)
  equal(await supervisor.compareTail(0), undefined)
  log.append(batchAt(3, 1))
  match((await supervisor.compareTail(0)) ?? '', /the source ends at offset 3, but the mirror ends at 4/)
  source.append(batchAt(3, 1))
  source.openSince = 3
  await rejects(supervisor.compareTail(0), /still open/)
  source.openSince = undefined
  equal(await supervisor.compareTail(0), undefined)
})

// After a restart in client mode, the mirror stayed blocked for ever, and its reason named no remedy.
for (const [name, failure, reason, error] of [
  ['deleted', 'unknown-topic', /has no topic orders\. If the topic was deleted/, 'SOURCE_TOPIC_MAY_BE_DELETED'],
  ['recreated', undefined, /deleted and recreated\. If this persists/, 'SOURCE_TOPIC_ID_CHANGED'],
  ['denied', 'authorization', /refused\. Grant the link's principal READ/, 'AUTHORIZATION_ERROR'],
] as const)
  test(`the comparison of a tail reports a ${name} source topic as a fetch would, and fails the mirror in time`, async t => {
    const { fixture, supervisor, view } = await supervised(t)
    const { source, clock } = fixture
    source.stalled.add('orders')
    if (name !== 'denied') source.topics.delete('orders')
    if (name === 'recreated') source.addTopic('orders', 1)
    const compare = () => {
      source.afterListOffsets = () => {
        if (failure) throw new SourceError(failure, 'refused')
      }
      return rejects(supervisor.compareTail(0), reason)
    }
    await compare()
    equal(view().status, 'ACTIVE')
    await clock.advance(300_000)
    await compare()
    await fixture.settle()
    deepEqual([view().status, view().error], ['FAILED', error])
  })
