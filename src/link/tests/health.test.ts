/** Every case here once showed ACTIVE, a lag of 0 and no warning. The engine runs as node 101 beside Kafka brokers. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { condition } from '../../core/vocabulary/health-reasons.ts'
import type { NumberedEvent } from '../api/event-api.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { PartitionReplicas, Replication } from '../ports/index.ts'
import { mirrorHealth } from '../views/mirror-health.ts'

/** The Kafka cluster as its metadata and its followers' fetches show it. */
interface Brokers {
  leader: PartitionReplicas['leader']
  all: number[]
  inSync: number[]
  down: number[]
  /** The brokers have stopped fetching at this offset. Null: they have never fetched. */
  stuckAt?: number | null | undefined
  stale?: string
  blocker?: string | undefined
  stateBlocker?: string
}

async function mirroring(configs: Record<string, string> = {}) {
  const fixture = new EngineFixture()
  const brokers: Brokers = { leader: { id: 101, kind: 'node' }, all: [1, 2, 3], inSync: [1, 2, 3], down: [] }
  const faults: { growth?: string | undefined } = {}
  const replication: Replication = {
    commitBlocker: () => brokers.blocker,
    replicasOf: () => ({
      leader: brokers.leader,
      nodes: [101, 102],
      brokers: brokers.all.map(id => ({
        id,
        isInSync: brokers.inSync.includes(id),
        isActive: !brokers.down.includes(id),
      })),
    }),
    brokersEnd: (topicId, partition) =>
      brokers.stuckAt === null
        ? undefined
        : (brokers.stuckAt ?? fixture.cluster.topics.get(topicId)?.logs[partition]?.logEndOffset),
  }
  const open = fixture.cluster.destination.bind(fixture.cluster)
  fixture.cluster.destination = process => {
    const destination = open(process)
    return {
      ...destination,
      replication,
      conditions: () => [
        ...condition('LINK_STATE_BLOCKED', brokers.stateBlocker),
        ...condition('STALE_METADATA', brokers.stale),
      ],
      leads: () => brokers.leader?.id === 101,
      createPartitions: (...of) =>
        faults.growth ? Promise.reject(new Error(faults.growth)) : destination.createPartitions(...of),
    }
  }
  await fixture.start()
  const source = fixture.source.addTopic('orders', 1).partitions[0]
  ok(source)
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const produce = async (count: number): Promise<void> => {
    source.append(batchAt(source.highWatermark, count))
    await fixture.mirrorAll(1)
  }
  await produce(100)
  const mirror = (topic = 'orders') => fixture.engine.describeMirror('west', topic)
  const link = () => fixture.engine.describeLink('west')
  const health = (topic?: string) => [
    mirror(topic).health.level,
    ...mirror(topic).health.reasons.map(({ code }) => code),
  ]
  const message = () => mirror().health.reasons[0]?.message ?? ''
  const advance = async (ms: number): Promise<void> => {
    await fixture.clock.advance(ms)
    await fixture.settle()
  }
  /** The source responds at the end, as it does every few seconds to an idle partition. */
  const idle = async (ms: number): Promise<void> => {
    await advance(ms)
    await fixture.source.deliver()
  }
  return { fixture, brokers, faults, source, produce, mirror, link, health, message, advance, idle }
}

test('a mirror whose brokers are all in sync is healthy, with one, two or three of them', async () => {
  const { fixture, brokers, health, mirror, link } = await mirroring()
  for (const ids of [[1], [1, 2], [1, 2, 3]]) {
    Object.assign(brokers, { all: ids, inSync: ids })
    deepEqual([health(), mirror().reason, link().health.level], [['HEALTHY'], null, 'HEALTHY'])
    deepEqual([mirror().lagMax, mirror().lagMs, link().lagMax, link().lagMsMax], [0, 0, 0, 0])
  }
  await fixture.engine.stop()
})

test('a mirror that has halted leaves the lag of the active ones known', async () => {
  const { fixture, mirror, link, advance, idle } = await mirroring()
  equal(link().activeLag, undefined)
  fixture.source.addTopic('clicks', 1)
  await fixture.engine.createMirror('west', mirrorRequest('clicks'))
  await fixture.mirrorAll()
  await fixture.engine.alterMirrors('west', 'pause', { selection: { pattern: 'clicks' }, validateOnly: false })
  await advance(600_000)
  await idle(0)
  deepEqual([mirror('clicks').status, link().activeLag], ['PAUSED', { lagMax: 0, lagMsMax: 0 }])
  await fixture.engine.stop()
})

test('under load the brokers are always one fetch behind, and the mirror stays healthy', async () => {
  const { fixture, brokers, source, produce, health, mirror, advance, idle } = await mirroring()
  await idle(3_600_000)
  for (let round = 0; round < 200; round++) {
    brokers.stuckAt = source.highWatermark
    await produce(5)
    await advance(300)
    deepEqual([health(), mirror().lagMax, mirror().lagMs], [['HEALTHY'], 5, 300])
  }
  await fixture.engine.stop()
})

test('a burst that takes several fetches after an idle hour is not an hour of lag', async () => {
  const { fixture, source, health, mirror, advance, idle } = await mirroring()
  await idle(3_600_000)
  source.append(batchAt(100, 10))
  source.highWatermark = 500
  await advance(4000)
  await fixture.source.deliver()
  await advance(200)
  deepEqual([health(), mirror().lagMax, mirror().lagMs], [['HEALTHY'], 390, 200])
  await fixture.engine.stop()
})

test('a mirror that gets no fetch response is not healthy for longer than 30 seconds, even without an error', async () => {
  const { fixture, health, mirror, advance, idle } = await mirroring()
  await advance(14_999)
  deepEqual([health(), mirror().lagMs], [['HEALTHY'], 0])
  await advance(15_000)
  deepEqual([health(), mirror().lagMs], [['HEALTHY'], 29_999])
  await advance(1)
  deepEqual([health(), mirror().lagMax], [['DEGRADED', 'LAGGING'], 0])
  await idle(0)
  deepEqual([health(), mirror().lagMs], [['HEALTHY'], 0])
  await fixture.engine.stop()
})

test('the time for which the machine was suspended counts as lag until the source responds', async () => {
  const { fixture, health, mirror, idle } = await mirroring()
  fixture.clock.setWallClock(fixture.clock.nowMs() + 60_000)
  deepEqual([health(), mirror().lagMs], [['DEGRADED', 'LAGGING'], 60_000])
  await idle(500)
  deepEqual([health(), mirror().lagMs], [['HEALTHY'], 0])
  await fixture.engine.stop()
})

test('the end of a backlog counts as held only when a Kafka broker has it', async () => {
  const { fixture, brokers, produce, health, mirror, advance } = await mirroring()
  await advance(60_000)
  brokers.stuckAt = 100
  await produce(1000)
  deepEqual([health(), mirror().lagMs], [['DEGRADED', 'LAGGING'], 60_000])
  brokers.stuckAt = undefined
  deepEqual([health(), mirror().lagMs], [['HEALTHY'], 0])
  await fixture.engine.stop()
})

test('records that no Kafka broker has fetched are lag, and the brokers and the node are named', async () => {
  const { fixture, brokers, produce, health, message, mirror, link, advance, idle } = await mirroring()
  const events: NumberedEvent['event'][] = []
  fixture.engine.events.subscribe(({ event }) => event.type === 'state' && events.push(event))
  brokers.stuckAt = 100
  await produce(1000)
  await advance(12_000)
  deepEqual([health(), link().lagMax, link().lagMsMax], [['DEGRADED', 'BROKERS_BEHIND'], 1000, 12_000])
  brokers.inSync = []
  await advance(2000)
  deepEqual(
    [health(), link().health.level, link().troubledMirrors],
    [['UNHEALTHY', 'NO_BROKER_IN_SYNC'], 'UNHEALTHY', 1],
  )
  match(message(), /brokers 1, 2 and 3 can reach .* node 101$/)
  deepEqual([mirror().reason, mirror().lags[0]?.lag], [message(), 1000])
  const [dry] = await fixture.engine.alterMirrors('west', 'pause', {
    selection: { names: ['orders'] },
    validateOnly: true,
  })
  deepEqual(dry?.health, mirror().health)
  Object.assign(brokers, { inSync: [1, 2, 3], stuckAt: undefined })
  await idle(0)
  await advance(2000)
  deepEqual([health(), link().lagMax, link().lagMsMax], [['HEALTHY'], 0, 0])
  deepEqual(
    events.map(event => event.type === 'state' && event.health),
    ['DEGRADED', 'UNHEALTHY', 'HEALTHY'],
  )
  await fixture.engine.stop()
})

test('brokers that stay in the ISR without fetching make the mirror unhealthy', async () => {
  const { fixture, brokers, produce, health, mirror, advance } = await mirroring()
  Object.assign(brokers, { stuckAt: 100, blocker: 'no Kafka broker is replicating orders-0' })
  await produce(1000)
  await advance(12_000)
  deepEqual([health(), mirror().reason, mirror().lagMax], [['UNHEALTHY', 'NOT_REPLICATED'], brokers.blocker, 1000])
  const { ready, checks } = await fixture.engine.cutovers.check('west', { selection: { pattern: '.*' } })
  equal(ready, false)
  match(checks.find(({ name }) => name === 'mirrors')?.findings[0]?.message ?? '', /UNHEALTHY: no Kafka broker is repl/)
  await fixture.engine.stop()
})

test('a mirror that is in sync is degraded while its failover could not be recorded', async () => {
  const { fixture, brokers, health } = await mirroring()
  brokers.stateBlocker = 'no Kafka broker is replicating __lockstep_state-0'
  deepEqual(health(), ['DEGRADED', 'LINK_STATE_BLOCKED'])
  await fixture.engine.stop()
})

test('if no Kafka broker has fetched from this leader, the lag is unknown and its time grows', async () => {
  const { fixture, brokers, produce, mirror, link, advance } = await mirroring()
  Object.assign(brokers, { inSync: [], stuckAt: null })
  await produce(10)
  await advance(60_000)
  deepEqual([mirror().lagMax, link().lagMax, link().lagMsMax, mirror().lags[0]?.behindMs], [null, null, null, 60_000])
  await fixture.engine.stop()
})

test('a broker that is down degrades the mirror, which still follows its source', async () => {
  const { fixture, brokers, health, message, mirror } = await mirroring()
  Object.assign(brokers, { inSync: [1, 3], down: [2] })
  deepEqual([health(), mirror().reason], [['DEGRADED', 'BROKER_OUT_OF_SYNC'], null])
  equal(message(), 'the ISR has 2 of the 3 Kafka replicas. Restart broker 2, which is down')
  await fixture.engine.stop()
})

test('a reason that covers several partitions names the brokers that each of them lacks', () => {
  const partitions = [2, 3].map(down => ({
    replicas: {
      leader: { id: 101, kind: 'node' } as const,
      nodes: [101],
      brokers: [1, down].map(id => ({ id, isInSync: id === 1, isActive: id === 1 })),
    },
    report: undefined,
    leaderError: undefined,
  }))
  const [reason] = mirrorHealth({
    activity: 'halted',
    partitions,
    isCoordinator: true,
    conditions: [],
    hasLinkOutage: false,
  }).reasons
  deepEqual(reason?.partitions, [0, 1])
  match(reason?.message ?? '', /Restart brokers 2 and 3, which are down$/)
})

test('a node that is cut off from the controller knows neither lag nor health', async () => {
  const { fixture, brokers, health, mirror, link } = await mirroring()
  brokers.stale = 'node 101 is cut off'
  deepEqual([health(), mirror().reason, link().health.level], [['UNKNOWN', 'STALE_METADATA'], brokers.stale, 'UNKNOWN'])
  deepEqual([mirror().lags[0]?.lag, mirror().lagMs, link().lagMax, link().lagMsMax], [null, null, null, null])
  await fixture.engine.stop()
})

test('a node that is cut off from the controller refuses a failover and its dry run, but pauses', async () => {
  const { fixture, brokers } = await mirroring()
  brokers.stale = 'node 101 is cut off'
  const outcome = async (action: 'failover' | 'pause', validateOnly: boolean) => {
    const [row] = await fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly })
    return [row?.errorCode, row?.errorMessage]
  }
  for (const isDry of [true, false]) deepEqual(await outcome('failover', isDry), [50003, brokers.stale])
  deepEqual(await outcome('pause', false), [null, null])
  await fixture.engine.stop()
})

test('a partition without a leader, or led by a Kafka broker, is unhealthy and has no lag', async () => {
  const { fixture, brokers, health, message, mirror } = await mirroring()
  brokers.leader = { id: 2, kind: 'kafka' }
  deepEqual([health(), mirror().lagMax], [['UNHEALTHY', 'LED_BY_KAFKA'], null])
  match(message(), /^Kafka broker 2 is the leader.* Check node 101 or 102 /)
  brokers.leader = undefined
  deepEqual([health(), mirror().lagMax], [['UNHEALTHY', 'WITHOUT_LEADER'], null])
  await fixture.engine.stop()
})

test('source partitions that the mirror lacks make its lag unknown, and affect no other mirror', async () => {
  const { fixture, faults, health, message, mirror, link, advance, idle } = await mirroring()
  fixture.source.addTopic('payments', 1)
  await fixture.engine.createMirror('west', mirrorRequest('payments'))
  await fixture.mirrorAll()
  faults.growth = 'node 102 is fenced'
  fixture.source.growTopic('orders', 3)
  await idle(30_000)
  deepEqual([health(), health('payments')], [['UNHEALTHY', 'PARTITIONS_MISSING', 'TASK_FAILING'], ['HEALTHY']])
  match(message(), /has 3 partitions, but the mirror has 1\. .*node 102 is fenced/)
  deepEqual([mirror().lagMax, mirror().lagMs, link().lagMax], [null, null, null])
  faults.growth = undefined
  await advance(5000)
  await fixture.mirrorAll()
  deepEqual([health(), link().lagMax], [['HEALTHY'], 0])
  await fixture.engine.stop()
})

test('a task that fails for the whole link degrades its mirrors', async () => {
  const { fixture, health, message, link, idle } = await mirroring({ 'consumer.offset.sync.enable': 'true' })
  await idle(30_000)
  deepEqual([health(), link().health.level], [['DEGRADED', 'TASK_FAILING'], 'DEGRADED'])
  match(message(), /^task ConsumerOffsetSync is failing: .*selects no group/)
  await fixture.engine.stop()
})

test('an error of the link does not hide a failing task behind a healthy mirror', async () => {
  const { fixture, health, link, idle } = await mirroring({ 'consumer.offset.sync.enable': 'true' })
  fixture.source.unreachable = { failure: 'tcp', message: 'cannot connect to source-2:9092' }
  fixture.source.onTransientError()
  await idle(30_000)
  deepEqual([link().state, link().errorMessage], ['ACTIVE', 'cannot connect to source-2:9092'])
  deepEqual(health(), ['DEGRADED', 'TASK_FAILING'])
  await fixture.engine.stop()
})

test('a mirror that is behind at a restart has a growing lower bound, and its link no time lag of 0', async () => {
  const { fixture, source, health, mirror, link, advance } = await mirroring()
  fixture.source.addTopic('payments', 1)
  await fixture.engine.createMirror('west', mirrorRequest('payments'))
  source.highWatermark = 5000
  await fixture.start()
  deepEqual([health(), link().lagMax], [['UNKNOWN', 'LAG_UNKNOWN'], null])
  await fixture.mirrorAll()
  await advance(20_000)
  deepEqual([health(), health('payments')], [['DEGRADED', 'NOT_CAUGHT_UP'], ['HEALTHY']])
  deepEqual([mirror().lagMs, mirror().lags[0]?.behindMs, link().lagMax, link().lagMsMax], [null, 20_000, 4900, null])
  await fixture.engine.stop()
})

test('a mirror that falls half a minute behind is lagging [status-healthy: standalone, joined, client]', async () => {
  const { fixture, source, health, advance } = await mirroring()
  source.highWatermark = 5000
  await fixture.source.deliver()
  await advance(29_000)
  deepEqual(health(), ['HEALTHY'])
  await advance(1000)
  deepEqual(health(), ['DEGRADED', 'LAGGING'])
  await fixture.engine.stop()
})

test('a mirror that had caught up is lagging after half a minute without a fetch, and the limit is named', async () => {
  const { fixture, health, message, advance } = await mirroring()
  fixture.source.throttle('SOURCE_QUOTA')
  await advance(30_000)
  deepEqual(health(), ['DEGRADED', 'LAGGING'])
  match(message() ?? '', /has not been fetched for 30 s, and may be behind.*client quota/)
  await fixture.source.deliver()
  deepEqual(health(), ['HEALTHY'])
  await fixture.engine.stop()
})

test('an unreachable source broker is named at the first failed fetch', async () => {
  const { fixture, health, message, mirror } = await mirroring()
  await fixture.source.reportError({ kind: 'unreachable', failure: 'tcp', message: 'cannot connect to source-2:9092' })
  deepEqual([health(), message()], [['UNHEALTHY', 'SOURCE_UNAVAILABLE'], 'cannot connect to source-2:9092'])
  deepEqual(mirror().health.reasons[0]?.partitions, [0])
  await fixture.engine.stop()
})

test('a paused or stopped mirror is inactive, unless the cluster cannot serve it', async () => {
  const { fixture, brokers, health, link } = await mirroring()
  const request = { selection: { names: ['orders'] }, validateOnly: false }
  await fixture.engine.alterMirrors('west', 'pause', request)
  deepEqual([health(), link().health.level], [['INACTIVE'], 'HEALTHY'])
  brokers.inSync = []
  deepEqual(health(), ['UNHEALTHY', 'NO_BROKER_IN_SYNC'])
  await fixture.engine.alterMirrors('west', 'failover', request)
  deepEqual(health(), ['INACTIVE'])
  await fixture.engine.stop()
})
