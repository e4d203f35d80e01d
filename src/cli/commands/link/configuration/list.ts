/** `lockstep link configuration list` */
import type { CommandAction } from '../../../command-row.ts'
import { type Column, printRows } from '../../../output.ts'

interface Row {
  readonly name: string
  readonly value: string | null
  readonly readOnly: boolean
  readonly sensitive: boolean
  readonly source: string
  readonly synonyms: readonly string[]
}

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'Config Name', key: 'config_name', fit: 'name', value: row => row.name },
  { heading: 'Config Value', key: 'config_value', value: row => row.value, text: valueText },
  { heading: 'Read-Only', key: 'read_only', fit: 3, value: row => row.readOnly },
  { heading: 'Sensitive', key: 'sensitive', fit: 2, value: row => row.sensitive },
  { heading: 'Source', key: 'source', fit: 4, value: row => row.source },
  { heading: 'Synonyms', key: 'synonyms', fit: 1, value: row => row.synonyms, text: row => row.synonyms.join(', ') },
]

/** A secret must not look unset when the other columns are hidden. */
function valueText({ value, sensitive, source }: Row): string {
  return value ?? (sensitive && source !== 'DEFAULT_CONFIG' ? '(hidden)' : '')
}

export const listLinkConfiguration: CommandAction = async (context, [link = '']) => {
  const data = await context.admin.describeLinkConfigs(link)
  const rows: Row[] = data.map(config => ({
    name: config.name,
    value: config.value,
    readOnly: config.is_read_only,
    sensitive: config.is_sensitive,
    source: config.source,
    synonyms: config.synonyms,
  }))
  // Known from elsewhere as part of this list.
  const destination = {
    value: await context.rest.clusterId(),
    readOnly: true,
    sensitive: true,
    source: '',
    synonyms: [],
  }
  rows.push({ name: 'dest.cluster.id', ...destination })
  rows.sort((a, b) => (a.name < b.name ? -1 : 1))
  printRows(context, rows, { columns: COLUMNS, empty: 'No properties.' })
}
