/** The rolling upgrades, rollbacks and runbooks of the releases before the newest one, and scripts for all releases. */
import { describe, test } from 'node:test'
import { openedFor } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MODES } from '../../support/scenarios/site.ts'
import {
  isBefore,
  OLDER_RELEASES,
  RELEASE_NAMES,
  type Release,
  skipWithoutHistory,
} from '../../support/upgrade/previous-release.ts'
import { testRunbooks, testUpgrades } from '../../support/upgrade/release-tests.ts'
import { ReleasedRunbooks } from '../../support/upgrade/released-runbooks.ts'
import { assertSuperUsersMove } from '../../support/upgrade/super-users.ts'
import { TailUpgrade } from '../../support/upgrade/tail-upgrade.ts'

const skip = skipWithout('java')
const hasPlan = (release: Release): boolean => !isBefore(release, '0.4.0')

describe('upgrades from older releases', { skip: skipWithoutHistory() }, () => {
  for (const release of OLDER_RELEASES.toReversed()) testUpgrades(release)
  for (const release of OLDER_RELEASES.filter(hasPlan)) testRunbooks(release)

  test('every release before 0.4.0 refuses tails, until the node has copied its logs in full', { skip }, async t => {
    const site = await TailUpgrade.start(openedFor(t))
    await site.assertRefusedBy(RELEASE_NAMES.filter(release => isBefore(release, '0.4.0')))
  })

  for (const release of RELEASE_NAMES.filter(hasPlan))
    test(`a script for ${release} finds its files in a plan without --node`, { skip }, async t => {
      const runbooks = await ReleasedRunbooks.start(openedFor(t), release)
      await runbooks.follow({ mode: 'client', purpose: 'disaster-recovery', isScript: true })
    })

  for (const mode of MODES)
    test(`the CLI of 0.4.0 cuts over a super user in ${mode} mode`, { skip }, t =>
      assertSuperUsersMove(openedFor(t), mode),
    )
})
