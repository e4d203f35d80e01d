/** Every row of the table, reached by changing as few facts of an ordinary entry as it needs. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from '../../fakes/acl-notation.ts'
import type { PrimarySides, Side } from '../../remote/status/primary-sides.ts'
import { primaryOf } from './acl-direction.ts'
import { ACL_RULES, type AclRule, type AclRuleName, type AclState, ruleFor } from './acl-rules.ts'

/** An ALLOW that only the primary of a bidirectional link has. */
const GRANT: AclState = {
  at: 'source',
  isDeny: false,
  record: 'none',
  primary: 'remote',
  hasPeer: true,
  isOnTopics: false,
  isNew: false,
  isTooWide: false,
  isCovered: false,
  isOfLockstep: false,
  isOfOneSite: false,
  isLost: false,
  servesOthers: false,
  harmsStopped: false,
  closesOpen: false,
  needsWithheld: false,
}
const COPY = { at: 'here', record: 'owned' } as const
const ORIGINAL = { at: 'here', record: 'common' } as const

const CASES: Record<AclRuleName, readonly [Partial<AclState>, string]> = {
  removedWideCopy: [{ record: 'owned', isTooWide: true }, 'leave'],
  closedByOtherSite: [{ isOfOneSite: true }, 'leave'],
  ofOtherSite: [{ isOfOneSite: true, primary: 'local' }, 'leave'],
  covered: [{ isCovered: true, isDeny: true, harmsStopped: true }, 'leave'],
  denyOfStopped: [{ isDeny: true, harmsStopped: true, primary: 'local' }, 'withhold'],
  onlyAtStandby: [{ primary: 'local', isTooWide: true }, 'leave'],
  notNarrowed: [{ isTooWide: true }, 'withhold'],
  deletedCopy: [{ primary: 'shared', record: 'owned', hasPeer: false }, 'withhold'],
  deletedHere: [{ primary: 'shared', record: 'common', isDeny: true }, 'withhold'],
  splitTopics: [{ primary: 'shared', isOnTopics: true, isNew: true }, 'withhold'],
  unseenByPeer: [{ primary: 'shared', isNew: true }, 'leave'],
  lacksDeny: [{ needsWithheld: true }, 'withhold'],
  firstAcl: [{ closesOpen: true }, 'withhold'],
  granted: [{ record: 'common', isNew: true, isOnTopics: true }, 'copy'],
  wideCopy: [{ at: 'both', record: 'owned', isTooWide: true }, 'withhold ACL_TOO_WIDE'],
  inSync: [{ at: 'both', record: 'owned', isTooWide: true, isDeny: true }, 'leave'],
  neverShared: [{ at: 'here' }, 'leave'],
  wideCopyAtPrimary: [{ ...COPY, primary: 'local', isTooWide: true }, 'withhold ACL_TOO_WIDE'],
  copyOfStopped: [{ ...COPY, primary: 'local', harmsStopped: true }, 'withhold'],
  onlyAtPrimary: [{ ...COPY, primary: 'local' }, 'leave'],
  copyAfterMigration: [{ ...COPY, primary: 'shared', hasPeer: false, harmsStopped: true }, 'withhold'],
  lostBySource: [{ ...COPY, isLost: true }, 'withhold ACCESS_REVOKED'],
  copyInUse: [{ ...COPY, primary: 'shared', harmsStopped: true }, 'withhold ACCESS_REVOKED'],
  limitsWithheld: [{ ...COPY, isDeny: true, needsWithheld: true }, 'withhold'],
  revokedCopy: [{ ...COPY, isTooWide: true, hasPeer: false }, 'delete ACCESS_REVOKED'],
  ofLockstep: [{ ...ORIGINAL, isOfLockstep: true }, 'leave'],
  ofThisSite: [{ ...ORIGINAL, isOfOneSite: true }, 'leave'],
  afterMigration: [{ ...ORIGINAL, primary: 'shared', hasPeer: false }, 'leave'],
  ofOneWayLink: [{ ...ORIGINAL, hasPeer: false }, 'report ACCESS_REVOKED'],
  noSinglePrimary: [{ ...ORIGINAL, primary: 'shared' }, 'report ACCESS_REVOKED'],
  unrecorded: [{ ...ORIGINAL, record: 'presumed' }, 'report ACCESS_REVOKED'],
  partOfWider: [{ ...ORIGINAL, isCovered: true }, 'report ACCESS_REVOKED'],
  wideOriginal: [{ ...ORIGINAL, isTooWide: true }, 'report ACCESS_REVOKED'],
  neededOutside: [{ ...ORIGINAL, servesOthers: true }, 'report ACCESS_REVOKED'],
  revokedOriginal: [ORIGINAL, 'delete ACCESS_REVOKED'],
}

for (const [name, [facts, expected]] of Object.entries(CASES))
  test(`the rule ${name} says: ${expected}`, () => {
    const found = ruleFor({ ...GRANT, ...facts })
    const { action, fails }: AclRule = ACL_RULES[found]
    deepEqual([found, `${action} ${fails ?? ''}`.trim()], [name, expected])
  })

// The source's list may be from the time when it was the standby, and may lack this cluster's latest changes.
test('a source that has become the primary during a round decides nothing in that round', () => {
  const sidesWith = (ofLink: Side) => ({ peer: {}, ofLink }) as PrimarySides
  const actions = (before: Side, now: Side): string => {
    const primary = primaryOf({ before: sidesWith(before), sides: sidesWith(now) }, parse('ALLOW ann READ GROUP g'))
    return [{ record: 'common' } as const, COPY, ORIGINAL]
      .map(facts => ACL_RULES[ruleFor({ ...GRANT, ...facts, primary })].action)
      .join()
  }
  equal(actions('remote', 'remote'), 'copy,delete,delete')
  equal(actions('local', 'remote'), 'leave,leave,leave')
  equal(actions('remote', 'local'), 'leave,leave,leave')
  equal(actions('both', 'remote'), 'withhold,delete,report')
})
