/** The definition of a link. Even reading needs ALTER, because it shows user names and the locations of secrets. */
import type { LinkDefinition } from '../../link/api/engine-api.ts'
import { admit, admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster } from '../ports.ts'
import { LinkParams } from '../schemas/envelope.ts'
import { CheckDefinitionBody, CheckedDefinitionData, LinkDefinitionData } from '../schemas/link-definition.ts'
import { createRequest } from './links.ts'
import { mirrorRequest } from './mirrors.ts'
import { warningData } from './warning-data.ts'

const operation = operationsOf('links')
const ROOT = '/kafka/v3/clusters/:cluster_id/links/:link_name/definition'

export function linkDefinitionRoutes(app: RestApp, context: RestContext): void {
  app.get(
    ROOT,
    operation("Get a link's properties in the format of a links file", LinkParams, LinkDefinitionData),
    request => {
      admitWhenReady(context, request, [alterCluster])
      return definitionData(context.engine.describeDefinition(request.params.link_name))
    },
  )

  app.post(
    `${ROOT}::check`,
    operation(
      'Check the complete properties and the new mirrors of a link, which need not exist yet',
      LinkParams,
      CheckedDefinitionData,
      { body: CheckDefinitionBody },
    ),
    async request => {
      admitWhenReady(context, request, [alterCluster])
      const { name, configs } = createRequest(request.params.link_name, request.body)
      const newMirrors = request.body.new_mirrors.map(mirrorRequest)
      const deletedTopics = new Set(request.body.deleted_topics)
      const mirrorConfigs = new Map(
        request.body.mirror_configs?.map(one => [one.mirror_topic_name, new Map(Object.entries(one.configs))]),
      )
      const checked = await context.engine.checkDefinition({ name, configs, newMirrors, deletedTopics, mirrorConfigs })
      const prefix = checked.configs.get('cluster.link.prefix') ?? ''
      for (const { sourceTopicName } of newMirrors)
        admit(context, request, [{ operation: 'create', resource: 'topic', name: prefix + sourceTopicName }])
      const { warnings: previews, warning_codes: codes } = warningData(checked.mirrorPreviews)
      return {
        ...definitionData(checked),
        mirror_errors: checked.mirrorErrors,
        ...(previews.length > 0 ? { mirror_previews: previews, mirror_preview_codes: codes } : {}),
        recreated_topics: checked.recreatedTopics,
        conflicting_topics: checked.conflictingTopics,
      }
    },
  )
}

const definitionData = ({ configs, syncedTopicConfigs }: LinkDefinition): LinkDefinitionData => ({
  configs: Object.fromEntries(configs),
  synced_topic_configs: [...syncedTopicConfigs],
})
