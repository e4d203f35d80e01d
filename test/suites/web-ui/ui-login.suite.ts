/** The page of a node that wants a login: it asks for user and password itself, and tells of a wrong one. */
import { deepStrictEqual, doesNotMatch } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { AdminClient } from '../../../src/admin/admin-client.ts'
import { STANDARD_AUTHORIZER_CLASS as AUTHORIZER } from '../../../src/broker/metadata/standard-authorizer.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { seriousFindings } from '../../support/ui/accessibility.ts'
import { UiBrowser } from '../../support/ui/browser.ts'
import { ensureBuiltUi } from '../../support/ui/built-ui.ts'

test('where REST wants a login the page asks for it, and tells of a wrong one', {
  skip: skipWithout('chromium'),
}, async () => {
  ensureBuiltUi()
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-page-'))
  const users = join(folder, 'users')
  await writeFile(users, 'olga: correct horse\n')
  const node = await LockstepNode.start({ properties: { 'rest.users': users } })
  const browser = await UiBrowser.start()
  try {
    const { page } = await browser.open(node.rest.origin)
    const logIn = async (password: string) => {
      await page.getByLabel('User').fill('olga')
      await page.getByLabel('Password').fill(password)
      await page.getByRole('button', { name: 'Log in' }).click()
    }
    await logIn('wrong')
    await page.getByRole('alert').getByText('wrong user or password').waitFor()
    deepStrictEqual(await seriousFindings(page), [])
    await logIn('correct horse')
    await page.getByText('No links yet').waitFor()
    await page.getByText('Live', { exact: true }).waitFor()
    await page.reload()
    await page.getByText('No links yet').waitFor()
    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByRole('button', { name: 'Log in' }).waitFor()
  } finally {
    await browser.close()
    await node.close()
    await rm(folder, { recursive: true, force: true })
  }
})

test('the next user sees nothing of the previous one', { skip: skipWithout('chromium') }, async t => {
  ensureBuiltUi()
  const opened = new Opened()
  t.after(() => opened.close())
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-page-'))
  t.after(() => rm(folder, { recursive: true }))
  const users = join(folder, 'users')
  await writeFile(users, 'olga: correct horse\nguest: correct horse\n')
  const properties = { 'rest.users': users, 'authorizer.class.name': AUTHORIZER, 'super.users': 'User:olga' }
  const node = await opened.add(LockstepNode.start({ properties }))
  const { page } = await (await opened.add(UiBrowser.start())).open(node.rest.origin)
  const logIn = async (user: string): Promise<void> => {
    await page.getByLabel('User').fill(user)
    await page.getByLabel('Password').fill('correct horse')
    await page.getByRole('button', { name: 'Log in' }).click()
    await page.getByRole('button', { name: 'Log out' }).waitFor()
  }
  const open = async (view: string): Promise<void> => {
    await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: view }).click()
    await page.getByRole('heading', { name: view }).waitFor()
  }
  await logIn('olga')
  await page.getByText('Live', { exact: true }).waitFor()
  const admin = new AdminClient({ url: node.rest.origin, user: 'olga', password: 'correct horse' })
  const configs = [{ name: 'bootstrap.servers', value: node.bootstrap }]
  await admin.rest.post('/links', {
    query: { link_name: 'payroll', validate_link: false },
    body: { source_cluster_id: 'other', configs },
  })
  await open('Events')
  await page.getByRole('main').getByText('payroll').first().waitFor()
  await page.getByRole('button', { name: 'Log out' }).click()
  await logIn('guest')
  for (const view of ['Events', 'Nodes']) {
    await open(view)
    doesNotMatch(await page.getByRole('main').innerText(), /payroll|127\.0\.0\.1/)
  }
})
