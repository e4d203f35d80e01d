/** Consistency sets in the web UI. A fake engine supplies the states, which the failover suites cause on real Kafka. */
import { deepEqual, equal } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { ZERO_UUID } from '../../../src/core/uuid.ts'
import { RESTART_CLIENTS } from '../../../src/core/vocabulary/mirror-actions.ts'
import { readUiFiles } from '../../../src/node/rest/ui-files.ts'
import { FakeEngine, fakeContext, fakeLink, fakeMirror } from '../../../src/rest/fakes/fake-engine.ts'
import { buildRestApplication } from '../../../src/rest/server.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { seriousFindings } from '../../support/ui/accessibility.ts'
import { UiBrowser } from '../../support/ui/browser.ts'
import { ensureBuiltUi } from '../../support/ui/built-ui.ts'

const skip = skipWithout('chromium')
const opened = new Opened()
const engine = new FakeEngine()
let browser: UiBrowser
let url: string

before(async () => {
  if (skip) return
  ensureBuiltUi()
  const set = { topics: ['orders'], groups: ['billing'], cutTimeMs: 1, cutAgeMs: 800 }
  const consistencySets = [
    { ...set, name: 'steady', state: 'CONSISTENT', reason: null },
    { ...set, name: 'stalled', state: 'CONSISTENT', reason: 'the cut is 40 s old, because the link is paused' },
    { ...set, name: 'torn', state: 'NO_CUT', reason: 'the cut is torn' },
    { ...set, name: 'unchecked', state: 'UNKNOWN', reason: 'no node that responds leads orders-0' },
  ] as const
  engine.links = [{ ...fakeLink('west', ZERO_UUID), consistencySets }]
  const app = await opened.add(buildRestApplication(fakeContext(engine, { ui: await readUiFiles() })))
  url = await app.listen({ host: '127.0.0.1', port: 0 })
  browser = await opened.add(UiBrowser.start())
})
after(() => opened.close())

test('only a set whose cut advances is green', { skip }, async () => {
  const { page, complaints } = await browser.open(`${url}/#/links/west`)
  const sets = page.getByRole('region', { name: 'Consistency sets' })
  await sets.getByText('because the link is paused').waitFor()
  const badges = await sets.locator('.status').all()
  deepEqual(await Promise.all(badges.map(badge => badge.getAttribute('class'))), [
    'status good',
    'status warn',
    'status bad',
    'status calm',
  ])
  equal(await badges[1]?.textContent(), 'stalled')
  deepEqual([await seriousFindings(page), complaints], [[], []])
})

test('the operator is told to move the clients only once the whole set has failed over', { skip }, async () => {
  const whole = {
    set: 'steady',
    isConsistent: true,
    reason: null,
    cutTimeMs: 1,
    exportedRecords: 0,
    exportDirectory: null,
  }
  const unfinished = { ...whole, isConsistent: false, isUnfinished: true, reason: 'events is still a mirror' }
  for (const consistency of [whole, unfinished]) {
    engine.mirrors = [fakeMirror('orders')]
    const row = { errorCode: null, errorMessage: null, lags: [], partitions: [], openTransactions: 0 }
    engine.rows = [{ ...row, mirrorTopicName: 'orders', consistency }]
    const { page } = await browser.open(`${url}/#/links/west/mirrors/orders`)
    await page.getByRole('button', { name: 'Fail over' }).click()
    const dialog = page.getByRole('dialog')
    await dialog.getByRole('textbox').fill('orders')
    await dialog.getByRole('button', { name: 'Fail over' }).click()
    engine.mirrors = [fakeMirror('orders', { status: 'STOPPED' })]
    await dialog.getByText('1 of 1').waitFor()
    await dialog.getByText(consistency.isConsistent ? 'ended at its consistent cut' : 'is not ready').waitFor()
    equal(await dialog.getByText(RESTART_CLIENTS).count(), consistency.isConsistent ? 1 : 0)
  }
})

test('a set falls back only if the operator accepts the loss that the node has refused', { skip }, async t => {
  const row = { mirrorTopicName: 'orders', errorCode: null, errorMessage: null, lags: [], partitions: [] }
  const refusal = { errorCode: 40002, lossCode: 'CUT_NOT_USED', errorMessage: 'The cut is torn.' } as const
  let hasCut = true
  t.mock.method(engine, 'alterMirrors', async (...[, , { accept }]: Parameters<FakeEngine['alterMirrors']>) => [
    { ...row, openTransactions: 0, ...(!hasCut && !accept?.includes('CUT_NOT_USED') && refusal) },
  ])
  for (hasCut of [true, false]) {
    engine.mirrors = [fakeMirror('orders')]
    const { page } = await browser.open(`${url}/#/links/west`)
    await page.getByRole('button', { name: 'Fail over link' }).click()
    const dialog = page.getByRole('dialog')
    const act = dialog.getByRole('button', { name: 'Fail over' })
    if (!hasCut) {
      await dialog.getByText('The cut is torn.').first().waitFor()
      equal(await act.isEnabled(), false)
      await dialog.getByRole('checkbox', { name: 'Accept this loss (CUT_NOT_USED)' }).check()
    }
    await dialog.getByRole('textbox').fill('orders')
    deepEqual(await seriousFindings(page), [])
    const [request] = await Promise.all([page.waitForRequest(/:failover$/), act.click()])
    deepEqual(request.postDataJSON(), { mirror_topic_name_pattern: '.*', ...(!hasCut && { accept: ['CUT_NOT_USED'] }) })
  }
})
