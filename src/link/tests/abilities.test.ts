/**
 * What the engine refuses on a destination that cannot truncate, and how it follows the appender's results and choices.
 */

import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { decodeStatusRecord } from '../remote/status/status-codec.ts'
import { StatusContents } from '../remote/status/status-contents.ts'

const POLICY = 'mirror.unclean.truncation.policy'

async function mirroring(t: TestContext, configs: Record<string, string> = {}, fixture = new EngineFixture()) {
  await fixture.start()
  t.after(() => fixture.engine.stop())
  const { warnings } = await fixture.engine.createLink(linkRequest('west', configs), {
    validateOnly: false,
    validateLink: false,
  })
  const [source] = fixture.source.addTopic('orders', 1).partitions
  source?.append(batchAt(0, 3))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  const log = fixture.cluster.topicNamed('orders')?.logs[0]
  ok(source && log)
  const view = () => fixture.engine.describeMirror('west', 'orders')
  const act = async (action: MirrorAction, validateOnly = false) =>
    (await fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly }))[0]
  return { fixture, source, log, warnings, view, act }
}

test('a reverse is offered and published', async t => {
  const { fixture, warnings, view } = await mirroring(t, { 'link.mode': 'BIDIRECTIONAL' })
  doesNotMatch(textsOf(warnings).join(), /not available/)
  ok(view().allowedActions.includes('reverse-and-start-mirror'))
  const contents = new StatusContents()
  for (const record of fixture.cluster.statusRecords) contents.apply(decodeStatusRecord(record))
  deepEqual([contents.links().length, contents.cluster?.takesReverses], [1, true])
})

test('the truncate policy is refused by a creation, a preflight and a change', async t => {
  const { engine } = (await mirroring(t)).fixture
  const request = linkRequest('east', { [POLICY]: 'truncate' })
  const refusal = /cannot truncate its logs. Use fail/
  await rejects(engine.createLink(request, { validateOnly: false, validateLink: false }), refusal)
  match(JSON.stringify(await engine.preflightLink(request)), refusal)
  const change = { name: POLICY, operation: 'SET', value: 'truncate' } as const
  await rejects(engine.alterLinkConfigs('west', [change], { validateOnly: false }), refusal)
})

test('a mirror is paused, resumed and promoted without truncation', async t => {
  const { fixture, source, log, view, act } = await mirroring(t)
  await act('pause')
  source.append(batchAt(3, 2))
  await fixture.mirrorAll()
  equal(log.logEndOffset, 3)
  await act('resume')
  await fixture.mirrorAll()
  await act('promote')
  await fixture.clock.advance(600)
  await fixture.settle()
  deepEqual([view().status, log.logEndOffset], ['STOPPED', 5])
})

test('an append is repeated after retry, and fails the mirror with its reason after fatal', async t => {
  const { fixture, source, log, view } = await mirroring(t)
  const fetchWith = async (refusal: typeof log.refusal) => {
    log.refusal = refusal
    await fixture.clock.advance(10_000)
    await fixture.mirrorAll(1)
  }
  source.append(batchAt(3, 2))
  await fetchWith({ kind: 'retry', reason: 'no leader' })
  deepEqual([view().status, log.logEndOffset], ['ACTIVE', 3])
  await fetchWith(undefined)
  equal(log.logEndOffset, 5)
  source.append(batchAt(5, 1))
  await fetchWith({ kind: 'fatal', reason: 'offset 5 was taken' })
  await fetchWith(undefined)
  deepEqual([view().status, view().reason, log.logEndOffset], ['FAILED', 'partition 0: offset 5 was taken', 5])
})

for (const [cause, retryWithinMs, advances] of [
  ['the log limits it', 200, false],
  ['every attempt appends something', undefined, true],
] as const)
  test(`the backoff after a refused append stays short if ${cause}`, async t => {
    const { fixture, source, log } = await mirroring(t)
    for (let offset = 3; offset < 20; offset++) source.append(batchAt(offset, 1))
    let attempts = 0
    Object.defineProperty(log, 'refusal', {
      get() {
        attempts++
        if (advances) log.append(batchAt(log.logEndOffset, 1))
        return { kind: 'retry', reason: 'no lease', retryWithinMs }
      },
    })
    for (let turn = 1; turn <= 8; turn++) {
      attempts = 0
      await fixture.mirrorAll(1)
      ok(attempts > 0, `no append was attempted in turn ${turn}`)
      await fixture.clock.advance(200)
    }
  })

test('the source is fetched at the isolation level of the appender', async t => {
  const fixture = new EngineFixture()
  const open = fixture.cluster.destination.bind(fixture.cluster)
  fixture.cluster.destination = process => {
    const destination = open(process)
    return { ...destination, appender: { ...destination.appender, isolation: 'read_committed' } }
  }
  await mirroring(t, {}, fixture)
  equal(fixture.source.opened.at(-1)?.isolation, 'read_committed')
})
