/** `lockstep mirror list` */

import { durationText } from '../../../core/duration-text.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import { isCatchingUp } from '../../../rest/text/health-text.ts'
import { recordRateText } from '../../../rest/text/traffic-text.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printRows } from '../../output.ts'
import { dateText, grouped, orUnknown } from '../../words.ts'
import { warnOfCreations, warnOfMirrors, warnOfUnfenced } from '../mirror-warnings.ts'

/** The fields of JSON and YAML, which have the names that Confluent's CLI uses. */
const FIELDS: readonly Column<MirrorData>[] = [
  { heading: 'Link Name', key: 'link_name', value: mirror => mirror.link_name },
  { heading: 'Mirror Topic Name', key: 'mirror_topic_name', value: mirror => mirror.mirror_topic_name },
  { heading: 'Source Topic Name', key: 'source_topic_name', value: mirror => mirror.source_topic_name },
  { heading: 'Mirror Status', key: 'mirror_status', value: mirror => mirror.mirror_status },
  { heading: 'Status Time (ms)', key: 'status_time_ms', value: mirror => mirror.state_time_ms },
  { heading: 'Num Partition', key: 'num_partition', value: mirror => mirror.num_partitions },
  { heading: 'Max Per Partition Mirror Lag', key: 'max_per_partition_mirror_lag', value: mirror => mirror.max_lag },
]

const STRANDED: Column<MirrorData> = {
  heading: 'Stranded Records',
  key: 'stranded_records',
  value: mirror => mirror.stranded?.records,
}

const TRAFFIC: readonly Column<MirrorData>[] = [
  trafficColumn('Direct', 'direct_records_per_second'),
  trafficColumn('Forwarded', 'forwarded_records_per_second'),
]

function trafficColumn(heading: string, key: keyof NonNullable<MirrorData['produce_traffic']>): Column<MirrorData> {
  return {
    heading,
    key,
    value: mirror => mirror.produce_traffic?.[key],
    text: ({ produce_traffic: traffic }) => (traffic ? recordRateText(traffic[key]) : '-'),
  }
}

const HEALTH: Column<MirrorData> = { heading: 'Health', key: 'health', value: mirror => mirror.health }
const REASONS: Column<MirrorData> = {
  heading: 'Reasons',
  key: 'health_reasons',
  value: mirror => mirror.health_reasons,
}

const COLUMNS: readonly Column<MirrorData>[] = [
  { heading: 'Link', key: 'link', fit: 'section', value: mirror => mirror.link_name },
  { heading: 'Mirror Topic', key: 'topic', fit: 'name', value: mirror => mirror.mirror_topic_name },
  { heading: 'Status', key: 'status', value: statusText },
  { heading: 'Since (UTC)', key: 'since', fit: 3, value: mirror => dateText(mirror.state_time_ms).slice(0, -3) },
  { heading: 'Partitions', key: 'partitions', fit: 2, value: mirror => mirror.num_partitions },
  lagColumn('Max Lag', mirror => mirror.max_lag, grouped),
  lagColumn('Time Lag', mirror => mirror.lag_ms, durationText),
]

const SOURCE_TOPIC: Column<MirrorData> = {
  heading: 'Source Topic',
  key: 'source',
  fit: 1,
  value: mirror => mirror.source_topic_name,
}

function lagColumn(
  heading: string,
  value: (mirror: MirrorData) => number | null,
  text: (lag: number) => string,
): Column<MirrorData> {
  return { heading, key: heading, value, text: mirror => lagText(mirror, value(mirror), text) }
}

/** A stopped mirror has no lag. */
export const lagText = (mirror: MirrorData, lag: number | null | undefined, text: (lag: number) => string): string =>
  mirror.mirror_status === 'STOPPED' ? '-' : orUnknown(lag, text)

/** Adds the health unless the status already shows the fault. */
function statusText(mirror: MirrorData): string {
  const { health, health_reasons: reasons, mirror_status: status } = mirror
  if (isCatchingUp(reasons, mirror.catch_up)) return `${status} (CATCHING UP)`
  return reasons.length === 0 || /FAILED|UNAVAILABLE/.test(status) ? status : `${status} (${health})`
}

interface Options {
  readonly link?: string
  readonly mirrorStatus?: string
}

export const listMirrors: CommandAction<Options> = async (context, _args, { link = '-', mirrorStatus }) => {
  const data = await context.admin.listMirrors(link, { status: mirrorStatus?.toUpperCase() })
  printRows(context, data, { columns: columnsOf(context, data), empty: 'No mirror topics.' })
  warnOfMirrors(context, data)
  warnOfUnfenced(context, data)
  if (context.format === 'human') await warnOfCreations(context, link)
}

function columnsOf({ format }: CommandContext, mirrors: readonly MirrorData[]): Column<MirrorData>[] {
  const optional = [
    ...(mirrors.some(mirror => mirror.stranded?.records) ? [STRANDED] : []),
    ...(mirrors.some(mirror => mirror.produce_traffic) ? TRAFFIC : []),
  ]
  if (format !== 'human') return [...FIELDS, ...optional, HEALTH, REASONS]
  const isPrefixed = mirrors.some(mirror => mirror.source_topic_name !== mirror.mirror_topic_name)
  return [...COLUMNS, ...optional, ...(isPrefixed ? [SOURCE_TOPIC] : [])]
}
