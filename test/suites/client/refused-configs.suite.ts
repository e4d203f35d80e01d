/** A mirror stops, and its topic becomes writable, although the destination refuses the source's configs. */
import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { APPLICATION_PERMISSIONS, NODE_PERMISSIONS } from '../../support/client-mode/client-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { NEWEST_KAFKA as version } from '../../support/kafka/jars.ts'
import { openSecuredTieredStorage } from '../../support/kafka/tiered-storage.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { type ManagedDestination, startManagedDestination } from '../../support/managed/managed-destination.ts'
import type { Rules } from '../../support/managed/services.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const WAIT = { timeoutMs: 60_000, intervalMs: 200 }
const RULES: Rules = {
  forbidden: ['compression.type', 'unclean.leader.election.enable'],
  max: { 'max.message.bytes': 8_388_608 },
  transitions: [{ config: 'cleanup.policy', from: 'delete', to: 'compact,delete' }],
}

const opened = new Opened()
let destination: ManagedDestination
let there: TopicSide
let node: LockstepNode
let link: MirrorLink

async function cli(line: string, exitCode = 0): Promise<string> {
  const { code, out, err } = await lockstepAt(node.rest.origin, line.split(' '), { answer: 'y' })
  equal(code, exitCode, `${line}: ${out}${err}`)
  return (out + err).replace(/\s+/g, ' ')
}

const write = (topic: string) => destination.application.produce(topic, { records: [{ key: 'k', value: 'v' }] })

const hasConfigs = (topic: string, expected: Record<string, string>) =>
  eventually(async () => {
    const { configs } = await destination.here.describe(topic)
    deepEqual(Object.fromEntries(Object.keys(expected).map(key => [key, configs[key]])), expected)
  }, WAIT)

const hasHealth = (topic: string, codes: readonly string[]) =>
  eventually(async () => {
    const { health_reasons: reasons = [] } = await link.describe(topic)
    deepEqual(
      reasons.map(({ code }) => code),
      codes,
      JSON.stringify(reasons),
    )
  }, WAIT)

async function mirror(topic: string, ofMirror: Record<string, string> = {}): Promise<void> {
  await there.createTopic(topic)
  await there.produce(topic, { records: [{ key: 'k', value: 'v' }] })
  await link.mirror(topic, ofMirror)
  await hasHealth(topic, [])
  await rejects(write(topic), /TopicAuthorization/)
}

describe('a destination that refuses topic configs', { skip: skipWithout('java') }, () => {
  before(async () => {
    const driver = await opened.add(JavaDriver.start({ version }))
    const tier = await opened.add(openSecuredTieredStorage())
    const options = { acls: [...NODE_PERMISSIONS, ...APPLICATION_PERMISSIONS], tier }
    const [managed, source] = await opened.all<[ManagedDestination, LockstepNode]>([
      startManagedDestination(driver, { rules: RULES }, options),
      LockstepNode.start({}),
    ])
    destination = managed
    there = new TopicSide(driver, { bootstrap: source.bootstrap, dataDirectory: '' })
    node = await destination.startNode()
    const configs = { 'topic.config.sync.ms': '1000' }
    link = await MirrorLink.create(node, 'west', { bootstrap: source.bootstrap, clusterId: source.clusterId, configs })
  })
  after(() => opened.close())

  test('a state topic loses only the config that is refused', async () => {
    const { configs } = await destination.here.describe('__lockstep_client_state')
    equal(configs['segment.bytes'], '67108864')
  })

  test('a failover keeps the cap of max.message.bytes, and its command sets the rest [refused-configs: client]', async () => {
    await mirror('large')
    await there.alterConfigs('large', { 'max.message.bytes': '10485760' })
    await hasHealth('large', ['CONFIG_REFUSED'])
    match(await cli('mirror failover large --link west --dry-run'), /would keep max.message.bytes=8388608/)
    const command = 'topic update large --config max.message.bytes=10485760'
    match(await cli('mirror failover large --link west --force --wait'), new RegExp(`run: lockstep ${command}`))
    match(await cli('mirror describe large --link west'), new RegExp(`run: lockstep ${command}`))
    await write('large')
    await hasConfigs('large', { 'max.message.bytes': '8388608', 'retention.ms': '604800000' })
    await destination.setRules({})
    await cli(command)
    await hasConfigs('large', { 'max.message.bytes': '10485760' })
    await destination.setRules(RULES)
  })

  test('a retention below local.retention.ms stops a cutover before it begins, but not a promote', async () => {
    await mirror('tiered', { 'remote.storage.enable': 'true', 'local.retention.ms': '86400000' })
    await there.alterConfigs('tiered', { 'retention.ms': '21600000' })
    await hasHealth('tiered', ['CONFIG_REFUSED'])
    match(
      await cli('cutover --link west --pattern tiered --dry-run', 3),
      /refuses retention.ms=21600000.*local.retention.ms/,
    )
    match(await cli('mirror promote tiered --link west --wait'), /retention.ms=86400000/)
    await write('tiered')
    await hasConfigs('tiered', { 'retention.ms': '86400000', 'local.retention.ms': '86400000' })
  })

  test('the cleanup policy goes from delete to compact,delete in steps', async () => {
    await mirror('keyed')
    await there.alterConfigs('keyed', { 'cleanup.policy': 'compact,delete' })
    await hasConfigs('keyed', { 'cleanup.policy': 'compact,delete', 'retention.ms': '-1' })
    await hasHealth('keyed', [])
    await cli('mirror failover keyed --link west --force --wait')
    await write('keyed')
    await hasConfigs('keyed', { 'cleanup.policy': 'compact,delete', 'retention.ms': '604800000' })
  })

  test('configs that the node may not describe make the health unknown, and a failover still keeps retention', async () => {
    for (const topic of ['hidden', 'shown']) await mirror(topic)
    const acls = [['TOPIC', 'hidden', 'LITERAL', 'User:lockstep', '*', 'DESCRIBE_CONFIGS', 'DENY']]
    await destination.here.call('admin-security', { op: 'create-acls', acls })
    await hasHealth('hidden', ['CONFIGS_UNREADABLE'])
    await destination.here.alterConfigs('hidden', { 'retention.ms': '700000000' })
    match(await cli('verify hidden --link west', 1), /lacks DESCRIBE_CONFIGS on the topic hidden.*DENY/)
    doesNotMatch(await cli('mirror failover hidden --link west --keep-retention --force --wait'), /has not confirmed/)
    await hasConfigs('hidden', { 'retention.ms': '-1', 'retention.bytes': '-1' })
    await write('hidden')
    // The change that no broker could confirm must not block the reads of other topics.
    await cli('verify shown --link west')
  })

  test('a mirror gets its own retention once its link stops syncing it, unless the destination refuses that', async () => {
    await mirror('kept')
    const update = (ms: number, exitCode = 0) => cli(`mirror update kept --config retention.ms=${ms}`, exitCode)
    match(await update(864_000_000, 1), /link 'west' copies it.*topic\.config\.sync\.include/)
    await cli('link update west --config topic.config.sync.include=delete.retention.ms')
    await update(864_000_000)
    await destination.setRules({ ...RULES, max: { ...RULES.max, 'retention.ms': 900_000_000 } })
    match(await update(999_000_000, 1), /cannot be set to '999000000': the destination refuses it/)
    await destination.setRules(RULES)
    await hasHealth('kept', [])
    await hasConfigs('kept', { 'retention.ms': '-1' })
    await cli('mirror promote kept --link west --wait')
    await hasConfigs('kept', { 'retention.ms': '864000000' })
  })

  test('the deletion of a link names what its failovers could not set', async () => {
    await mirror('last')
    await there.alterConfigs('last', { 'max.message.bytes': '10485760' })
    await hasHealth('last', ['CONFIG_REFUSED'])
    const deletion = 'link delete west --fail-over-mirrors --force'
    match(await cli(`${deletion} --dry-run`), /last: .*would keep max.message.bytes=8388608/)
    match(await cli(deletion), /run: lockstep topic update last --config max.message.bytes=10485760/)
    await write('last')
  })
})
