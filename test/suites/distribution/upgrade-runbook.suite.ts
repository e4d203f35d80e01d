/** This version runs the runbooks that the newest release's plan wrote, with that release's files and grants. */
import { describe } from 'node:test'
import { NEWEST_RELEASE, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'
import { testRunbooks } from '../../support/upgrade/release-tests.ts'

describe('released runbooks', { skip: skipWithoutHistory() }, () => testRunbooks(NEWEST_RELEASE))
