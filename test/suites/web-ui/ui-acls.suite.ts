/** The web UI lists the ACL changes that a link withholds, in a browser against real nodes. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { after, test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { overflow, seriousFindings } from '../../support/ui/accessibility.ts'
import { UiBrowser } from '../../support/ui/browser.ts'
import { ensureBuiltUi } from '../../support/ui/built-ui.ts'
import { startUiFixture } from '../../support/ui/ui-fixture.ts'

const properties = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}
const topic = { resource_type: 'TOPIC', resource_name: 'orders', pattern_type: 'LITERAL' }
const writer = { ...topic, principal: 'User:app', host: '*', operation: 'WRITE', permission: 'ALLOW' }

const opened = new Opened()
after(() => opened.close())

test('the ACLs tab shows each withheld change with its command', { skip: skipWithout('chromium') }, async () => {
  ensureBuiltUi()
  const { source, node, link } = await opened.add(startUiFixture(['orders'], properties))
  const browser = await opened.add(UiBrowser.start())
  const count = async (field: string) =>
    ((await node.rest.call('GET', '/links/west/acls')) as Record<string, unknown[] | null>)[field]?.length
  await source.rest.call('POST', '/acls', writer)
  await link.alter({
    'acl.sync.enable': 'true',
    'acl.sync.scope': 'ALL',
    'acl.sync.ms': '1000',
    'acl.filters': '{"aclFilters":[{"resourceFilter":{"resourceType":"any"}}]}',
  })
  await eventually(async () => strictEqual(await count('data'), 1))
  await link.failOver(['orders'])
  await source.rest.call('DELETE', `/acls?${new URLSearchParams(writer)}`)
  await source.rest.call('POST', '/acls', { ...writer, principal: 'User:*', permission: 'DENY' })
  await eventually(async () => strictEqual(await count('withheld_changes'), 2))

  for (const check of [{ width: 1280 }, { width: 360, dark: true }]) {
    const { page, complaints } = await browser.open(`${node.rest.origin}/#/links/west/acls`, check)
    const changes = page.getByRole('region', { name: 'Withheld changes' })
    await changes.getByText('The link withholds 2 changes').waitFor()
    deepStrictEqual(await changes.locator('code').allTextContents(), [
      "kafka-acls --bootstrap-server DESTINATION:9092 --add --deny-principal 'User:*' --deny-host '*' " +
        '--operation Write --topic orders',
      'kafka-acls --bootstrap-server DESTINATION:9092 --remove --force --allow-principal User:app --allow-host ' +
        "'*' --operation Write --topic orders",
    ])
    deepStrictEqual([await seriousFindings(page), complaints], [[], []])
    ok((await overflow(page)) <= 0, `the view is wider than ${check.width} px`)
  }
})
