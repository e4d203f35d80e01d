/**
 * Every operation is killed before and after each of its side effects, what was not flushed is lost, and a new node
 * takes over: nothing may ever be writable before its time, and what was accepted must come to its end.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { continuedEntry } from '../../broker/log/forwarded-producers.ts'
import { checkProducer } from '../../broker/log/producer-check.ts'
import { isControl, readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { forwardedProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { syncingSchemas } from '../fakes/fake-registries.ts'
import { mirroring } from '../fakes/groups-fixture.ts'

/** More effects than any operation has. */
const effectsMax = 60

async function linkedFixture(): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 2)
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  await fixture.settle()
  return fixture
}

async function mirroringFixture(): Promise<EngineFixture> {
  const fixture = await linkedFixture()
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const [first, second] = fixture.source.topics.get('orders')?.partitions ?? []
  first?.append(batchAt(0, 3), batchAt(3, 2, { producerId: 77n, transactional: true }))
  second?.append(batchAt(0, 4, { producerId: 12n }))
  await fixture.mirrorAll()
  return fixture
}

const writable = (fixture: EngineFixture): boolean => {
  const topic = fixture.cluster.topicNamed('orders')
  return topic !== undefined && fixture.engine.writeStatus(topic.topicId, 'orders').kind === 'writable'
}

/** Runs `operation` in fresh worlds, killed at each effect in turn, until one world gets through unharmed. */
async function killedAtEachEffect(procedure: {
  fixture: () => Promise<EngineFixture>
  operation: (fixture: EngineFixture) => Promise<unknown>
  /** After the restart; `killedAt` names the effect. */
  check: (fixture: EngineFixture, killedAt: string) => Promise<void>
}): Promise<string[]> {
  const reached: string[] = []
  for (const side of ['before', 'after'] as const)
    for (let at = 0; at < effectsMax; at++) {
      const fixture = await procedure.fixture()
      fixture.process.planCrash({ at, side })
      await procedure.operation(fixture).catch(() => {})
      await fixture.settle()
      const { killed, effects } = fixture.process
      const killedAt = `${side} ${at}: ${effects.at(-1)}`
      await fixture.start()
      await procedure.check(fixture, killedAt)
      await fixture.engine.stop()
      if (!killed) break
      reached.push(killedAt)
    }
  return reached
}

test('sweep: a mirror creation that is killed anywhere leaves a mirror or nothing, never a writable topic', async () => {
  const reached = await killedAtEachEffect({
    fixture: linkedFixture,
    operation: fixture => fixture.engine.createMirror('west', mirrorRequest('orders')),
    check: async (fixture, killedAt) => {
      equal(writable(fixture), false, killedAt)
      await fixture.settle()
      const mirrors = fixture.engine.listMirrors({ link: 'west', status: undefined })
      const topic = fixture.cluster.topicNamed('orders')
      equal(mirrors.length, topic === undefined ? 0 : 1, killedAt)
      equal(writable(fixture), false, killedAt)
      if (!topic) await fixture.engine.createMirror('west', mirrorRequest('orders'))
      await fixture.mirrorAll()
      equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE', killedAt)
      deepEqual(fixture.source.fetched, ['orders-0', 'orders-1'], killedAt)
    },
  })
  deepEqual(
    reached.map(text => text.replace(/ \d+/, '')),
    [
      'before: append state',
      'before: create topic',
      'before: append state',
      'after: append state',
      'after: create topic',
      'after: append state',
    ],
  )
})

test('sweep: an automatic creation that is killed anywhere is finished or begun anew by the next node, never writable', async () => {
  const reached = await killedAtEachEffect({
    fixture: linkedFixture,
    operation: async fixture => {
      const topicFilters = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
      const changes = [
        { name: 'auto.create.mirror.topics.enable', operation: 'SET' as const, value: 'true' },
        {
          name: 'auto.create.mirror.topics.filters',
          operation: 'SET' as const,
          value: JSON.stringify({ topicFilters }),
        },
      ]
      await fixture.engine.alterLinkConfigs('west', changes, { validateOnly: false })
      await fixture.settle()
    },
    check: async (fixture, killedAt) => {
      equal(writable(fixture), false, killedAt)
      await fixture.mirrorAll()
      equal(writable(fixture), false, killedAt)
      const enabled = fixture.engine
        .describeLinkConfigs('west')
        .some(({ name, value }) => name === 'auto.create.mirror.topics.enable' && value === 'true')
      const mirrors = fixture.engine.listMirrors({ link: 'west', status: undefined })
      deepEqual(
        mirrors.map(({ status }) => status),
        enabled ? ['ACTIVE'] : [],
        killedAt,
      )
      deepEqual(fixture.source.fetched, enabled ? ['orders-0', 'orders-1'] : [], killedAt)
    },
  })
  ok(reached.some(text => text.endsWith('create topic')))
})

test('between the intent and the topic the name is fenced', async () => {
  const fixture = await linkedFixture()
  fixture.process.planCrash({ at: 1, side: 'after' })
  await fixture.engine.createMirror('west', mirrorRequest('orders')).catch(() => {})
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic, 'the topic exists, its record does not')
  equal(fixture.engine.writeStatus(topic.topicId, 'orders').kind, 'mirror')
  await fixture.start()
  await fixture.engine.stop()
})

test('a topic that somebody else wrote is never taken over by an unfinished creation', async () => {
  const fixture = await linkedFixture()
  fixture.process.planCrash({ at: 0, side: 'after' })
  await fixture.engine.createMirror('west', mirrorRequest('orders')).catch(() => {})
  const foreign = fixture.cluster.addTopic('orders', 2)
  foreign.logs[0]?.append(batchAt(0, 1))
  for (const log of foreign.logs) log.flushedOffset = log.logEndOffset
  await fixture.start()
  deepEqual(fixture.engine.listMirrors({ link: 'west', status: undefined }), [])
  equal(writable(fixture), true)
  await fixture.engine.stop()
})

test('sweep: a failover that is killed anywhere ends STOPPED after it was accepted, and mirrors on if it was not', async () => {
  const reached = await killedAtEachEffect({
    fixture: mirroringFixture,
    operation: fixture => {
      const selection = { names: ['orders'] }
      return fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
    },
    check: checkFailedOverOrMirroring,
  })
  const names = new Set(reached.map(text => text.replace(/.*: /, '')))
  deepEqual([...names], ['append state', 'flush', 'raise producer ids', 'append abort marker', 'hand over'])
})

test('sweep: a promote that is killed anywhere ends STOPPED with everything after it was accepted, and mirrors on if it was not', async () => {
  const selection = { names: ['orders', 'payments'] }
  const promote = async (fixture: EngineFixture) => {
    await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: false, together: true })
    for (let round = 0; round < 4; round++) {
      await fixture.settle()
      await fixture.clock.advance(600)
    }
  }
  const reached = await killedAtEachEffect({
    fixture: async () => {
      const fixture = await linkedFixture()
      fixture.source.addTopic('payments', 1).partitions[0]?.append(batchAt(0, 6, { producerId: 40n }))
      fixture.source.topics.get('orders')?.partitions[1]?.append(batchAt(0, 4, { producerId: 12n }))
      for (const topic of selection.names) await fixture.engine.createMirror('west', mirrorRequest(topic))
      await fixture.mirrorAll()
      return fixture
    },
    operation: promote,
    check: async (fixture, killedAt) => {
      await fixture.mirrorAll()
      const states = () => selection.names.map(topic => fixture.engine.describeMirror('west', topic).status)
      // Accepted one by one; from the decision on, both or none.
      for (let round = 0; round < 6; round++) {
        await fixture.clock.advance(600)
        await fixture.settle()
      }
      const ends = selection.names.flatMap(topic =>
        fixture.cluster.topicNamed(topic)?.logs.map(log => log.logEndOffset),
      )
      deepEqual(ends, [0, 4, 6], killedAt)
      if (states().includes('ACTIVE')) {
        equal(states().includes('STOPPED'), false, killedAt)
        await promote(fixture)
        await fixture.settle()
      }
      deepEqual(states(), ['STOPPED', 'STOPPED'], killedAt)
      equal(writable(fixture), true, killedAt)
      equal(fixture.cluster.producerIdFloor, 40n, killedAt)
      const points = fixture.engine.describeMirror('west', 'orders').stopPoints
      deepEqual(
        points.map(point => point.stopOffset),
        [0, 4],
        killedAt,
      )
    },
  })
  const names = new Set(reached.map(text => text.replace(/.*: /, '')))
  names.delete('append status')
  deepEqual([...names], ['append state', 'flush', 'raise producer ids', 'hand over'])
})

for (const action of ['failover', 'promote'] as const)
  test(`sweep: a ${action} that is killed anywhere keeps the state of each forwarded producer, for a time`, async () => {
    const records = [{ timestamp: 1000n, key: null, value: null }]
    const batch = (producerId: bigint | undefined, baseSequence: number, baseOffset = 0) =>
      buildBatch({ records, baseOffset, leaderEpoch: 0, producerId: producerId ?? -1n, producerEpoch: 0, baseSequence })
    const stop = async (fixture: EngineFixture) => {
      await fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly: false })
      await fixture.settle()
      await fixture.clock.advance(600)
    }
    const reached = await killedAtEachEffect({
      fixture: async () => {
        const fixture = new EngineFixture()
        fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
        fixture.cluster.brokerProducerIdEnd = 1000n
        await mirroring({ 'mirror.produce.forwarding.enable': 'true' }, fixture)
        const id = (localId: bigint) =>
          forwardedProducerId(fixture.cluster.topicNamed('orders')?.topicId ?? '', localId)
        // The source has its own producer 4, whose last sequence number is the next of the forwarded one.
        const batches = [batch(id(4n), 0, 10), batch(id(4n), 1, 11), batch(4n, 2, 12), batch(id(5n), 0, 13)]
        fixture.source.topics.get('orders')?.partitions[0]?.append(...batches)
        await fixture.mirrorAll()
        return fixture
      },
      operation: async fixture => {
        await stop(fixture).catch(() => {})
        await fixture.settle()
        // Followers have replicated what the killed node appended.
        for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
      },
      check: async (fixture, killedAt) => {
        await fixture.mirrorAll()
        await fixture.clock.advance(600)
        await fixture.settle()
        if (fixture.engine.describeMirror('west', 'orders').status === 'ACTIVE') await stop(fixture)
        await fixture.settle()
        const { status, stopPoints } = fixture.engine.describeMirror('west', 'orders')
        deepEqual([status, stopPoints[0]?.stopOffset], ['STOPPED', 14], killedAt)
        const log = fixture.cluster.topicNamed('orders')?.logs[0]
        ok(log)
        const topicId = fixture.cluster.topicNamed('orders')?.topicId
        ok(topicId)
        const key = fixture.engine.forwarding.keyInRetryWindow(topicId)
        const verdicts = (id: bigint) =>
          [0, 1, 2, 3].map(sequence => {
            const header = readBatchHeader(batch(id, sequence), 0)
            return checkProducer(header, continuedEntry(log.producerState(), id, key), { origin: 'client' }).kind
          })
        deepEqual(verdicts(4n), ['duplicate', 'duplicate', 'ok', 'refused'], killedAt)
        deepEqual(verdicts(5n), ['duplicate', 'ok', 'refused', 'refused'], killedAt)
        const added = log.batches.filter(({ header }) => header.baseOffset >= 14)
        deepEqual(
          added.map(({ header }) => [header.producerId, header.producerEpoch]),
          [[4n, -1]],
          killedAt,
        )
        deepEqual(fixture.cluster.fence.kept.get(topicId), [0], killedAt)
        ok(fixture.cluster.producerIdFloor <= 5n, killedAt)
      },
    })
    equal(reached.filter(text => text.endsWith('append reset marker')).length, 2)
  })

async function checkFailedOverOrMirroring(fixture: EngineFixture, killedAt: string): Promise<void> {
  await fixture.settle()
  await fixture.mirrorAll()
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  const view = fixture.engine.describeMirror('west', 'orders')
  if (view.status === 'ACTIVE') {
    equal(writable(fixture), false, killedAt)
    deepEqual(
      topic.logs.map(log => log.logEndOffset),
      [5, 4],
      killedAt,
    )
    return
  }
  equal(view.status, 'STOPPED', killedAt)
  equal(writable(fixture), true, killedAt)
  deepEqual(fixture.source.fetched, [], killedAt)
  for (const [partition, log] of topic.logs.entries()) {
    const data = log.batches.filter(batch => !isControl(batch.header))
    const endOfData = (data.at(-1)?.header.lastOffset ?? -1) + 1
    equal(
      view.stopPoints[partition]?.stopOffset,
      endOfData,
      `${killedAt}: the stop point is where the source's data ends`,
    )
    deepEqual(log.openTransactions(), [], killedAt)
    equal(log.leaderEpoch > 0, true, killedAt)
    equal(log.flushedOffset, log.logEndOffset, killedAt)
    for (const { header } of log.batches) equal(header.producerId <= fixture.cluster.producerIdFloor, true, killedAt)
  }
}

test('sweep: a forced deletion of a link that is killed anywhere ends with writable topics and no link', async () => {
  await killedAtEachEffect({
    fixture: mirroringFixture,
    operation: fixture => fixture.engine.deleteLink('west', { force: true, validateOnly: false }),
    check: async (fixture, killedAt) => {
      await fixture.settle()
      await fixture.settle()
      const links = fixture.engine.listLinks()
      if (links.length > 0) {
        equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE', killedAt)
        equal(writable(fixture), false, killedAt)
        return
      }
      equal(writable(fixture), true, killedAt)
      for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) equal(log.leaderEpoch > 0, true, killedAt)
      equal(fixture.source.openConnections, 0, killedAt)
    },
  })
})

test('a step of a failover that fails is named, and repeated until it succeeds', async () => {
  const fixture = await mirroringFixture()
  fixture.process.failNext('raise producer ids', new Error('no controller'))
  const selection = { names: ['orders'] }
  const [row] = await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
  equal(row?.errorCode, 50003)
  ok(row?.errorMessage?.includes('not finished (raise producer ids): no controller'), row?.errorMessage ?? '')
  equal(writable(fixture), false)
  deepEqual(fixture.engine.describeMirror('west', 'orders').allowedActions, ['failover', 'delete'])
  await fixture.clock.advance(5000)
  equal(writable(fixture), false)
  fixture.process.failNext('raise producer ids', undefined)
  await fixture.clock.advance(20_000)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  equal(writable(fixture), true)
  await fixture.engine.stop()
})

async function schemaFixture(): Promise<EngineFixture> {
  const fixture = await mirroringFixture()
  fixture.registries.source.set('orders-value', 1).set('com.acme.Address', 1)
  return fixture
}

async function enableSchemaSync(fixture: EngineFixture): Promise<void> {
  const changes = Object.entries(syncingSchemas).map(([name, value]) => ({ name, value, operation: 'SET' as const }))
  await fixture.engine.alterLinkConfigs('west', changes, { validateOnly: false })
  await fixture.settle()
}

test('sweep: a first schema sync that is killed anywhere leaves no lock that a failover cannot release', async () => {
  const reached = await killedAtEachEffect({
    fixture: schemaFixture,
    operation: fixture => enableSchemaSync(fixture).finally(() => fixture.registries.outages.set('source', 'hangs')),
    check: async (fixture, killedAt) => {
      await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
      await fixture.settle()
      deepEqual([...fixture.registries.locked], [], killedAt)
    },
  })
  ok(reached.some(text => text.endsWith('lock subject')))
})

test('sweep: a promote that is killed anywhere stops only with the last schema, and then releases the subjects', async () => {
  const reached = await killedAtEachEffect({
    fixture: async () => {
      const fixture = await mirroring(syncingSchemas)
      fixture.registries.source.set('orders-value', 1)
      return fixture
    },
    operation: fixture =>
      fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false }),
    check: async (fixture, killedAt) => {
      await fixture.mirrorAll()
      await fixture.clock.advance(600)
      await fixture.settle()
      const { status } = fixture.engine.describeMirror('west', 'orders')
      ok(status === 'ACTIVE' || status === 'STOPPED', killedAt)
      equal(fixture.registries.destination.get('orders-value'), 1, killedAt)
      deepEqual([...fixture.registries.locked], status === 'ACTIVE' ? ['orders-value'] : [], killedAt)
    },
  })
  ok(reached.some(text => text.endsWith('release subject')))
})
