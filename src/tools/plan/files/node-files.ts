/** The names and texts of the nodes' files in a plan's directory. */
import type { PlanDraft } from '../plan.ts'
import { SINGLE_NODE_FILE } from './earlier-files.ts'
import { nodeProperties, propertiesText } from './node-properties.ts'

export const nodeFileOf = ({ nodes }: PlanDraft, index: number): string =>
  nodes.length === 1 ? SINGLE_NODE_FILE : `node-${index + 1}.properties`

/**
 * Without `--node`, the plan chooses the number of nodes, so a script can rely only on `node.properties`. That file
 * then describes the first node, unless it is among the `foreign` files, which the operator has written.
 */
export function nodeFiles(plan: PlanDraft, foreign: readonly string[]): Map<string, string> {
  const texts = plan.nodes.map(node => propertiesText(nodeProperties(plan, node)))
  const files = new Map(texts.map((text, index) => [nodeFileOf(plan, index), text]))
  if (texts.length > 1 && plan.request.nodes.length === 0 && !foreign.includes(SINGLE_NODE_FILE))
    files.set(
      SINGLE_NODE_FILE,
      `# The same node as ${nodeFileOf(plan, 0)}. Edit and start only one of the two files.\n${texts[0]}`,
    )
  return files
}
