/** `lockstep mirror list` */

import { lagOf, mirrorHealthOf } from '../../../rest/schemas/health-text.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import type { CommandAction } from '../../command-row.ts'
import { type Column, printRows } from '../../output.ts'
import { warnOfMirrors } from '../mirror-warnings.ts'

const COLUMNS: readonly Column<MirrorData>[] = [
  { heading: 'Link Name', key: 'link_name', value: mirror => mirror.link_name },
  { heading: 'Mirror Topic Name', key: 'mirror_topic_name', value: mirror => mirror.mirror_topic_name },
  { heading: 'Source Topic Name', key: 'source_topic_name', value: mirror => mirror.source_topic_name },
  { heading: 'Mirror Status', key: 'mirror_status', value: mirror => mirror.mirror_status },
  { heading: 'Status Time (ms)', key: 'status_time_ms', value: mirror => mirror.state_time_ms },
  { heading: 'Num Partition', key: 'num_partition', value: mirror => mirror.num_partitions },
  { heading: 'Max Per Partition Mirror Lag', key: 'max_per_partition_mirror_lag', value: maxLag },
]

const STRANDED: Column<MirrorData> = {
  heading: 'Stranded Records',
  key: 'stranded_records',
  value: mirror => mirror.stranded?.records,
}

const HEALTH: Column<MirrorData> = { heading: 'Health', key: 'health', value: mirror => mirrorHealthOf(mirror).health }
const REASONS: Column<MirrorData> = {
  heading: 'Reasons',
  key: 'health_reasons',
  value: mirror => mirror.health_reasons,
}

interface Options {
  readonly link?: string
  readonly mirrorStatus?: string
}

export const listMirrors: CommandAction<Options> = async (context, _args, { link = '-', mirrorStatus }) => {
  const data = await context.admin.listMirrors(link, { status: mirrorStatus?.toUpperCase() })
  const columns = data.some(mirror => mirror.stranded?.records) ? [...COLUMNS, STRANDED] : [...COLUMNS]
  if (context.format !== 'human') columns.push(HEALTH, REASONS)
  // One more column rarely fits into 80 characters, so healthy mirrors do without.
  else if (data.some(mirror => mirrorHealthOf(mirror).reasons.length > 0)) columns.push(HEALTH)
  printRows(context, data, { columns, empty: 'No mirror topics.' })
  warnOfMirrors(context, data)
}

/** The worst partition; null if unknown. */
export function maxLag(mirror: MirrorData): number | null {
  return lagOf(mirror, 'max_lag')
}
