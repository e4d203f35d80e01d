/** The subjects that a link syncs between schema registries. */
import { useComputed, useSignal } from '@preact/signals'
import type { LinkSubjectData, LinkSubjectDataList, SchemaSyncData } from '../../rest/schemas/subjects.ts'
import { call } from '../api/api-client.ts'
import { linkPath } from '../api/paths.ts'
import { Grid } from '../parts/grid.tsx'
import { type GridColumn, type GridOrder, inOrder } from '../parts/grid-column.ts'
import { useLoaded } from '../parts/loaded.ts'
import { Moment } from '../parts/moment.tsx'
import { Failure, Nothing, Notice } from '../parts/notice.tsx'
import { Status } from '../parts/status.tsx'

/** More subjects with a reason are only listed in the grid. */
const REASONS_SHOWN = 5

const COLUMNS: readonly GridColumn<LinkSubjectData>[] = [
  {
    ...{ name: 'subject', head: 'Subject', width: 'minmax(0, 2fr)', isTitle: true, sortBy: row => row.subject },
    show: ({ subject, destination_subject: renamed }) => (
      <span class="cell-title">
        {subject}
        {renamed && renamed !== subject ? <span class="muted"> as {renamed}</span> : null}
      </span>
    ),
  },
  {
    ...{ name: 'topic', head: 'Mirror topic', width: 'minmax(0, 1fr)', isExtra: true },
    show: row => <span class="cell-title">{row.mirror_topic_name}</span>,
  },
  {
    ...{ name: 'versions', head: 'Versions synced', width: '140px' },
    show: row => (row.version_count === null ? '' : `${row.synced_version_count} of ${row.version_count}`),
  },
  {
    ...{ name: 'state', head: 'State', width: '160px', sortBy: row => row.state },
    show: row => (
      <span title={row.reason ?? undefined}>
        <Status value={row.state} />
      </span>
    ),
  },
]

async function loadSubjects(link: string, signal: AbortSignal): Promise<LinkSubjectData[]> {
  const rows: LinkSubjectData[] = []
  for (let token: string | null = ''; token !== null;) {
    const path: string = `${linkPath(link, 'subjects')}?page_token=${encodeURIComponent(token)}`
    const page = await call<LinkSubjectDataList>('GET', path, { signal })
    rows.push(...page.data)
    token = page.next_page_token
  }
  return rows
}

export function LinkSchemas({ link, sync }: { readonly link: string; readonly sync: SchemaSyncData | undefined }) {
  const order = useSignal<GridOrder>({ column: 'state', descending: false })
  const loaded = useLoaded(signal => loadSubjects(link, signal), link, 5000)
  const rows = useComputed(() => inOrder(loaded.value.value ?? [], COLUMNS, order.value))
  if (!loaded.value.value)
    return loaded.error.value ? <Failure error={loaded.error.value} /> : <Nothing>Loading…</Nothing>
  const explained = rows.value.filter(({ reason }) => reason && reason !== sync?.reason).slice(0, REASONS_SHOWN)
  return (
    <section class="stack tight" aria-label="Schemas">
      <Failure error={loaded.error.value} />
      {sync?.reason ? <Notice tone="warn">The last round has no result: {sync.reason}</Notice> : null}
      {explained.map(({ subject, reason }) => (
        <Notice key={subject} tone="warn">
          <strong>{subject}</strong>: {reason}
        </Notice>
      ))}
      {sync ? (
        <p class="muted">
          Last complete sync: <Moment ms={sync.last_sync_time_ms} none="none" />
        </p>
      ) : null}
      <Grid
        label={`Subjects of ${link}`}
        rows={rows.value}
        columns={COLUMNS}
        order={order}
        keyOf={row => row.subject}
        none={sync ? 'No subjects are known.' : 'This link does not sync schemas. See schema.sync.enable.'}
      />
    </section>
  )
}
