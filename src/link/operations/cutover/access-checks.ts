/** The readiness checks of the write block. */

import { listed } from '../../../core/listed.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { CutoverRequest, Finding } from '../../api/cutover-api.ts'
import type { ClusterAcls } from '../../ports/index.ts'
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'
import { hasAcl } from './write-block.ts'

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
