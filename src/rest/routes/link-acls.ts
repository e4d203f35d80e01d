/** The ACLs that a link created (our own addition). */
import { aclCommand } from '../../core/acl-command.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { operationsOf } from '../operation.ts'
import { describeCluster } from '../ports.ts'
import { aclFields, LinkAclDataList } from '../schemas/acls.ts'
import { LinkParams, listOf } from '../schemas/envelope.ts'

const operation = operationsOf('links')

export function linkAclRoutes(app: RestApp, context: RestContext): void {
  app.get(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/acls',
    operation(
      'List the ACLs that the link created, and the changes that it withholds for stopped mirrors',
      LinkParams,
      LinkAclDataList,
    ),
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
}
