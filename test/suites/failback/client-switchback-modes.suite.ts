/**
 * A client-mode cluster pairs with a standalone node and with a joined cluster. Each becomes the other's mirror, by a
 * planned switch and after a disaster. The schemas follow in two fake registries. The tests of a pair run in order.
 */
import { deepStrictEqual, notStrictEqual } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { type FakeRegistry, startFakeRegistry } from '../../../src/adapters/schema-registry/fakes/fake-registry.ts'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { skipWithout } from '../../support/requirements.ts'
import { disasterAndFailback } from '../../support/switchback/disaster.ts'
import { type RegionPair, startRegionPair } from '../../support/switchback/region-pair.ts'
import { Switchback, type SwitchKind, WAIT } from '../../support/switchback/switchback.ts'

const SUBJECT = 'shop-orders-value'

const schemaSync = (source: FakeRegistry, destination: FakeRegistry) => ({
  'schema.sync.enable': 'true',
  'schema.sync.ms': '1000',
  'schema.sync.source.url': source.url,
  'schema.sync.destination.url': destination.url,
})

for (const mode of ['standalone', 'joined'] as const)
  describe(`client mode and ${mode} mode`, { skip: skipWithout('java') }, () => {
    let east: FakeRegistry
    let west: FakeRegistry
    let pair: RegionPair
    let switchback: Switchback
    const diagnosed = diagnosing(() => pair)

    before(
      diagnosed(async () => {
        ;[east, west] = [await startFakeRegistry(), await startFakeRegistry()]
        const nodeProperties = { 'lockstep.schema.registry.allowed.urls': `${east.url},${west.url}` }
        pair = await startRegionPair({
          east: { nodeProperties },
          west: { mode, nodeProperties },
          linkConfigs: { east: schemaSync(west, east), west: schemaSync(east, west) },
        })
        switchback = await Switchback.open(pair, 'shop')
      }),
    )
    after(async () => {
      await pair?.close()
      for (const registry of [east, west]) registry?.close()
    })

    /** A new version goes to the primary's registry. Both registries must have it under the same id afterwards. */
    async function switchOver(kind: SwitchKind): Promise<void> {
      const [from, to] = switchback.primary === pair.east ? [east, west] : [west, east]
      const name = `Order${from.versionsOf(SUBJECT).length}`
      from.register(SUBJECT, { schema: JSON.stringify({ type: 'record', name, fields: [] }) })
      await switchback.switchOver(kind)
      const idsIn = (registry: FakeRegistry) => registry.versionsOf(SUBJECT).map(({ id }) => id)
      deepStrictEqual(idsIn(to), idsIn(from))
      await eventually(() => notStrictEqual(to.modes.get(SUBJECT), 'IMPORT'), WAIT)
      await switchback.assertComplete()
    }

    const steps: Readonly<Record<string, () => Promise<void>>> = {
      'a reverse makes the client-mode cluster a mirror': () => switchOver('reverse-and-start'),
      'a reverse and a resume make the other cluster a mirror': () => switchOver('reverse-and-pause'),
      'a cutover and a restore make the client-mode cluster a mirror': () => switchOver('cutover'),
      'a cutover and a restore make the other cluster a mirror': () => switchOver('cutover'),
      'the client-mode cluster fails back after a disaster': () => disasterAndFailback(switchback, { kills: false }),
      'the other cluster fails back after a disaster': () => disasterAndFailback(switchback),
    }
    for (const [name, step] of Object.entries(steps)) test(name, diagnosed(step))
  })
