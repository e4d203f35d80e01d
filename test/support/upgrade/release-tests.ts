/** Declares the tests that every release gets. They run one at a time, because another suite's clusters run beside them. */
import { test } from 'node:test'
import { type Opened, openedFor } from '../opened.ts'
import { skipWithout, type Tool } from '../requirements.ts'
import { assertJoinedUpgrade, assertStandaloneUpgrade, assertSurfaceKept, isBeforeFormat3 } from './broker-upgrades.ts'
import { assertClientModeUpgrade } from './client-mode-upgrade.ts'
import { assertPeersUpgrade } from './peers-upgrade.ts'
import { isBefore, isRolling, previousRelease, type Release } from './previous-release.ts'
import { assertSetsAndPairsUpgrade } from './sets-and-pairs.ts'
import { TailUpgrade } from './tail-upgrade.ts'

type Scenario = (opened: Opened, root: string, release: Release) => Promise<void>

const scenarioOf =
  (release: Release) =>
  (name: string, run: Scenario, ...tools: Tool[]): void =>
    void test(name, { skip: skipWithout(...tools) }, async t =>
      run(openedFor(t), await previousRelease(release), release),
    )

export function testSurface(release: Release): void {
  const scenario = scenarioOf(release)
  scenario(`every command, flag, property, metric, error and export of ${release} still exists`, (_, root) =>
    assertSurfaceKept(root),
  )
}

/** Upgrades in each mode and with each feature that the release has. */
export function testUpgrades(release: Release): void {
  const scenario = scenarioOf(release)
  const how = isRolling(release) ? 'one after the other' : 'together'
  scenario(
    `a standalone node is upgraded from ${release} after kill -9, with users and an exported tail`,
    assertStandaloneUpgrade,
  )
  scenario(`two joined nodes are upgraded from ${release} ${how}`, assertJoinedUpgrade, 'java')
  if (isBeforeFormat3(release)) return
  scenario(`two nodes in client mode are upgraded from ${release} ${how}`, assertClientModeUpgrade, 'java')
  scenario(`peers are upgraded from ${release}, with forwarded producers`, assertPeersUpgrade)
  if (isBefore(release, '0.4.0')) return
  scenario(
    `a joined node is upgraded from ${release} after kill -9, with its tails and recovery points`,
    async (opened, root) => (await TailUpgrade.start(opened, root)).assertUpgraded(),
    'java',
  )
  if (isBefore(release, '0.5.0')) return
  scenario(`consistency sets and reversed pairs are upgraded from ${release}`, assertSetsAndPairsUpgrade, 'java')
}
