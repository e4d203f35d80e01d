/** The summary of a cutover in links and events, and the route that lists its groups. */

import type { CutoverSummary } from '../../link/api/engine-api.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { fromView } from '../from-view.ts'
import { operationsOf } from '../operation.ts'
import { describeCluster } from '../ports.ts'
import { CutoverGroupDataList, CutoverSummaryData } from '../schemas/cutover-status.ts'
import { LinkParams, listOf } from '../schemas/envelope.ts'

const operation = operationsOf('mirrors')

export const cutoverSummaryData = (summary: CutoverSummary): CutoverSummaryData =>
  fromView(CutoverSummaryData, { ...summary, mirrorTopicNames: summary.topics })

export function cutoverGroupRoutes(app: RestApp, context: RestContext): void {
  app.get(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/cutover/groups',
    operation(
      'List the synced groups of the last cutover, whether each has resumed on this cluster, and its lag',
      LinkParams,
      CutoverGroupDataList,
    ),
    async (request): Promise<CutoverGroupDataList> => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const self = `${base}/links/${link}/cutover/groups`
      const data = (await context.engine.listCutoverGroups(link)).map(view => ({
        kind: 'KafkaCutoverGroup' as const,
        metadata: { self, resource_name: null },
        link_name: link,
        group_id: view.group,
        resumed: view.hasResumed,
        has_members: view.hasMembers,
        lag: view.lag,
        problem: view.problem,
      }))
      return listOf('KafkaCutoverGroupList', self, data)
    },
  )
}
