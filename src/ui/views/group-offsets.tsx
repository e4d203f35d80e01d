/** The offsets of one synced group, by partition. Opened from the table of groups. */
import { useSignal } from '@preact/signals'
import type { LinkGroupData } from '../../rest/schemas/groups.ts'
import type { GroupSummary } from '../live/group-summaries.ts'
import { Dialog } from '../parts/dialog.tsx'
import { Grid } from '../parts/grid.tsx'
import { type GridColumn, type GridOrder, inOrder } from '../parts/grid-column.ts'
import { Moment } from '../parts/moment.tsx'
import { NameCell } from '../parts/name-cell.tsx'
import { Status } from '../parts/status.tsx'
import { durationText, numberText } from '../text/numbers.ts'

const placeOf = (row: LinkGroupData): string => `${row.topic_name} / ${row.partition}`

const COLUMNS: readonly GridColumn<LinkGroupData>[] = [
  {
    name: 'partition',
    head: 'Partition',
    width: 'minmax(140px, 1fr)',
    isTitle: true,
    sortBy: row => `${row.topic_name} ${String(row.partition).padStart(10)}`,
    show: row => <NameCell name={placeOf(row)} note={row.reason} />,
  },
  { name: 'state', head: 'State', width: '120px', sortBy: row => row.state, show: row => <Status value={row.state} /> },
  {
    name: 'source',
    head: 'Source offset',
    width: '110px',
    isNumeric: true,
    isExtra: true,
    sortBy: row => row.source_offset,
    show: row => numberText(row.source_offset),
  },
  {
    name: 'here',
    head: 'Synced offset',
    width: '110px',
    isNumeric: true,
    isExtra: true,
    sortBy: row => row.synced_offset,
    show: row => `${numberText(row.synced_offset)}${row.clamped ? ' (clamped)' : ''}`,
  },
  {
    name: 'lag',
    head: 'Lag at source',
    width: '104px',
    isNumeric: true,
    sortBy: row => row.source_lag,
    show: row => numberText(row.source_lag),
  },
  {
    name: 'time',
    head: 'Last synced',
    width: '190px',
    isNumeric: true,
    isWideOnly: true,
    sortBy: row => row.synced_time_ms,
    show: row => <Moment ms={row.synced_time_ms} />,
  },
  {
    name: 'age',
    head: 'Age',
    width: '60px',
    isNumeric: true,
    isWideOnly: true,
    sortBy: row => row.age_ms,
    show: row => durationText(row.age_ms),
  },
]

export function GroupOffsets({ summary, close }: { readonly summary: GroupSummary; readonly close: () => void }) {
  const order = useSignal<GridOrder>({ column: 'partition', descending: false })
  return (
    <Dialog title={`Offsets: ${summary.group}`} close={close} isWide>
      <div class="offsets">
        <Grid
          label={`Offsets of ${summary.group}`}
          rows={inOrder(summary.offsets, COLUMNS, order.value)}
          columns={COLUMNS}
          order={order}
          keyOf={placeOf}
          none="No offsets."
        />
      </div>
    </Dialog>
  )
}
