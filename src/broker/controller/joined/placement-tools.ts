/** The findings of `--check` about tools that place partitions on every broker, and so on a joined node too. */
import { type Finding, finding } from '../../../core/vocabulary/findings.ts'

const SUBJECT = 'placement tools'

/** `topics` are the default names of each tool's topics. */
const TOOLS: readonly { readonly name: string; readonly topics: RegExp; readonly remedy: string }[] = [
  {
    name: 'Cruise Control',
    topics: /^(__(Kafka)?CruiseControl|strimzi\.cruisecontrol\.)/,
    remedy: "exclude the nodes' ids from its rebalances",
  },
  { name: 'kminion', topics: /^kminion-end-to-end$/, remedy: 'set minion.endToEnd.enabled=false' },
  {
    name: 'Xinfra Monitor',
    topics: /^(xinfra|kafka)-monitor-topic$/,
    remedy: 'set topic-management.topicManagementEnabled=false',
  },
]

const EFFECT =
  'A node keeps only mirrors, so such an assignment fails with INVALID_REPLICA_ASSIGNMENT, or Lockstep undoes it'

/** Warns of each tool whose topic exists. A tool may use another name, so the others are listed as a fact. */
export function placementToolFindings(topics: readonly string[]): Finding[] {
  const tools = TOOLS.map(tool => ({ ...tool, topic: topics.find(name => tool.topics.test(name)) }))
  const warnings = tools
    .filter(({ topic }) => topic !== undefined)
    .map(
      ({ name, topic, remedy }) =>
        `the topic ${topic} suggests that ${name} runs, which assigns partitions to every broker. ${EFFECT}. ` +
        `Before a node joins, ${remedy}, or use client mode`,
    )
  const others = tools.filter(({ topic }) => topic === undefined).map(({ name, remedy }) => `with ${name}, ${remedy}`)
  const fact = `tools must not assign partitions to a node: ${others.join('; ')}`
  return [
    ...warnings.map(message => finding('WARNING', SUBJECT, message)),
    ...(others.length > 0 ? [finding('INFO', SUBJECT, fact)] : []),
  ]
}
