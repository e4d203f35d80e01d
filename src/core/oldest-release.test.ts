/** Which releases may run beside this one. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { OLDEST_RELEASE, releaseProblem, UNNAMED_RELEASE } from './oldest-release.ts'
import { version } from './version.ts'

test('the previous release, this one and newer ones pass', () => {
  for (const release of [OLDEST_RELEASE, version, '0.10.0', '1.0.0'])
    equal(releaseProblem('node 1', release), undefined)
})

test('an older release is refused with the upgrade step', () => {
  match(releaseProblem('node 1', '0.5.0') ?? '', /^node 1 runs release 0\.5\.0, .*: upgrade to 0\.6\.0 first$/)
  match(releaseProblem('node 1', UNNAMED_RELEASE) ?? '', /runs a release before 0\.6\.0, .*upgrade to 0\.6\.0 first$/)
})
