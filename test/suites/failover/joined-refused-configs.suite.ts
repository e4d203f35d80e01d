/** A node joins a cluster whose policy caps topic configs, and its mirrors stop there. */
import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { eventually } from '../../support/eventually.ts'
import { destinationVersion, NEWEST_KAFKA } from '../../support/kafka/jars.ts'
import { openRulesFile } from '../../support/managed/rules-file.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'

const CAP = 8_388_608
const WAIT = { timeoutMs: 60_000, intervalMs: 200 }
const RECORD = { records: [{ key: 'k', value: 'v' }] }

test('a failover in joined mode and the kill switch keep the cap of max.message.bytes [refused-configs: joined]', {
  skip: skipWithout('java'),
}, async t => {
  const opened = new Opened()
  t.after(() => opened.close())
  const version = destinationVersion() ?? NEWEST_KAFKA
  const { plugins, policies: properties, set } = await opened.add(openRulesFile(version))
  await set({ max: { 'max.message.bytes': CAP } })
  const fixture = await opened.add(startJoinedFixture({ version, brokers: 1, plugins, properties }))
  const { here, there } = fixture
  const node = await fixture.join()
  const link = await fixture.link(node, { 'topic.config.sync.ms': '1000' })
  const sizeOf = async (topic: string) => Number((await here.describe(topic)).configs['max.message.bytes'])
  equal(await sizeOf('__lockstep_state'), CAP)

  await there.createTopic('large')
  await there.produce('large', RECORD)
  await link.mirror('large')
  await there.alterConfigs('large', { 'max.message.bytes': '10485760' })
  await eventually(async () => {
    const { health_reasons: reasons = [] } = await link.describe('large')
    deepEqual(
      reasons.map(({ code }) => code),
      ['CONFIG_REFUSED'],
    )
  }, WAIT)
  const failover = ['mirror', 'failover', 'large', '--link', link.name, '--force', '--wait']
  const { code, out, err } = await lockstepAt(node.rest.origin, failover)
  equal(code, 0, out + err)
  match((out + err).replace(/\s+/g, ' '), /run: lockstep topic update large --config max.message.bytes=10485760/)
  equal((await here.produce('large', RECORD)).first[0], 1)
  equal(await sizeOf('large'), CAP)

  await set({})
  await there.createTopic('larger', { configs: { 'max.message.bytes': '10485760' } })
  await there.produce('larger', RECORD)
  const dryRun = async () => {
    const args = ['mirror', 'create', 'larger', '--link', link.name, '--dry-run']
    const { code, out, err } = await lockstepAt(node.rest.origin, args)
    equal(code, 0, out + err)
    return (out + err).replace(/\s+/g, ' ')
  }
  await eventually(async () => doesNotMatch(await dryRun(), /refuses/), WAIT)
  await set({ max: { 'max.message.bytes': CAP } })
  match(await dryRun(), /refuses a config of the source topic "larger" \(.*at most 8388608/)
  await link.mirror('larger')
  await eventually(async () => equal((await here.describe('larger')).partitions[0]?.highWatermark, 1), WAIT)

  await set({ forbiddenValues: { 'retention.ms': ['-1'] } })
  await there.createTopic('limited', { configs: { 'retention.ms': '86400000' } })
  await rejects(link.mirror('limited'), /retention.ms.*A mirror needs .*retention.ms=-1/)

  await set({ max: { 'max.message.bytes': CAP } })
  await node.stop()
  const killed = await lockstep(node, ['kill-switch', 'larger', '--force', '--bootstrap-server', here.bootstrap])
  const output = (killed.stdout + killed.stderr).replace(/\s+/g, ' ')
  equal(killed.status, 0, output)
  match(output, /"larger" has max.message.bytes=8388608, because the cluster refuses 10485760/)
  equal((await here.produce('larger', RECORD)).first[0], 1)
})
