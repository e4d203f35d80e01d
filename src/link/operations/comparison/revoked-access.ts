/** Reports the ACLs of this cluster that the rules of ACL sync find revoked, or wider than the link's selection. */
import { aclCommand } from '../../../core/acl-command.ts'
import { listed } from '../../../core/listed.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { AccessComparison } from '../../comparison/compare-access.ts'
import { allowed, EffectiveAccess } from '../../comparison/effective-access.ts'
import { isAclSelected, parseAclFilters } from '../../config/acl-filters.ts'
import { aclResourceTypes, aclText, aclWords, coversName, formatAcl } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import { isDeposed } from '../../tasks/acls/acl-direction.ts'
import { aclsInScope } from '../../tasks/acls/acl-scope.ts'
import { type AclVerdict, AclVerdicts, type VerdictParts } from '../../tasks/acls/acl-verdicts.ts'
import { linkScope } from '../../tasks/acls/link-scope.ts'
import { isDeny, isPlaceholder } from '../../tasks/acls/withheld-acls.ts'

const TYPES = ['TOPIC', 'GROUP', 'TRANSACTIONAL_ID', 'CLUSTER'] as const
const COMMANDS_MAX = 100

interface LinkFacts extends VerdictParts {
  readonly sides: PrimarySides
}

type Change = Pick<AclVerdict, 'change' | 'acl'>

/**
 * The ACLs of this cluster that the peer has presumably copied, although this half has no record of that. Such a half
 * syncs no ACLs, or is that of the first primary, whose nodes need not have run before the failover.
 */
function presumedCopied(acls: readonly AclBinding[], link: LinkFacts): AclBinding[] {
  const { sides, configs } = link
  const text = sides.peer?.aclFilters
  const mayLackRecords = !configs.must('acl.sync.enable') || sides.peerSelection.length > 0
  if (!sides.isFormerPrimary || !mayLackRecords || text === undefined) return []
  const filters = parseAclFilters(text)
  const users = sides.peer?.users ?? []
  return aclsInScope(acls, { ...linkScope(link, sides), users }).filter(acl => isAclSelected(filters, acl))
}

export function revokedAccess(
  {
    source,
    destination,
    resources,
    aclsCommand,
  }: Pick<AccessComparison, 'source' | 'destination' | 'resources' | 'aclsCommand'>,
  link: LinkFacts,
): Finding[] {
  if (source.rules.kind !== 'acls' || destination.rules.kind !== 'acls') return []
  const [there, here] = [new EffectiveAccess(source.rules), new EffectiveAccess(destination.rules)]
  const { acls } = destination.rules
  const { sides } = link
  const verdicts = new AclVerdicts(link, {
    before: sides,
    sides,
    there: source.rules.acls,
    here: destination.rules,
    nodePrincipals: destination.ownPrincipals,
  })

  /** Another entry of the source may grant the same, and a DENY of this cluster may override it. */
  const givesMore = ({ acl, isPresumed }: AclVerdict): boolean => {
    const type = TYPES.find(name => name === aclResourceTypes[acl.resourceType])
    if (!type || isDeny(acl) || isPlaceholder(acl)) return false
    const alone = new EffectiveAccess({ kind: 'acls', acls: [acl], allowsIfNoAcl: false })
    // No comparison names a topic that was left behind by a failover, and the source may have deleted it with its ACLs.
    const isLikely = !isPresumed || (type === 'TOPIC' && isDeposed(sides.topic(acl.resourceName)))
    const givesMoreOn = (name: string): boolean => {
      const access = there.to(type, name)
      const before = access.kind === 'unknown' && isLikely ? 0 : allowed(access, acl)
      return (allowed(alone.to(type, name), acl) & allowed(here.to(type, name), acl) & ~before) !== 0
    }
    if (isLikely) return givesMoreOn(acl.resourceName)
    return resources.some(({ type: its, name }) => its === type && coversName(acl, name) && givesMoreOn(name))
  }
  const report = (
    code: NonNullable<AclVerdict['fails']>,
    changes: readonly Change[],
    words: (list: string) => string,
  ): Finding[] => {
    if (changes.length === 0) return []
    const list = listed(
      changes.flatMap(({ change, acl }) => (change === 'DELETE' ? formatAcl(acl) : [])),
      3,
    )
    const commands = changes
      .slice(0, COMMANDS_MAX)
      .map(({ change, acl }) => aclCommand({ change, acl: aclWords(acl) }, aclsCommand))
    return [{ ...finding('WARNING', 'ACLs', words(list)), code, commands }]
  }

  const { lost = [], revoked = [] } = Object.groupBy(
    verdicts.removals(presumedCopied(acls, link)).filter(one => one.fails === 'ACCESS_REVOKED' && givesMore(one)),
    ({ rule }) => (rule === 'lostBySource' ? 'lost' : 'revoked'),
  )
  const texts = new Set(revoked.flatMap(({ acl }) => [acl, ...verdicts.coveringHere(acl)]).map(aclText))
  return [
    // A failover needs these ACLs, so the finding has no commands that delete them.
    ...report(
      'ACCESS_REVOKED',
      lost,
      list =>
        `The source has lost the link's topics, so it is unknown whether it has revoked these ACLs: ${list}. ` +
        'This cluster keeps them for a failover.',
    ).map(({ commands: _, ...found }) => found),
    ...report(
      'ACCESS_REVOKED',
      acls.filter(acl => texts.has(aclText(acl))).map(acl => ({ change: 'DELETE', acl })),
      list =>
        `A failover would give back permissions that the source does not grant: ${list}. ` +
        'Delete these ACLs on this cluster, or create them on the other one.',
    ),
    ...report(
      'ACL_TOO_WIDE',
      verdicts.wideCopies(),
      list =>
        `The link has copied ACLs that grant access outside its selection: ${list}. ` +
        'Delete them on this cluster, or set acl.sync.scope=ALL if they are intended.',
    ),
  ]
}
