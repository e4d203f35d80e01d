/** The tools that automate links, from the installed package against real Kafka, standalone and joined. */

import { test } from 'node:test'
import { connectionErrors, failbackRunbook, migrationRunbook, mutualTls } from '../../support/automation/kafka-tools.ts'
import { adminClientProgram, applyLifecycle } from '../../support/automation/links-as-code.ts'
import { startSites } from '../../support/automation/sites.ts'
import {
  terraformBidirectional,
  terraformLifecycle,
  terraformSourceInitiated,
} from '../../support/automation/terraform.ts'
import { skipFromCheckout } from '../../support/installed-package.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'

test('automation', { skip: skipWithout('java'), concurrency: 2 }, async t => {
  const opened = new Opened()
  t.after(() => opened.close())
  const sites = await startSites(opened)
  await Promise.all(
    [sites.standalone, sites.joined].map(site =>
      t.test(site.name, async t => {
        await t.test("Terraform's requests create, update and destroy a link and its mirrors", () =>
          terraformLifecycle(sites, site),
        )
        await t.test('kafka-cluster-links and kafka-mirrors migrate topics', () => migrationRunbook(sites, site))
      }),
    ),
  )
  await Promise.all([
    t.test('kafka-mirrors fails over, restores and reverses', () => failbackRunbook(sites)),
    t.test('the tools explain why they cannot connect', () => connectionErrors(sites)),
    t.test('the tools use the key store and trust store for https', () => mutualTls(sites)),
  ])
  await t.test("Terraform's requests manage a bidirectional link with prefixes", () => terraformBidirectional(sites))
  for (const site of [sites.standalone, sites.joined])
    await t.test(`Terraform's requests manage a link that a ${site.name} source initiates`, () =>
      terraformSourceInitiated(sites, site),
    )
  await Promise.all([
    t.test('apply and export manage a link on a standalone node', () => applyLifecycle(sites, sites.standalone)),
    t.test('apply and export manage a link in joined mode', () => applyLifecycle(sites, sites.joined)),
    t.test('a program compiles against the admin client and runs', { skip: skipFromCheckout }, () =>
      adminClientProgram(sites),
    ),
  ])
})
