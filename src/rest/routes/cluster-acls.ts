/** The plain v3 ACL resources: search, create one or several, delete. */
import type { AclView, AclViewFilter } from '../cluster-ports.ts'
import { admit, type RestApp, type RestContext } from '../context.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import {
  type AclData,
  AclDataList,
  type AclEntry,
  AclFilterQuery,
  aclFields,
  CreateAclBody,
  CreateAclsBody,
  DeleteAclsQuery,
  DeletedAcls,
  entryOf,
} from '../schemas/acls.ts'
import { ClusterParams, listOf } from '../schemas/envelope.ts'

const operation = operationsOf('acls')
const ROOT = '/kafka/v3/clusters/:cluster_id/acls'

export function clusterAclRoutes(app: RestApp, context: RestContext): void {
  app.get(
    ROOT,
    operation('List ACLs that match a filter', ClusterParams, AclDataList, { querystring: AclFilterQuery }),
    async request => {
      const base = admit(context, request, [describeCluster])
      const data = (await context.acls.list(filterOf(request.query))).map(acl => aclData(context, base, acl))
      return listOf('KafkaAclList', `${base}/acls`, data) satisfies AclDataList
    },
  )

  app.post(
    ROOT,
    operation('Create an ACL; succeeds if it already exists', ClusterParams, 201, { body: CreateAclBody }),
    async (request, reply) => {
      admit(context, request, [alterCluster])
      await context.acls.create([entryOf(request.body)])
      return reply.status(201).serializer(noBody).send(null)
    },
  )

  app.post(
    `${ROOT}::batch`,
    operation('Create several ACLs', ClusterParams, 201, { body: CreateAclsBody }),
    async (request, reply) => {
      admit(context, request, [alterCluster])
      await context.acls.create(request.body.data.map(entryOf))
      return reply.status(201).serializer(noBody).send(null)
    },
  )

  app.delete(
    ROOT,
    operation(
      'Delete ACLs that match a filter; use ANY explicitly to match all values of a field',
      ClusterParams,
      DeletedAcls,
      { querystring: DeleteAclsQuery },
    ),
    async request => {
      const base = admit(context, request, [alterCluster])
      const deleted = await context.acls.delete(filterOf(request.query))
      return { data: deleted.map(acl => aclData(context, base, acl)) }
    },
  )
}

/** Created, and nothing to say about it. */
const noBody = () => ''

type Fields = Readonly<AclEntry>

const filterOf = (fields: { readonly [K in keyof Fields]?: string }): AclViewFilter => ({
  resourceType: fields.resource_type,
  resourceName: fields.resource_name,
  patternType: fields.pattern_type,
  principal: fields.principal,
  host: fields.host,
  operation: fields.operation,
  permission: fields.permission,
})

/** An ACL has no name of its own: the filter that matches it alone is its address. */
function aclData(context: RestContext, base: string, acl: AclView): AclData {
  const fields = aclFields(acl)
  const self = `${base}/acls?${new URLSearchParams({ ...fields })}`
  return { kind: 'KafkaAcl', metadata: { self, resource_name: null }, cluster_id: context.cluster.clusterId, ...fields }
}
