/** Finds the permissions that the primary has revoked, and that a failover would give back. */
import { aclCommand } from '../../../core/acl-command.ts'
import { listed } from '../../../core/listed.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { AccessComparison } from '../../comparison/compare-access.ts'
import { allowed, EffectiveAccess } from '../../comparison/effective-access.ts'
import { isAclSelected, parseAclFilters } from '../../config/acl-filters.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { aclResourceTypes, aclText, aclWords, coversName, formatAcl } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import { type DirectionFacts, sideOfAcl } from '../../tasks/acls/acl-direction.ts'
import { aclsInScope } from '../../tasks/acls/acl-scope.ts'
import { lockstepPrincipals } from '../../tasks/acls/known-acls.ts'
import { isDeny, isPlaceholder } from '../../tasks/acls/withheld-acls.ts'

const TYPES = ['TOPIC', 'GROUP', 'TRANSACTIONAL_ID', 'CLUSTER'] as const
const COMMANDS_MAX = 100

interface LinkFacts extends Omit<DirectionFacts, 'before'> {
  readonly configs: LinkConfigs
}

/**
 * The ACLs of this cluster that the peer has presumably copied, although this half has no record of that. Such a half
 * syncs no ACLs, or is that of the first primary, whose nodes need not have run before the failover.
 */
function presumedCopied(acls: readonly AclBinding[], { sides, configs }: LinkFacts): ReadonlySet<AclBinding> {
  const text = sides.peer?.aclFilters
  const mayLackRecords = !configs.must('acl.sync.enable') || sides.peerSelection.length > 0
  if (!sides.isFormerPrimary || !mayLackRecords || text === undefined) return new Set()
  const filters = parseAclFilters(text)
  // The peer's link is among the users that have access to the cluster, and it leaves out its own ACLs.
  const users = acls
    .filter(acl => aclResourceTypes[acl.resourceType] === 'CLUSTER')
    .map(({ principal }) => principal.replace(/^User:/, ''))
  const inScope = aclsInScope(acls, { configs, users, mirrored: sides.topics.map(({ name }) => name) })
  return new Set(inScope.values().filter(acl => isAclSelected(filters, acl)))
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
  const atSource = new Set(source.rules.acls.map(aclText))
  const own = lockstepPrincipals(destination.rules.acls)
  const { sides, wasCommon } = link
  const copied = presumedCopied(destination.rules.acls, link)

  const isRevoked = (acl: AclBinding): boolean => {
    const type = TYPES.find(name => name === aclResourceTypes[acl.resourceType])
    const side = sideOfAcl(sides, acl)
    if (!type || !(side === 'remote' || (side === 'both' && sides.peer))) return false
    const alone = new EffectiveAccess({ kind: 'acls', acls: [acl], allowsIfNoAcl: false })
    const givesMore = (name: string): boolean => {
      const access = there.to(type, name)
      const before = access.kind === 'unknown' && wasCommon(acl) ? 0 : allowed(access, acl)
      return (allowed(alone.to(type, name), acl) & allowed(here.to(type, name), acl) & ~before) !== 0
    }
    if (wasCommon(acl)) return givesMore(acl.resourceName)
    return resources.some(({ type: its, name }) => its === type && coversName(acl, name) && givesMore(name))
  }

  const revoked = destination.rules.acls
    .filter(acl => !isDeny(acl) && !isPlaceholder(acl) && !own.has(acl.principal) && !atSource.has(aclText(acl)))
    .filter(acl => (copied.has(acl) || wasCommon(acl)) && isRevoked(acl))
  if (revoked.length === 0) return []
  const message =
    `A failover would give back permissions that the source does not grant: ${listed(revoked.map(formatAcl), 3)}. ` +
    'Delete these ACLs on this cluster, or create them on the other one.'
  const commands = revoked
    .slice(0, COMMANDS_MAX)
    .map(acl => aclCommand({ change: 'DELETE', acl: aclWords(acl) }, aclsCommand))
  return [{ ...finding('WARNING', 'ACLs', message), code: 'ACCESS_REVOKED', commands }]
}
