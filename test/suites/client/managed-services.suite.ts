/**
 * Client mode under the documented rules of managed Kafka services, which real Kafka imitates. Each service has its own
 * broker and node, and its own topics at a shared source. Kafka's Java clients compare records, configs and ACLs. The
 * tests of a service run in order.
 */
import { deepStrictEqual, doesNotMatch, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { CONTROLS } from '../../support/managed/controls.ts'
import { type ManagedDestination, startManagedDestination } from '../../support/managed/managed-destination.ts'
import {
  aclsOf,
  configsOf,
  createCompactedTopic,
  createLateTopic,
  LINK,
  rangesOf,
  ServiceSite,
  type Source,
  START_OFFSET,
  startSource,
  WAIT,
} from '../../support/managed/service-site.ts'
import { SERVICES, type Service, type ServiceName } from '../../support/managed/services.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { authOf, grant } from '../../support/security/plain-cluster.ts'
import { allow } from '../../support/security/secured-cluster.ts'

const MIB = 1 << 20
const FENCE_PROPERTY = 'lockstep.client.acl.fence.enable'
const ONE_RECORD = { partition: 0, idempotent: false, records: [{ key: 'k', value: 'v' }] }
const DENIED = { javaClass: 'TopicAuthorizationException' }

const opened = new Opened()
let driver: JavaDriver
let source: Source

describe('imitated services', { skip: skipWithout('java'), concurrency: 2 }, () => {
  before(async () => {
    driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
    source = await opened.add(startSource(driver))
  })
  after(() => opened.close())
  for (const name of ['Confluent Cloud', 'MSK Provisioned', 'MSK Express', 'Aiven', 'Google'] as const)
    describe(name, { concurrency: 1 }, () => migratesTo(name))
  describe('MSK Serverless', { concurrency: 1 }, refusesServerless)
})

function migratesTo(name: ServiceName): void {
  const service: Service = SERVICES[name]
  const hasAcls = !service.rules.aclErrors
  const properties = hasAcls ? {} : { [FENCE_PROPERTY]: 'false' }
  const prefix = `${name.toLowerCase().replace(' ', '-')}.`
  const [late, compacted, large, group] = [`${prefix}late`, `${prefix}compacted`, `${prefix}large`, `${prefix}group`]
  const applicationAcls = [
    ...allow('app', ['TOPIC', prefix, 'PREFIXED'], 'READ', 'WRITE'),
    ...allow('app', ['GROUP', group], 'READ'),
  ]
  const own = new Opened()
  let destination: ManagedDestination
  let site: ServiceSite
  let aclsBefore: string[]
  let failed: string | undefined
  /** Each step needs the earlier ones, and would only wait for its timeouts without them. */
  const step = (title: string, body: () => Promise<void>) =>
    test(title, async () => {
      if (failed) throw new Error(`An earlier step has failed: ${failed}`)
      failed = title
      await diagnosing(() => site)(body)()
      failed = undefined
    })

  before(async () => {
    ;[destination] = await Promise.all([own.add(startManagedDestination(driver, service)), prepareSource()])
  })
  after(() => own.close())
  step('the imitation refuses what the service refuses', () => CONTROLS[name](destination))
  if (!hasAcls) step('--check refuses the write fence, and names the alternative', refusesFence)
  if (name === 'MSK Provisioned') step('--check names the alternative to markers, for IAM before 3.8', refusesMarkers)
  step('--check passes, and leaves nothing behind', passesCheck)
  step('a mirror starts at a late offset, and has offset gaps', startsLate)
  step('a compacted topic is mirrored', () => mirror(compacted))
  step('a topic with records of nearly 8 MiB is mirrored', () => mirror(large))
  if (hasAcls) step('ACL sync lets the application read, and only the node write', syncsAcls)
  else step('ACL sync reports that ACLs cannot be created', reportsMissingAcls)
  step("a cutover leaves the source's records, configs and group offsets", cutsOver)
  step('a failover completes after the source has raised max.message.bytes to 10 MiB', failsOver)
  step("the application's ACLs remain, and the fence does not", leavesNoFence)

  async function prepareSource(): Promise<void> {
    const { cluster, there } = source
    await Promise.all([
      grant(cluster, there, applicationAcls),
      createLateTopic(source, late),
      createCompactedTopic(source, compacted),
      there.createTopic(large, { configs: { 'max.message.bytes': String(8 * MIB) } }),
    ])
    await there.produce(large, { generate: { count: 1, keys: 1, valueBytes: 8 * MIB - 1000, random: true } })
    await there.call('admin-groups', { op: 'alter-offsets', group, offsets: { [`${late}-0`]: START_OFFSET + 4 } })
  }

  async function refusesFence(): Promise<void> {
    const { status, stdout, stderr } = await destination.check()
    strictEqual(status, 1, stdout + stderr)
    ok((stdout + stderr).includes(FENCE_PROPERTY), stdout + stderr)
  }

  async function refusesMarkers(): Promise<void> {
    await destination.setRules({ ...service.rules, deniedRequests: ['WriteTxnMarkers'] })
    const { status, stdout, stderr } = await destination.check().finally(() => destination.setRules(service.rules))
    strictEqual(status, 1, stdout + stderr)
    match(stdout + stderr, /markers.*lockstep\.client\.gap\.fill.*transactions/)
  }

  async function passesCheck(): Promise<void> {
    const { here } = destination
    aclsBefore = await aclsOf(here)
    const { status, stdout, stderr } = await destination.check(properties)
    strictEqual(status, 0, stdout + stderr)
    await assertNoScratchTopic(here)
    await eventually(async () => deepStrictEqual(await aclsOf(here), aclsBefore), WAIT)
  }

  async function startsLate(): Promise<void> {
    site = new ServiceSite(source, destination, await destination.startNode(properties))
    await site.createLink(prefix)
    await mirror(late)
    strictEqual((await rangesOf(destination.here, late))[0]?.[0], START_OFFSET)
    // Where everyone is allowed, only the fence refuses this write.
    await assertFenced(late)
  }

  async function mirror(topic: string): Promise<void> {
    await site.run(`mirror create ${topic} --link ${LINK}`)
    await site.assertMirrored(topic)
    await eventually(async () => {
      const described = await site.link.describe(topic)
      const isWarned = 'write_fence_warning' in described && Boolean(described.write_fence_warning)
      deepStrictEqual([described.health, isWarned], ['HEALTHY', !hasAcls], JSON.stringify(described))
    }, WAIT)
  }

  const assertFenced = (topic: string) => rejects(destination.application.produce(topic, ONE_RECORD), DENIED)

  async function enableAclSync(): Promise<void> {
    const aclFilters = [
      { resourceFilter: { resourceType: 'topic', name: prefix, patternType: 'prefixed' } },
      { resourceFilter: { resourceType: 'group', name: group, patternType: 'literal' } },
    ]
    const configs = {
      'acl.sync.enable': 'true',
      'acl.sync.scope': 'ALL',
      'acl.sync.ms': '1000',
      'acl.filters': JSON.stringify({ aclFilters }),
    }
    await site.run(`link update ${LINK}`, configs)
  }

  async function syncsAcls(): Promise<void> {
    const { there } = source
    await enableAclSync()
    const expected = await applicationAclsAt(there)
    await eventually(async () => deepStrictEqual(await applicationAclsAt(destination.here), expected), WAIT)
    for (const topic of [late, compacted]) {
      await assertFenced(topic)
      await there.produce(topic, ONE_RECORD)
      await site.assertMirrored(topic)
      await assertHoldsExactly(destination.application, topic, await readCommitted(there, topic))
    }
  }

  async function reportsMissingAcls(): Promise<void> {
    await enableAclSync()
    await eventually(async () => match(await site.run(`link task list ${LINK}`), /AclSync.*(ERROR|FAIL)/), WAIT)
    deepStrictEqual(await aclsOf(destination.here), aclsBefore)
    // The manual's remedy: grant access in the service's console, for which the super user stands.
    await site.run(`link update ${LINK}`, { 'acl.sync.enable': 'false' })
    await grant(destination.cluster, destination.here, applicationAcls)
  }

  async function cutsOver(): Promise<void> {
    const { there } = source
    // Confluent Cloud forbids this change in one step.
    await there.alterConfigs(late, { 'cleanup.policy': 'compact,delete', 'min.compaction.lag.ms': '604800000' })
    const cutover = `cutover ${late} ${compacted} --link ${LINK} --block-writes --source-allows-everyone false`
    await eventually(() => site.run(`${cutover} --dry-run`), WAIT)
    await site.run(`${cutover} --quiet-period 1s --force`)
    for (const topic of [late, compacted]) {
      await site.assertMirrored(topic)
      deepStrictEqual(await configsOf(destination.here, topic), await configsOf(there, topic), topic)
      await rejects(there.produce(topic, { ...ONE_RECORD, properties: javaProperties(authOf('app')) }), DENIED)
      await assertContinues(topic)
    }
    const request = { op: 'offsets', group, partitions: [`${late}-0`] }
    const committed = { [`${late}-0`]: [START_OFFSET + 4, null, ''] }
    deepStrictEqual(await destination.application.call('admin-groups', request), committed)
  }

  async function failsOver(): Promise<void> {
    const { there } = source
    const cap = service.rules.max?.['max.message.bytes']
    await there.alterConfigs(large, { 'max.message.bytes': String(10 * MIB) })
    await eventually(async () => {
      if (cap) match(JSON.stringify((await site.link.describe(large)).health_reasons), /max\.message\.bytes/)
      else ok(Number((await configsOf(destination.here, large))['max.message.bytes']) >= 10 * MIB)
    }, WAIT)
    const output = await site.run(`mirror failover ${large} --link ${LINK} --force --wait=60`)
    ;(cap ? match : doesNotMatch)(output, /max\.message\.bytes/)
    await site.assertMirrored(large)
    const expected = { ...(await configsOf(there, large)), 'max.message.bytes': String(cap ?? 10 * MIB) }
    deepStrictEqual(await configsOf(destination.here, large), expected)
    await assertContinues(large)
  }

  /** The application's next record gets the offset that it would have got at the source. */
  async function assertContinues(topic: string): Promise<void> {
    const { first } = await destination.application.produce(topic, ONE_RECORD)
    strictEqual(first[0], (await rangesOf(source.there, topic))[0]?.[1])
  }

  async function leavesNoFence(): Promise<void> {
    const expected = [...aclsBefore, ...(await applicationAclsAt(source.there))].sort()
    await eventually(async () => deepStrictEqual(await aclsOf(destination.here), expected), WAIT)
  }

  async function applicationAclsAt(side: TopicSide): Promise<string[]> {
    return (await aclsOf(side)).filter(acl => acl.includes(`name=${prefix}`) && /User:app,.*ALLOW/.test(acl))
  }
}

function refusesServerless(): void {
  let destination: ManagedDestination
  before(async () => {
    destination = await startManagedDestination(driver, SERVICES['MSK Serverless'])
  })
  after(() => destination?.close())
  test('the imitation refuses what the service refuses', () => CONTROLS['MSK Serverless'](destination))
  test('--check refuses it with the reason, and leaves nothing behind', async () => {
    const { status, stdout, stderr } = await destination.check()
    strictEqual(status, 1, stdout + stderr)
    match(stdout + stderr, /message\.timestamp\.(after|before)\.max\.ms is not editable|DeleteRecords/)
    await assertNoScratchTopic(destination.here)
  })
}

function assertNoScratchTopic(side: TopicSide): Promise<void> {
  return eventually(async () => {
    const topics = await side.call<string[]>('admin-topics', { op: 'list' })
    deepStrictEqual(
      topics.filter(topic => !topic.startsWith('control')),
      [],
    )
  }, WAIT)
}
