/** What "a request named that loss" means. Each loss applies only to the topics of that request, while it is carried out. */
import type { AccessLoss } from './access-law.ts'
import type { Meaning } from './commands.ts'

export type NamedLoss =
  /**
   * The applications do without what the new primary has never had: records, the offsets of a group, and changes of
   * ACLs. Those records must still be on a cluster or in an export.
   */
  | { readonly kind: 'stranded' }
  /** The request's cluster may lose the records that the other cluster lacks, and its groups' offsets. */
  | { readonly kind: 'deletion' }
  /** The records that only the request's cluster has may be lost. */
  | { readonly kind: 'last-copy' }
  /** These groups may resume anywhere. With `isLasting`, they may do so at every later move too. */
  | { readonly kind: 'offsets'; readonly groups: readonly string[]; readonly isLasting: boolean }
  /** The new primary may do without the revocations, or the grants, that it has not received. */
  | { readonly kind: AccessLoss }

/** A code without a row excuses nothing, so a new code that permits a loss must state here which one. */
const CODES: Readonly<Record<string, 'stranded' | 'last-copy' | AccessLoss | 'listed groups' | 'all groups'>> = {
  SOURCE_WRITES: 'stranded',
  PRIMARY_RESTORED: 'stranded',
  RECORDS_NOT_EXPORTED: 'last-copy',
  GROUPS_NOT_SELECTED: 'listed groups',
  GROUP_SKIPS_RECORDS: 'listed groups',
  GROUPS_UNKNOWN: 'all groups',
  GROUP_OFFSETS_DELETED: 'all groups',
  ACCESS_REVOKED: 'revocations',
  ACCESS_LOST: 'grants',
}

interface Request {
  readonly means: Meaning | undefined
  /** The group in the request's line. */
  readonly group: string
  /** By code, the refusal that has offered it. */
  readonly accepted: ReadonlyMap<string, string>
  readonly groups: readonly string[]
}

export function namedLosses({ means, group, accepted, groups }: Request): NamedLoss[] {
  const meanings: Readonly<Record<Meaning, NamedLoss>> = {
    failover: { kind: 'stranded' },
    // Its purpose is that the old source accepts writes which nothing copies.
    unblock: { kind: 'stranded' },
    standby: { kind: 'stranded' },
    deletion: { kind: 'deletion' },
    exclusion: { kind: 'offsets', groups: [group], isLasting: true },
  }
  const ofCodes = [...accepted].flatMap(([code, refusal]): NamedLoss[] => {
    const kind = CODES[code]
    if (kind !== 'listed groups' && kind !== 'all groups') return kind ? [{ kind }] : []
    const named = groups.filter(each => kind === 'all groups' || refusal.includes(each))
    return [{ kind: 'offsets', groups: named, isLasting: false }]
  })
  return [...(means ? [meanings[means]] : []), ...ofCodes]
}
