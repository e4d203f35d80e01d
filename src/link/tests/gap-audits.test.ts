/** The cost and progress of an audit, and changes at the source while it runs. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { by, data, marker, paused } from '../fakes/compacted-mirror.ts'
import { LogScan } from '../mirror/gaps/log-scan.ts'
import { findLostTombstones } from '../mirror/gaps/lost-tombstones.ts'
import { SourceError } from '../ports/index.ts'

test('a partition shows which source offset its audit is reading, until the audit ends', async t => {
  const mirrored = [data(0, 'a=1'), data(1, 'b=1')]
  const { fixture, source, resume } = await paused(t, mirrored)
  await resume([...mirrored, data(3, 'c=1')])
  const reason = () => fixture.engine.describeMirror('west', 'orders').lags[0]?.reason
  const shown = new Map<number, unknown>()
  source.from = offset => {
    shown.set(offset, reason())
    return source.batches.find(batch => batch.readBigInt64BE() >= offset) ?? Buffer.alloc(0)
  }
  await fixture.mirrorAll()
  for (const offset of [0, 1])
    match(String(shown.get(offset)), new RegExp(`^checking whether .* \\(reading source offset ${offset}\\)$`))
  equal(reason(), null)
})

test('a large partition is not audited at every gap, and still loses no tombstone', async t => {
  const large = data(0, `large=${'x'.repeat(5 << 20)}`)
  const { fixture, source, resume, contents } = await paused(t, [large, data(1, 'a=1'), data(2, 'b=1')], {
    deleteRetentionMs: 0,
  })
  const later = [8, 10, 12, 14].map(offset => data(offset, 'c=1'))
  await resume([large, data(2, 'b=1'), data(4, 'c=1'), data(5, 'a='), ...later])
  let audits = 0
  source.from = offset => {
    if (offset === 0) audits++
    return source.batches.find(batch => batch.readBigInt64BE() >= offset) ?? Buffer.alloc(0)
  }
  await fixture.mirrorAll(1)
  source.batches.splice(3, 1)
  await fixture.mirrorAll(1)
  source.batches.splice(1, 1)
  await fixture.mirrorAll(4)
  equal(contents().split(' ').slice(1).join(' '), '1:a=1 2:b=1 4:c=1 5:a= 8:c=1 10:c=1 12:c=1 13:b= 14:c=1')
  equal(audits, 3)
})

test('a key survives if its open transaction commits and is compacted during the audit', async t => {
  const mirrored = [data(0, 'a=0'), data(1, 'a=1', by(7))]
  const { fixture, source, resume, contents, incidents } = await paused(t, mirrored)
  await resume([...mirrored, data(3, 'b=1')])
  const from = source.from.bind(source)
  source.from = offset => {
    if (offset === 0) {
      source.from = from
      source.batches.shift()
      source.append(marker(4, 'commit', 7))
    }
    return from(offset)
  }
  await fixture.mirrorAll()
  deepEqual([contents(), incidents()], ['0:a=0 1:a=1 3:b=1 4:commit(7)', ''])
})

for (const rewrites of [8, 40])
  test(`a key survives if it is rewritten and compacted ahead of the audit ${rewrites} times`, async t => {
    const { fixture, source, resume, contents, incidents } = await paused(t, [data(0, 'a=0')])
    await resume([data(2, 'b=1'), data(3, 'a=1')])
    const from = source.from.bind(source)
    let latest = 3
    source.from = offset => {
      if (offset === 1) return data(2, 'b=1')
      if (offset > 1 && latest < 3 + 2 * rewrites) {
        source.batches.pop()
        source.append(data(++latest, 'b=1'), data(++latest, 'a=1'))
      }
      return from(offset)
    }
    await fixture.mirrorAll()
    await fixture.clock.advance(1000)
    await fixture.mirrorAll()
    deepEqual([[...new Set(contents().match(/a=\d*/g))], incidents()], [['a=0', 'a=1'], ''])
  })

for (const event of ['fails', 'changes its leader'])
  test(`the mirror is unchanged if the source ${event} during the audit`, async t => {
    const { fixture, source, resume, contents, incidents } = await paused(t, [data(0, 'a=1')])
    await resume([data(2, 'b=1')])
    const from = source.from.bind(source)
    source.from = offset => {
      if (offset === 0 && event === 'fails') throw new SourceError('tcp', 'connection lost')
      if (offset === 0) source.leaderEpoch++
      return from(offset)
    }
    await fixture.mirrorAll()
    deepEqual([contents(), incidents()], ['0:a=1', ''])
    source.from = from
    await fixture.clock.advance(1000)
    await fixture.mirrorAll()
    equal(contents(), '0:a=1 1:a= 2:b=1')
  })

test('keys that exceed the memory limit are searched in several passes', async t => {
  const values = (count: number, value: number) =>
    Array.from({ length: count }, (_, key) => `k${key}=${value}`).join(' ')
  const { fixture, resume } = await paused(t, [data(0, values(100, 1))])
  await resume([data(103, values(97, 2))])
  const [settings] = fixture.source.opened
  const topicId = fixture.cluster.topicNamed('orders')?.topicId
  ok(settings && topicId)
  const log = await fixture.cluster.destination(fixture.process).appender.open(topicId, 0)
  const scan = new LogScan(
    { source: fixture.source.open(settings), sourceTopic: 'orders', partition: 0, log, comparison: 'batch' },
    0,
    Buffer.alloc(0),
  )
  const { keys, room } = await findLostTombstones(scan, { from: 0, committed: new Set(), keyBytesMax: 1000 })
  deepEqual([keys.map(String).sort(), room], [['k97', 'k98', 'k99'], 3])
})
