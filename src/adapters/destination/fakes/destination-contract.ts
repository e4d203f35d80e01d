/** What the link engine relies on in every destination. The cases of an optional ability run where it is present. */

import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { Phases } from '../../../core/async/phases.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { batchAt } from '../../../link/fakes/engine-fixture.ts'
import { aclText } from '../../../link/ports/acl-names.ts'
import type { DestinationAdapter, HandOverRequest, MirrorLog } from '../../../link/ports/index.ts'

interface Fixture {
  readonly destination: DestinationAdapter
  /** Of `orders`, whose only partition has offsets 0 to 4. The last two are an open transaction. */
  readonly topicId: Uuid
  readonly log: MirrorLog
}

const topic = (name: string) => ({ name, partitions: 1, replicationFactor: 1, configs: new Map<string, string>() })

function prepare(
  { destination, topicId }: Fixture,
  more: Partial<HandOverRequest>,
): ReturnType<DestinationAdapter['handOver']['prepare']> {
  const clock = new ManualClock()
  return new Phases(clock).run(phase =>
    destination.handOver.prepare({
      topic: 'orders',
      topicId,
      startOffsets: [0],
      partitions: [0],
      recordStopPoints: async () => {},
      assertCoordinator: () => {},
      phase: { ...phase, begin: phase.barrier },
      clock,
      logger: silentLogger,
      ...more,
    }),
  )
}

const cases: Record<string, (fixture: Fixture) => Promise<void>> = {
  async 'deletes a replaced topic only at its recorded ends'({ destination, topicId }) {
    const remove = (presentEnds: number[]) =>
      destination.takeover.removeReplaced(
        { name: 'orders', topicId },
        { reason: 'replaced', recordedEnds: [5], presentEnds },
      )
    equal(await destination.takeover.deletionRefusal('orders'), undefined)
    await rejects(remove([6]), /the evidence does not permit it/)
    ok(destination.topicById(topicId))
    await remove([5])
    equal(destination.topicById(topicId), undefined)
  },

  async 'shows a topic once it is created, and creates it only once'({ destination }) {
    let changes = 0
    destination.onTopicsChanged(() => changes++)
    ok((await destination.createTopic(topic('new'), { validateOnly: true })).ok)
    equal(destination.topic('new'), undefined)
    const created = await destination.createTopic(topic('new'), { validateOnly: false })
    ok(created.ok && changes > 0)
    equal(destination.topicById(created.topic.topicId)?.name, 'new')
    const again = await destination.createTopic(topic('new'), { validateOnly: false })
    equal(again.ok || again.reason, 'exists')
  },

  async 'adds partitions, and never removes one'({ destination, topicId }) {
    for (const count of [3, 2]) await destination.createPartitions(topicId, count)
    equal(destination.topic('orders')?.partitions, 3)
    await rejects(destination.createPartitions(ZERO_UUID, 2))
  },

  async 'sets and removes an override'({ destination, topicId }) {
    const key = 'message.timestamp.type'
    const inherited = destination.defaultTopicConfig(key)
    ok(destination.needsOverride(key, 'LogAppendTime'))
    await destination.alterTopicConfigs(topicId, new Map([[key, 'LogAppendTime']]))
    deepEqual(destination.topicConfig(topicId, key), { value: 'LogAppendTime', overridden: true, inherited })
    await destination.alterTopicConfigs(topicId, new Map([[key, null]]))
    deepEqual(destination.topicConfig(topicId, key), { value: inherited, overridden: false, inherited })
    equal(destination.topicConfig(topicId, 'no.such.key'), undefined)
  },

  async 'creates and deletes an ACL'({ destination }) {
    const resource = { resourceType: 2, resourceName: 'other', patternType: 3 }
    const acl = { ...resource, principal: 'User:alice', host: '*', operation: 3, permissionType: 3 }
    const isPresent = () => {
      const found = destination.acls()
      return found.kind === 'acls' && found.acls.map(aclText).includes(aclText(acl))
    }
    deepEqual([await destination.createAcls([acl]), isPresent()], [[], true])
    deepEqual([await destination.deleteAcls([acl]), isPresent()], [[], false])
    deepEqual(await destination.deleteAcls([acl]), [])
  },

  async 'returns the group offsets that were committed'({ destination }) {
    for (let turn = 0; turn < 1000 && (await destination.groups.offsets('app')).kind !== 'offsets'; turn++)
      await new Promise(setImmediate)
    const offsets = [{ topic: 'orders', partition: 0, offset: 3, metadata: 'note' }]
    deepEqual(await destination.commitGroupOffsets('app', offsets), { kind: 'committed' })
    deepEqual(await destination.groups.offsets('app'), { kind: 'offsets', offsets, hasMembers: false })
  },

  async 'appends only at the expected end offset, and keeps offset gaps'({ destination, topicId, log }) {
    ok(destination.leads(topicId, 0))
    equal((await log.append(batchAt(5, 1), { expectedEndOffset: 3 })).kind, 'retry')
    equal((await log.append(batchAt(8, 1), { expectedEndOffset: 5 })).kind, 'appended')
    equal((await (await destination.openNodeLog(topicId, 0)).settle()).logEndOffset, 9)
    equal((await (await destination.openLog(topicId, 0)).refresh()).logEndOffset, 9)
  },

  async 'records the stop points before its markers, as previewed, and repeats a handover safely'(fixture) {
    const { destination, topicId, log } = fixture
    const { handOver } = destination
    equal((await handOver.preview(topicId, 'failover')).blockers.size, 0)
    const [previewed] = (await handOver.previewLogs(topicId, [0])).logs
    const stopOffsets: number[] = []
    const { endOffsets } = await prepare(fixture, {
      recordStopPoints: async logs => void stopOffsets.push(...logs.map(final => final.log.state().logEndOffset)),
    })
    const end = 5 + (previewed?.markers ?? Number.NaN)
    deepEqual([stopOffsets, [...endOffsets], log.openTransactions()], [[5], [[0, end]], []])
    deepEqual((await prepare(fixture, {})).endOffsets, endOffsets)
    const plan = handOver.plan(topicId)
    for (const action of ['failover', 'failover'] as const)
      await handOver.complete({ topicId, action, plan, endOffsets: [end], configs: new Map() })
    for (const key of destination.fence?.overriddenConfigs ?? []) ok(!destination.topicConfig(topicId, key)?.overridden)
  },

  async 'appends no marker if the stop points are not recorded, or the coordinator is deposed'(fixture) {
    const refuse = () => {
      throw new Error('deposed')
    }
    await rejects(prepare(fixture, { recordStopPoints: refuse }), /deposed/)
    await rejects(prepare(fixture, { assertCoordinator: refuse }), /deposed/)
    equal((await fixture.log.refresh()).logEndOffset, 5)
  },
}

const abilities: Record<string, (fixture: Fixture) => Promise<void>> = {
  async truncate({ destination, topicId, log }) {
    await destination.appender.truncate?.(topicId, 0, 3, { reason: 'restore', recordedOffset: 3 })
    deepEqual([log.state().logEndOffset, log.openTransactions()], [3, []])
  },

  async markers({ destination: { takeover }, topicId, log }) {
    await takeover.takeOver(topicId)
    deepEqual([await takeover.appendAbortMarkers(topicId, 0), await takeover.appendAbortMarkers(topicId, 0)], [1, 0])
    equal((await log.refresh()).logEndOffset, 6)
  },

  async fence({ destination, topicId }) {
    const [key = ''] = destination.fence?.overriddenConfigs ?? []
    const fenced = destination.topicConfig(topicId, key)
    deepEqual([await destination.fence?.restore(topicId), destination.fence?.isTakenAway(topicId, 0)], [[], false])
    await destination.alterTopicConfigs(topicId, new Map([[key, null]]))
    deepEqual([await destination.fence?.restore(topicId), destination.topicConfig(topicId, key)], [[key], fenced])
  },
}

/**
 * `start` returns an empty cluster with an authorizer, in which this node mirrors the first partition of a new topic.
 */
export function destinationContract(
  name: string,
  has: readonly ('truncate' | 'markers' | 'fence')[],
  start: (t: TestContext) => Promise<DestinationAdapter>,
): void {
  const all = { ...cases, ...Object.fromEntries(has.map(ability => [`supports ${ability}`, abilities[ability]])) }
  for (const [behavior, check] of Object.entries(all))
    test(`${name} ${behavior}`, async t => {
      const destination = await start(t)
      const { appender, takeover, fence } = destination
      const present = Object.entries({ truncate: appender.truncate, markers: !takeover.adoption, fence }).filter(
        ([, port]) => port,
      )
      deepEqual(new Set(present.map(([ability]) => ability)), new Set(has))
      const created = await destination.createTopic(topic('orders'), { validateOnly: false })
      ok(created.ok)
      const { topicId } = created.topic
      const log = await appender.open(topicId, 0)
      const batches = [batchAt(0, 3), batchAt(3, 2, { producerId: 7n, transactional: true })]
      equal((await log.append(Buffer.concat(batches), { expectedEndOffset: 0 })).kind, 'appended')
      await log.flush()
      await check?.({ destination, topicId, log })
    })
}
