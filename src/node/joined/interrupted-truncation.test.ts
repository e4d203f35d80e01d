/** A node dies at each request with which it starts a leader epoch. The standby must lead afterwards. */
import { deepEqual, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { EpochBump } from '../../adapters/destination/joined/epoch-bump.ts'
import { FakeReassigner } from '../../broker/controller/joined/fakes/fake-reassigner.ts'
import { FollowUps } from '../../broker/controller/joined/placement/follow-ups.ts'
import { MirrorWatch } from '../../broker/controller/joined/placement/mirror-watch.ts'
import { fakeId, javaBroker, lockstepBroker, partitionOn } from '../../broker/metadata/fakes/joined-images.ts'
import { nodeConfigs } from '../../broker/metadata/placement/node-configs.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger as logger } from '../../core/logger.ts'

function withStandby(t: TestContext, replicas: readonly number[]) {
  const clock = new ManualClock()
  const brokers = [javaBroker(1), javaBroker(2), lockstepBroker(1001), lockstepBroker(1002)]
  const kafka = new FakeReassigner({ version: '4.3', brokers, topic: 'orders', placed: partitionOn(replicas) })
  const options = { brokerId: 1002, controller: kafka, ownerOf: () => 'mirror' as const, clock, logger }
  for (const each of [new FollowUps(options), new MirrorWatch({ ...options, leadingProblem: () => undefined })]) {
    kafka.subscribers.push(each)
    t.after(() => each.close())
    each.start()
  }
  kafka.publish()
  return { kafka, clock }
}

test('sweep: the standby leads, and no config stays, wherever the truncating node dies', async t => {
  for (let requests = 1; requests <= 5; requests++) {
    const { kafka, clock } = withStandby(t, [1001, 1002, 1, 2])
    const { controller, hasDied } = kafka.mortalNode(1001, requests)
    const bump = new EpochBump({ brokerId: 1001, controller, forwards: () => false, resign() {}, logger })
    await bump.begin(fakeId('orders'), 0).catch(() => {})
    ok(hasDied())
    await clock.advance(70_000)
    deepEqual([kafka.placed.leader, nodeConfigs(kafka.image, 1001)], [1002, []], `request ${requests}`)
  }
})

test('a broker that an operator has made the preferred leader stays so', async t => {
  const { kafka, clock } = withStandby(t, [1, 1001, 1002, 2])
  await clock.advance(70_000)
  deepEqual([kafka.placed.leader, kafka.placed.replicas], [1, [1, 1001, 1002, 2]])
})
