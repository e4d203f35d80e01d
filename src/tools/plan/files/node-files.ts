/** The names and texts of the nodes' files in a plan's directory. */
import type { PlanDraft } from '../plan.ts'
import { nodeProperties, propertiesText } from './node-properties.ts'

export const nodeFileOf = ({ nodes }: PlanDraft, index: number): string =>
  nodes.length === 1 ? 'node.properties' : `node-${index + 1}.properties`

export const nodeFiles = (plan: PlanDraft): Map<string, string> =>
  new Map(plan.nodes.map((node, index) => [nodeFileOf(plan, index), propertiesText(nodeProperties(plan, node))]))
