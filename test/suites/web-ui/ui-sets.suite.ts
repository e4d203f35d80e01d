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

test('a set falls back only with its own consent, even if it loses its cut after the dry run', { skip }, async () => {
  const cut = { set: 'steady', cutTimeMs: 1, exportedRecords: null, exportDirectory: null }
  for (const isConsistent of [true, false]) {
    engine.mirrors = [fakeMirror('orders')]
    const row = { errorCode: null, errorMessage: null, lags: [], partitions: [], openTransactions: 0 }
    const consistency = { ...cut, isConsistent, reason: isConsistent ? null : 'the cut is torn' }
    engine.rows = [{ ...row, mirrorTopicName: 'orders', consistency }]
    const { page } = await browser.open(`${url}/#/links/west`)
    await page.getByRole('button', { name: 'Fail over link' }).click()
    const dialog = page.getByRole('dialog')
    const act = dialog.getByRole('button', { name: 'Fail over' })
    await dialog.getByRole('textbox').fill('orders')
    equal(await act.isEnabled(), isConsistent)
    if (!isConsistent) {
      await dialog.getByText('would not fail over exactly once: the cut is torn').waitFor()
      await dialog.getByRole('checkbox', { name: 'Let a consistency set fall back' }).check()
    }
    deepEqual(await seriousFindings(page), [])
    const [request] = await Promise.all([page.waitForRequest(/:failover$/), act.click()])
    deepEqual(request.postDataJSON(), { mirror_topic_name_pattern: '.*', ...(isConsistent && { require_cut: true }) })
  }
})
