/** The source removes markers and tombstones before the mirror has fetched them. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { by, data, marker, paused, replicaWith } from '../fakes/compacted-mirror.ts'
import { SourceError } from '../ports/index.ts'

const independent = { 'topic.config.sync.include': 'delete.retention.ms' }

interface Case {
  readonly mirrored: readonly Buffer[]
  /** All that the source has at the resume. */
  readonly left: readonly Buffer[]
  /** Set for a mirror with independent retention. */
  readonly logStart?: number
  /** The pause is far shorter than delete.retention.ms. */
  readonly isBrief?: true
  readonly expected: string
  readonly incident?: RegExp
}

const cases: Readonly<Record<string, Case>> = {
  'a marker that retention deleted is replaced before the producer commits again': {
    mirrored: [data(0, 'a=1', by(7))],
    left: [data(2, 'b=1', by(7)), marker(3, 'commit', 7)],
    logStart: 2,
    expected: '0:a=1 1:abort(7) 2:b=1 3:commit(7)',
    incident: /outcome is unknown.*producer 7 at offsets 0 to 0/,
  },
  'a COMMIT marker that follows a single deleted offset may end an empty transaction': {
    mirrored: [data(0, 'a=1', by(7))],
    left: [marker(2, 'commit', 7)],
    logStart: 2,
    expected: '0:a=1 1:abort(7) 2:commit(7)',
    incident: /outcome is unknown.*producer 7 at offsets 0 to 0/,
  },
  'a marker that follows no free offset belongs to the open transaction': {
    mirrored: [data(0, 'a=1', by(7))],
    left: [data(1, '_ a=2'), marker(3, 'commit', 7)],
    expected: '0:a=1 2:a=2 3:commit(7)',
  },
  'a marker that compaction removed is replaced, however short the pause': {
    mirrored: [data(0, 'a=1', by(7))],
    left: [data(1, 'b=1'), data(3, 'c=1')],
    isBrief: true,
    expected: '0:a=1 1:b=1 2:abort(7) 3:c=1',
    incident: /producer 7/,
  },
  'an emptied marker is replaced in place': {
    mirrored: [data(0, 'a=1', by(7))],
    left: [data(1, '_', { ...by(7), control: true }), data(2, 'c=1')],
    expected: '0:a=1 1:abort(7) 2:c=1',
    incident: /producer 7/,
  },
  'a COMMIT marker that may belong to a later transaction does not commit the open one': {
    mirrored: [data(0, 'a=1', by(7))],
    left: [marker(3, 'commit', 7), data(4, 'b=1')],
    expected: '0:a=1 1:abort(7) 3:commit(7) 4:b=1',
    incident: /producer 7/,
  },
  'the producer that continues first gets the first free offset': {
    mirrored: [data(0, 'a=1', by(7)), data(1, 'b=1', by(8))],
    left: [data(3, 'c=1', by(8, 1)), data(5, 'd=1')],
    expected: '0:a=1 1:b=1 2:abort(8) 3:c=1 4:abort(7) 5:d=1',
    incident: /producer 8 at offsets 1 to 1, producer 7 at offsets 0 to 1/,
  },
  'a transaction of which the source has a batch keeps its own marker': {
    mirrored: [data(0, 'a=0'), data(1, 'a=1', by(7))],
    left: [data(1, 'a=1', by(7)), marker(5, 'commit', 7)],
    expected: '0:a=0 1:a=1 5:commit(7)',
  },
  'compaction within delete.retention.ms needs no repair': {
    mirrored: [data(0, 'b=1'), data(1, 'a=1', by(7))],
    left: [marker(4, 'commit', 7), data(5, 'a=2 b=')],
    isBrief: true,
    expected: '0:b=1 1:a=1 4:commit(7) 5:a=2 6:b=',
  },
  'lost tombstones take offsets between batches, inside a batch and in an empty batch': {
    mirrored: [data(0, 'a=1 b=1 c=1 d=1')],
    left: [
      data(0, '_ _ _ d=1'),
      data(5, 'e=1 _ f=1', { compression: 'gzip' }),
      data(8, '_', by(7)),
      marker(9, 'abort', 7),
    ],
    isBrief: true,
    expected: '0:a=1 1:b=1 2:c=1 3:d=1 4:c= 5:e=1 6:b= 7:f=1 8:a= 9:abort(7)',
    incident: /Deleted keys: 3\..*from 4 on: 3$/,
  },
  'aborted records neither delete a key nor keep it alive': {
    mirrored: [data(0, 'a=1 b=1'), data(2, 'a= b=2', by(7)), marker(4, 'abort', 7)],
    left: [data(0, '_ b=1'), data(7, 'a=3', by(8)), marker(8, 'abort', 8)],
    expected: '0:a=1 1:b=1 2:a= 3:b=2 4:abort(7) 5:a= 7:a=3 8:abort(8)',
    incident: /Deleted keys: 1\./,
  },
  'keys for which no offset is free are reported': {
    mirrored: [data(0, 'a=1'), data(1, 'a=', by(7))],
    left: [data(3, 'b=1')],
    expected: '0:a=1 1:a= 2:abort(7) 3:b=1',
    incident: /no room for the rest/,
  },
  'a compacted mirror reports that retention may have deleted tombstones': {
    mirrored: [data(0, 'a=1')],
    left: [data(2, 'b=1')],
    logStart: 2,
    expected: '0:a=1 2:b=1',
    incident: /below its log start offset 2 cannot be checked/,
  },
  'keys that only independent retention keeps are reported and not deleted': {
    mirrored: [data(0, 'a=1'), data(1, 'b=1')],
    left: [data(1, 'b=1'), data(3, 'c=1')],
    logStart: 1,
    expected: '0:a=1 1:b=1 3:c=1',
    incident: /below its log start offset 1 cannot be checked/,
  },
}

for (const [name, { mirrored, left, logStart, isBrief, expected, incident }] of Object.entries(cases))
  test(name, async t => {
    const { fixture, resume, contents, incidents } = await paused(t, mirrored, {
      link: logStart ? independent : {},
      deleteRetentionMs: isBrief ? 3_600_000 : 0,
    })
    await resume(left, logStart)
    await fixture.mirrorAll()
    equal(contents(), expected)
    match(incidents(), incident ?? /^$/)
    await fixture.start()
    await fixture.mirrorAll()
    equal(contents(), expected, 'a crash before the flush leads to the same log')
    equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  })

for (const [what, mirrored, left, before, after] of [
  ['marker', data(0, 'a=1', by(7)), [data(1, 'b=1'), data(3, 'c=1')], '0:a=1', '0:a=1 1:b=1 2:abort(7) 3:c=1'],
  ['tombstone', data(0, 'a=1'), [data(2, 'b=1')], '0:a=1', '0:a=1 1:a= 2:b=1'],
] as const)
  test(`a lost ${what} is not repaired until its incident is durable [repair: standalone, joined, client]`, async t => {
    const { fixture, resume, contents, incidents } = await paused(t, [mirrored])
    await resume(left)
    fixture.cluster.areAppendsInDoubt = true
    await fixture.mirrorAll()
    deepEqual([contents(), incidents()], [before, ''])
    fixture.cluster.areAppendsInDoubt = false
    await fixture.clock.advance(10_000)
    await fixture.mirrorAll()
    equal(contents(), after)
    match(incidents(), /producer 7|Deleted keys: 1/)
  })

const beforeCleaning = [data(0, 'a=1'), data(1, 'b=1', by(7))]
const afterCleaning = [data(4, 'c=1', by(7)), marker(5, 'commit', 7)]
const uncleaned = [...beforeCleaning, marker(2, 'abort', 7), data(3, 'a='), ...afterCleaning]

test('a follower that is compacted before its leader exposes no aborted record and keeps no deleted key', async t => {
  const { fixture, source, resume, contents, incidents } = await paused(t, beforeCleaning)
  source.follower = replicaWith(...afterCleaning)
  await resume(uncleaned)
  await fixture.mirrorAll()
  equal(contents(), '0:a=1 1:b=1 2:abort(7) 3:a= 4:c=1 5:commit(7)')
  match(incidents(), /Deleted keys: 1\..*\n.*producer 7/)
})

test('the audit of one replica does not cover the offset gaps of the next', async t => {
  const { fixture, source, resume, contents } = await paused(t, [data(0, 'a=1')])
  await resume([data(0, 'a=1'), data(2, 'b=1'), data(3, 'a='), data(4, 'c=1')])
  const from = source.from.bind(source)
  source.from = offset => (offset === 1 ? data(2, 'b=1') : from(offset))
  await fixture.mirrorAll(1)
  source.follower = replicaWith(data(2, 'b=1'), data(4, 'c=1'))
  await fixture.mirrorAll()
  equal(contents(), '0:a=1 2:b=1 3:a= 4:c=1')
})

test('a transaction that is still open at the source survives the deletion of its records', async t => {
  const { fixture, source, resume, contents } = await paused(t, [data(0, 'a=1', by(9))], { link: independent })
  source.openSince = 0
  await resume([data(5, 'b=1')], 5)
  await fixture.mirrorAll()
  equal(contents(), '0:a=1 5:b=1')
})

test('a transaction is not aborted while the source refuses to say whether it is still open', async t => {
  const { fixture, source, resume, contents } = await paused(t, [data(0, 'a=1', by(9))], { link: independent })
  source.openSince = 0
  fixture.source.producersError = new SourceError('authorization', 'TOPIC_AUTHORIZATION_FAILED')
  await resume([data(5, 'b=1')], 5)
  await fixture.mirrorAll()
  equal(contents(), '0:a=1')
  match(fixture.engine.describeMirror('west', 'orders').lags[0]?.reason ?? '', /TOPIC_AUTHORIZATION_FAILED/)
  fixture.source.producersError = undefined
  await fixture.clock.advance(10_000)
  await fixture.mirrorAll()
  equal(contents(), '0:a=1 5:b=1')
})

for (const [name, failure, openSince] of [
  ['the last stable offset replaces a refused DescribeProducers', 'authorization', undefined],
  [
    'without DescribeProducers, a transaction whose records are deleted has an unknown outcome',
    'unsupported-version',
    0,
  ],
] as const)
  test(name, async t => {
    const { fixture, source, resume, contents, incidents } = await paused(t, [data(0, 'a=1', by(9))], {
      link: independent,
    })
    source.openSince = openSince
    fixture.source.producersError = new SourceError(failure, 'no producers')
    await resume([data(5, 'b=1')], 5)
    await fixture.mirrorAll()
    equal(contents(), '0:a=1 1:abort(9) 5:b=1')
    match(incidents(), /outcome is unknown.*producer 9/)
  })

test('a tombstone that expires between the audit and its fetch is restored', async t => {
  const { fixture, source, resume, contents } = await paused(t, [data(0, 'a=1')])
  await resume([data(2, 'b=1'), data(3, 'a='), data(4, 'c=1')])
  const from = source.from.bind(source)
  source.from = offset => (offset === 1 ? data(2, 'b=1') : from(offset))
  await fixture.mirrorAll(1)
  source.batches.splice(1, 1)
  await fixture.mirrorAll()
  equal(contents(), '0:a=1 2:b=1 3:a= 4:c=1')
})

for (const [policy, status, expected] of [
  ['fail', 'FAILED', '0:z=1 1:a=1 2:b=1'],
  ['truncate', 'ACTIVE', '0:z=1 4:a=2 5:b=2'],
] as const)
  test(`two transactions in doubt and one free offset follow the truncation policy ${policy} [repair: standalone, joined]`, async t => {
    const mirrored = [data(0, 'z=1'), data(1, 'a=1', by(7)), data(2, 'b=1', by(8))]
    const { fixture, resume, contents } = await paused(t, mirrored, {
      link: { 'mirror.unclean.truncation.policy': policy },
    })
    await resume([data(0, 'z=1'), data(4, 'a=2', by(7)), data(5, 'b=2', by(8))])
    await fixture.mirrorAll()
    deepEqual([fixture.engine.describeMirror('west', 'orders').status, contents()], [status, expected])
  })
