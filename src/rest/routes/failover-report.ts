/** The stored result of a link's failovers (our own addition). */
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { operationsOf } from '../operation.ts'
import { describeCluster } from '../ports.ts'
import { segment } from '../resource-urls.ts'
import { LinkParams } from '../schemas/envelope.ts'
import { FailoverReportData } from '../schemas/mirrors.ts'
import { outcomeText, setOutcomes } from '../text/consistency-text.ts'
import { failoverSummary } from '../text/failover-text.ts'
import { alterData } from './mirror-responses.ts'

const operation = operationsOf('mirrors')

export function failoverReportRoutes(app: RestApp, context: RestContext): void {
  app.get(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/failover-report',
    operation('Get the stored result of each mirror that a failover has stopped', LinkParams, FailoverReportData),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = `${base}/links/${segment(request.params.link_name)}`
      const { timeMs, rows, unfinished } = context.engine.describeFailover(request.params.link_name)
      const data = rows.map(row => alterData(row, { self: `${link}/mirrors`, withPartitions: false }))
      const { lost, repeated, risks } = failoverSummary(data)
      return {
        kind: 'KafkaFailoverReportData' as const,
        metadata: { self: `${link}/failover-report`, resource_name: null },
        time_ms: timeMs,
        summary: {
          lost,
          repeated,
          findings: [...setOutcomes(data, timeMs ?? 0).map(outcomeText), ...risks.map(({ full }) => full)],
        },
        data,
        ...(unfinished && { unfinished_topics: [...unfinished] }),
      } satisfies FailoverReportData
    },
  )
}
