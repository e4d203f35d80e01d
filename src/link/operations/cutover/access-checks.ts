/** The readiness checks of ACLs, users and the write block. */

import { finding } from '../../../core/findings.ts'
import { listed } from '../../../core/listed.ts'
import type { CutoverRequest, Finding } from '../../api/cutover-api.ts'
import { aclResourceTypes, aclText, formatAcl } from '../../ports/acl-names.ts'
import type { AclBinding, ClusterAcls } from '../../ports/index.ts'
import { linkOnlyPrincipals } from '../../tasks/acls/acl-scope.ts'
import { sharesResource } from '../../tasks/acls/withheld-acls.ts'
import { denyWrites, withoutWriteBlocks } from '../../tasks/acls/write-block-acls.ts'
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'
import { hasAcl } from './write-block.ts'

/** All but the ACLs of other topics. An ACL does not say which groups and transactional ids belong to a topic. */
function relevantAcls(link: CutoverLink, atSource: ClusterAcls): AclBinding[] {
  if (atSource.kind !== 'acls') return []
  const topics = sourceTopicsOf(link).map(denyWrites)
  const prefix = link.configs.must('cluster.link.prefix')
  return withoutWriteBlocks(atSource.acls).flatMap(acl => {
    if (aclResourceTypes[acl.resourceType] !== 'TOPIC' || acl.resourceName === '*') return [acl]
    return topics.some(topic => sharesResource(acl, topic)) ? [{ ...acl, resourceName: prefix + acl.resourceName }] : []
  })
}

const ownPrincipals = async (link: CutoverLink, acls: readonly AclBinding[]): Promise<Set<string>> =>
  linkOnlyPrincipals(await link.source.admin.ownUserNames(), acls, Boolean(link.forwarding))

export async function checkAcls(link: CutoverLink, atSource: ClusterAcls): Promise<Finding[]> {
  const relevant = relevantAcls(link, atSource)
  const own = await ownPrincipals(link, relevant)
  const wanted = relevant.filter(({ principal }) => !own.has(principal))
  if (wanted.length === 0) return []
  const here = link.destination.acls()
  if (here.kind !== 'acls')
    return [
      finding(
        'WARNING',
        'destination',
        `The source has ACLs, but the destination ${here.reason ?? 'has no authorizer'}.`,
      ),
    ]
  const present = new Set(here.acls.map(aclText))
  return wanted.flatMap(acl => {
    if (aclText(acl) === aclText(denyWrites(acl.resourceName)))
      return finding(
        'WARNING',
        acl.resourceName,
        'A source ACL denies all writes. If synced, it blocks the promoted topic.',
      )
    return present.has(aclText(acl))
      ? []
      : finding('WARNING', acl.principal, `The destination lacks ${formatAcl(acl)}.`)
  })
}

/** Kafka lists only SCRAM users. Other principals are known from their ACLs. */
export async function checkUsers(link: CutoverLink, atSource: ClusterAcls): Promise<Finding[]> {
  const scram = new Set(await link.source.admin.scramUsers(link.signal))
  const acls = relevantAcls(link, atSource)
  const own = await ownPrincipals(link, acls)
  const named = acls.flatMap(({ principal }) => /^User:(.+)$/.exec(principal)?.[1] ?? [])
  return [...new Set([...scram, ...named])]
    .filter(user => user !== '*' && user !== 'ANONYMOUS' && !link.destination.hasLogin(user))
    .map(user => {
      const principal = `User:${user}`
      if (own.has(principal))
        return finding('INFO', principal, 'The link authenticates as this user. The destination does not need it.')
      return scram.has(user)
        ? finding('WARNING', principal, 'The user has SCRAM credentials only at the source.')
        : finding('INFO', principal, 'The user does not use SCRAM. Test its authentication at the destination.')
    })
}

export async function checkAlterPermission({ source, signal }: CutoverLink): Promise<Finding[]> {
  const isAllowed = await source.admin.mayAlterAcls(signal)
  if (isAllowed === undefined)
    return [finding('INFO', 'source', 'The block needs Alter on the cluster, which this source does not report.')]
  const message =
    "The link's principal needs Alter on the source cluster. Remove a DENY ACL that applies to it, " +
    'or grant it with: kafka-acls --add --allow-principal PRINCIPAL --operation Alter --cluster'
  return isAllowed ? [] : [finding('FAILED', 'source', message)]
}

export function checkWriteBlock(link: CutoverLink, atSource: ClusterAcls, request: CutoverRequest): Finding[] {
  if (atSource.kind !== 'acls')
    return [finding('WARNING', 'source', 'The source has no authorizer, so the cutover waits until producers stop.')]
  const open = sourceTopicsOf(link).filter(topic => !hasAcl(atSource.acls, topic))
  const isTunnelled = link.configs.must('connection.mode') === 'INBOUND'
  if (isTunnelled && open.length > 0 && request.sourceAllowsEveryone) {
    const names = listed(open)
    const message = `A source-initiated link cannot create the ALLOW ACL that ${names} would need. Create it first.`
    return [finding('FAILED', 'source', message)]
  }
  if (open.length === 0 || request.sourceAllowsEveryone !== undefined) {
    const message = 'The block requires tunnel.allow.write.block=true at the source site, which cannot be checked here.'
    return isTunnelled ? [finding('WARNING', 'source', message)] : []
  }
  const message =
    `The block would be the first ACL on ${listed(open)}, which can lock out readers. ` +
    "Pass the source's allow.everyone.if.no.acl.found as --source-allows-everyone."
  return [finding('FAILED', 'source', message)]
}
