/** Requests that read, create and delete ACLs. */

import {
  type Acl,
  type AclSelector,
  creationEntry,
  filterEntry,
  firstFailure,
  type ItemResult,
} from '../protocol/admin-entries.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { DescribeAclsApi } from '../protocol/messages/29-describe-acls.ts'
import { CreateAclsApi } from '../protocol/messages/30-create-acls.ts'
import { DeleteAclsApi } from '../protocol/messages/31-delete-acls.ts'
import { checked, complete } from './broker-error.ts'
import type { Connection, SharedApi } from './shared-requests.ts'
import { sourceErrorForCode } from './source-error-of.ts'

const ANY = 1

/** The ACLs in one broker's authorizer, or undefined if it has none. Needs Describe on the cluster. */
export async function describeAcls(
  connection: Connection,
  { principal = null, signal }: { readonly principal?: string | null; readonly signal: AbortSignal },
  action = 'describing the ACLs',
): Promise<Acl[] | undefined> {
  const any = { resourceType: ANY, patternType: ANY, operation: ANY, permissionType: ANY }
  const { errorCode, acls } = await findAcls(connection, { ...any, resourceName: null, principal, host: null }, signal)
  if (errorCode === ErrorCode.SECURITY_DISABLED) return undefined
  if (errorCode !== ErrorCode.NONE) throw sourceErrorForCode(errorCode, action)
  return acls
}

type MatchedAcls = ItemResult & { readonly acls: Acl[] }

export async function findAcls(to: Connection, selector: AclSelector, signal?: AbortSignal): Promise<MatchedAcls> {
  const { resources, ...result } = (await to.send(DescribeAclsApi, filterEntry(selector), { signal })).response
  return { ...result, acls: resources.flatMap(({ acls, ...resource }) => acls.map(acl => ({ ...resource, ...acl }))) }
}

export async function createAcls(
  to: Connection,
  acls: readonly Acl[],
  signal?: AbortSignal,
): Promise<readonly ItemResult[]> {
  const { response } = await to.send(CreateAclsApi, { creations: acls.map(creationEntry) }, { signal })
  return complete('CreateAcls', response.results, acls.length)
}

/** A selector's result is a success only if every ACL that it matches was deleted. */
export async function deleteAcls(
  to: Connection,
  selectors: readonly AclSelector[],
  signal?: AbortSignal,
): Promise<MatchedAcls[]> {
  const { response } = await to.send(DeleteAclsApi, { filters: selectors.map(filterEntry) }, { signal })
  const results = complete('DeleteAcls', response.filterResults, selectors.length)
  return results.map(result => ({ ...firstFailure(result, result.matchingAcls), acls: [...result.matchingAcls] }))
}

/** Literal topic ACLs that deny WRITE to every principal from every host. */
const DENY_WRITE = { resourceType: 2, patternType: 3, principal: 'User:*', host: '*', operation: 4, permissionType: 2 }

/** Takes a topic name. A request has only one filter, so a request for several topics lists all such ACLs. */
export const describeWriteDenial: SharedApi<string, boolean> = {
  keyOf: topic => topic,
  async send(connection, topics) {
    const found = await findAcls(connection, { ...DENY_WRITE, resourceName: topics.length === 1 ? topics[0] : null })
    const denied = new Set(checked('DescribeAcls', found).acls.map(({ resourceName }) => resourceName))
    return topic => denied.has(topic)
  },
}
