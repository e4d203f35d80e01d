/** This version opens the data of the releases before the newest one, and refuses to run beside their nodes. */
import { describe, test } from 'node:test'
import { openedFor } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MODES } from '../../support/scenarios/site.ts'
import { isBefore, OLDER_RELEASES, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'
import { assertChainOpens } from '../../support/upgrade/release-chain.ts'

const skip = skipWithout('java')
const WITH_CLIENT_MODE = OLDER_RELEASES.filter(release => !isBefore(release, '0.3.0'))

describe('the data of older releases', { skip: skipWithoutHistory() }, () => {
  for (const mode of MODES)
    test(`${mode} mode continues the mirrors of each release`, { skip }, t =>
      assertChainOpens(openedFor(t), mode, mode === 'client' ? WITH_CLIENT_MODE : OLDER_RELEASES),
    )
})
