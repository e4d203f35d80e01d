/** What "a request named that loss" means. Each loss applies only to the topics of that request, while it is carried out. */
import type { Meaning } from './commands.ts'

export type NamedLoss =
  /** The groups need not read what the new primary has never had. Those records must still be on a cluster. */
  | { readonly kind: 'stranded' }
  /** The request's cluster may lose the records that the other cluster lacks, and its groups' offsets. */
  | { readonly kind: 'deletion' }
  /** The records that only one cluster has may be lost. */
  | { readonly kind: 'last-copy' }
  /** These groups may resume anywhere. With `isLasting`, they may do so at every later move too. */
  | { readonly kind: 'offsets'; readonly groups: readonly string[]; readonly isLasting: boolean }

/** A code without a row excuses nothing, so a new code that permits a loss must state here which one. */
const CODES: Readonly<Record<string, NamedLoss['kind']>> = {
  RECORDS_STRANDED: 'stranded',
  SOURCE_WRITES: 'stranded',
  GROUPS_NOT_SELECTED: 'offsets',
  GROUPS_NOT_SYNCED: 'offsets',
  GROUP_SKIPS_RECORDS: 'offsets',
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
    deletion: { kind: 'deletion' },
    exclusion: { kind: 'offsets', groups: [group], isLasting: true },
  }
  const ofCodes = [...accepted].flatMap(([code, refusal]): NamedLoss[] => {
    const kind = CODES[code]
    if (kind !== 'offsets') return kind ? [{ kind }] : []
    return [{ kind, groups: groups.filter(each => refusal.includes(each)), isLasting: false }]
  })
  return [...(means ? [meanings[means]] : []), ...ofCodes]
}
