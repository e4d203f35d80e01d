/** The ACLs of the destination for REST, through Kafka's admin requests. */
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { DescribeAclsApi, type DescribeAclsRequest } from '../../../kafka/protocol/messages/29-describe-acls.ts'
import { CreateAclsApi } from '../../../kafka/protocol/messages/30-create-acls.ts'
import { DeleteAclsApi } from '../../../kafka/protocol/messages/31-delete-acls.ts'
import type { AclAdmin, AclViewFilter } from '../../../rest/cluster-ports.ts'
import { entryOf, filterOf, viewOf } from '../../rest/acl-admin.ts'
import { send } from '../send-request.ts'
import { forRest, succeeded } from './rest-errors.ts'

export const clientAclAdmin = (client: KafkaClient): AclAdmin => ({
  async list(filter) {
    const { resources } = succeeded(await forRest(send(client, DescribeAclsApi, requestFilter(filter))))
    return resources.flatMap(({ acls, ...resource }) => acls.map(acl => viewOf({ ...resource, ...acl })))
  },
  async create(acls) {
    const creations = acls.map(entryOf).map(acl => ({ ...acl, resourcePatternType: acl.patternType }))
    for (const result of (await forRest(send(client, CreateAclsApi, { creations }))).results) succeeded(result)
  },
  async delete(filter) {
    const { filterResults } = await forRest(send(client, DeleteAclsApi, { filters: [requestFilter(filter)] }))
    return succeeded(filterResults[0]).matchingAcls.map(acl => viewOf(succeeded(acl)))
  },
})

function requestFilter(filter: AclViewFilter): DescribeAclsRequest {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = filterOf(filter)
  return {
    resourceTypeFilter: resourceType,
    resourceNameFilter: resourceName,
    patternTypeFilter: patternType,
    principalFilter: principal,
    hostFilter: host,
    operation,
    permissionType,
  }
}
