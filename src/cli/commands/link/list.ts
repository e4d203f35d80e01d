/** `lockstep link list` */

import type { LinkData } from '../../../rest/schemas/links.ts'
import { isCatchingUp } from '../../../rest/text/health-text.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printRows } from '../../output.ts'
import { warnOfLinkProblems } from '../mirror-warnings.ts'

interface Row {
  readonly link: LinkData
  readonly topic: string | undefined
}

const TOPIC: Column<Row> = {
  heading: 'Topic Name',
  key: 'topic_name',
  fit: 'name',
  value: row => row.topic,
  optional: true,
}

/** Columns that list and describe share. */
export const linkColumns: readonly Column<Row>[] = [
  { heading: 'Name', key: 'link_name', fit: 'name', value: row => row.link.link_name },
  { heading: 'ID', key: 'link_id', fit: 1, value: row => row.link.cluster_link_id },
  {
    heading: 'Source Cluster',
    key: 'source_cluster',
    fit: 2,
    value: row => row.link.source_cluster_id,
    optional: true,
  },
  {
    heading: 'Destination Cluster',
    key: 'destination_cluster',
    fit: 2,
    value: row => row.link.destination_cluster_id,
    optional: true,
  },
  {
    heading: 'Remote Cluster',
    key: 'remote_cluster',
    fit: 2,
    value: row => row.link.remote_cluster_id,
    optional: true,
  },
  { heading: 'State', key: 'state', value: row => row.link.link_state },
  {
    heading: 'Error',
    key: 'error',
    fit: 'note',
    value: row => row.link.link_error,
    optional: true,
    text: ({ link }) => (link.link_error === 'NO_ERROR' ? '' : link.link_error),
  },
  {
    heading: 'Error Message',
    key: 'error_message',
    fit: 'note',
    value: row => row.link.link_error_message,
    optional: true,
  },
]

const HEALTH: Column<Row> = {
  heading: 'Health',
  key: 'health',
  value: row => row.link.health,
  text: ({ link }) => (isCatchingUp(link.health_reasons, link.catch_up) ? 'CATCHING UP' : link.health),
}

/** Each row gets a copy, because YAML would print a shared object as an alias. */
const REASONS: Column<Row> = {
  heading: 'Reasons',
  key: 'health_reasons',
  value: row => structuredClone(row.link.health_reasons),
}

/** People get the reasons as warnings. */
export const healthColumns = ({ format }: CommandContext): Column<Row>[] =>
  format === 'human' ? [HEALTH] : [HEALTH, REASONS]

export const listLinks: CommandAction<{ includeTopics?: boolean }> = async (context, _args, options) => {
  const links = await context.admin.listLinks()
  const withTopics = options.includeTopics === true
  const rows = withTopics
    ? links.flatMap(link => link.topic_names.map(topic => ({ link, topic })))
    : links.map(link => ({ link, topic: undefined }))
  const columns = withTopics ? [...linkColumns.slice(0, 2), TOPIC, ...linkColumns.slice(2)] : linkColumns
  const empty = links.length === 0 ? 'No cluster links.' : 'No cluster link has mirror topics.'
  // One more column does not fit into 80 characters, so healthy links do without.
  const showsHealth = context.format !== 'human' || links.some(link => link.health_reasons.length > 0)
  printRows(context, rows, { columns: showsHealth ? [...columns, ...healthColumns(context)] : columns, empty })
  for (const link of links) warnOfLinkProblems(context, link)
}
