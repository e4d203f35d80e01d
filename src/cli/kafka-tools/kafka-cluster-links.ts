/** `kafka-cluster-links`: the flags that Cluster Linking runbooks use, as calls of the admin client. */

import { Option } from 'commander'
import type { Acceptance } from '../../core/vocabulary/losses.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import { type ConfigOptions, locating } from '../config-option.ts'
import {
  type KafkaTool,
  nameOption,
  namesOption,
  readToolConfigs,
  repeatableOption,
  type ToolContext,
} from './kafka-tool.ts'

interface Flags extends ConfigOptions, Acceptance {
  readonly link?: string
  readonly clusterId?: string
  readonly consumerGroupFiltersJson?: string
  readonly aclFiltersJson?: string
  readonly topicFiltersJson?: string
  readonly validateOnly?: boolean
  readonly excludeValidateLink?: boolean
  readonly includeTopics?: boolean
  readonly force?: boolean
}

const FILTERS = [
  { flag: '--consumer-group-filters-json', key: 'consumerGroupFiltersJson', config: 'consumer.offset.group.filters' },
  { flag: '--acl-filters-json', key: 'aclFiltersJson', config: 'acl.filters' },
  { flag: '--topic-filters-json', key: 'topicFiltersJson', config: 'auto.create.mirror.topics.filters' },
] as const

export const kafkaClusterLinks: KafkaTool<Flags> = {
  name: 'kafka-cluster-links',
  text: 'Create, list, describe and delete the cluster links of Lockstep',
  example: '--create --link west --config-file link.properties',
  actions: {
    create: {
      text: 'Create a link',
      required: ['link'],
      optional: [
        'config',
        'configFile',
        'clusterId',
        'validateOnly',
        'excludeValidateLink',
        ...FILTERS.flatMap(({ key }) => [key, `${key}File` as const]),
      ],
      run: create,
    },
    list: { text: 'List links', optional: ['link', 'includeTopics'], run: list },
    describe: { text: 'List links with their errors and tasks', optional: ['link', 'includeTopics'], run: describe },
    delete: { text: 'Delete a link', required: ['link'], optional: ['force', 'validateOnly', 'accept'], run: remove },
  },
  options: [
    nameOption('--link <name>', 'Name of the link'),
    repeatableOption('--config <k=v,...>', 'Link properties'),
    repeatableOption('--config-file <file>', 'File of link properties'),
    new Option('--cluster-id <id>', 'Expected ID of the remote cluster'),
    ...FILTERS.flatMap(({ flag, key, config }) => [
      new Option(`${flag} <json>`, `Value of ${config}`).conflicts(`${key}File`),
      new Option(`${flag}-file <file>`, 'The same, from a file'),
    ]),
    new Option('--validate-only', 'Validate the request and change nothing'),
    new Option('--exclude-validate-link', 'Do not check the connection to the remote cluster'),
    new Option('--include-topics', 'Show the mirror topics of each link'),
    new Option('--force', 'Fail over the mirror topics before deleting the link'),
    namesOption('--accept <a,b>', 'Codes of the losses to accept, which a refusal names'),
  ],
}

async function create({ admin, print, warn }: ToolContext, flags: Flags): Promise<void> {
  const { link = '', clusterId, validateOnly = false } = flags
  const { configs, origins } = readToolConfigs(flags)
  for (const { key, config } of FILTERS) if (flags[key] !== undefined) configs[config] = flags[key]
  const mode = configs['link.mode']?.trim().toUpperCase()
  const role = mode === 'BIDIRECTIONAL' ? 'remote' : mode === 'SOURCE' ? 'destination' : 'source'
  const options = { configs, [`${role}ClusterId`]: clusterId, validateOnly, validateLink: !flags.excludeValidateLink }
  const { warnings, warning_codes: codes } = await locating(origins, admin.createLink(link, options))
  print(`Cluster link '${link}' creation successfully ${validateOnly ? 'validated' : 'completed'}.`)
  warn(warnings, codes)
}

async function remove({ admin, print, warn }: ToolContext, flags: Flags): Promise<void> {
  const { link = '', force = false, validateOnly = false, accept } = flags
  const { warnings, failed_over: topics = [] } = await admin.deleteLink(link, { force, validateOnly, accept })
  for (const topic of topics) print(`Topic ${topic} ${validateOnly ? 'would be' : 'was'} failed over.`)
  print(`Cluster link '${link}' deletion successfully ${validateOnly ? 'validated' : 'completed'}.`)
  warn(warnings)
}

async function list(context: ToolContext, flags: Flags): Promise<void> {
  for (const link of await selectedLinks(context, flags)) printLink(context, link, flags)
}

async function describe(context: ToolContext, flags: Flags): Promise<void> {
  const { print } = context
  for (const link of await selectedLinks(context, flags)) {
    printLink(context, link, flags)
    if (link.link_error_message) print('', `Error: ${link.link_error}`, `Message: ${link.link_error_message}`)
    for (const { task_name: task, state, errors } of link.tasks ?? [])
      print('', `Task: ${task}`, `State: ${state}`, ...errors.map(error => `Error: ${error.error_message}`))
  }
}

async function selectedLinks({ admin, print }: ToolContext, { link }: Flags): Promise<readonly LinkData[]> {
  if (link !== undefined) return [await admin.describeLink(link, { includeTasks: true })]
  const links = await admin.listLinks({ includeTasks: true })
  if (links.length === 0) print('No cluster links found.')
  return links
}

function printLink({ clusterId, print }: ToolContext, link: LinkData, { includeTopics }: Flags): void {
  const remoteId = link.remote_cluster_id ?? link.source_cluster_id ?? link.destination_cluster_id ?? ''
  const fields = [
    `Link name: '${link.link_name}'`,
    `link ID: '${link.cluster_link_id}'`,
    `remote cluster ID: '${remoteId}'`,
    `local cluster ID: '${clusterId}'`,
    `remote cluster available: '${link.link_state === 'ACTIVE' && link.link_error === 'NO_ERROR'}'`,
    `link state: '${link.link_state}'`,
  ]
  if (includeTopics) fields.push(`topics: [${link.topic_names.join(', ')}]`)
  print(fields.join(', '))
}
