/** The columns that every table of mirrors has. */
import type { HealthReason } from '../../rest/schemas/health.ts'
import { catchUpText } from '../../rest/text/catch-up-text.ts'
import { isCatchingUp } from '../../rest/text/health-text.ts'
import type { MirrorRow } from '../live/mirror-rows.ts'
import { mirrorHref } from '../live/problems.ts'
import type { GridColumn, GridOrder } from '../parts/grid-column.ts'
import { NameCell } from '../parts/name-cell.tsx'
import { MirrorStatus, toneOf } from '../parts/status.tsx'
import { currentLag, RATE_LIMITS, timeLagText } from '../text/lag.ts'
import { durationText, numberText } from '../text/numbers.ts'

/** The order with which a table opens, so that no fault is out of sight. */
export const WORST_FIRST: GridOrder = { column: 'status', descending: false }

/** 0 is the most urgent. */
function urgencyOf({ status, healthReasons, catchUp }: MirrorRow): number {
  const health = healthReasons[0]?.health
  if (health === 'UNHEALTHY' || toneOf(status) === 'bad') return 0
  if (health === undefined) return 4
  return health !== 'DEGRADED' ? 1 : isCatchingUp(healthReasons, catchUp) ? 3 : 2
}

/** A row omits its cause if the view states that cause above the table. */
export const topicColumn = (isStated?: (cause: HealthReason) => boolean): GridColumn<MirrorRow> => ({
  name: 'topic',
  head: 'Topic',
  width: 'minmax(140px, 1fr)',
  isTitle: true,
  sortBy: row => row.name,
  show: row => (
    <NameCell
      name={row.name}
      href={mirrorHref(row.link, row.name)}
      note={detailsOf(row, isStated)}
      isError={row.status === 'FAILED'}
    />
  ),
})

export const STATE_COLUMNS: readonly GridColumn<MirrorRow>[] = [
  {
    name: 'status',
    head: 'Status',
    width: '180px',
    sortBy: row => `${urgencyOf(row)} ${row.status} ${row.name}`,
    show: row => (
      <span title={detailsOf(row)}>
        <MirrorStatus status={row.status} reasons={row.healthReasons} catchUp={row.catchUp} />
      </span>
    ),
  },
  {
    name: 'lag',
    head: 'Lag',
    width: '92px',
    isNumeric: true,
    sortBy: row => currentLag(row.lag, row.lagMs),
    show: row => <span class="live-figure">{numberText(currentLag(row.lag, row.lagMs))}</span>,
  },
  {
    name: 'lag-time',
    head: 'Time lag',
    width: '72px',
    isNumeric: true,
    isWideOnly: true,
    sortBy: row => row.lagMs,
    show: row => (
      <span class="live-figure" title={row.lagMs === null ? undefined : timeLagText(row.lag, row.lagMs)}>
        {durationText(row.lagMs)}
      </span>
    ),
  },
]

function detailsOf({ catchUp, reason, healthReasons }: MirrorRow, isStated?: (cause: HealthReason) => boolean): string {
  // The progress says more than the reason that the mirror is behind.
  const cause = healthReasons.find(({ code }) => !(catchUp && (code === 'NOT_CAUGHT_UP' || code === 'LAGGING')))
  return [
    cause ? !isStated?.(cause) && cause.message : reason,
    catchUp && `Catch-up: ${catchUpText(catchUp)}`,
    catchUp?.limited_by && RATE_LIMITS[catchUp.limited_by],
  ]
    .filter(Boolean)
    .join(' · ')
}
