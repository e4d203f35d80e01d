/**
 * The page before one of two nodes with a bidirectional link: an ordinary topic is made a mirror of what the other
 * cluster has, and both change roles.
 */
import { deepStrictEqual, match, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { startFakeRegistry } from '../../../src/adapters/schema-registry/fakes/fake-registry.ts'
import { AdminClient } from '../../../src/admin/index.ts'
import { eventually } from '../../support/eventually.ts'
import { writeRaw } from '../../support/forwarding/raw-write.ts'
import { skipWithout } from '../../support/requirements.ts'
import {
  createTopic,
  fill,
  mirrorInWest,
  type PeersFixture,
  startPeersFixture,
} from '../../support/scenarios/peers-fixture.ts'
import { assertUsable, seriousFindings } from '../../support/ui/accessibility.ts'
import { type BrowserWindow, UiBrowser } from '../../support/ui/browser.ts'
import { ensureBuiltUi } from '../../support/ui/built-ui.ts'

const skip = skipWithout('chromium')
let fixture: PeersFixture
let browser: UiBrowser
let window: BrowserWindow

before(async () => {
  if (skip !== false) return
  ensureBuiltUi()
  fixture = await startPeersFixture({ 'metadata.max.age.ms': '1000' })
  browser = await UiBrowser.start()
  window = await browser.open(`${fixture.east.node.rest.origin}/#/links/twin`)
})
after(async () => {
  await browser?.close()
  await fixture?.close()
})

test('a topic that was lost to its successor is restored: what is cut off is told, its name typed', {
  skip,
}, async () => {
  const { east, west } = fixture
  const { page } = window
  const dialog = page.getByRole('dialog')
  await createTopic(east, 'orders', 2)
  await fill(east, 'orders', 'a')
  await west.link.mirror('orders')
  await eventually(async () =>
    match(String((await west.link.describe('orders')).mirror_lags.map(({ lag }) => lag)), /^0,0$/),
  )
  await west.link.failOver(['orders'])
  await eventually(() => fill(east, 'orders', 'lost'))
  // The half of the other cluster is looked at now and then; before that there is nothing to restore from.
  await eventually(async () =>
    strictEqual((await east.link.restore('orders', { validateOnly: true }))?.error_code, null),
  )
  await page.getByRole('button', { name: 'Restore topics' }).click()
  await dialog.getByRole('checkbox', { name: 'Select orders' }).click()
  await dialog.getByRole('button', { name: 'Dry run of 1 topic' }).click()
  await dialog.getByText('records that will be truncated').waitFor()
  // A recopy needs an export on the operator's machine.
  strictEqual(await dialog.getByRole('checkbox', { name: /new mirror/ }).count(), 0)
  deepStrictEqual(await seriousFindings(page), [])
  await dialog.getByRole('textbox').fill('orders')
  await dialog.getByRole('button', { name: 'Restore', exact: true }).click()
  await dialog.getByText('1 of 1').waitFor()
  strictEqual((await east.link.describe('orders')).mirror_status, 'ACTIVE')
  await dialog.getByRole('button', { name: 'Close' }).last().click()
  await page.getByRole('link', { name: 'orders' }).waitFor()
})

test('a mirror and its source change roles: dry run, progress at both ends, what it cost', { skip }, async () => {
  const { east, west } = fixture
  const { page } = window
  const dialog = page.getByRole('dialog')
  await eventually(() => east.link.must('reverse-and-start-mirror?validate_only=true', ['orders']))
  await page.goto(`${east.node.rest.origin}/#/links/twin/mirrors/orders`)
  await page.getByRole('button', { name: 'Reverse', exact: true }).click()
  await dialog.getByText('records of lag').waitFor()
  await dialog.getByRole('button', { name: 'Reverse', exact: true }).click()
  await dialog.getByText('1 of 1').waitFor()
  strictEqual((await east.link.describe('orders')).mirror_status, 'STOPPED')
  await west.link.waitForStatus('orders', 'ACTIVE')
  await dialog.getByRole('button', { name: 'Close' }).last().click()
  await page.getByText(/^The reverse has ended. Both topics were read-only for /).waitFor()
  await page.goto(`${east.node.rest.origin}/#/links/twin`)
  await page.getByText('This cluster is the primary for 1 topic. The other cluster is the standby.').waitFor()
})

test('the map shows both clusters with their addresses, and the link in both directions', { skip }, async () => {
  await window.page.goto(`${fixture.east.node.rest.origin}/#/`)
  const map = window.page.getByRole('figure', { name: 'Linked clusters' })
  await map.getByRole('img', { name: 'bidirectional link' }).waitFor()
  for (const { node } of [fixture.east, fixture.west]) await map.getByText(node.bootstrap).waitFor()
  strictEqual(await map.locator('.cluster').count(), 2)
})

test('the Schemas tab shows subjects as text, why one failed, and a registry that fails', { skip }, async t => {
  const { east, west } = fixture
  const { page } = window
  const [source, destination] = await Promise.all([startFakeRegistry(), startFakeRegistry()])
  for (const registry of [source, destination]) t.after(registry.close)
  const markup = '<img src=x onerror=alert(1)>'
  destination.register('local-value', '"int"')
  source.register(markup, '"long"')
  source.register('orders-value', '"string"')
  await new AdminClient({ url: east.node.rest.origin }).createLink('typed', {
    configs: {
      'bootstrap.servers': west.node.bootstrap,
      'cluster.link.prefix': 'west.',
      'schema.sync.enable': 'true',
      'schema.sync.ms': '1000',
      'schema.sync.source.url': source.url,
      'schema.sync.destination.url': destination.url,
    },
  })
  await page.goto(`${east.node.rest.origin}/#/links/typed`)
  await page.getByRole('link', { name: 'Schemas', exact: true }).click()
  const tab = page.getByRole('region', { name: 'Schemas' })
  await tab.getByText(`${markup}: the id 1 of version 1 means another schema`).waitFor()
  const row = tab.getByRole('row').filter({ hasText: 'orders-value as west.orders-value' })
  for (const text of ['1 of 1', 'synced']) await row.getByText(text).waitFor()
  deepStrictEqual(await seriousFindings(page), [])
  source.intercept = (_request, response) => Boolean(response.writeHead(401).end())
  await tab.getByText('The last round has no result: the source registry returned HTTP 401').waitFor()
  await tab.getByRole('row').filter({ hasText: 'orders-value' }).getByText('unknown').waitFor()
})

test('a link that forwards shows the direct and forwarded rates, and unknown ones as such', { skip }, async () => {
  const { east, west } = fixture
  const { page } = window
  await createTopic(west, 'moving', 1)
  await east.link.mirror('moving')
  await page.goto(`${east.node.rest.origin}/#/links/twin`)
  const row = page.getByRole('row').filter({ hasText: 'moving' })
  await row.waitFor()
  await east.link.alter({ 'mirror.produce.forwarding.enable': 'true' })
  await page.getByRole('button', { name: 'Forwarded', exact: true }).waitFor()
  const rates = async () => (await row.getByRole('gridcell').allTextContents()).slice(-2).join(' ')
  // A record in the mirror's first fetch response would be backlog, which the rates leave out.
  await eventually(async () => strictEqual(await rates(), '0/s 0/s'))
  await eventually(async () => strictEqual((await writeRaw(east.node, 'moving', { sequence: 0 })).offset, 0))
  await eventually(async () => match(await rates(), /^0\/s 0\.\d+\/s$/))
  deepStrictEqual(await seriousFindings(page), [])
  await east.link.must('pause', ['moving'])
  await eventually(async () => strictEqual(await rates(), 'unknown unknown'))
  await row.getByRole('link', { name: 'moving' }).click()
  await page.getByText('Records written directly to the source: unknown. Forwarded: unknown').waitFor()
})

test('with the primary lost, the page states the cause once, fails the link over, and names the failback', {
  skip,
}, async () => {
  const { east, west } = fixture
  const topics = ['audit', 'clicks', 'payments']
  await west.link.alter({ 'availability.check.ms': '1000', 'availability.check.consecutive.failure.threshold': '2' })
  for (const topic of topics) await mirrorInWest(fixture, topic)
  const { page, complaints } = await browser.open(`${west.node.rest.origin}/#/links/twin`)
  const protection = page.getByRole('region', { name: 'Protection' })
  const verdict = (name: string) => protection.getByRole('heading', { name, exact: true })
  const lags = page.locator('.grid-row .figure:has(.live-figure)').filter({ hasNotText: /s$/ })
  await verdict('Protected').waitFor()
  await protection.getByText(`cluster ${east.node.clusterId}. This cluster is the standby for 4 topics.`).waitFor()
  await protection.getByText('would lose less than a second of writes').waitFor()
  await eventually(async () => deepStrictEqual(await lags.allInnerTexts(), ['0', '0', '0', '0']))
  await page.route(/\/nodes$/, route => route.abort())
  await verdict('Protection unknown').waitFor()
  await page.unrouteAll()

  await east.node.kill()
  await protection.getByText('If you cannot wait for that, fail over.').waitFor()
  await verdict('Not protected').waitFor()
  await protection.getByText(/would lose up to the last [\d.]+ s of writes/).waitFor()
  await eventually(async () => {
    deepStrictEqual(await protection.locator('li strong').allInnerTexts(), ['4 mirrors cannot reach the source'])
    deepStrictEqual(await page.locator('.grid-row .status').allInnerTexts(), Array(4).fill('source unavailable'))
    deepStrictEqual(await page.locator('.grid-row .cell-note').allInnerTexts(), [])
    deepStrictEqual(await lags.allInnerTexts(), ['–', '–', '–', '–'])
    strictEqual(await page.locator('.figures dt:text("Max partition lag") + dd').textContent(), 'unknown')
  })
  await assertUsable(page, 'source-lost')

  await protection.getByRole('button', { name: 'Fail over link' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.locator('.toll li', { hasText: 'records not mirrored' }).getByText('unknown', { exact: true }).waitFor()
  await assertUsable(page, 'source-lost-dry-run')
  strictEqual((await west.link.describe('audit')).mirror_status, 'SOURCE_UNAVAILABLE')
  await dialog.getByRole('textbox').fill('twin')
  const act = dialog.getByRole('button', { name: 'Fail over 4 mirrors' })
  const [request] = await Promise.all([page.waitForRequest(/:failover$/), act.click()])
  // Only a pattern also cancels the creations that wait for a quota.
  deepStrictEqual(request.postDataJSON(), { mirror_topic_name_pattern: '.*' })
  await protection.getByText('This cluster is the primary for 4 topics').waitFor()
  await dialog.getByText('4 of 4').waitFor()
  for (const topic of [...topics, 'orders']) strictEqual((await west.link.describe(topic)).mirror_status, 'STOPPED')
  await dialog.getByRole('button', { name: 'Close' }).last().click()
  await verdict('Not protected').waitFor()
  await protection.getByText('lockstep failback --link twin').waitFor()
  strictEqual(await page.getByRole('button', { name: 'Fail over link' }).count(), 0)
  await assertUsable(page, 'failed-over')

  // The returned cluster responds, but it is no standby yet.
  const listed = page.waitForResponse(response => response.url().endsWith('/source-topics') && response.ok())
  await east.node.start()
  await (await listed).finished()
  await protection.getByText('lockstep failback --link twin').waitFor()
  deepStrictEqual(complaints, [])
})

test('the page complained of nothing', { skip }, () => deepStrictEqual(window.complaints, []))
