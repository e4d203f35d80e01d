/** `lockstep repair-reset-markers`. It lives here because it needs both the terminal and the directory lock. */
import type { CommandAction } from '../cli/command-row.ts'
import { announceDryRun, type Column, printRows } from '../cli/output.ts'
import { repairResetMarkers } from '../node/repair-reset-markers.ts'

interface Row {
  readonly directory: string
  readonly offsets: readonly number[]
}

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'Partition Directory', key: 'partition_directory', value: row => row.directory },
  { heading: 'Markers', key: 'markers', value: row => row.offsets.length },
  { heading: 'First Offset', key: 'first_offset', value: row => row.offsets[0] },
]

export const repairResetMarkersCommand: CommandAction<{ readonly dryRun?: boolean }> = async (
  context,
  directories,
  { dryRun = false },
) => {
  const rows: Row[] = []
  for (const directory of directories) {
    const offsets = await repairResetMarkers(directory, { dryRun })
    if (offsets.length > 0) rows.push({ directory, offsets })
  }
  if (dryRun) announceDryRun(context)
  printRows(context, rows, { columns: COLUMNS, empty: 'No reset marker needs a repair.' })
}
