/** `kafka-mirrors`: the flags that Cluster Linking runbooks use, as calls of the admin client. */
import { Option } from 'commander'
import type { AdminClient } from '../../admin/admin-client.ts'
import { messageOf } from '../../core/errors.ts'
import type { Acceptance } from '../../core/vocabulary/losses.ts'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import type { AlterRow, MirrorData } from '../../rest/schemas/mirrors.ts'
import { type ConfigOptions, locating } from '../config-option.ts'
import { wholeNumber } from '../number-option.ts'
import { UsageError } from '../usage-error.ts'
import {
  type KafkaTool,
  nameOption,
  namesOption,
  readToolConfigs,
  repeatableOption,
  type ToolAction,
  type ToolContext,
} from './kafka-tool.ts'

interface Flags extends ConfigOptions, Acceptance {
  readonly link?: string
  readonly links?: readonly string[]
  readonly topics?: readonly string[]
  readonly mirrorTopic?: string
  readonly sourceTopic?: string
  readonly replicationFactor?: string
  readonly includeStopped?: boolean
  readonly pendingStoppedOnly?: boolean
  readonly includePartitionData?: boolean
  readonly validateOnly?: boolean
}

const NO_MIRRORS = 'No mirror topics found.'
/** Printed for a number that is not known. */
const UNKNOWN = -1

export const kafkaMirrors: KafkaTool<Flags> = {
  name: 'kafka-mirrors',
  text: 'Create, describe and change the mirror topics of Lockstep',
  example: '--create --mirror-topic orders --link west',
  actions: {
    create: {
      text: 'Create a mirror topic',
      required: ['mirrorTopic', 'link'],
      optional: ['sourceTopic', 'replicationFactor', 'config', 'configFile'],
      run: create,
    },
    list: { text: 'List mirror topics', optional: ['link', 'links', 'includeStopped'], run: list },
    describe: {
      text: 'Show the state and lag of each partition',
      optional: ['topics', 'link', 'links', 'pendingStoppedOnly', 'includeStopped'],
      run: describe,
    },
    promote: alteration('promote', 'Copy the remaining records, then make the topics writable'),
    failover: alteration('failover', 'Make the topics writable now, without the remaining records'),
    pause: alteration('pause', 'Pause mirroring'),
    unpause: alteration('resume', 'Resume mirroring'),
    'reverse-and-start': alteration(
      'reverse-and-start-mirror',
      'Make the mirrors writable and turn their sources into mirrors',
    ),
    'reverse-and-pause': alteration('reverse-and-pause-mirror', 'The same, but leave the new mirrors paused'),
    'truncate-and-restore': {
      text: 'Export and delete the divergent records of former source topics, and make them mirrors',
      required: ['topics', 'link'],
      optional: ['includePartitionData', 'validateOnly', 'accept'],
      run: async (context, flags) => throwFailures(await alterOnLink(context, 'truncate-and-restore', flags)),
    },
    'list-state-transition-errors': {
      text: 'Show the errors that block a state transition',
      required: ['topics'],
      optional: ['link'],
      run: listErrors,
    },
  },
  options: [
    nameOption('--link <name>', 'Name of the link').conflicts('links'),
    namesOption('--links <a,b>', 'Links to show'),
    namesOption('--topics <a,b>', 'Mirror topics'),
    nameOption('--mirror-topic <name>', 'Mirror topic to create'),
    nameOption('--source-topic <name>', 'Its source topic, if the link has a prefix'),
    new Option('--replication-factor <n>', 'Its replication factor'),
    repeatableOption('--config <k=v,...>', 'Its topic configs'),
    repeatableOption('--config-file <file>', 'File of its topic configs'),
    new Option('--include-stopped', 'Also list stopped mirrors'),
    new Option('--pending-stopped-only', 'Describe only mirrors that are being promoted'),
    new Option('--include-partition-data', 'Show the truncation of each partition'),
    new Option('--validate-only', 'Validate a state change and change nothing'),
    namesOption('--accept <a,b>', 'Codes of the losses to accept, which a refusal names'),
  ],
}

async function create({ admin, print, warn }: ToolContext, flags: Flags): Promise<void> {
  const { link = '', mirrorTopic = '', sourceTopic } = flags
  const { configs, origins } = readToolConfigs(flags)
  const request = admin.createMirror(link, sourceTopic ?? mirrorTopic, {
    mirrorTopic: sourceTopic && mirrorTopic,
    replicationFactor: wholeNumber('--replication-factor', flags.replicationFactor, 1),
    configs,
  })
  const created = await locating(origins, request)
  print(`Created topic ${created.mirror_topic_name}.`)
  warn(created.warnings, created.warning_codes)
}

const isStopped = (mirror: MirrorData): boolean => mirror.mirror_status === 'STOPPED'

/** The selected mirrors, and a failure for each named topic that has none. */
async function select(
  admin: AdminClient,
  { link, links, topics }: Flags,
): Promise<{ mirrors: MirrorData[]; failures: string[] }> {
  const all = (await Promise.all((links ?? [link]).map(name => admin.listMirrors(name)))).flat()
  // A topic can also be listed as stopped under links that mirrored it earlier. The last entry of a name wins.
  all.sort((a, b) => Number(isStopped(b)) - Number(isStopped(a)) || a.state_time_ms - b.state_time_ms)
  const current = new Map(all.map(mirror => [mirror.mirror_topic_name, mirror]))
  const names = topics ?? [...current.keys()].sort()
  return {
    mirrors: names.flatMap(name => current.get(name) ?? []),
    failures: names.filter(name => !current.has(name)).map(name => `Mirror topic '${name}' was not found.`),
  }
}

function throwFailures(failures: readonly string[]): void {
  if (failures.length > 0) throw new Error(failures.join('\n'))
}

async function list({ admin, print }: ToolContext, flags: Flags): Promise<void> {
  const { mirrors } = await select(admin, flags)
  for (const mirror of mirrors) if (flags.includeStopped || !isStopped(mirror)) print(mirror.mirror_topic_name)
}

async function describe(context: ToolContext, flags: Flags): Promise<void> {
  const [{ mirrors, failures }, links] = await Promise.all([select(context.admin, flags), context.admin.listLinks()])
  const linkIds = new Map(links.map(link => [link.link_name, link.cluster_link_id]))
  const shown = mirrors.filter(mirror => !flags.pendingStoppedOnly || mirror.mirror_status === 'PENDING_STOPPED')
  for (const mirror of shown) printMirror(context, mirror, linkIds.get(mirror.link_name) ?? '')
  throwFailures(failures)
  if (shown.length === 0) context.print(NO_MIRRORS)
}

/** Scripts parse these labels. */
function printMirror({ print, warn }: ToolContext, mirror: MirrorData, linkId: string): void {
  print(
    `Topic: ${mirror.mirror_topic_name}`,
    `LinkName: ${mirror.link_name}`,
    `LinkId: ${linkId}`,
    `SourceTopic: ${mirror.source_topic_name}`,
    `State: ${mirror.mirror_status}`,
    `StateTime: ${new Date(mirror.state_time_ms).toISOString().slice(0, 19).replace('T', ' ')}`,
  )
  const stopOffsets = new Map(mirror.stop_points.map(point => [point.partition, point.stop_offset]))
  for (const lag of mirror.mirror_lags) {
    const stopOffset = isStopped(mirror) ? stopOffsets.get(lag.partition) : undefined
    const sourceEndAtStop = stopOffset === undefined || lag.lag === null ? UNKNOWN : stopOffset + lag.lag
    print(
      '',
      `Partition: ${lag.partition}`,
      `State: ${mirror.mirror_status === 'FAILED' ? lag.partition_state : mirror.mirror_status}`,
      `LocalLogEndOffset: ${stopOffset ?? lag.log_end_offset ?? UNKNOWN}`,
      `LastFetchSourceHighWatermark: ${lag.source_high_watermark ?? sourceEndAtStop}`,
      `Lag: ${lag.lag ?? UNKNOWN}`,
      `TimeSinceLastFetchMs: ${lag.last_fetch_time_ms ? Math.max(0, Date.now() - lag.last_fetch_time_ms) : UNKNOWN}`,
    )
  }
  if (mirror.reason !== null && !['STOPPED', 'PAUSED'].includes(mirror.mirror_status))
    warn([`${mirror.mirror_topic_name}: ${mirror.reason}`])
}

async function listErrors({ admin, print }: ToolContext, flags: Flags): Promise<void> {
  const { mirrors, failures } = await select(admin, flags)
  for (const { link_name: link, mirror_topic_name: topic } of mirrors) {
    const mirror = await admin.describeMirror(link, topic, { includeErrors: true })
    const errors = mirror.mirror_state_transition_errors ?? []
    if (errors.length === 0) print(`Topic ${topic} has no state transition errors.`)
    for (const error of errors)
      print(`Topic: ${topic}`, `ErrorCode: ${error.error_code}`, `ErrorMessage: ${error.error_message}`)
  }
  throwFailures(failures)
}

function alteration(action: MirrorAction, text: string): ToolAction<Flags> {
  return {
    text,
    optional: ['topics', 'link', 'validateOnly', 'accept'],
    run: (context, flags) => alter(context, action, flags),
  }
}

/** A failure for one topic or link does not hold up the others. */
async function alter(context: ToolContext, action: MirrorAction, flags: Flags): Promise<void> {
  if (flags.topics && flags.link) throw new UsageError('Cannot specify both --topics and --link.')
  if (!flags.topics && !flags.link) throw new UsageError('Specify --topics or --link.')
  const { mirrors, failures } = await select(context.admin, flags)
  const chosen = mirrors.filter(mirror => flags.topics || !isStopped(mirror))
  for (const [link, ofLink] of Map.groupBy(chosen, mirror => mirror.link_name)) {
    const topics = ofLink.map(mirror => mirror.mirror_topic_name)
    try {
      failures.push(...(await alterOnLink(context, action, { ...flags, link, topics })))
    } catch (error) {
      failures.push(`${topics.join(', ')}: ${messageOf(error)}`)
    }
  }
  throwFailures(failures)
  if (chosen.length === 0) context.print(NO_MIRRORS)
}

/** Resolves to the failures of individual topics. */
async function alterOnLink(context: ToolContext, action: MirrorAction, flags: Flags): Promise<string[]> {
  const { link = '', topics = [], validateOnly = false, includePartitionData: includePartitions = false } = flags
  const results = await context.admin.alterMirrors(link, action, topics, {
    validateOnly,
    includePartitions,
    accept: flags.accept,
  })
  for (const result of results.filter(result => !result.error_code)) {
    const topic = result.mirror_topic_name
    context.print(`The ${action} request for topic ${topic} was ${validateOnly ? 'validated' : 'accepted'}.`)
    printTruncation(context, result)
    context.warn(result.warnings.map(warning => `${topic}: ${warning}`))
  }
  return results.flatMap(result => (result.error_code ? `${result.mirror_topic_name}: ${result.error_message}` : []))
}

function printTruncation({ print }: ToolContext, result: AlterRow): void {
  if (result.messages_truncated === null) return
  print(`Topic: ${result.mirror_topic_name}`, `MessagesTruncated: ${result.messages_truncated}`)
  for (const truncation of result.partition_level_truncation_data)
    print(
      '',
      `Partition: ${truncation.partition_id}`,
      `OffsetTruncatedTo: ${truncation.offset_truncated_to}`,
      `MessagesTruncated: ${truncation.messages_truncated}`,
    )
}
