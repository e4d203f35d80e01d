/**
 * Two clusters under the rules of one managed service switch back and forth, and fail back after a disaster. MSK
 * Provisioned is the variant `client-switchback+open`, and `--check` refuses MSK Serverless.
 */
import { test } from 'node:test'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { SERVICES } from '../../support/managed/services.ts'
import { skipWithout } from '../../support/requirements.ts'
import { disasterAndFailback } from '../../support/switchback/disaster.ts'
import { startRegionPair } from '../../support/switchback/region-pair.ts'
import { Switchback } from '../../support/switchback/switchback.ts'

for (const name of ['MSK Express', 'Confluent Cloud', 'Aiven', 'Google'] as const)
  test(`${name} switches back and forth, and fails back`, { skip: skipWithout('java') }, async t => {
    // Aiven refuses ACL requests, so it has no write fence, no write block and no ACL sync.
    const syncsAcls = name !== 'Aiven'
    const shape = { service: SERVICES[name], nodeProperties: { 'lockstep.client.acl.fence.enable': String(syncsAcls) } }
    const pair = await startRegionPair({ east: shape, west: shape, syncsAcls })
    t.after(() => pair.close())
    await diagnosing(() => pair)(async () => {
      const switchback = await Switchback.open(pair, 'shop')
      await switchback.switchOver('reverse-and-start')
      await switchback.switchOver(syncsAcls ? 'cutover' : 'reverse-and-pause')
      await disasterAndFailback(switchback, { kills: false })
    })()
  })
