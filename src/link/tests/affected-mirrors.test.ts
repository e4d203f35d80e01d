/** The mirrors for which the error of a sync counts, in their health and in the readiness report. */

import { deepEqual, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, mirroring, syncing } from '../fakes/groups-fixture.ts'
import { autoCreating, during, report, run, status } from '../fakes/readiness-fixture.ts'

/** The group `shop` reads `orders`, and `billing` reads `payments`. */
async function withTwoMirrors(prefix = '') {
  const fixture = await mirroring({ ...syncing, ...(prefix && { 'cluster.link.prefix': prefix }) })
  fixture.source.addTopic('payments', 1).partitions[0]?.append(batchAt(0, 10))
  await fixture.engine.createMirror('west', { ...mirrorRequest('payments'), mirrorTopicName: `${prefix}payments` })
  commitAtSource(fixture, 'shop', { 'orders/0': 1 })
  commitAtSource(fixture, 'billing', { 'payments/0': 1 })
  await run(fixture, 31)
  const verdict = async (topic: string, each?: (tick: number) => unknown) => {
    const { of } = await report(fixture, { selection: { names: [prefix + topic] } }, each)
    const { reasons } = fixture.engine.describeMirror('west', prefix + topic).health
    const ofTasks = of('mirrors').matchAll(/^(\w+) ConsumerOffsetSync/gm)
    return { findings: [...ofTasks].map(([, status]) => status), health: reasons.map(({ code }) => code) }
  }
  return { fixture, verdict }
}

const unaffected = { findings: ['WARNING'], health: [] }
const affected = { findings: ['FAILED'], health: ['TASK_FAILING'] }

test('the sync error of a mirror whose topic was deleted does not pass to the other mirrors', async () => {
  const { fixture, verdict } = await withTwoMirrors()
  fixture.cluster.unreachable.add('payments')
  await run(fixture, 31)
  deepEqual([await verdict('orders'), await verdict('payments')], [unaffected, affected])
  // The topic is deleted during the round that the check starts.
  const { promise, resolve } = Promise.withResolvers<void>()
  fixture.source.metadataSilence = promise
  const found = await verdict('orders', tick => {
    if (tick === 0) fixture.cluster.deleteTopic('payments')
    if (tick === 1) resolve()
  })
  deepEqual([fixture.engine.describeLink('west').topicNames, found], [['orders'], unaffected])
})

test('a sync error that names a source topic affects only its mirror, which has a prefix', async () => {
  const { fixture, verdict } = await withTwoMirrors('west.')
  fixture.source.unreadable.add('payments')
  await run(fixture, 31)
  deepEqual([await verdict('orders'), await verdict('payments')], [unaffected, affected])
})

test('the sync error of a group affects only the mirrors that the group reads', async () => {
  const { fixture, verdict } = await withTwoMirrors()
  const commit = fixture.cluster.commit.bind(fixture.cluster)
  fixture.cluster.commit = (group, offsets) =>
    group === 'billing' ? { kind: 'failed', message: 'UNKNOWN_TOPIC_OR_PARTITION' } : commit(group, offsets)
  commitAtSource(fixture, 'billing', { 'payments/0': 2 })
  await run(fixture, 31)
  deepEqual([await verdict('orders'), await verdict('payments')], [unaffected, affected])
  const events: string[] = []
  fixture.engine.events.subscribe(({ event }) => events.push(event.type))
  await run(fixture, 2)
  commitAtSource(fixture, 'billing', { 'payments/0': 2, 'orders/1': 2 })
  await run(fixture, 6)
  deepEqual(await verdict('orders'), affected)
  ok(events.length > 0 && !events.includes('task'), 'the same error is no new event')
})

test('the sync error of a group whose topics are unknown affects every mirror', async () => {
  const { fixture, verdict } = await withTwoMirrors()
  fixture.source.deniedGroups.add('billing')
  await run(fixture, 31)
  deepEqual([await verdict('orders'), await verdict('payments')], [affected, affected])
})

test('the sync error of a pending commit affects only the topic of that commit', async () => {
  const { fixture, verdict } = await withTwoMirrors()
  commitAtSource(fixture, 'job', { 'orders/0': 1, 'payments/0': 1 })
  fixture.source.pendingCommits?.set('job', ['payments/0'])
  const request = { selection: { names: ['payments'] }, validateOnly: false }
  await during(fixture, fixture.engine.alterMirrors('west', 'promote', request))
  await run(fixture, 35)
  deepEqual([status(fixture, 'payments'), await verdict('orders')], ['PENDING_STOPPED', unaffected])
})

test('the sync error of a group fails the dry run for a topic whose mirror the cutover would create', async () => {
  const fixture = await mirroring(autoCreating)
  fixture.cluster.commit = () => ({ kind: 'failed', message: 'the commit is refused' })
  commitAtSource(fixture, 'billing', { 'orders/0': 2 })
  await run(fixture, 31)
  fixture.source.addTopic('app-1', 1).partitions[0]?.append(batchAt(0, 10))
  commitAtSource(fixture, 'billing', { 'orders/0': 2, 'app-1/0': 2 })
  const { of } = await report(fixture, { selection: { pattern: 'app-.*' } })
  match(of('topics'), /app-1/)
  match(of('mirrors'), /^FAILED ConsumerOffsetSync: group billing: the commit is refused/)
})
