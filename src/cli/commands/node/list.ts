/** `lockstep node list` */
import type { NodeData, NodeDataList } from '../../../rest/schemas/clusters.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printRows } from '../../output.ts'
import { byteText } from '../../words.ts'

const TRAFFIC: Column<NodeData> = {
  heading: 'Traffic',
  key: 'mirrored_bytes_per_second',
  value: row => row.mirrored_bytes_per_second ?? null,
  text: ({ mirrored_bytes_per_second: rate }) => (typeof rate === 'number' ? `${byteText(rate)}/s` : 'unknown'),
}

const COLUMNS: readonly Column<NodeData>[] = [
  { heading: 'Node ID', key: 'node_id', value: row => row.node_id },
  { heading: 'Mode', key: 'mode', fit: 3, value: row => row.mode },
  { heading: 'Version', key: 'version', value: row => row.version, text: row => row.version ?? 'unknown' },
  { heading: 'Health', key: 'health', value: row => row.health },
  { heading: 'Partitions Led', key: 'partitions_led', fit: 2, value: row => row.partitions_led },
  { heading: 'Mirror Partitions Led', key: 'mirror_partitions_led', value: row => row.mirror_partitions_led },
  TRAFFIC,
  {
    heading: 'Link Coordinator',
    key: 'link_coordinator',
    value: row => row.link_coordinator,
    text: row => yes(row.link_coordinator),
  },
  { heading: 'Cordoned', key: 'cordoned', value: row => row.cordoned, text: row => yes(row.cordoned) },
  { heading: 'REST URL', key: 'rest_url', fit: 1, value: row => row.rest_url },
  { heading: 'Message', key: 'health_message', fit: 'note', value: row => row.health_message, optional: true },
]

const yes = (value: boolean) => (value ? 'yes' : 'no')

export const listNodes: CommandAction = async context => {
  const { terminal, format, rest } = context
  const { data: nodes } = await rest.get<NodeDataList>('/nodes', { query: { include_traffic: true } })
  if (format === 'human') terminal.out(`Cluster ID: ${await rest.clusterId()}\n`)
  printRows(context, nodes, { columns: COLUMNS, empty: 'No nodes.' })
}

export async function readNodes({ rest }: CommandContext): Promise<readonly NodeData[]> {
  return (await rest.get<NodeDataList>('/nodes')).data
}
