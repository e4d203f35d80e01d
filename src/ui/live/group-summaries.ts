/** Sums up the synced offsets of each group. Pure. */
import type { LinkGroupData } from '../../rest/schemas/groups.ts'

export interface GroupSummary {
  readonly group: string
  readonly offsets: readonly LinkGroupData[]
  readonly topics: readonly string[]
  /** The first offset in the state that most needs attention, and the number of offsets in that state. */
  readonly worst: LinkGroupData
  readonly worstCount: number
  /** The sum over the partitions that are still mirrored. Null if any is unknown, as for the age. */
  readonly lag: number | null
  /** Of the oldest offset. */
  readonly ageMs: number | null
}

/** The least urgent first. Any other state ranks below CONFLICT, which has an action, and above these. */
const QUIET_STATES = ['STOPPED', 'SYNCED', 'SYNCED_BY_PEER', 'WAITING']

export const urgencyOf = ({ state }: LinkGroupData): number =>
  QUIET_STATES.includes(state) ? QUIET_STATES.indexOf(state) : QUIET_STATES.length + Number(state === 'CONFLICT')

function combined(values: readonly (number | null)[], combine: (a: number, b: number) => number): number | null {
  return values.length === 0 ? null : values.reduce((a, b) => (a === null || b === null ? null : combine(a, b)))
}

export function summarizeGroups(rows: readonly LinkGroupData[]): GroupSummary[] {
  return [...Map.groupBy(rows, row => row.group_id)].map(([group, offsets]) => {
    const worst = offsets.reduce((a, b) => (urgencyOf(b) > urgencyOf(a) ? b : a))
    const mirrored = offsets.filter(({ state }) => state !== 'STOPPED')
    const lags = mirrored.map(row => row.source_lag)
    const ages = mirrored.map(row => row.age_ms)
    return {
      group,
      offsets,
      topics: [...new Set(offsets.map(row => row.topic_name))],
      worst,
      worstCount: offsets.filter(({ state }) => state === worst.state).length,
      lag: combined(lags, (a, b) => a + b),
      ageMs: combined(ages, Math.max),
    }
  })
}
