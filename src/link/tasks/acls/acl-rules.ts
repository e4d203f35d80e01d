/**
 * The rules for an ACL that only one of the two clusters has. ACL sync applies them, and the drill and the reverse read
 * them. The first row whose conditions hold decides. It is pure.
 */

/** What is known about one entry. */
export interface AclState {
  /** The cluster that has it. `both` is judged only for the link's own copies. */
  readonly at: 'source' | 'here' | 'both'
  readonly isDeny: boolean
  /**
   * - `owned`: the link has created it.
   * - `common`: both clusters have had it.
   * - `presumed`: the peer has presumably copied it, but this half has no record of that.
   */
  readonly record: 'owned' | 'common' | 'presumed' | 'none'
  /** Its primary from before the source's ACLs were read until now. `shared`: it has had no single one. */
  readonly primary: 'remote' | 'local' | 'shared'
  /** The link is bidirectional, so the source copies this cluster's ACLs too. */
  readonly hasPeer: boolean
  /** It applies to one of the link's topics. */
  readonly isOnTopics: boolean
  /** The previous round has not seen it at the source. */
  readonly isNew: boolean
  /** Its pattern reaches beyond the selection, or lies outside it. */
  readonly isTooWide: boolean
  /** This cluster has it only as a part of a wider entry, which the link has not created. */
  readonly isCovered: boolean
  /** Its principal is recorded as one of this cluster's nodes, or as the peer's link. */
  readonly isOfLockstep: boolean
  /** The operator has listed its principal in `acl.sync.site.principals`, or the peer's nodes use it. */
  readonly isOfOneSite: boolean
  /** It has disappeared from a source that had none of the link's topics. */
  readonly isLost: boolean
  /** Clients of this cluster's topics outside the link may need it. */
  readonly servesOthers: boolean
  /** The change could reduce access to a stopped mirror. */
  readonly harmsStopped: boolean
  /** It would be the first ACL on a resource that clients of a stopped mirror may use without one. */
  readonly closesOpen: boolean
  /** The change would grant too much, because another one is withheld. */
  readonly needsWithheld: boolean
}

/**
 * - `leave`: the difference is in order, or is the peer's to remove.
 * - `withhold`: the link lists the change with its command.
 * - `report`: the entry is not the link's to delete, and the drill prints the command.
 */
export type AclAction = 'copy' | 'delete' | 'leave' | 'withhold' | 'report'

export interface AclRule {
  readonly when: Partial<AclState>
  readonly action: AclAction
  /** The code with which the drill fails while this cluster has such an ALLOW. A reverse refuses ACCESS_REVOKED. */
  readonly fails?: 'ACCESS_REVOKED' | 'ACL_TOO_WIDE'
}

const REVOKED = 'ACCESS_REVOKED'
const wideCopy = { record: 'owned', isTooWide: true, isDeny: false } as const

// biome-ignore format: a table
export const ACL_RULES = {
  // Only the source has the entry.
  removedWideCopy: { when: { at: 'source', ...wideCopy }, action: 'leave' },
  // A cluster that allows access without an ACL gets a placeholder, or every client could use the resource.
  closedByOtherSite: { when: { at: 'source', isOfOneSite: true, isDeny: false, primary: 'remote', isTooWide: false }, action: 'leave' },
  ofOtherSite: { when: { at: 'source', isOfOneSite: true, isDeny: false }, action: 'leave' },
  // A copy would outlive the revocation of the wider entry.
  covered: { when: { at: 'source', isCovered: true }, action: 'leave' },
  denyOfStopped: { when: { at: 'source', isDeny: true, harmsStopped: true }, action: 'withhold' },
  onlyAtStandby: { when: { at: 'source', hasPeer: true, primary: 'local' }, action: 'leave' },
  notNarrowed: { when: { at: 'source', isTooWide: true, isDeny: false }, action: 'withhold' },
  deletedCopy: { when: { at: 'source', primary: 'shared', record: 'owned' }, action: 'withhold' },
  deletedHere: { when: { at: 'source', primary: 'shared', record: 'common' }, action: 'withhold' },
  splitTopics: { when: { at: 'source', primary: 'shared', hasPeer: true, isDeny: false, isOnTopics: true }, action: 'withhold' },
  // The peer must see its own entry before the copy exists. After a revocation, it would take the copy for a new grant.
  unseenByPeer: { when: { at: 'source', primary: 'shared', hasPeer: true, isDeny: false, isNew: true }, action: 'leave' },
  lacksDeny: { when: { at: 'source', needsWithheld: true }, action: 'withhold' },
  firstAcl: { when: { at: 'source', closesOpen: true }, action: 'withhold' },
  granted: { when: { at: 'source' }, action: 'copy' },

  // Both clusters have it.
  wideCopy: { when: { at: 'both', ...wideCopy }, action: 'withhold', fails: 'ACL_TOO_WIDE' },
  inSync: { when: { at: 'both' }, action: 'leave' },

  // Only this cluster has it.
  neverShared: { when: { record: 'none' }, action: 'leave' },
  wideCopyAtPrimary: { when: { primary: 'local', ...wideCopy }, action: 'withhold', fails: 'ACL_TOO_WIDE' },
  copyOfStopped: { when: { record: 'owned', harmsStopped: true, primary: 'local' }, action: 'withhold' },
  onlyAtPrimary: { when: { primary: 'local' }, action: 'leave' },
  copyAfterMigration: { when: { record: 'owned', harmsStopped: true, primary: 'shared', hasPeer: false }, action: 'withhold' },
  // The source may have revoked it too, so a reverse must not copy it back unasked.
  lostBySource: { when: { isLost: true }, action: 'withhold', fails: REVOKED },
  copyInUse: { when: { record: 'owned', harmsStopped: true }, action: 'withhold', fails: REVOKED },
  limitsWithheld: { when: { record: 'owned', needsWithheld: true }, action: 'withhold' },
  revokedCopy: { when: { record: 'owned' }, action: 'delete', fails: REVOKED },
  // From here on, an administrator of this cluster has created the entry.
  ofLockstep: { when: { isOfLockstep: true }, action: 'leave' },
  ofThisSite: { when: { isOfOneSite: true }, action: 'leave' },
  afterMigration: { when: { primary: 'shared', hasPeer: false }, action: 'leave' },
  ofOneWayLink: { when: { hasPeer: false }, action: 'report', fails: REVOKED },
  noSinglePrimary: { when: { primary: 'shared' }, action: 'report', fails: REVOKED },
  unrecorded: { when: { record: 'presumed' }, action: 'report', fails: REVOKED },
  partOfWider: { when: { isCovered: true }, action: 'report', fails: REVOKED },
  wideOriginal: { when: { isTooWide: true }, action: 'report', fails: REVOKED },
  neededOutside: { when: { servesOthers: true }, action: 'report', fails: REVOKED },
  // The next switch would otherwise undo the revocation.
  revokedOriginal: { when: {}, action: 'delete', fails: REVOKED },
} as const satisfies Record<string, AclRule>

export type AclRuleName = keyof typeof ACL_RULES

const ROWS = Object.entries<AclRule>(ACL_RULES).map(([name, { when }]) => ({
  name: name as AclRuleName,
  conditions: Object.entries(when) as [keyof AclState, unknown][],
}))

export const ruleFor = (state: AclState): AclRuleName =>
  ROWS.find(({ conditions }) => conditions.every(([fact, value]) => state[fact] === value))?.name ?? 'revokedOriginal'
