/**
 * kill -9 of a mirroring node again and again under load, at moments that follow from a seed; and a source that is away
 * for long.
 */

import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { backlogRecords, fillTopic } from '../../../bench/mirror/backlog.ts'
import { ClusterClient } from '../../../bench/mirror/cluster-client.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import type { Random } from '../../../src/core/async/random.ts'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { eventually } from '../../support/eventually.ts'
import { isAtLeast, sourceVersion } from '../../support/kafka/jars.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds, integerBelow, pick } from '../../support/scenarios/chance.ts'
import { assertEqualTopics, waitUntilInSync } from '../../support/scenarios/equality.ts'
import { Load } from '../../support/scenarios/load.ts'
import { type MirrorFixture, startMirrorFixture } from '../../support/scenarios/mirror-fixture.ts'

const skip = skipWithout('java')
const topics = ['one', 'two'] as const
/** Nothing of it is deleted: what kill -9 makes Kafka forget of deletions, a mirror need not forget. */
const retained = 'patient'
const partitions = 2
const quick = {
  'availability.check.ms': '400',
  'request.timeout.ms': '2000',
  'replica.fetch.backoff.ms': '100',
  'metadata.max.age.ms': '1000',
  // The source is away for much longer.
  'cluster.link.retry.timeout.ms': '10000',
}
/** Once is enough. */
const outageMs = isAtLeast(sourceVersion(), '4.3.0') ? 30_000 : 0
let fixture: MirrorFixture

before(async () => {
  if (skip !== false) return
  fixture = await startMirrorFixture(sourceVersion(), { link: quick })
  for (const topic of [...topics, retained]) {
    await fixture.sides.source.createTopic(topic, { partitions })
    await fixture.link.mirror(topic, { 'segment.bytes': '1048576' })
  }
})
after(() => fixture?.close())

async function mirroredEnd(of: readonly string[] = topics): Promise<number> {
  const mirrors = await Promise.all(of.map(topic => fixture.link.describe(topic)))
  return mirrors.flatMap(mirror => mirror.mirror_lags).reduce((sum, lag) => sum + (lag.log_end_offset ?? 0), 0)
}

/** The ways in which a node dies and lives again; each leaves it running. */
const deaths: Readonly<Record<string, (random: Random) => Promise<void>>> = {
  'while it copies': async random => {
    const end = (await mirroredEnd()) + integerBelow(400, random)
    await eventually(async () => ok((await mirroredEnd()) > end), { intervalMs: 5 })
    await fixture.node.crash()
  },
  'while it starts': async random => {
    const { node } = fixture
    await node.kill()
    const starting = node.start().catch(() => {})
    // Not waiting for something: this is the moment.
    await delay(integerBelow(700, random))
    await node.kill()
    await starting
    if (node.pid === undefined) await node.start()
  },
  'while it is asked to pause': async random => {
    const { node, link } = fixture
    const topic = pick(topics, random)
    const requested = link.tryAlter('pause', [topic]).catch(() => {})
    await delay(integerBelow(20, random))
    await node.kill()
    await requested
    await node.start()
    const status = await eventually(async () => {
      const { mirror_status: found } = await link.describe(topic)
      ok(['ACTIVE', 'PAUSED'].includes(found), found)
      return found
    })
    if (status === 'PAUSED') await link.must('resume', [topic])
  },
}

test('a node that is killed again and again under load ends equal to its source, field by field [crash: standalone] [bytes: standalone]', {
  skip,
}, async (t: TestContext) => {
  const { sides, link } = fixture
  const seed = chosenSeed()
  t.diagnostic(`LOCKSTEP_SEED=${seed}`)
  const random = seededRandom(seed)
  const load = new Load(sides.source, { topics, partitions, random: seededRandom(seed + 1), deletes: true })
  const ways = Object.keys(deaths)
  for (let kill = 0; kill < chosenRounds(9); kill++) {
    const when = ways[kill % ways.length] ?? ''
    t.diagnostic(`killed ${when}, after ${load.records} records`)
    await deaths[when]?.(random)
  }
  await load.stop()
  for (const topic of topics) {
    await assertEqualTopics(sides, topic)
    await link.waitForStatus(topic, 'ACTIVE')
  }
})

test('a node that is killed while it writes a backlog past the page cache ends equal to its source', {
  skip,
}, async (t: TestContext) => {
  const { cluster, link, node } = fixture
  const topic = 'backlog'
  const client = await ClusterClient.connect(cluster.bootstrap)
  t.after(() => client.close())
  // Only appends of 512 KiB or more bypass the page cache, and the load of the previous test makes none.
  const records = backlogRecords(await fillTopic(client, topic, { partitions, recordsPerBatch: 200, bytes: 150e6 }))
  await link.mirror(topic, { 'segment.bytes': '20000000' })
  for (const share of [0.1, 0.5]) {
    await eventually(async () => ok((await mirroredEnd([topic])) > share * records), { intervalMs: 5 })
    await node.crash()
  }
  await eventually(async () => strictEqual(await mirroredEnd([topic]), records))
  const { code, out, err } = await lockstepAt(node.rest.origin, ['verify', topic, '--link', link.name])
  strictEqual(code, 0, out + err + node.output)
})

test('a source that is frozen, or dead for longer than the retry timeout, is followed on by itself', {
  skip,
}, async () => {
  const { sides, link, cluster, node } = fixture
  const broker = cluster.node(1)
  const away = async (error: string) => {
    await eventually(async () => {
      const { link_state: state, link_error: found } = await link.describeLink()
      deepStrictEqual([state, found], ['UNAVAILABLE', error])
    })
    await link.waitForStatus(retained, 'SOURCE_UNAVAILABLE')
  }
  const back = async () => {
    await link.waitForState('ACTIVE')
    await sides.source.produce(retained, { batch: 10, generate: { count: 100 } })
    await waitUntilInSync(sides, retained)
    await link.waitForStatus(retained, 'ACTIVE')
    await eventually(async () => strictEqual((await link.describeLink()).link_error, 'NO_ERROR'))
  }
  broker.freeze()
  await away('TIMEOUT_ERROR')
  broker.thaw()
  await back()
  await broker.kill()
  await away('BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR')
  await node.crash()
  await away('BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR')
  // Not waiting for something: this long it is away, while other suites use the machine.
  await delay(outageMs)
  await away('BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR')
  await broker.start()
  await back()
  await assertEqualTopics(sides, retained)
})
