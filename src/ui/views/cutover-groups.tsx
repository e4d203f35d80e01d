/** After a cutover: whether each synced group has resumed on this cluster, and its lag. */
import { useSignal } from '@preact/signals'
import type { CutoverGroupData, CutoverGroupDataList } from '../../rest/schemas/cutover-status.ts'
import { resumedText } from '../../rest/text/cutover-text.ts'
import { call } from '../api/api-client.ts'
import { linkPath } from '../api/paths.ts'
import { Grid } from '../parts/grid.tsx'
import { type GridColumn, type GridOrder, inOrder } from '../parts/grid-column.ts'
import { useLoaded } from '../parts/loaded.ts'
import { NameCell } from '../parts/name-cell.tsx'
import { Failure, Nothing } from '../parts/notice.tsx'
import { Status } from '../parts/status.tsx'
import { counted, numberText } from '../text/numbers.ts'

const REFRESH_MS = 3000

const COLUMNS: readonly GridColumn<CutoverGroupData>[] = [
  {
    name: 'group',
    head: 'Group',
    width: 'minmax(0, 1fr)',
    isTitle: true,
    sortBy: row => row.group_id,
    show: row => <NameCell name={row.group_id} />,
  },
  {
    name: 'resumed',
    head: 'On this cluster',
    width: 'minmax(110px, 0.6fr)',
    sortBy: row => Number(row.resumed),
    show: row => (
      <span class="cell-name" title={row.problem ?? undefined}>
        <Status value={row.resumed === null ? 'UNKNOWN' : row.resumed ? 'YES' : 'WARNING'} text={resumedText(row)} />{' '}
        <span class="muted">{row.problem}</span>
      </span>
    ),
  },
  {
    name: 'lag',
    head: 'Lag',
    width: '90px',
    isNumeric: true,
    sortBy: row => row.lag,
    show: row => numberText(row.lag),
  },
]

export function CutoverGroups({ link }: { readonly link: string }) {
  const order = useSignal<GridOrder>({ column: 'resumed', descending: false })
  const { value, error } = useLoaded(
    signal => call<CutoverGroupDataList>('GET', linkPath(link, 'cutover', 'groups'), { signal }),
    link,
    REFRESH_MS,
  )
  const groups = value.value?.data
  if (!groups) return error.value ? <Failure error={error.value} /> : <Nothing>Loading…</Nothing>
  return (
    <section class="stack tight short-grid" aria-label="Groups after the cutover">
      <div class="title-line">
        <h2>Groups</h2>
        <span class="muted" role="status">
          {numberText(groups.filter(group => group.resumed).length)} of {counted(groups.length, 'group')} resumed
        </span>
      </div>
      <Failure error={error.value} />
      <Grid
        label="Groups after the cutover"
        rows={inOrder(groups, COLUMNS, order.value)}
        columns={COLUMNS}
        order={order}
        keyOf={row => row.group_id}
        none="The link synced no group offsets for these topics."
      />
    </section>
  )
}
