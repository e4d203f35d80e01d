/** Runs the link's preflight checks against the source, and takes an inventory of what the link would copy. */

import { type SourceSample, sampleSource } from '../../../adapters/destination/client/preview/source-sample.ts'
import { kafkaSource } from '../../../adapters/source/source-cluster.ts'
import { mapAll, mapBounded } from '../../../core/async/bounded-work.ts'
import { systemClock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { editedFilters } from '../../../core/filter-edits.ts'
import { silentLogger } from '../../../core/logger.ts'
import { isConnectStatus } from '../../../core/vocabulary/connect-topics.ts'
import type { Finding } from '../../../core/vocabulary/findings.ts'
import { isTransactional as isOfTransaction } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { CheckList } from '../../../link/api/check-list.ts'
import { connectionSettings } from '../../../link/config/connection-settings.ts'
import { decidesGroup } from '../../../link/config/group-selection.ts'
import { LinkConfigs, parseLinkConfigs } from '../../../link/config/link-configs.ts'
import { groupFiltersOf, isSelected, type NameFilter, parseNameFilters } from '../../../link/config/name-filters.ts'
import { isLeftOutOfAutoCreate, isNeverMirrored } from '../../../link/config/topic-rules.ts'
import {
  aclSyncApis,
  groupSyncApis,
  type SourceCluster,
  type SourceGroup,
  type SourceSurvey,
} from '../../../link/ports/index.ts'
import { checkReach } from '../../../link/remote/checks/reach-checks.ts'
import { groupKinds } from '../../../link/tasks/groups/group-kinds.ts'
import { mayHaveMembers } from '../../../link/tasks/groups/source-groups.ts'
import type { PlanRequest } from '../plan-request.ts'
import { type ClusterScan, orUnknown, scanCluster } from './cluster-scan.ts'
import { type StreamsScan, scanStreams } from './streams-scan.ts'
import { inventoryOf, type TopicInventory, total } from './topic-inventory.ts'

export interface SourceScan extends ClusterScan {
  /** The link's selection, with the defaults of all other properties. */
  readonly configs: LinkConfigs
  readonly topicFilters: readonly NameFilter[]
  readonly groupFilters: readonly NameFilter[]
  readonly preflight: readonly Finding[]
  readonly line: SourceSurvey['line']
  readonly selected: readonly TopicInventory[]
  /** Selected, but never mirrored automatically. */
  readonly leftOut: readonly string[]
  /** The status topics of Kafka Connect that the selection matches. The plan's link excludes them. */
  readonly connectStatus?: readonly string[]
  /** Undefined if the list is incomplete. */
  readonly groups: readonly SourceGroup[] | undefined
  /** All groups that may have members, selected or not. Undefined if the list is incomplete. */
  readonly activeGroups?: readonly string[] | undefined
  /** They read the selected topics, and the request neither selects nor excludes them. The plan's link syncs them. */
  readonly addedGroups?: readonly string[]
  /** Why the list of groups is incomplete. */
  readonly groupsProblem: string | undefined
  /** The selected groups that have offsets in the selected topics. Undefined if the offsets could not be read. */
  readonly readingGroups: readonly string[] | undefined
  /** Those that write to the selection, and that the principal may describe. */
  readonly transactionalIds: readonly string[]
  /** Further ones may have expired, or be hidden. */
  readonly hidesTransactionalIds: boolean
  /** Of the topics that may have the most offset gaps. */
  readonly samples: readonly SourceSample[]
  /** Undefined for a migration, or if the source shows no Kafka Streams application. */
  readonly streams: StreamsScan | undefined
}

const SAMPLED_TOPICS = 20
/** The filters have a size limit, so the link selects all groups instead of more names. */
const ADDED_GROUPS_MAX = 100

export const mayHaveGaps = ({ isCompacted, isTransactional, hasGaps }: TopicInventory): boolean =>
  isCompacted === true || isTransactional === true || hasGaps === true

export const offsetsIn = ({ startOffsets = [], endOffsets = [] }: TopicInventory): number =>
  Math.max(0, (total(endOffsets) ?? 0) - (total(startOffsets) ?? 0))

/** Rejects if the source cannot be reached, or is the destination. */
export async function scanSource(request: PlanRequest, destinationId: string): Promise<SourceScan> {
  const { link, source: access, progress } = request
  const { configs } = parseLinkConfigs(new Map([['bootstrap.servers', access.bootstrapServers], ...request.selection]))
  const settings = {
    ...connectionSettings(configs, { name: link, remoteClusterId: undefined }),
    ...access.cluster.kafka.options.settings,
  }
  const source = kafkaSource({ clock: systemClock, random: Math.random, logger: silentLogger }).open(settings)
  try {
    progress('Checking the source')
    const survey = await source.survey()
    const checks = new CheckList()
    const securityProtocol = access.security.get('security.protocol')?.toUpperCase() ?? 'PLAINTEXT'
    checkReach(checks, survey, {
      link,
      securityProtocol,
      expectedClusterId: undefined,
      ownClusterId: destinationId,
      neededApis: api => !groupSyncApis.includes(api) && !aclSyncApis.includes(api),
    })
    if (survey.clusterId === destinationId)
      throw new Error('the source and the destination are the same cluster. Check both addresses')
    const failed = checks.results.find(({ status }) => status === 'FAILED')
    if (failed)
      throw new Error(`the source cannot be used. ${failed.message}${failed.hint ? `\nHint: ${failed.hint}` : ''}`)

    const scan = await scanCluster(access)
    const topicFilters = parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters')
    const matching = scan.topics.filter(({ name }) => !isNeverMirrored(name) && isSelected(topicFilters, name))
    const names = matching.map(({ name }) => name)
    const leftOut = names.filter(name => isLeftOutOfAutoCreate(name, topicFilters))
    const connectStatus = names.filter(name => !leftOut.includes(name) && isConnectStatus(name, names))
    const topics = matching
      .filter(({ name }) => !leftOut.includes(name) && !connectStatus.includes(name))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    progress(`Measuring ${topics.length} topics`)
    const [measured, listing] = await Promise.all([
      inventoryOf(scan, topics, request.sampleMs),
      source.listGroups().catch((problem: unknown) => ({ groups: [], problem })),
    ])
    const transactional = measured.filter(({ isTransactional }) => isTransactional)
    const writers = await mapAll(transactional, ({ name }) => orUnknown(source.transactionalWriters(name)))
    const readers = listing.problem ? undefined : await orUnknown(groupsReading(source, listing.groups, measured))
    const isDecided = decidesGroup(configs)
    const addedGroups = readers?.filter(id => !isDecided(id)).sort() ?? []
    const extended = withGroups(configs, addedGroups)
    const groupFilters = groupFiltersOf(extended)
    const groups = listing.problem
      ? undefined
      : listing.groups.filter(({ groupId }) => isSelected(groupFilters, groupId))
    const readingGroups = readers?.filter(id => isSelected(groupFilters, id))
    const known = new Map(transactional.map(({ name }, index) => [name, writers[index]]))
    const streams =
      request.purpose === 'migration' ? undefined : await scanStreams(source, scan, { groups: listing.groups, known })
    progress('Sampling offset gaps')
    const samples = await sampleLogs(source, measured)
    const selected = measured.map(topic => withSample(topic, samples.get(topic.name)))
    return {
      ...scan,
      configs: extended,
      addedGroups,
      topicFilters,
      groupFilters,
      preflight: checks.results,
      line: survey.line,
      selected,
      leftOut,
      connectStatus,
      groups,
      activeGroups: groups && listing.groups.flatMap(({ groupId, state }) => (mayHaveMembers(state) ? groupId : [])),
      groupsProblem: listing.problem ? messageOf(listing.problem) : undefined,
      readingGroups,
      transactionalIds: [...new Set(writers.flatMap(found => found?.transactionalIds ?? []))],
      hidesTransactionalIds: writers.some(found => !found || found.unnamed > 0 || found.error !== undefined),
      samples: selected.filter(mayHaveGaps).flatMap(({ name }) => samples.get(name) ?? []),
      streams,
    }
  } finally {
    await source.close()
  }
}

function withGroups(configs: LinkConfigs, groups: readonly string[]): LinkConfigs {
  if (groups.length === 0) return configs
  const key = 'consumer.offset.group.filters'
  const names = groups.length > ADDED_GROUPS_MAX ? ['*'] : groups
  const include = names.map(name => ({ name, patternType: 'LITERAL' as const }))
  const filters = editedFilters(configs.must(key), 'groupFilters', { include, exclude: [] })
  return new LinkConfigs(new Map(configs.overrides).set(key, filters))
}

async function groupsReading(
  source: SourceCluster,
  groups: readonly SourceGroup[],
  topics: readonly TopicInventory[],
): Promise<string[]> {
  const names = new Set(topics.map(({ name }) => name))
  const { signal } = new AbortController()
  const byKind = await mapAll(groupKinds, async kind => {
    const ids = groups.filter(kind.keeps).map(({ groupId }) => groupId)
    const found = await kind.atSource(source, ids, signal)
    return ids.filter(id => found?.offsets.get(id)?.some(({ topic }) => names.has(topic)))
  })
  return byKind.flat()
}

interface LogSample extends SourceSample {
  readonly hasTransactions: boolean
}

/**
 * The same sample as in the dry run of a mirror in client mode. It also takes the largest topics without known gaps,
 * because only the log shows the transactions of a producer that Kafka has forgotten.
 */
async function sampleLogs(source: SourceCluster, topics: readonly TopicInventory[]): Promise<Map<string, LogSample>> {
  const bySize = topics.filter(topic => offsetsIn(topic) > 0).sort((a, b) => offsetsIn(b) - offsetsIn(a))
  const largest = [...Map.groupBy(bySize, mayHaveGaps).values()].flatMap(alike => alike.slice(0, SAMPLED_TOPICS))
  const samples = new Map<string, LogSample>()
  await mapBounded(largest, 4, async ({ name, startOffsets = [], endOffsets = [] }) => {
    let hasTransactions = false
    const sample = await orUnknown(
      sampleSource({
        startOffsets,
        endOffsets: async () => new Map(endOffsets.entries()),
        async readBatches(partition, offset, maxBytes) {
          const batches = await source.readBatches(name, partition, { offset, maxBytes, isolation: 'read_committed' })
          hasTransactions ||= batchesIn(batches).some(isOfTransaction)
          return batches
        },
      }),
    )
    if (sample) samples.set(name, { ...sample, hasTransactions })
  })
  return samples
}

function withSample(topic: TopicInventory, sample: LogSample | undefined): TopicInventory {
  const isTransactional = sample?.hasTransactions || topic.isTransactional
  const isRead = sample ? sample.isComplete : topic.startOffsets && topic.endOffsets && offsetsIn(topic) === 0
  const hasGaps = (sample?.gapOffsets ?? 0) > 0
  return { ...topic, isTransactional, hasGaps, mayHideTransactions: isTransactional === false && !isRead }
}
