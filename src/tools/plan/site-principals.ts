/** Finds the applications that have a principal of their own at each site, for `acl.sync.site.principals`. */
import { listed } from '../../core/listed.ts'
import { type Finding, finding } from '../../core/vocabulary/findings.ts'
import { aclResourceTypes, aclText, coversName } from '../../link/ports/acl-names.ts'
import type { AclBinding } from '../../link/ports/index.ts'
import { isWildcard } from '../../link/tasks/acls/acl-patterns.ts'
import { isDeny } from '../../link/tasks/acls/withheld-acls.ts'
import type { PlanDraft } from './plan.ts'
import { type ClusterScan, knownAcls } from './scan/cluster-scan.ts'

type Facts = Pick<PlanDraft, 'request' | 'source' | 'destination' | 'syncsAcls'>

export const SITE_PRINCIPALS = 'acl.sync.site.principals'

/** The users of the selected topics that the other cluster has no ACL for, each with its permissions as text. */
function usersOnlyOf(scan: ClusterScan, other: ClusterScan, topics: readonly string[]): Map<string, string> {
  const known = new Set([...knownAcls(other).map(({ principal }) => principal), scan.principal, 'User:*'])
  // An ACL on every topic usually serves a tool.
  const usesTopics = (acl: AclBinding): boolean =>
    aclResourceTypes[acl.resourceType] === 'TOPIC' &&
    !isDeny(acl) &&
    !isWildcard(acl) &&
    topics.some(topic => coversName(acl, topic))
  const permissionsOf = (acls: readonly AclBinding[]): string =>
    [...new Set(acls.map(acl => aclText({ ...acl, principal: '', host: '' })))].sort().join()
  return new Map(
    [...Map.groupBy(knownAcls(scan), ({ principal }) => principal)]
      .filter(([principal, acls]) => !known.has(principal) && acls.some(usesTopics))
      .map(([principal, acls]) => [principal, permissionsOf(acls)]),
  )
}

/**
 * `paired` have the same permissions as a principal of the other site. The plan lists only those: a principal that is
 * listed by mistake gets no access at the standby.
 */
export function sitePrincipals({
  request,
  source,
  destination,
  syncsAcls,
}: Facts): Record<'paired' | 'others', string[]> {
  if (!syncsAcls || !destination || request.purpose !== 'disaster-recovery') return { paired: [], others: [] }
  const topics = source.selected.map(({ name }) => name)
  const [there, here] = [usersOnlyOf(source, destination, topics), usersOnlyOf(destination, source, topics)]
  const onBoth = new Set(there.values()).intersection(new Set(here.values()))
  const split = (users: Map<string, string>, isPaired: boolean): string[] =>
    [...users].flatMap(([principal, permissions]) => (onBoth.has(permissions) === isPaired ? principal : []))
  const others = [split(there, false), split(here, false)]
  return {
    paired: [...split(there, true), ...split(here, true)],
    others: others.every(({ length }) => length > 0) ? others.flat() : [],
  }
}

export function siteFindings(plan: Facts): Finding[] {
  const { paired, others } = sitePrincipals(plan)
  const ofPaired =
    `These principals exist at one site each, and have the same permissions: ${listed(paired, 6)}. ` +
    `The link lists them in ${SITE_PRINCIPALS}, so it neither copies nor deletes their ACLs.`
  const ofOthers =
    `These principals have ACLs on the selection at only one site: ${listed(others, 6)}. The link copies their ACLs, ` +
    `and takes the deletion of a copy at the primary for a revocation. Add those that never move to ${SITE_PRINCIPALS}.`
  return [
    ...(paired.length > 0 ? [finding('INFO', 'ACLs', ofPaired)] : []),
    ...(others.length > 0 ? [finding('WARNING', 'ACLs', ofOthers)] : []),
  ]
}
