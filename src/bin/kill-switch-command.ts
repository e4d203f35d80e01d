/** `lockstep kill-switch`. It lives here because it needs both the terminal and a Kafka client. */
import type { CommandAction } from '../cli/command-row.ts'
import { type CommandContext, confirm } from '../cli/context.ts'
import { PartlyFailed } from '../cli/failure.ts'
import { printReport } from '../cli/output.ts'
import { UsageError } from '../cli/usage-error.ts'
import { byteText, counted, dateText } from '../cli/words.ts'
import { listed } from '../core/listed.ts'
import type { Acceptance } from '../core/vocabulary/losses.ts'
import { type KillSwitchReport, planKillSwitch, runKillSwitch } from '../tools/kill-switch/kill-switch.ts'
import {
  type CollisionData,
  type KillSwitchData,
  reportData,
  type TopicData,
} from '../tools/kill-switch/report-data.ts'
import { type ClusterOptions, withCluster } from './open-cluster.ts'

interface Options extends ClusterOptions, Acceptance {
  readonly link?: string
  readonly all?: boolean
  readonly keepRetention?: boolean
  readonly keepAllowAcl?: boolean
  readonly dryRun?: boolean
  readonly force?: boolean
}

export const killSwitch: CommandAction<Options> = async (context, topics, options) => {
  const { link, all, accept, dryRun = false, keepRetention = false, keepAllowAcl = false } = options
  if ([topics.length > 0, link !== undefined, all].filter(Boolean).length !== 1)
    throw new UsageError('select the mirror topics in exactly one way: by name, with --link or with --all')
  await withCluster(options, async cluster => {
    const planned = await planKillSwitch(cluster, { topics, link, keepRetention, keepAllowAcl, accept })
    if (dryRun || !planned.topics.some(({ plan }) => plan)) return finish(context, planned, dryRun)
    const question = 'Mirroring of these topics ends permanently. Continue?'
    const text = [...reportLines(reportData(planned, true)), ...planned.warnings, question].join('\n')
    await confirm(context, options.force, async () => text, options.bootstrapServer)
    return finish(context, await runKillSwitch(cluster, planned), false)
  })
}

/** Prints the report. Throws if a topic has failed, which sets the exit code. */
function finish(context: CommandContext, report: KillSwitchReport, dryRun: boolean): void {
  const data = reportData(report, dryRun)
  const lines = [...(dryRun ? ['[DRY RUN] Nothing was changed.'] : []), ...reportLines(data)]
  printReport(context, { lines, data, warnings: report.warnings })
  const failed = data.topics.filter(({ status }) => status === 'FAILED').length
  const message = `${failed} of ${counted(data.topics.length, 'topic')} cannot be made writable`
  if (failed > 0) throw failed === data.topics.length ? new Error(message) : new PartlyFailed(message)
}

function reportLines({ topics, colliding_producers: producers }: KillSwitchData): string[] {
  if (topics.length === 0) return ['There are no mirror topics.']
  const lines = topics.flatMap(topicLines)
  if (producers === null || topics.every(({ replicas }) => replicas.length === 0)) return lines
  if (producers.length === 0)
    return [...lines, '', 'No known producer of this cluster collides with a producer of the source.']
  return [
    ...lines,
    '',
    'These producers have the same id as a producer of the source:',
    ...producers.map(collisionLine),
  ]
}

export function headline(topic: Pick<TopicData, 'topic_name' | 'status' | 'write_denied'>): string {
  const { topic_name: name, status, write_denied: isDenied } = topic
  const wouldOrIs = status === 'PLANNED' ? ['would become', 'would be'] : ['is now', 'is']
  const [writable, released] = status === 'ALREADY_WRITABLE' ? ['is already', 'is already'] : wouldOrIs
  return isDenied
    ? `Topic "${name}" ${released} released, but a DENY WRITE for User:* keeps it read-only.`
    : `Topic "${name}" ${writable} writable.`
}

function topicLines(topic: TopicData): string[] {
  if (topic.status === 'FAILED') return [`Topic "${topic.topic_name}" cannot be made writable: ${topic.error_message}.`]
  if (topic.status === 'ALREADY_WRITABLE') return [headline(topic)]
  const atRisk = topic.retention_bytes_at_risk
  const replicasMin = Math.min(...topic.replicas.map(({ length }) => length))
  return [
    headline(topic),
    `  Removed replicas: ${topic.removed_replicas.join(', ') || 'none'} (replication factor afterwards: ` +
      `${replicasMin})`,
    `  Aborted transactions: ${topic.aborted_transactions}`,
    ...topic.reset_groups.map(({ group_id: group, offsets }) => {
      const places = Object.entries(offsets).map(([partition, offset]) => `${offset} in partition ${partition}`)
      return `  Reset group: ${JSON.stringify(group)} to ${listed(places)}`
    }),
    ...topic.deleted_acls.map(acl => `  Deleted ACL: ${acl} for User:*`),
    ...Object.entries(topic.configs).map(([name, value]) => `  ${name}: ${value ?? 'broker default'}`),
    '  Data that retention will delete: ' +
      `${atRisk === null ? 'unknown' : atRisk === 0 ? 'none' : `about ${byteText(atRisk)}`}`,
  ]
}

function collisionLine(producer: CollisionData): string {
  const topics = producer.mirror_topics.map(topic => `"${topic}"`).join(', ')
  if (producer.transactional_id !== null)
    return (
      `- Producer ${producer.producer_id} has transactional.id ${JSON.stringify(producer.transactional_id)}. ` +
      `Give it a new transactional.id before it writes to ${topics}, or its transactions can hang.`
    )
  return (
    `- Producer ${producer.producer_id} last wrote to "${producer.last_topic}" at ` +
    `${dateText(producer.last_timestamp_ms ?? 0)} UTC. ` +
    `If it is still running, restart it after the kill switch and before it writes to ${topics}, ` +
    'or acknowledged records can be lost.'
  )
}
