/** Reads the ACLs of a cluster, and builds the filters that select ACLs. */
import type { BrokerConnection } from '../network/broker-connection.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { DescribeAclsApi, type DescribeAclsResponse } from '../protocol/messages/29-describe-acls.ts'
import { sourceErrorForCode } from './source-error-of.ts'

type Resource = DescribeAclsResponse['resources'][number]

export type Acl = Omit<Resource, 'acls'> & Resource['acls'][number]

const ANY = 1

/** The ACLs in one broker's authorizer, or undefined if it has none. Needs Describe on the cluster. */
export async function describeAcls(
  connection: BrokerConnection,
  { principal = null, signal }: { readonly principal?: string | null; readonly signal: AbortSignal },
  action = 'describing the ACLs',
): Promise<Acl[] | undefined> {
  const names = { resourceNameFilter: null, principalFilter: principal, hostFilter: null }
  const filter = { resourceTypeFilter: ANY, patternTypeFilter: ANY, operation: ANY, permissionType: ANY, ...names }
  const { response } = await connection.send(DescribeAclsApi, filter, { signal })
  if (response.errorCode === ErrorCode.SECURITY_DISABLED) return undefined
  if (response.errorCode !== ErrorCode.NONE) throw sourceErrorForCode(response.errorCode, action)
  return response.resources.flatMap(({ acls, ...resource }) => acls.map(acl => ({ ...resource, ...acl })))
}

/** The DeleteAcls filter that matches only this ACL. */
export const exactFilter = (acl: Acl) => ({
  resourceTypeFilter: acl.resourceType,
  resourceNameFilter: acl.resourceName,
  patternTypeFilter: acl.patternType,
  principalFilter: acl.principal,
  hostFilter: acl.host,
  operation: acl.operation,
  permissionType: acl.permissionType,
})
