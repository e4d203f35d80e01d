/** A promote or a cutover with its defaults blocks the source's producers where it may, and otherwise waits for them. */

import { deepEqual, equal, match, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { CutoverRequest } from '../api/cutover-api.ts'
import { batchAt, type EngineFixture, mirrorRequest } from '../fakes/engine-fixture.ts'
import { mirroring } from '../fakes/groups-fixture.ts'
import { aclText } from '../ports/acl-names.ts'
import { allowEveryone, denyWrites } from '../ports/write-block-acls.ts'

const ORDERS = { selection: { names: ['orders'] } }
const ACCEPT = { accept: ['SOURCE_WRITES'] }
const WAITS = /a producer may still be writing to source topic "orders".*--accept SOURCE_WRITES/
const TICK_MS = 500
const APP = { ...allowEveryone('orders'), principal: 'User:app' }

/** A source topic with a producer that the write block binds, unless it is a super user. */
class Scene {
  readonly fixture: EngineFixture
  /** Undefined while the producer is stopped. */
  everyMs: number | undefined
  isSuperUser = false
  hasTimestamps = false
  #sinceWriteMs = Number.POSITIVE_INFINITY

  private constructor(fixture: EngineFixture) {
    this.fixture = fixture
  }

  static async open({ hasAcl = false } = {}): Promise<Scene> {
    const fixture = await mirroring({})
    if (hasAcl) fixture.source.acls = { kind: 'acls', acls: [APP] }
    const scene = new Scene(fixture)
    await scene.pass(3)
    return scene
  }

  get mirror() {
    return this.fixture.engine.describeMirror('west', 'orders')
  }

  get cutover() {
    return this.fixture.engine.cutovers.describe('west')
  }

  get isBlocked(): boolean {
    return this.fixture.source.admin.acls.map(aclText).includes(aclText(denyWrites('orders')))
  }

  get partition() {
    const partition = this.fixture.source.topics.get('orders')?.partitions[1]
    ok(partition)
    return partition
  }

  write(): void {
    const timeMs = this.hasTimestamps ? this.fixture.clock.nowMs() : 1000
    this.partition.append(batchAt(this.partition.highWatermark, 1, { timeMs }))
    this.#sinceWriteMs = 0
  }

  async pass(seconds: number): Promise<void> {
    for (let ms = 0; ms < seconds * 1000; ms += TICK_MS) {
      const isDue = this.everyMs !== undefined && this.#sinceWriteMs >= this.everyMs
      if (isDue && (this.isSuperUser || !this.isBlocked)) this.write()
      await this.fixture.mirrorAll(1)
      await this.fixture.clock.advance(TICK_MS)
      this.#sinceWriteMs += TICK_MS
    }
  }

  async produce(everyMs: number, seconds = 25): Promise<void> {
    this.everyMs = everyMs
    await this.pass(seconds)
  }

  async act(action: 'promote' | 'failover', options: object = {}) {
    const [row] = await this.fixture.engine.alterMirrors('west', action, { ...ORDERS, validateOnly: false, ...options })
    equal(row?.errorMessage, null)
    return row
  }

  cutOver(request: Partial<CutoverRequest> = {}) {
    return this.fixture.engine.cutovers.begin('west', { ...ORDERS, ...request })
  }

  /** Begins a cutover that cannot complete, and aborts it. */
  async abortAfter(seconds: number): Promise<void> {
    await this.cutOver({ blockWrites: true, quietPeriodMs: 110_000 })
    await this.pass(seconds)
    await this.fixture.engine.cutovers.abort('west')
    await this.fixture.clock.advance(200)
    deepEqual([this.cutover.state, this.isBlocked], ['ROLLED_BACK', false])
  }

  /** Until the node is killed, or the link's cutover has ended. */
  async passUntilEnded(): Promise<void> {
    const hasEnded = () => /COMPLETED|ROLLED_BACK/.test(this.fixture.engine.describeLink('west').cutover?.state ?? '')
    for (let seconds = 0; !this.fixture.process.killed && !hasEnded(); seconds++) {
      ok(seconds < 40, 'the cutover ends')
      await this.pass(1)
      // Polling through the whole timeout would take minutes for a sweep.
      if (seconds === 18) this.fixture.clock.skip(120_000)
    }
  }

  /** The mirror has stopped with every record of its source. */
  async assertComplete(): Promise<void> {
    equal(this.mirror.status, 'STOPPED', this.mirror.reason ?? '')
    await this.pass(13)
    equal(this.mirror.stranded?.records, 0)
    await this.fixture.engine.stop()
  }
}

for (const [everyMs, quietSeconds] of [
  [500, 7],
  [12_000, 24],
] as const) {
  test(`a promote waits for a producer that writes every ${everyMs} ms, until it has stopped`, async () => {
    const scene = await Scene.open()
    await scene.produce(everyMs)
    match((await scene.act('promote', { validateOnly: true }))?.partitions[1]?.waitingFor ?? '', WAITS)
    await scene.act('promote')
    await scene.pass(30)
    deepEqual([scene.mirror.status, scene.fixture.source.admin.acls], ['PENDING_STOPPED', []])
    match(scene.mirror.reason ?? '', WAITS)
    scene.everyMs = undefined
    await scene.pass(quietSeconds)
    await scene.assertComplete()
  })

  test(`a promote blocks a producer that keeps writing every ${everyMs} ms`, async () => {
    const scene = await Scene.open({ hasAcl: true })
    await scene.produce(everyMs)
    await scene.act('promote')
    await scene.pass(everyMs / 1000 + 6 + quietSeconds)
    deepEqual([scene.cutover.state, scene.cutover.blockedTopics], ['COMPLETED', ['orders']])
    await scene.assertComplete()
  })

  test(`a cutover blocks a producer that writes every ${everyMs} ms by default`, async () => {
    const scene = await Scene.open({ hasAcl: true })
    await scene.produce(everyMs)
    await scene.cutOver()
    await scene.pass(quietSeconds + 5)
    deepEqual([scene.cutover.state, scene.isBlocked], ['COMPLETED', true])
    await scene.assertComplete()
  })
}

test('a topic that was written once is promoted within seconds, and without a block', async () => {
  const scene = await Scene.open({ hasAcl: true })
  scene.write()
  await scene.act('promote')
  await scene.pass(3)
  deepEqual(scene.fixture.source.admin.acls, [APP])
  await scene.assertComplete()
})

test('a promote sets no block if the operator has stopped the producers first', async () => {
  const scene = await Scene.open({ hasAcl: true })
  await scene.produce(12_000)
  scene.everyMs = undefined
  await scene.act('promote')
  await scene.pass(24)
  throws(() => scene.cutover, { code: 'CUTOVER_NOT_FOUND' })
  await scene.assertComplete()
})

for (const [action, options] of [
  ['promote', ACCEPT],
  ['failover', {}],
] as const)
  test(`a ${action} with ${JSON.stringify(options)} ends the wait of a pending promote`, async () => {
    const scene = await Scene.open()
    await scene.produce(12_000)
    await scene.act('promote')
    await scene.pass(2)
    equal(scene.mirror.status, 'PENDING_STOPPED')
    await scene.act(action, options)
    await scene.pass(1)
    equal(scene.mirror.status, 'STOPPED')
    await scene.fixture.engine.stop()
  })

test('a failover overtakes a promote behind its block, which then stays', async () => {
  const scene = await Scene.open({ hasAcl: true })
  await scene.produce(12_000)
  await scene.act('promote')
  await scene.pass(18)
  deepEqual([scene.mirror.status, scene.cutover.state], ['PENDING_STOPPED', 'PROMOTING'])
  await scene.act('failover')
  await scene.pass(1)
  deepEqual([scene.cutover.state, scene.isBlocked], ['COMPLETED', true])
  await scene.assertComplete()
})

test('a promote whose block does not stop the producer is withdrawn, and its block is lifted', async () => {
  const scene = await Scene.open({ hasAcl: true })
  scene.isSuperUser = true
  await scene.produce(12_000)
  await scene.act('promote')
  await scene.pass(140)
  deepEqual([scene.mirror.status, scene.cutover.state], ['ACTIVE', 'ROLLED_BACK'])
  deepEqual(scene.fixture.source.admin.acls, [APP])
  await scene.fixture.engine.stop()
})

test('a new link coordinator learns the pace from timestamps, and remembers an acceptance', async () => {
  const scene = await Scene.open()
  scene.hasTimestamps = true
  await scene.produce(12_000, 30)
  await scene.fixture.start()
  await scene.act('promote')
  await scene.pass(15)
  match(scene.mirror.reason ?? '', WAITS)
  scene.partition.openSince = 4
  await scene.act('promote', ACCEPT)
  await scene.fixture.start()
  scene.partition.openSince = undefined
  await scene.pass(2)
  equal(scene.mirror.status, 'STOPPED')
  await scene.fixture.engine.stop()
})

test('the marker that ends the transaction of a stopped producer does not prolong the wait', async () => {
  const scene = await Scene.open()
  scene.write()
  scene.partition.openSince = 4
  await scene.act('promote')
  await scene.pass(40)
  scene.write()
  scene.partition.openSince = undefined
  await scene.pass(2)
  await scene.assertComplete()
})

const WITHOUT_BLOCK: Readonly<Record<string, (scene: Scene) => Partial<CutoverRequest>>> = {
  'the DENY would be the first ACL of the topic': scene => {
    scene.fixture.source.acls = { kind: 'acls', acls: [] }
    return {}
  },
  'the link lacks Alter': scene => {
    scene.fixture.source.admin.hasAlter = false
    return {}
  },
  'the request declines it': () => ({ blockWrites: false, quietPeriodMs: 1000 }),
}

for (const [name, prepare] of Object.entries(WITHOUT_BLOCK))
  test(`a cutover waits for a slow producer without a block if ${name}`, async () => {
    const scene = await Scene.open({ hasAcl: true })
    await scene.produce(12_000)
    await scene.cutOver(prepare(scene))
    await scene.pass(22.5)
    deepEqual([scene.cutover.state, scene.cutover.writeBlock], ['DRAINING', 'NONE'])
    match(scene.cutover.waitingFor ?? '', WAITS)
    scene.everyMs = undefined
    await scene.pass(14)
    await scene.assertComplete()
  })

test('a repeated cutover request that accepts the loss ends the wait', async () => {
  const scene = await Scene.open()
  await scene.produce(12_000)
  await scene.cutOver({ quietPeriodMs: 1000 })
  await scene.pass(3)
  equal(scene.cutover.state, 'DRAINING')
  await scene.cutOver(ACCEPT)
  await scene.pass(2)
  equal(scene.cutover.state, 'COMPLETED')
  await scene.fixture.engine.stop()
})

test('a cutover waits for a slow producer that its requested block cannot stop', async () => {
  const scene = await Scene.open()
  scene.isSuperUser = true
  await scene.produce(12_000)
  await scene.cutOver({ blockWrites: true, sourceAllowsEveryone: false, quietPeriodMs: 1000 })
  await scene.pass(15)
  match(scene.cutover.rollbackReason ?? '', /bypassed the write block/)
  equal(scene.mirror.status, 'ACTIVE')
  await scene.fixture.engine.stop()
})

for (const everyMs of [500, 12_000])
  for (const isNewCoordinator of [false, true])
    test(`the silence behind a lifted block does not end the wait (${everyMs} ms, new coordinator: ${isNewCoordinator})`, async () => {
      const scene = await Scene.open({ hasAcl: true })
      await scene.produce(everyMs)
      await scene.abortAfter(100)
      // The producer has crashed at the block, and takes this long to restart.
      scene.everyMs = undefined
      if (isNewCoordinator) await scene.fixture.start()
      await scene.act('promote')
      await scene.pass(20)
      match(scene.mirror.reason ?? '', /may restart after the write block/)
      await scene.produce(everyMs, 45)
      await scene.assertComplete()
    })

test('a lifted block is no pause of the producer, so the next block is no longer than the first', async () => {
  const scene = await Scene.open({ hasAcl: true })
  await scene.produce(500)
  await scene.abortAfter(60)
  await scene.pass(5)
  await scene.cutOver()
  await scene.pass(12)
  await scene.assertComplete()
})

test('a lifted block does not delay the promote of a topic that was idle before it', async () => {
  const scene = await Scene.open({ hasAcl: true })
  await scene.abortAfter(5)
  await scene.act('promote')
  await scene.pass(2)
  await scene.assertComplete()
})

for (const isWritten of [true, false])
  test(`a pending promote outlasts an outage of ${isWritten ? 'the link' : 'the source'}, and still waits`, async () => {
    const scene = await Scene.open()
    await scene.produce(12_000)
    await scene.act('promote')
    scene.fixture.source.failure = { failure: 'retriable', message: 'no route' }
    await scene.fixture.clock.advance(200_000)
    if (isWritten) scene.write()
    scene.fixture.source.failure = undefined
    await scene.pass(60)
    match(scene.mirror.reason ?? '', WAITS)
    scene.everyMs = undefined
    await scene.pass(30)
    await scene.assertComplete()
  })

for (const [everyMs, outageSeconds, isNewCoordinator] of [
  [500, 4, false],
  [500, 12, false],
  [500, 12, true],
  [12_000, 30, true],
  [12_000, 3600, true],
] as const)
  test(`an outage of ${outageSeconds} s is no silence (${everyMs} ms, new coordinator: ${isNewCoordinator})`, async () => {
    const scene = await Scene.open()
    const { fixture } = scene
    scene.hasTimestamps = true
    await scene.produce(everyMs)
    await scene.act('promote')
    await scene.pass(2)
    fixture.source.failure = { failure: 'retriable', message: 'no route' }
    if (isNewCoordinator) {
      await fixture.engine.stop()
      fixture.clock.skip(outageSeconds * 1000)
    } else await fixture.clock.advance(outageSeconds * 1000)
    fixture.source.failure = undefined
    if (isNewCoordinator) await fixture.start()
    // The producer reconnects later than the link.
    scene.everyMs = undefined
    await scene.pass(everyMs / 1000 + 1)
    await scene.produce(everyMs, 3)
    match(scene.mirror.reason ?? '', WAITS)
    scene.everyMs = undefined
    await scene.pass(everyMs / 500 + 30)
    await scene.assertComplete()
  })

/** An open transaction keeps the cutover of a promote from setting its block. */
async function preparingBlock(): Promise<Scene> {
  const scene = await Scene.open({ hasAcl: true })
  await scene.produce(500, 5)
  scene.partition.openSince = 4
  await scene.act('promote')
  await scene.pass(8)
  equal(scene.cutover.state, 'PREPARING')
  return scene
}

test('a promote whose cutover has expired before its block gets another cutover', async () => {
  const scene = await preparingBlock()
  await scene.pass(118)
  scene.partition.openSince = undefined
  await scene.pass(20)
  deepEqual([scene.cutover.state, scene.isBlocked], ['COMPLETED', true])
  await scene.assertComplete()
})

test('a promote waits without a block once the operator has aborted its cutover', async () => {
  const scene = await preparingBlock()
  await scene.fixture.engine.cutovers.abort('west')
  scene.partition.openSince = undefined
  await scene.fixture.start()
  await scene.pass(130)
  deepEqual([scene.cutover.state, scene.fixture.source.admin.acls], ['ROLLED_BACK', [APP]])
  match(scene.mirror.reason ?? '', WAITS)
  await scene.fixture.engine.stop()
})

test('the rollback of a cutover of other topics does not keep the block from a promote', async () => {
  const scene = await Scene.open({ hasAcl: true })
  const { engine, source } = scene.fixture
  source.addTopic('clicks', 1)
  await engine.createMirror('west', mirrorRequest('clicks'))
  await scene.produce(500, 5)
  await scene.act('promote')
  await scene.pass(0.5)
  await scene.cutOver({ selection: { names: ['clicks'] }, blockWrites: false })
  await engine.cutovers.abort('west')
  await scene.pass(20)
  deepEqual([scene.cutover.state, scene.isBlocked], ['COMPLETED', true])
  await scene.assertComplete()
})

test('a withdrawn promote says why, and can be repeated', async () => {
  const scene = await Scene.open({ hasAcl: true })
  scene.isSuperUser = true
  await scene.produce(12_000)
  await scene.act('promote')
  await scene.pass(140)
  const [last] = scene.fixture.engine.describeHistory('west', 'orders')
  match(last?.reason ?? '', /promote was withdrawn.*timed out/)
  scene.everyMs = undefined
  await scene.act('promote')
  await scene.pass(35)
  await scene.assertComplete()
})

for (const [ending, downSeconds, stalls] of [
  ['completes', 0, false],
  ['is withdrawn', 0, true],
  ['is withdrawn after a long outage', 150, true],
] as const)
  for (const side of ['before', 'after'] as const)
    test(`sweep: a promote that blocks its producer ${ending}, if its node dies ${side} any side effect`, async () => {
      for (let at = 0; ; at++) {
        const scene = await Scene.open({ hasAcl: true })
        const { fixture } = scene
        fixture.source.admin.effect = change =>
          fixture.process.effect('change source ACLs', () => {
            change()
            // The block interrupts a transaction, which then never ends.
            if (stalls && scene.isBlocked) scene.partition.openSince = 4
          })
        scene.hasTimestamps = true
        await scene.produce(500, 5)
        await scene.act('promote')
        fixture.process.planCrash({ at, side })
        await scene.passUntilEnded()
        if (!fixture.process.killed) {
          await fixture.engine.stop()
          return ok(at > 6)
        }
        const killedAt = `effect ${at}: ${fixture.process.effects.at(-1)}`
        fixture.engine.cutovers.stop()
        fixture.clock.skip(downSeconds * 1000)
        await fixture.start()
        await scene.passUntilEnded()
        equal(scene.isBlocked, !stalls, killedAt)
        if (!stalls) {
          await scene.assertComplete()
          continue
        }
        // A promote whose cutover expires before the block stays pending, and gets its next cutover later.
        match(scene.mirror.status, /^(ACTIVE|PENDING_STOPPED)$/, killedAt)
        deepEqual(fixture.source.admin.acls, [APP], killedAt)
        await fixture.engine.stop()
      }
    })
