/** Every combination that `startSite` offers mirrors a topic, and promotes it. */
import { rejects, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { Opened, openedFor } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { BROKER_COUNTS, MODES, SECURITIES, startSite } from '../../support/scenarios/site.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { authOf } from '../../support/security/plain-cluster.ts'

const skip = skipWithout('java')
const WAIT = { intervalMs: 300 }
const ONE_RECORD = { idempotent: false, records: [{ value: 'new' }] }
const opened = new Opened()
let there: TopicSide

before(async () => {
  if (skip) return
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  there = (await startSite(opened, driver, { mode: 'standalone' })).side
  await there.createTopic('orders', { partitions: 2 })
  await there.produce('orders', { generate: { count: 30, keys: 10 } })
})
after(() => opened.close())

for (const mode of MODES)
  for (const brokers of BROKER_COUNTS.filter(count => count === 1 || mode !== 'standalone'))
    for (const security of SECURITIES)
      test(`${mode} mode promotes a mirror on ${brokers} broker(s) with ${security}`, { skip }, async t => {
        const { node, side } = await startSite(openedFor(t), there.driver, { mode, brokers, security })
        const link = await MirrorLink.create(node, 'main', { bootstrap: there.bootstrap })
        await link.mirror('orders')
        await eventually(() => link.promoteAtOnce(['orders']), WAIT)
        await link.waitForStatus('orders', 'STOPPED')
        await assertHoldsExactly(side, 'orders', await readCommitted(there, 'orders'))
        await side.produce('orders', ONE_RECORD)
        await eventually(
          async () => strictEqual((await side.describe('orders')).partitions[0]?.replicas.length, brokers),
          WAIT,
        )
        if (security === 'PLAINTEXT') return
        const withoutAcl = new TopicSide(there.driver, { ...side, auth: authOf('app') })
        await rejects(withoutAcl.produce('orders', ONE_RECORD), { javaClass: 'TopicAuthorizationException' })
      })
