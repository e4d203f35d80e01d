/** Long lists on a screen of 80 columns, and in a pipe. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, test } from 'node:test'
import { FakeEngine, fakeContext, fakeMirror } from '../rest/fakes/fake-engine.ts'
import { buildRestApplication } from '../rest/server.ts'
import { lockstepAt } from './fakes/run-command.ts'

const reason = { code: 'PARTITION_BLOCKED', level: 'UNHEALTHY', message: 'access denied', partitions: [] } as const
const health = { level: 'UNHEALTHY', reasons: [reason] } as const
const engine = new FakeEngine()
engine.mirrors = Array.from({ length: 161 }, (_, index) =>
  fakeMirror(`com.example.payments.settlement.region-${index}.transactions.authorized.enriched.v2`, {
    linkName: index < 100 ? 'frankfurt-production-to-dublin' : 'virginia-production-to-dublin',
    ...(index % 40 === 1 && { status: 'FAILED', health, lagMax: null }),
    ...(index % 40 === 2 && { health }),
    ...(index === 3 && { status: 'SOURCE_UNAVAILABLE', health }),
  }),
)
const app = await buildRestApplication(fakeContext(engine))
const url = await app.listen({ port: 0, host: '127.0.0.1' })
after(() => app.close())

test('161 mirrors take a line each, with distinct names and every fault', async () => {
  const { out } = await lockstepAt(url, ['mirror', 'list'], { columns: 80 })
  const lines = out.trimEnd().split('\n')
  ok(lines.length < 175 && lines.every(line => line.length <= 80), out)
  const rows = lines.filter(line => line.startsWith('com.'))
  strictEqual(new Set(rows.map(row => row.split(' ')[0])).size, 161)
  const count = (status: RegExp): number => rows.filter(row => status.test(row)).length
  deepStrictEqual([/ FAILED +unknown /, / ACTIVE \(UNHEALTHY\) /, / SOURCE_UNAVAILABLE /].map(count), [4, 4, 1])
  match(out, /Max Lag +Time Lag\n\nLink: frankfurt-production-to-dublin\n.*\nLink: virginia-production-to-dublin\n/s)
})

test('a pipe gets the columns of a screen, and whole names', async () => {
  const { out } = await lockstepAt(url, ['mirror', 'list'])
  const name = engine.mirrors[0]?.mirrorTopicName
  deepStrictEqual(
    out.split('\n', 2).map(line => line.split(/ {2,}/).join()),
    [
      'Link,Mirror Topic,Status,Since (UTC),Partitions,Max Lag,Time Lag',
      `frankfurt-production-to-dublin,${name},ACTIVE,2023-11-14 22:13,2,5,12 ms`,
    ],
  )
})

test('20 mirrors with long names, a prefix and forwarded traffic take at most two lines each', async t => {
  const before = engine.mirrors
  t.after(() => (engine.mirrors = before))
  const traffic = { directRecordsPerSecond: 1200, forwardedRecordsPerSecond: 3, directQuietMs: 0 }
  const lagging = { level: 'DEGRADED', reasons: [{ ...reason, code: 'LAGGING', level: 'DEGRADED' }] } as const
  for (const more of [{}, { traffic }, { sourceTopicName: 'payments-changelog' }]) {
    engine.mirrors = Array.from({ length: 20 }, (_, index) =>
      fakeMirror(`shop.latam.payments-changelog.v${index}`, {
        ...more,
        lagMax: index * 123_456,
        lagMs: index * 15_410,
        stateTimeMs: index * 1e9,
        numPartitions: index,
        ...(index % 2 === 0 && { health: lagging }),
      }),
    )
    const { out } = await lockstepAt(url, ['mirror', 'list'], { columns: 80 })
    ok(out.split('\n').length <= 2 * 20 + 6, out)
  }
})

test('mirrors whose links alternate are listed under one heading per link, and keep their order in a pipe', async t => {
  const before = engine.mirrors
  t.after(() => (engine.mirrors = before))
  const links = ['frankfurt-production-to-dublin', 'virginia-production-to-dublin'] as const
  engine.mirrors = Array.from({ length: 20 }, (_, index) =>
    fakeMirror(`shop.latam.payments-changelog.v${index}`, { linkName: links[index % 2] ?? '', lagMax: index }),
  )
  const names = engine.mirrors.map(mirror => mirror.mirrorTopicName)
  const { out } = await lockstepAt(url, ['mirror', 'list'], { columns: 80 })
  deepStrictEqual(
    out.match(/^(Link: \S+|shop\S+)/gm),
    links.flatMap((link, rest) => [`Link: ${link}`, ...names.filter((_, index) => index % 2 === rest)]),
  )
  ok(out.split('\n').length <= 30, out)
  deepStrictEqual((await lockstepAt(url, ['mirror', 'list'])).out.match(/(?<=dublin +)shop\S+/g), names)
})
