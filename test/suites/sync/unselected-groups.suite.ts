/** Every interface reports a group that reads a mirrored topic, and that the link does not select. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { eventually } from '../../support/eventually.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { drill } from '../../support/scenarios/drills.ts'
import { administer } from '../../support/scenarios/peers-fixture.ts'
import { UiBrowser } from '../../support/ui/browser.ts'
import { ensureBuiltUi } from '../../support/ui/built-ui.ts'

const skip = skipWithout('chromium')
const opened = new Opened()
let source: LockstepNode
let standby: LockstepNode

async function lockstep(line: string, { node = standby, code = 0 } = {}): Promise<string> {
  const result = await lockstepAt(node.rest.origin, line.split(' '))
  equal(result.code, code, `${line}: ${result.out}${result.err}`)
  return result.out
}

const commit = (groupId: string, topic: string) =>
  eventually(() =>
    administer({ node: source }, admin =>
      admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '0' }] }),
    ),
  )

const createLink = (link: string, options: string) =>
  lockstep(
    `link create ${link} --source-bootstrap-server ${source.bootstrap} --config consumer.offset.sync.ms=1000 ${options}`,
  )

const statusOf = async (link: string, code: number) =>
  JSON.parse(await lockstep(`status --link ${link} -o json`, { code })).links[0]

const syncedGroups = async (link: string): Promise<string> => await lockstep(`group list --link ${link}`)

before(async () => {
  if (!skip) ensureBuiltUi()
  ;[source, standby] = await opened.all<[LockstepNode, LockstepNode]>([LockstepNode.start(), LockstepNode.start()])
  for (const topic of ['orders', 'clicks']) await lockstep(`topic create ${topic}`, { node: source })
  await Promise.all([commit('shop-web', 'orders'), commit('billing', 'orders'), commit('analytics', 'clicks')])
  await createLink('shop', '--topics orders --groups shop-*')
  await eventually(async () => match(await syncedGroups('shop'), /shop-web/))
})
after(() => opened.close())

test('status calls the link not protected, and names the group', async () => {
  await eventually(async () => {
    const { protection, causes } = await statusOf('shop', 3)
    deepEqual([protection, causes.length, causes[0].code], ['NOT_PROTECTED', 1, 'GROUPS_NOT_SELECTED'])
    match(causes[0].message, /could skip records: billing\./)
  })
})

test('a drill fails, and names the group', async () => {
  const { result, checks } = await drill(standby, '--link shop', 3)
  const failed = checks.flatMap(({ findings }) => findings).filter(({ status }) => status === 'FAILED')
  deepEqual([result, [...new Set(failed.map(({ code }) => code))]], ['FAILED', ['GROUPS_NOT_SELECTED']])
  match(failed[0]?.message ?? '', /could skip records: billing\./)
})

test('a failover is refused while the source responds', async () => {
  const { code, out, err } = await lockstepAt(standby.rest.origin, ['failover', '--link', 'shop', '--force'])
  match(
    `${code} ${out} ${err}`.replaceAll(/\s+/g, ' '),
    /^[13] .*skip records: billing\..*--accept GROUPS_NOT_SELECTED/,
  )
})

test('the web UI calls the link not protected, and names the group', { skip }, async () => {
  const browser = await opened.add(UiBrowser.start())
  const { page } = await browser.open(`${standby.rest.origin}/#/links/shop`)
  const protection = page.getByRole('region', { name: 'Protection' })
  await protection.getByText('could skip records: billing.').waitFor()
  await protection.getByRole('heading', { name: 'Not protected', exact: true }).waitFor()
})

test('the link is protected once it excludes the group', async () => {
  await lockstep('link update shop --exclude-groups billing')
  await eventually(async () => equal((await statusOf('shop', 0)).protection, 'PROTECTED'))
})

test('a link that is created with only --topics syncs their groups', async () => {
  await createLink('web', '--topics clicks')
  await eventually(async () => match(await syncedGroups('web'), /analytics/))
  await eventually(async () => equal((await statusOf('web', 0)).protection, 'PROTECTED'))
})

/** Creates a link that does not select `billing`, and whose mirror has the name LINK.orders. */
async function partialLink(link: string): Promise<void> {
  await createLink(link, `--config link.prefix=${link}. --topics orders --groups shop-*`)
  await eventually(async () => match(await syncedGroups(link), /shop-web/))
}

test('apply fails a mirror over only if it names the loss', async t => {
  await partialLink('declared')
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-groups-'))
  t.after(() => rm(folder, { recursive: true, force: true }))
  const { links } = JSON.parse(await lockstep('export --link declared -o json'))
  const file = join(folder, 'links.json')
  await writeFile(
    file,
    JSON.stringify({ links: [{ ...links[0], mirrors: [{ topic: 'orders', state: 'failed-over' }] }] }),
  )
  const { code, err } = await lockstepAt(standby.rest.origin, ['apply', '-f', file, '--allow-failover'])
  match(`${code} ${err}`.replaceAll(/\s+/g, ' '), /^1 .*nothing was changed.*billing.*--accept GROUPS_NOT_SELECTED/)
  await lockstep(`apply -f ${file} --allow-failover --accept GROUPS_NOT_SELECTED`)
  match(await lockstep('mirror list --link declared'), /declared\.orders.*STOPPED/)
})

test('the web UI deletes a link once the loss is selected', { skip }, async () => {
  await partialLink('deleted')
  const browser = await opened.add(UiBrowser.start())
  const { page } = await browser.open(`${standby.rest.origin}/#/links/deleted`)
  await page.getByRole('button', { name: 'Delete link' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Fail over all mirrors').check()
  await dialog.getByText('could skip records: billing.').waitFor()
  const remove = dialog.getByRole('button', { name: 'Delete link' })
  equal(await remove.isDisabled(), true)
  await dialog.getByLabel('Accept this loss (GROUPS_NOT_SELECTED)').check()
  await dialog.getByRole('textbox').fill('deleted')
  await remove.click()
  await page.getByRole('heading', { level: 1, name: 'Overview' }).waitFor()
  await lockstep('link describe deleted', { code: 1 })
})

async function plannedLink(t: TestContext, options: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-groups-'))
  t.after(() => rm(folder, { recursive: true, force: true }))
  const line = `plan --mode standalone --source-bootstrap-server ${source.bootstrap} --sample 1s --directory plan ${options}`
  const program = join(repositoryRoot, 'src/bin/lockstep.ts')
  await promisify(execFile)(process.execPath, [program, ...line.split(' ')], { cwd: folder })
  return await readFile(join(folder, 'plan/links.yaml'), 'utf8')
}

test('a plan adds the groups that read its topics, unless it excludes them', async t => {
  await commit('debug', 'orders')
  const link = await plannedLink(t, '--topics orders --groups shop-* --exclude-groups debug')
  const filters = link.matchAll(/name: "?(shop-|billing|debug|analytics)"?,.*?(INCLUDE|EXCLUDE)/g)
  deepEqual(
    [...filters].map(([, name, type]) => `${type} ${name}`).sort(),
    ['EXCLUDE debug', 'INCLUDE billing', 'INCLUDE shop-'],
    link,
  )
})
