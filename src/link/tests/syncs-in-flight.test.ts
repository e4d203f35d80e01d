/** A stop waits for the writes of the link's syncs, which could otherwise overwrite those of the topic's new clients. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { EngineFixture } from '../fakes/engine-fixture.ts'
import { commitAtSource, mirroring, round } from '../fakes/groups-fixture.ts'

const changesAtSource: Record<string, (fixture: EngineFixture) => unknown> = {
  'commit group offsets': fixture => commitAtSource(fixture, 'billing', { 'orders/0': 7 }),
  'alter topic configs': ({ source }) =>
    source.topics.get('orders')?.configs.set('max.message.bytes', { value: '5000', overridden: true }),
}

for (const [write, changeSource] of Object.entries(changesAtSource))
  test(`a failover opens the topic only after a sync's request to ${write} has ended`, async t => {
    const fixture = await mirroring()
    const { engine, process, cluster } = fixture
    const isWritable = () =>
      engine.writeStatus(cluster.topicNamed('orders')?.topicId ?? '', 'orders').kind === 'writable'
    const arrived = Promise.withResolvers<void>()
    const effect = process.effect.bind(process)
    let delayed = 0
    t.mock.method(process, 'effect', async (name: string, happen: () => unknown) => {
      if (name === write && delayed++ === 0) await arrived.promise
      return await effect(name, happen)
    })
    changeSource(fixture)
    await round(fixture)
    equal(delayed, 1)
    const rows = engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
    for (let second = 0; second < 10; second++) {
      await fixture.settle()
      await fixture.clock.advance(1000)
    }
    equal(isWritable(), false)
    arrived.resolve()
    deepEqual([(await rows)[0]?.errorMessage, isWritable()], [null, true])
    await engine.stop()
  })
