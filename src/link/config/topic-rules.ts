/** Which topics may be mirrored, under which names, which of their configs a link owns, and how it names groups. */
import { CANARY_PREFIX } from '../../core/vocabulary/canary-names.ts'
import { isMskConnectOffsets } from '../../core/vocabulary/connect-topics.ts'
import { RETENTION_KEYS } from '../../core/vocabulary/retention-limits.ts'
import { topicNameProblem } from './config-values.ts'
import { LinkConfigs } from './link-configs.ts'
import { groupFiltersOf, isSelected, isSelectedFor, type NameFilter } from './name-filters.ts'

/** Topic configs that always equal the source's. */
export const alwaysCopied = [
  'max.message.bytes',
  'cleanup.policy',
  'message.timestamp.type',
  'message.timestamp.difference.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.after.max.ms',
] as const

/** The topic configs that this link copies. Clients may not set them on its mirrors. */
export function copiedTopicConfigs(configs: LinkConfigs): ReadonlySet<string> {
  return new Set<string>([...alwaysCopied, ...configs.must('topic.config.sync.include')])
}

const copiedByOverrides = new WeakMap<LinkConfigs['overrides'], ReadonlySet<string>>()

/** The same for the configs of a link record, which are parsed only once. Periodic checks call it for every mirror. */
export function copiedTopicConfigsOf(overrides: LinkConfigs['overrides']): ReadonlySet<string> {
  const keys = copiedByOverrides.get(overrides) ?? copiedTopicConfigs(new LinkConfigs(overrides))
  copiedByOverrides.set(overrides, keys)
  return keys
}

/** True if a link with these configs neither copies the source's retention, nor deletes what the source has deleted. */
export const syncsNoRetention = (overrides: LinkConfigs['overrides']): boolean =>
  RETENTION_KEYS.every(key => !copiedTopicConfigsOf(overrides).has(key))

const internalTopics: ReadonlySet<string> = new Set([
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '__remote_log_metadata',
  '__cluster_metadata',
  'confluent-audit-log-events',
])

const internalPrefixes = ['__lockstep_', '_confluent', '__confluent']

/** Topics that belong to their own cluster and are never mirrored. */
export function isNeverMirrored(topic: string): boolean {
  return internalTopics.has(topic) || internalPrefixes.some(prefix => topic.startsWith(prefix))
}

const leftOutOfAutoCreate: ReadonlySet<string> = new Set(['_schemas', '__consumer_timestamps'])

/** Health checks, metrics and logs that a service or its operator keeps about the source cluster itself. */
const vendorPrefixes: readonly string[] = [
  '__amazon_msk_',
  '_redpanda.',
  '_redpanda_',
  '__redpanda.',
  '__strimzi',
  'strimzi.cruisecontrol.',
  '__CruiseControl',
  '__KafkaCruiseControl',
  '__auto_balancer_metrics',
  '__automq_',
  CANARY_PREFIX,
]

/** Topics that are auto-created only if a filter names them. The positions of connectors belong to the applications. */
export function isLeftOutOfAutoCreate(topic: string, filters: readonly NameFilter[] = []): boolean {
  const isSpecial = leftOutOfAutoCreate.has(topic) || vendorPrefixes.some(prefix => topic.startsWith(prefix))
  if (!isSpecial || isMskConnectOffsets(topic)) return false
  const naming = filters.filter(({ name, filterType }) => filterType === 'INCLUDE' && isLeftOutOfAutoCreate(name))
  return !isSelected(naming, topic)
}

/** Why the name is not a valid link name, if it is not. In REST paths, "-" means all links. */
export function linkNameProblem(name: string): string | undefined {
  return name === '-' ? 'is reserved for selecting all links' : topicNameProblem(name)
}

/** The prefix of synced group ids, or the empty string. */
export const groupPrefixOf = (configs: LinkConfigs): string =>
  configs.must('consumer.group.prefix.enable') ? configs.must('cluster.link.prefix') : ''

/** Returns a predicate that is true for the local groups that the link syncs. */
export function syncedGroups(configs: LinkConfigs): (group: string) => boolean {
  const prefix = groupPrefixOf(configs)
  const filters = groupFiltersOf(configs)
  return group => group.startsWith(prefix) && isSelectedFor(filters, group.slice(prefix.length), 'LOCAL_MIRROR')
}
