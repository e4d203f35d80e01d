/** This version opens the data of the releases before the newest one, and keeps their public surface. */
import { describe, test } from 'node:test'
import { openedFor } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { isBefore, OLDER_RELEASES, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'
import { assertChainOpens } from '../../support/upgrade/release-chain.ts'
import { testDataAndSurface } from '../../support/upgrade/release-tests.ts'

const skip = skipWithout('java')
const WITH_CLIENT_MODE = OLDER_RELEASES.filter(release => !isBefore(release, '0.3.0'))

describe('the data of older releases', { skip: skipWithoutHistory() }, () => {
  for (const release of OLDER_RELEASES) testDataAndSurface(release)

  test('a joined node continues the mirrors of each release', { skip }, t =>
    assertChainOpens(openedFor(t), 'joined', OLDER_RELEASES),
  )

  test('a node in client mode continues the mirrors of each release', { skip }, t =>
    assertChainOpens(openedFor(t), 'client', WITH_CLIENT_MODE),
  )
})
