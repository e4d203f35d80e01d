/** What polls show while brokers lag behind a change of this node for longer than the change waits. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { AclPermission } from '../../../../broker/metadata/acl.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { DescribeAclsApi } from '../../../../kafka/protocol/messages/29-describe-acls.ts'
import { DescribeConfigsApi } from '../../../../kafka/protocol/messages/32-describe-configs.ts'
import { ClientBench, createMirror } from '../fakes/client-bench.ts'
import { denyWrite } from '../fence/fence-rules.ts'

/** The brokers in `lagging` repeat the last response from before the test's change. */
async function start(t: TestContext, apiKey: number) {
  const bench = await ClientBench.start(t)
  const clock = new ManualClock()
  const destination = await bench.open({ clock })
  const topicId = await createMirror(destination, 'orders')
  const lagging = new Set<number>()
  let outdated: unknown
  bench.interceptions.set(apiKey, (response, brokerId) => {
    if (lagging.size === 0) outdated = response
    return lagging.has(brokerId) ? outdated : response
  })
  await destination.poll()
  const outwait = async (change: Promise<unknown>) => {
    while ((await Promise.race([change, clock.advance(100).then(() => 'waiting')])) === 'waiting');
  }
  return { clock, destination, topicId, lagging, outwait }
}

const grant = { ...denyWrite('orders', 'User:app'), permissionType: AclPermission.ALLOW }

// The node reported that another client had deleted the DENY, and created it again.
test('a broker that lags does not remove a new fence from the cache', async t => {
  const { destination, topicId, lagging, outwait } = await start(t, DescribeAclsApi.key)
  lagging.add(2)
  await outwait(destination.createAcls([grant]))
  const fenced = destination.acls()
  for (let poll = 0; poll < 10; poll++) {
    await destination.poll()
    deepEqual(destination.acls(), fenced)
  }
  deepEqual(await destination.fence?.restore(topicId), [])
})

test('a change without effect does not hide that a broker lags behind an earlier one', async t => {
  const { destination, topicId, lagging, outwait } = await start(t, DescribeAclsApi.key)
  await outwait(destination.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']])))
  lagging.add(2)
  await outwait(destination.createAcls([grant]))
  const fenced = destination.acls()
  await outwait(destination.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']])))
  for (let poll = 0; poll < 10; poll++) {
    await destination.poll()
    deepEqual(destination.acls(), fenced)
  }
})

test('a poll fails until a broker shows the change, or it counts as undone', async t => {
  const { clock, destination, topicId, lagging, outwait } = await start(t, DescribeConfigsApi.key)
  const shown = () => destination.topicConfig(topicId, 'segment.ms')?.overridden
  lagging.add(1).add(2)
  await outwait(destination.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']])))
  await rejects(destination.poll(), /no broker has applied the last change/)
  lagging.delete(2)
  for (let poll = 0; poll < 10; poll++) {
    await destination.poll()
    equal(shown(), true)
  }
  lagging.add(2)
  await clock.advance(20_000)
  await destination.poll()
  equal(shown(), false)
})
