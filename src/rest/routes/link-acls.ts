/** The ACLs that a link created or deleted (our own addition). */
import { aclCommand } from '../../core/acl-command.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { aclFields, CreateAclsBody, DeletedLinkAcls, entryOf, LinkAclDataList, RestoredAcls } from '../schemas/acls.ts'
import { LinkParams, listOf } from '../schemas/envelope.ts'

const operation = operationsOf('links')

export function linkAclRoutes(app: RestApp, context: RestContext): void {
  app.get(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/acls',
    operation('List the ACLs that the link created, and the changes that it withholds', LinkParams, LinkAclDataList),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const self = `${base}/links/${link}/acls`
      const data = context.engine.listOwnedAcls(link).map(acl => ({
        kind: 'KafkaLinkAclData' as const,
        metadata: { self, resource_name: null },
        link_name: link,
        ...aclFields(acl),
        has_login: acl.hasLogin,
      }))
      const withheld = context.engine.listWithheldAclChanges(link)?.map(view => ({
        change: view.change,
        ...aclFields(view.acl),
        mirror_topic_name: view.mirrorTopic,
        reason: view.reason,
        command: aclCommand(view),
      }))
      return {
        ...listOf('KafkaLinkAclDataList', self, data),
        withheld_changes: withheld ?? null,
      } satisfies LinkAclDataList
    },
  )

  app.get(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/deleted-acls',
    operation('List the ACLs that the link deleted', LinkParams, DeletedLinkAcls),
    request => {
      admitWhenReady(context, request, [describeCluster])
      const deleted = context.engine.listDeletedAcls(request.params.link_name)
      return {
        data: deleted.map(({ acl, timeMs }) => ({ ...aclFields(acl), deleted_time_ms: timeMs })),
      } satisfies DeletedLinkAcls
    },
  )

  app.post(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/acls::restore',
    operation('Restore ACLs that the link deleted, with the DENY entries that limited them', LinkParams, RestoredAcls, {
      body: CreateAclsBody,
    }),
    async request => {
      admitWhenReady(context, request, [alterCluster])
      const restored = await context.engine.restoreAcls(request.params.link_name, request.body.data.map(entryOf))
      return { data: restored.map(aclFields) } satisfies RestoredAcls
    },
  )
}
