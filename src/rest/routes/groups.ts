/** Groups that a link keeps in step, and its tasks (our own additions): list, adopt, move, run now. */

import { Type } from 'typebox'
import type { GroupOffsetView, MirrorView } from '../../link/api/engine-api.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { fromView, resource } from '../from-view.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { LinkParams, listOf } from '../schemas/envelope.ts'
import {
  AdoptGroupResponse,
  GroupSelectionReport,
  LinkGroupData,
  LinkGroupDataList,
  MoveGroupResponse,
} from '../schemas/groups.ts'
import { AcceptedLosses } from '../schemas/mirrors.ts'

const operation = operationsOf('links')
const LINK = '/kafka/v3/clusters/:cluster_id/links/:link_name'

export function groupRoutes(app: RestApp, context: RestContext): void {
  app.get(
    `${LINK}/groups`,
    operation('List group offsets and their sync status, by group, topic and partition', LinkParams, LinkGroupDataList),
    async request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const self = `${base}/links/${link}/groups`
      await context.engine.checkGroupOffsets(link)
      const rows = context.engine.listGroupOffsets(link)
      const mirrors = rows.length === 0 ? [] : context.engine.listMirrors({ link, status: 'ACTIVE' })
      const byTopic = new Map(mirrors.map(mirror => [mirror.mirrorTopicName, mirror]))
      const data = rows.map(row =>
        fromView(LinkGroupData, {
          ...row,
          ...resource('KafkaLinkGroupData', self),
          linkName: link,
          groupId: row.group,
          sourceGroupId: row.sourceGroup,
          topicName: row.topic,
          sourceLag: sourceLag(row, byTopic.get(row.topic)),
        }),
      )
      return listOf('KafkaLinkGroupDataList', self, data) satisfies LinkGroupDataList
    },
  )

  app.get(
    `${LINK}/unselected-groups`,
    operation(
      "Find the groups that the link neither syncs nor excludes, or that are below a mirror's start offset",
      LinkParams,
      GroupSelectionReport,
    ),
    async request => {
      admitWhenReady(context, request, [describeCluster])
      return {
        losses: await context.engine.checkGroupSelection(request.params.link_name),
      } satisfies GroupSelectionReport
    },
  )

  app.post(
    `${LINK}/groups/:group_id(^.+)::adopt`,
    operation(
      'Let the link overwrite offsets of a group that it did not write',
      Type.Object({ ...LinkParams.properties, group_id: Type.String() }),
      AdoptGroupResponse,
    ),
    async request => {
      admitWhenReady(context, request, [alterCluster])
      const { link_name: link, group_id: group } = request.params
      const adopted = await context.engine.adoptGroup(link, group)
      return { group_id: group, adopted_offsets: adopted } satisfies AdoptGroupResponse
    },
  )

  app.post(
    `${LINK}/moved-groups`,
    operation(
      'Sync the last offsets of a stopped source group, and exclude it from the sync',
      LinkParams,
      MoveGroupResponse,
      {
        body: Type.Object(
          { group_id: Type.String({ minLength: 1 }), accept: AcceptedLosses },
          { additionalProperties: false },
        ),
      },
    ),
    async request => {
      admitWhenReady(context, request, [alterCluster])
      const { group_id: group, accept } = request.body
      const moved = await context.engine.moveGroup(request.params.link_name, group, { accept: accept ?? undefined })
      return {
        group_id: group,
        destination_group_id: moved.destinationGroup,
        was_excluded: moved.wasExcluded,
        synced_offsets: moved.offsets,
        other_topics: [...moved.otherTopics],
        ...(moved.configWarning !== undefined && { config_warning: moved.configWarning }),
      } satisfies MoveGroupResponse
    },
  )

  app.post(
    `${LINK}/tasks/:task_name(^.+)::run`,
    operation('Run a sync task now', Type.Object({ ...LinkParams.properties, task_name: Type.String() }), 204),
    async (request, reply) => {
      admitWhenReady(context, request, [alterCluster])
      context.engine.runTask(request.params.link_name, request.params.task_name)
      return reply.status(204).send(null)
    },
  )
}

/**
 * Null unless both the commit and the high watermark are current. An outdated one would show a lag that is not there,
 * or hide one.
 */
function sourceLag(row: GroupOffsetView, activeMirror: MirrorView | undefined): number | null {
  const partition = activeMirror?.lags[row.partition]
  if (row.state === 'STALE' || partition?.reason !== null || partition.sourceHighWatermark === null) return null
  const lag = partition.sourceHighWatermark - row.sourceOffset
  return lag < 0 ? null : lag
}
