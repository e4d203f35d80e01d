/** In every mode, this version opens what the newest release stored, works beside it, and keeps its public surface. */
import { describe } from 'node:test'
import { NEWEST_RELEASE, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'
import { testSurface, testUpgrades } from '../../support/upgrade/release-tests.ts'

describe('upgrades', { skip: skipWithoutHistory() }, () => {
  testUpgrades(NEWEST_RELEASE)
  testSurface(NEWEST_RELEASE)
})
