/** The result of a failover fits on one screen, and piped output has all details. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { ZERO_UUID } from '../core/uuid.ts'
import { type WarningCode, warningCodes } from '../core/vocabulary/warning-codes.ts'
import { coded } from '../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../link/api/engine-api.ts'
import { linkError } from '../link/api/errors.ts'
import { cutWarnings } from '../link/consistency/cut-report.ts'
import { FakeEngine, fakeLink, fakeMirror } from '../rest/fakes/fake-engine.ts'
import { lockstep } from './fakes/run-command.ts'

const LOST = 'Output for records that the groups (billing) have committed may be missing, and is not produced again.'

function engineWith(nameOf: (index: number) => string, codes: readonly WarningCode[]): FakeEngine {
  const engine = new FakeEngine()
  engine.links = [fakeLink('west', ZERO_UUID)]
  engine.rows = Array.from({ length: 20 }, (_, index): AlterMirrorRow => {
    const name = nameOf(index)
    const counts = { repeatedRecords: 10, estimatedRepeats: 30 }
    const producer = {
      producerId: index,
      transactionalId: name,
      partition: 0,
      firstOffset: 1,
      lastOffset: 9,
      abortedOffset: null,
    }
    return {
      mirrorTopicName: name,
      errorCode: null,
      errorMessage: null,
      lags: fakeMirror(name).lags,
      partitions: [5, null].map((lastKnownLag, partition) => ({
        partition,
        endOffset: 9,
        stopOffset: 9,
        lastKnownLag,
        waitingFor: null,
      })),
      openTransactions: 1,
      groupOffsets: [
        { group: `${name}-a`, state: 'STALE', ageMs: 1, reason: 'the link is UNAVAILABLE', ...counts },
        { group: `${name}-b`, state: 'IN_USE', ageMs: 1, reason: 'the group has active members' },
      ],
      offsetSyncMs: 30_000,
      retentionBytesAtRisk: 1000,
      splitTransactions: { producers: [producer], isComplete: true },
      warnings: [
        ...codes.flatMap(code => coded(code, `${name} ${'word '.repeat(80)}`)),
        ...coded('GROUPS_NOT_REWOUND', LOST),
      ],
    }
  })
  engine.mirrors = engine.rows.map(row => fakeMirror(row.mirrorTopicName, { status: 'STOPPED' }))
  return engine
}

const FAILOVER = ['mirror', 'failover', '--pattern', '.*', '--link', 'west', '--force']

test('the summary has totals, names each cause once, and needs at most 25 lines', async () => {
  const all = Object.keys(warningCodes) as WarningCode[]
  for (const engine of [
    engineWith(index => `topic-${index}`, []),
    engineWith(index => `${index}`.padEnd(249, 't'), all),
  ])
    for (const more of [['--dry-run'], ['--wait']]) {
      const { code, out, err } = await lockstep(engine, [...FAILOVER, ...more], undefined, 80)
      strictEqual(code, 0, err)
      const lines = (out + err).trimEnd().split('\n')
      ok(lines.length <= 25 && lines.every(line => line.length <= 80), out + err)
      const text = out.replace(/\s+/g, ' ')
      match(
        text,
        /Lost 100 records of .* and 18 more\. An unknown number of records in 20 partitions\. 20 open transactions\./,
      )
      match(
        text,
        /Repeated 200 records that .* had committed\. About 600 records, if .* at 5 s instead of 30 s, expect about 100\./,
      )
      match(text, /Next .*Stop the clients/)
      strictEqual(text.split(LOST).length <= 2, true)
    }
})

test('a possible loss of output is the first finding, with its groups', async () => {
  const engine = engineWith(index => `topic-${index}`, ['SCHEMAS', 'FILLERS', 'ACCESS_GAINED', 'REVERSE'])
  const { out } = await lockstep(engine, FAILOVER, undefined, 80)
  ok(out.replace(/\s+/g, ' ').includes(`Check - All topics: ${LOST}`), out)
})

test('--details and piped output have the same tables', async () => {
  const engine = engineWith(index => `topic-${index}`, [])
  const piped = await lockstep(engine, FAILOVER)
  match(piped.out, /^Mirror Topic Name +Partition/)
  match(piped.out, /^Transactional ID +Producer ID +Topic Name +Partition +First Offset +Last Offset +Aborted From$/m)
  match(piped.out, /10 \+ about 30/)
  doesNotMatch(piped.out, /Lost/)
  match(piped.err, /About 600 records/)
  const { out, err } = await lockstep(engine, ['mirror', 'failover-report', '--link', 'west', '--details'])
  match(out, /^topic-3 +3 +topic-3 +0 +1 +9$/m, out + err)
  match(out, /10 \+ about 30/)
})

test('each set has one outcome, in the prompt, the summary, the details and the report', async () => {
  const engine = engineWith(index => `topic-${index}`, [])
  engine.rows = engine.rows.map(({ mirrorTopicName, lags, partitions }, index): AlterMirrorRow => {
    const exportDirectory = `/exports/${mirrorTopicName}-2030-01-31T10-00-00-000Z`
    const consistency =
      index < 10
        ? { set: 'bank', isConsistent: true, reason: null, cutTimeMs: 1, exportedRecords: 3, exportDirectory }
        : { set: 'shop', isConsistent: false, reason: 'why', cutTimeMs: 1, exportedRecords: 0, exportDirectory: null }
    const row = { mirrorTopicName, lags, partitions, errorCode: null, errorMessage: null, openTransactions: 0 }
    return { ...row, consistency, warnings: cutWarnings(consistency) }
  })
  const report = ['mirror', 'failover-report', '--link', 'west']
  for (const args of [FAILOVER.slice(0, -1), FAILOVER, [...FAILOVER, '--details'], report, [...report, '--details']]) {
    const { out, err, asked } = await lockstep(engine, args, 'n', 80)
    const text = [...asked, out, err].join(' ').replace(/\s+/g, ' ')
    deepStrictEqual(text.match(/set "\w+"|exported/g), ['set "shop"', 'set "bank"', 'exported'], text)
    match(text, /"shop" did not fail over exactly once: why\..* 30 records beyond the cut to these directories/)
    match(text, /in \/exports\/: topic-0-2030-\S+ topic-1-\S+ topic-2-.* \(write back only input topics\)/)
    match(text, args.includes('--details') ? /topic-9-2030-\S+ \(write/ : /topic-2-\S+ and 7 more \(write/)
  }
})

test('a topic without a mirror counts as lost, and a group that needs a reset comes first', async () => {
  const engine = engineWith(index => `topic-${index}`, [])
  const recovery = { timeMs: 1, isUsed: true, heldBackBy: ['topic-1', 'new (no mirror)'] }
  engine.rows = engine.rows.map((row, index) => ({
    ...row,
    recovery,
    warnings: [...(row.warnings ?? []), ...coded('GROUPS_NEED_RESET', index === 19 && 'Reset "billing" to 100.')],
  }))
  const text = (await lockstep(engine, FAILOVER, undefined, 80)).out.replace(/\s+/g, ' ')
  match(text, /Possibly records of new \(no mirror\)\..* Check - topic-19: Reset "billing" to 100\./)
})

/** A row of the topic that ends at the cut of the set. Without `exportedRecords`, it is that of a dry run. */
function rowAtCut(topic: string, set: string, exportedRecords: number | null = null): AlterMirrorRow {
  const exportDirectory = exportedRecords ? `/exports/${topic}-2030-01-31T10-00-00-000Z` : null
  const consistency = { set, isConsistent: true, reason: null, cutTimeMs: 1, exportedRecords, exportDirectory }
  return {
    mirrorTopicName: topic,
    errorCode: null,
    errorMessage: null,
    lags: fakeMirror(topic).lags,
    partitions: [{ partition: 0, endOffset: 9, stopOffset: 9, lastKnownLag: 80, waitingFor: null }],
    openTransactions: 0,
    consistency,
    warnings: cutWarnings(consistency),
  }
}

test('an apply reports the outcome of a set once, and its dry run the preview', async t => {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-apply-'))
  t.after(() => rm(directory, { recursive: true }))
  const file = join(directory, 'links.yaml')
  const mirrors = [{ topic: 'orders', state: 'failed-over' }]
  await writeFile(
    file,
    JSON.stringify({ links: [{ name: 'west', configs: { 'bootstrap.servers': 'west:9092' }, mirrors }] }),
  )
  const engine = engineWith(String, [])
  engine.mirrors = [fakeMirror('orders')]
  engine.alterMirrors = async (_link, _action, { validateOnly }) => {
    if (!validateOnly) engine.mirrors = [fakeMirror('orders', { status: 'STOPPED' })]
    return [rowAtCut('orders', 'bank', validateOnly ? null : 40)]
  }
  const apply = ['apply', '-f', file, '--allow-failover']
  match((await lockstep(engine, [...apply, '--dry-run'])).err, /"bank" would end at .* export and drop the records/)
  const { code, err } = await lockstep(engine, apply)
  deepStrictEqual([code, err.match(/would|ended at|exported 40/g)], [0, ['ended at', 'exported 40']], err)
})

test('a failover that has not finished does not tell the operator to start the clients', async () => {
  const engine = engineWith(String, [])
  const stopped = rowAtCut('orders', 'bank', 0)
  const reason = 'the failover has not finished for events'
  const errorMessage = 'The failover was accepted but has not finished.'
  const busy = { errorCode: 50003, errorName: 'MIRROR_BUSY', errorMessage, consistency: undefined, partitions: [] }
  engine.mirrors = ['orders', 'events'].map(name => fakeMirror(name, { status: 'STOPPED' }))
  engine.rows = [
    { ...stopped, consistency: { ...stopped.consistency, isConsistent: false, isUnfinished: true, reason } },
    { ...stopped, mirrorTopicName: 'events', ...busy },
  ] as never
  for (const args of [FAILOVER, [...FAILOVER, '--wait=5']]) {
    const { out } = await lockstep(engine, args, undefined, 200)
    match(out, /Failed over 1 of 2 topics.*"bank" is not ready.*Next .*The failover has not finished/s)
    doesNotMatch(out, /start them/)
    match(out, /Lost .*committed after the cut.*\nRepeated +Unknown until the failover has finished/)
  }
})

test('the summary shortens a long cause instead of leaving it out, and calls no accepted failover refused', async () => {
  const engine = engineWith(String, [])
  const cause = `the disk is full${', and so on'.repeat(200)}`
  const row = rowAtCut('orders', 'bank', 0)
  const busy = { errorCode: 50003, errorName: 'MIRROR_BUSY', errorMessage: cause, consistency: undefined }
  for (const change of [busy, { consistency: { ...row.consistency, isConsistent: false, reason: cause } }]) {
    engine.rows = [{ ...row, ...change }] as never
    const { out, err } = await lockstep(engine, FAILOVER, undefined, 80)
    match(out.replace(/\s+/g, ' '), /the disk is full.*The details have the rest/)
    doesNotMatch(out + err, /refus/)
    ok(out.split('\n').length <= 24, out)
  }
})

test('a repeated failover points to the report of the first one', async () => {
  const engine = engineWith(String, [])
  const error = { errorCode: 400, errorName: 'MIRROR_ALREADY_STOPPED', errorMessage: 'It has stopped', partitions: [] }
  engine.rows = [{ ...rowAtCut('orders', 'bank'), ...error, consistency: undefined }] as never
  const { code, out } = await lockstep(engine, FAILOVER, undefined, 200)
  deepStrictEqual(code, 1)
  match(out, /Next +If an earlier failover .*\nDetails +lockstep mirror failover-report/)
})

test('the summary has what would block a set, and the topics whose groups are unknown', async () => {
  const engine = engineWith(String, [])
  const warnings = [
    ...coded('BROKER_UNAVAILABLE', 'A broker is down.'),
    ...coded('CUT_BLOCKED', 'Restart the brokers.'),
    ...coded('REPORT_INCOMPLETE', 'Only the stop points are stored.'),
  ]
  engine.rows = [{ ...rowAtCut('orders', 'bank'), warnings }]
  const { out } = await lockstep(engine, FAILOVER, undefined, 200)
  match(out, /Unknown for other groups of orders\.\nCheck +- orders: Restart the brokers/)
})

test('--wait repeats a failover that has found no coordinator, and says so', async () => {
  const engine = engineWith(String, [])
  engine.mirrors = [fakeMirror('orders', { status: 'STOPPED' })]
  let requests = 0
  engine.alterMirrors = async (_link, _action, { validateOnly }) => {
    if (!validateOnly && requests++ === 0) throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'it has died' })
    return [rowAtCut('orders', 'bank', 0)]
  }
  const { code, err } = await lockstep(engine, [...FAILOVER, '--wait=60'])
  deepStrictEqual([code, requests], [0, 2])
  match(err, /Retrying: .*orders: STOPPED/s)
})

test('the summary has the cause of a stalled cut once for each set', async () => {
  const engine = engineWith(String, [])
  engine.rows = ['bank', 'bank', 'shop', 'shop'].map((set, index) => {
    const message = `the consistency set "${set}" shows no new records: the cut is 40 s old, because ${set}-in is paused`
    const reason = { code: 'CUT_STALLED', level: 'DEGRADED', message, partitions: [] } as const
    return { ...rowAtCut(`topic-${index}`, set), health: { level: 'DEGRADED', reasons: [reason] } }
  })
  const { out } = await lockstep(engine, [...FAILOVER, '--dry-run'], undefined, 80)
  deepStrictEqual(out.replace(/\s+/g, ' ').match(/\S+(?= is paused)/g), ['bank-in', 'shop-in'], out)
})

test('the lag is an upper bound of the lost records only for topics that end at a cut', async () => {
  const engine = engineWith(String, [])
  const { consistency: _, ...plain } = rowAtCut('clicks', 'none')
  engine.rows = [rowAtCut('orders', 'bank', 40), plain]
  const { out, asked } = await lockstep(engine, FAILOVER.slice(0, -1), 'y', 200)
  match(String(asked), /At the last known lag, up to /)
  match(out, /Lost +80 records of clicks\. Up to 80 records of orders\./)
  match((await lockstep(engine, FAILOVER)).err, /left up to 80 records of 1 topic beyond.*left at least 80 records/s)
})

test('a failover names every export, and prints one unbroken command for the inputs', async () => {
  const engine = engineWith(String, [])
  const file = '/my exports/orders-2030-01-31T09-59-00-000Z/0/00000000000000000009.log'
  engine.rows = ['orders', 'bank-repartition'].map((topic): AlterMirrorRow => {
    const { consistency, ...row } = rowAtCut(topic, 'bank', 4)
    ok(consistency)
    const canWriteBack = topic === 'orders'
    const paths = [
      { nodeId: 1001, path: consistency.exportDirectory ?? '' },
      ...(canWriteBack ? [{ nodeId: 1002, path: file }] : []),
    ]
    return {
      ...row,
      consistency: { ...consistency, exports: { paths, unknownNodes: [1003], canWriteBack, transactions: [] } },
    }
  })
  const report = ['mirror', 'failover-report', '--link', 'west']
  for (const args of [FAILOVER, report, [...report, '--details']]) {
    const { out } = await lockstep(engine, args, undefined, 80)
    deepStrictEqual(out.match(/lockstep tail produce.*/g), [
      `lockstep tail produce /exports/orders-2030-01-31T10-00-00-000Z '${file}' --skip-transactions --bootstrap-server HOST:PORT`,
    ])
    const text = out.replace(/\s+/g, ' ')
    match(text, /exports of node 1003 are unknown.* copy them from nodes 1001, 1002/)
    if (args.includes('--details')) match(text, /bank-repartition-2030.* node 1002 has exported \/my exports\/orders/)
  }
})

test('the command also restores the transactions that the cut lacks', async () => {
  const engine = engineWith(String, [])
  const { consistency, ...row } = rowAtCut('receipts', 'bank', 4)
  ok(consistency?.exportDirectory)
  const paths = [consistency.exportDirectory, '/former.log'].map(path => ({ nodeId: 1001, path }))
  const exports = { paths, unknownNodes: [], canWriteBack: false, transactions: ['30:4', '30:5'] }
  engine.rows = [{ ...row, consistency: { ...consistency, exports } }]
  const { out } = await lockstep(engine, FAILOVER, undefined, 80)
  match(out.replace(/\s+/g, ' '), /lacks 2 committed transactions that no application repeats/)
  deepStrictEqual(out.match(/lockstep tail produce.*/g), [
    `lockstep tail produce ${consistency.exportDirectory} --skip-transactions --except 30:4,30:5 --bootstrap-server HOST:PORT`,
  ])
})

test('a loss that the node refuses needs its own consent, which --force does not give', async () => {
  const engine = engineWith(String, [])
  engine.mirrors = [fakeMirror('orders', { status: 'STOPPED' })]
  const row = rowAtCut('orders', 'bank')
  const refusal = { errorCode: 40002, lossCode: 'CUT_NOT_USED', errorMessage: 'The set has no cut.' } as const
  let hasCut = true
  const requests: (readonly string[])[] = []
  engine.alterMirrors = async (_link, _action, { accept = [], validateOnly }) => {
    if (!validateOnly) requests.push(accept)
    return [hasCut || accept.includes('CUT_NOT_USED') ? row : { ...row, ...refusal }]
  }
  const failOver = async (args: string[], answer?: string) => {
    const { code, asked } = await lockstep(engine, ['failover', ...args], answer)
    return [code, asked.length, requests.splice(0)]
  }
  deepStrictEqual(await failOver(['--force']), [0, 0, [[]]])
  hasCut = false
  deepStrictEqual(await failOver(['--force']), [3, 0, []])
  deepStrictEqual(await failOver([], 'n'), [1, 1, []])
  deepStrictEqual(await failOver([], 'y'), [0, 2, [['CUT_NOT_USED']]])
  deepStrictEqual(await failOver(['--force', '--allow-fallback']), [0, 0, [['CUT_NOT_USED']]])
})
