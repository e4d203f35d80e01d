/** Verbs on mirrors from the command line: what they send, ask and print. */

import { doesNotMatch, match, ok, partialDeepStrictEqual, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { coded } from '../core/vocabulary/warnings.ts'
import { FakeEngine, fakeMirror } from '../rest/fakes/fake-engine.ts'
import { lockstep } from './fakes/run-command.ts'

test('mirror pause and resume send their verb, and a refused topic is part of the failure', async () => {
  const engine = new FakeEngine()
  const row = { lags: [], partitions: [], openTransactions: 0, mirrorTopicName: 'orders' }
  engine.rows = [{ ...row, errorCode: null, errorMessage: null }]
  strictEqual((await lockstep(engine, ['mirror', 'pause', 'orders', '--link', 'west'])).code, 0)
  engine.rows.push({ ...row, mirrorTopicName: 'payments', errorCode: 400, errorMessage: 'no' })
  const args = ['mirror', 'resume', 'orders', 'payments', '--link', 'west', '--dry-run']
  strictEqual((await lockstep(engine, args)).code, 3)
  partialDeepStrictEqual(
    engine.calls.map(call => call.arguments),
    [
      ['west', 'pause', { selection: { names: ['orders'] }, validateOnly: false, together: false }],
      ['west', 'resume', { selection: { names: ['orders', 'payments'] }, validateOnly: true, together: false }],
    ],
  )
})

test('promote takes a pattern, asks with the number of topics it means, and passes --together', async () => {
  const engine = new FakeEngine()
  const waiting = { partition: 0, endOffset: 5, stopOffset: null, lastKnownLag: null, waitingFor: '3 offsets behind' }
  const lags = fakeMirror('orders').lags
  engine.rows = [
    {
      mirrorTopicName: 'orders',
      errorCode: null,
      errorMessage: null,
      lags,
      partitions: [waiting],
      openTransactions: 0,
    },
  ]
  const args = ['mirror', 'promote', '--pattern', 'ord.*', '--link', 'west', '--together']
  const { code, out, asked } = await lockstep(engine, args, 'y')
  strictEqual(code, 0)
  match(asked[0] ?? '', /^Promoting 1 mirror topic of link "west": .*\(5 records behind now\)/)
  match(out, /3 offsets behind/)
  const selection = { pattern: 'ord.*' }
  partialDeepStrictEqual(
    engine.calls.map(call => call.arguments[2]),
    [
      { selection, validateOnly: true, together: true },
      { selection, validateOnly: false, together: true },
    ],
  )
  strictEqual((await lockstep(engine, ['mirror', 'promote', '--link', 'west'])).code, 2)
})

type Row = FakeEngine['rows'][number]

const accepted = (topic: string, change: Partial<Row> = {}): Row => ({
  ...{ mirrorTopicName: topic, errorCode: null, errorMessage: null, lags: [], partitions: [], openTransactions: 0 },
  ...change,
})

// It said that no topic had matched, and failed since there was no mirror that is STOPPED.
test('a failover that gives the source of a reverse back ends with an ordinary topic', async () => {
  const engine = new FakeEngine()
  engine.rows = [accepted('orders', { warnings: coded('REVERSE', 'This copy is writable again.') })]
  const { code, out, err } = await lockstep(engine, ['mirror', 'failover', 'orders', '--link', 'west', '--wait'])
  strictEqual(code, 0, err)
  match(out, /^orders +-1 /m)
  match(out, /This copy is writable again\./)
  match(err, /orders: an ordinary topic/)
})

test('a failover of what is about to become a mirror asks with what becomes of both copies, not with a lag', async () => {
  const engine = new FakeEngine()
  const { lags } = fakeMirror('orders')
  engine.rows = [
    accepted('orders', {
      lags,
      warnings: coded('REVERSE', 'This copy ends writable, and the mirror follows it again.'),
    }),
  ]
  const { asked } = await lockstep(engine, ['mirror', 'failover', 'orders', '--link', 'west'], 'n')
  match(
    asked[0] ?? '',
    /^1 pending mirror of link "west" will be cancelled\.\nThis copy ends writable, and .* again\.\nContinue\?/,
  )
})

test('nobody waits for what was given up meanwhile, nor for a link that is in trouble', async () => {
  const engine = new FakeEngine()
  engine.rows = [accepted('orders')]
  const waited = (action: string, status: FakeEngine['mirrors'][number]['status']) => {
    engine.mirrors = [fakeMirror('orders', { status })]
    return lockstep(engine, ['mirror', action, 'orders', '--link', 'west', '--wait=2s'])
  }
  for (const { code, err } of [
    await waited('reverse-and-start', 'ACTIVE'),
    await waited('truncate-and-restore', 'PENDING_MIRROR'),
  ]) {
    strictEqual(code, 1)
    doesNotMatch(err, /after 2 s/)
  }
  strictEqual((await waited('truncate-and-restore', 'SOURCE_UNAVAILABLE')).code, 0)
})

test('mirror describe lists the transactions that a failover may have split', async () => {
  const engine = new FakeEngine()
  const producers = [
    {
      producerId: 1007,
      transactionalId: 'billing-1',
      partition: 1,
      firstOffset: 1100,
      lastOffset: 1198,
      abortedOffset: 1190,
    },
  ]
  engine.mirrors = [fakeMirror('orders', { splitTransactions: { producers, isComplete: true } })]
  const { out } = await lockstep(engine, ['mirror', 'describe', 'orders', '--link', 'west'])
  match(out, /may be split across partitions:\n.*1007\W+orders\W+1\W+1100\W+1198\W+1190/s)
})

test('the failover prompt does not take the last lag of a paused partition for all that is missing', async () => {
  const engine = new FakeEngine()
  const lags = fakeMirror('orders')
    .lags.slice(0, 1)
    .map(each => ({ ...each, lag: 0, state: 'PAUSED' as const }))
  const partitions = [{ partition: 0, endOffset: 100, stopOffset: 100, lastKnownLag: 0, waitingFor: null }]
  engine.rows = [
    { mirrorTopicName: 'orders', errorCode: null, errorMessage: null, lags, partitions, openTransactions: 0 },
  ]
  const { asked } = await lockstep(engine, ['mirror', 'failover', 'orders', '--link', 'west'], 'n')
  match(asked[0] ?? '', /0 records \(and an unknown number in 1 partition\) of the source will be missing/)
})

test('mirror describe tells of both sides that change roles, or have', async () => {
  const engine = new FakeEngine()
  const reportOf = async (change: Partial<NonNullable<FakeEngine['mirrors'][number]['reversal']>>) => {
    const reversal = { peerReason: null, readOnlyMs: null, abortedTransactions: 0, ...change }
    engine.mirrors = [fakeMirror('orders', { reversal: { role: 'SOURCE', peerStatus: 'ACTIVE', ...reversal } })]
    return (await lockstep(engine, ['mirror', 'describe', 'orders', '--link', 'west'])).out
  }
  match(await reportOf({ peerStatus: null, peerReason: 'closing' }), /^Remote cluster: an ordinary topic \(closing\)$/m)
  match(
    await reportOf({ readOnlyMs: 812, abortedTransactions: 1 }),
    /^Remote cluster: ACTIVE\. Writes were blocked for 812 ms; 1 transaction aborted\.$/m,
  )
})

test('a failover of a partition that was never fetched says that its lag is unknown', async () => {
  const engine = new FakeEngine()
  const lags = fakeMirror('orders')
    .lags.slice(0, 1)
    .map(partition => ({ ...partition, lag: null }))
  engine.rows = [
    { mirrorTopicName: 'orders', errorCode: null, errorMessage: null, lags, partitions: [], openTransactions: 0 },
  ]
  match(
    (await lockstep(engine, ['mirror', 'failover', 'orders', '--link', 'west'])).out,
    /lag of 1 partition is unknown/,
  )
})

test('the result of an action that moves clients says that they must restart', async () => {
  const engine = new FakeEngine()
  const row = { lags: [], partitions: [], openTransactions: 0, mirrorTopicName: 'orders' }
  engine.rows = [{ ...row, errorCode: null, errorMessage: null }]
  const stderrOf = async (...args: string[]): Promise<string> =>
    (await lockstep(engine, ['mirror', ...args, 'orders', '--link', 'west'])).err
  const restart = /Stop the clients that still use the source/
  for (const action of ['promote', 'failover', 'reverse-and-start', 'reverse-and-pause']) {
    match(await stderrOf(action, '--force'), restart)
    doesNotMatch(await stderrOf(action, '--dry-run'), restart)
  }
  doesNotMatch(await stderrOf('pause'), restart)
  engine.rows = [{ ...row, errorCode: 400, errorMessage: 'no' }]
  doesNotMatch(await stderrOf('promote', '--force'), restart)
})

test('a promote prints a reason of all partitions once, and its wait fails when the node withdraws it', async () => {
  const engine = new FakeEngine()
  engine.mirrors = [fakeMirror('orders')]
  const [lag] = fakeMirror('orders').lags
  ok(lag)
  const waiting = { endOffset: 5, stopOffset: null, lastKnownLag: null, waitingFor: 'a producer' }
  const lags = [0, 1].map(partition => ({ ...lag, partition }))
  const partitions = [0, 1].map(partition => ({ ...waiting, partition }))
  engine.rows = [
    { mirrorTopicName: 'orders', errorCode: null, errorMessage: null, openTransactions: 0, lags, partitions },
  ]
  const { code, out, err } = await lockstep(engine, 'mirror promote orders --link west --force --wait=5s'.split(' '))
  strictEqual(code, 1)
  match(out, /a producer\n.*\(as above\)\n/)
  match(err, /Error: these topics are not STOPPED: orders\nHint: .*\slockstep mirror history orders/)
})
