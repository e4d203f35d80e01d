/**
 * What `lockstep node drain` and `node unregister` have in common: they are about nodes that joined a cluster as
 * brokers.
 */
import type { NodeData } from '../../../rest/schemas/clusters.ts'
import type { CommandContext } from '../../context.ts'
import { wholeNumber } from '../../number-option.ts'
import { readNodes } from './list.ts'

/** The node of that id. Throws where there is none, or where it is standalone. */
export async function requireJoinedNode(context: CommandContext, text: string, command: string): Promise<NodeData> {
  const id = wholeNumber('the node id', text)
  const nodes = await readNodes(context)
  const node = nodes.find(({ node_id }) => node_id === id)
  // The server refuses the command for a node that it lists.
  if (!node && command === 'drain' && nodes.some(({ mode }) => mode === 'CLIENT'))
    throw new Error(
      `there is no node ${id}. \`node ${command}\` is not possible in client mode, because the other nodes take over ` +
        'from one that has stopped or is cut off. To remove one that runs, stop the node with SIGTERM',
    )
  if (!node) throw new Error(`there is no node ${id}; see \`lockstep node list\``)
  if (node.mode === 'STANDALONE')
    throw new Error(`node ${id} is standalone. \`node ${command}\` is available only in joined mode`)
  return node
}
