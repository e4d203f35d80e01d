/** A live source outruns the audits of offset gaps, so keys are checked while the mirror continues. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { data, paused, replicaWith } from '../fakes/compacted-mirror.ts'
import { SourceError } from '../ports/index.ts'

/** A source with delete.retention.ms=100 that takes 3 s to scan, and gets a record and an offset gap meanwhile. */
async function outrun(t: TestContext) {
  const mirrored = [data(0, 'z=1'), data(1, 'a=1 b=1')]
  const mirror = await paused(t, mirrored, { deleteRetentionMs: 100 })
  const { fixture, source } = mirror
  await mirror.resume([...mirrored, data(4, 'c=1')])
  const write = (text: string, skipped = 0) => source.append(data(source.highWatermark + skipped, text))
  /** Holds up the audits that begin from now on. */
  const hold = () => {
    const { promise, resolve } = Promise.withResolvers<void>()
    fixture.source.silence = promise
    return async () => {
      fixture.source.silence = undefined
      resolve()
      await fixture.settle()
    }
  }
  const release = hold()
  const delivered = fixture.source.deliver()
  await fixture.clock.advance(3000)
  write('c=2', 1)
  await release()
  await delivered
  // The tombstones of a and b come and go before the next fetch.
  source.batches.splice(1, 1)
  write('c=3', 2)
  return { ...mirror, write, hold }
}

test('a live source that outruns audits is mirrored at once, and its lost tombstones are reported', async t => {
  const { fixture, log, source, hold, write, contents, incidents } = await outrun(t)
  const release = hold()
  await fixture.mirrorAll()
  deepEqual([log.logEndOffset, incidents()], [source.highWatermark, ''])
  await release()
  await fixture.mirrorAll()
  match(incidents(), /^[^\n]*Deleted keys: 2\..*no room[^\n]*$/)
  write('b=2')
  await fixture.mirrorAll()
  write('c=4', 2)
  await fixture.mirrorAll()
  equal(contents(), '0:z=1 1:a=1 2:b=1 4:c=1 6:c=2 9:c=3 10:b=2 11:a= 13:c=4')
})

test('a tombstone that is mirrored during a background audit is not reported as lost', async t => {
  const { fixture, source, write, incidents } = await outrun(t)
  await fixture.mirrorAll(1)
  const from = source.from.bind(source)
  const delivered = Promise.withResolvers<void>()
  const { source: cluster } = fixture
  source.from = offset => {
    if (offset === 0) cluster.silence = delivered.promise
    return from(offset)
  }
  await fixture.mirrorAll(1)
  source.from = from
  write('a= b=')
  await fixture.mirrorAll(1)
  source.batches.pop()
  cluster.silence = undefined
  delivered.resolve()
  await fixture.settle()
  await fixture.mirrorAll()
  equal(incidents(), '')
})

test('the status and a failover warn of gaps that are not checked yet', async t => {
  const { fixture } = await outrun(t)
  await fixture.mirrorAll(1)
  const { level, reasons } = fixture.engine.describeMirror('west', 'orders').health
  deepEqual([level, reasons.map(({ code }) => code)], ['DEGRADED', ['TOMBSTONES_AT_RISK']])
  const selection = { names: ['orders'] }
  const [row] = await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
  match(textsOf(row?.warnings).join(), /partition 0 have not been checked for lost tombstones/)
})

test('a promote waits until the keys are checked', async t => {
  const { fixture, source, incidents } = await outrun(t)
  await fixture.mirrorAll(1)
  const from = source.from.bind(source)
  source.from = offset => {
    if (offset === 0) throw new SourceError('retriable', 'throttled')
    return from(offset)
  }
  await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  const statusSoon = async () => {
    for (let turn = 0; turn < 5; turn++) {
      await fixture.clock.advance(1000)
      await fixture.mirrorAll()
    }
    return fixture.engine.describeMirror('west', 'orders').status
  }
  equal(await statusSoon(), 'PENDING_STOPPED')
  source.from = from
  equal(await statusSoon(), 'STOPPED')
  match(incidents(), /Deleted keys: 2\./)
})

test('keys that were unchecked at a restart are checked without another gap', async t => {
  const { fixture, log, incidents } = await outrun(t)
  await fixture.mirrorAll(1)
  log.flushedOffset = log.logEndOffset
  await fixture.start()
  await fixture.mirrorAll()
  match(incidents(), /Deleted keys: 2\./)
})

test('unchecked gaps of a replica that is no longer read are reported', async t => {
  const { fixture, source, incidents } = await outrun(t)
  await fixture.mirrorAll(1)
  source.follower = replicaWith(data(0, 'z=1'), data(1, 'a=1 b=1'), ...source.batches.slice(1))
  await fixture.mirrorAll()
  match(incidents(), /source broker 1 may have removed tombstones.*changed to broker 2/)
})
