/** This version opens everything that each release before the newest one has stored, once all its nodes have stopped. */
import { describe } from 'node:test'
import { OLDER_RELEASES, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'
import { testUpgrades } from '../../support/upgrade/release-tests.ts'

describe('upgrades from older releases', { skip: skipWithoutHistory() }, () => {
  for (const release of OLDER_RELEASES.toReversed()) testUpgrades(release)
})
