/** The status of schema sync by subject (our own addition). */
import type { SchemaSyncView } from '../../link/api/engine-api.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { operationsOf } from '../operation.ts'
import { describeCluster } from '../ports.ts'
import { segment } from '../resource-urls.ts'
import { LinkParams } from '../schemas/envelope.ts'
import { LinkSubjectDataList, type SchemaSyncData, SubjectsQuery } from '../schemas/subjects.ts'

const operation = operationsOf('links')

export function linkSubjectRoutes(app: RestApp, context: RestContext): void {
  app.get(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/subjects',
    operation('List the subjects of schema sync and their status, by name', LinkParams, LinkSubjectDataList, {
      querystring: SubjectsQuery,
    }),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const self = `${base}/links/${segment(link)}/subjects`
      const { state, page_size = '1000', page_token: after = '' } = request.query
      // The token is the last name of the previous page, so new subjects cause no repeated or skipped row.
      const rows = context.engine
        .listSubjects(link)
        .filter(row => row.subject > after && (!state || row.state === state))
      const page = rows.slice(0, Number(page_size))
      const token = rows.length > page.length ? page.at(-1)?.subject : undefined
      const next = token && `${self}?${new URLSearchParams({ ...(state && { state }), page_size, page_token: token })}`
      return {
        kind: 'KafkaLinkSubjectDataList' as const,
        metadata: { self, next: next ?? null, resource_name: null },
        next_page_token: token ?? null,
        data: page.map(row => ({
          kind: 'KafkaLinkSubjectData' as const,
          metadata: { self, resource_name: null },
          link_name: link,
          subject: row.subject,
          destination_subject: row.destinationSubject,
          mirror_topic_name: row.mirrorTopic,
          state: row.state,
          version_count: row.versions,
          synced_version_count: row.syncedVersions,
          reason: row.reason,
        })),
      } satisfies LinkSubjectDataList
    },
  )
}

export const schemaSyncData = ({ lastSyncMs, reason, counts }: SchemaSyncView): SchemaSyncData => ({
  last_sync_time_ms: lastSyncMs === null ? null : Math.floor(lastSyncMs),
  reason,
  subject_counts: [...counts],
})
