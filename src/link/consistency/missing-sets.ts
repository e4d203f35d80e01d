/**
 * Finds the synced groups of exactly-once applications that could have a consistency set and have none, for the link's
 * health. Only the link coordinator knows them.
 */
import { partitionForKey } from '../../broker/coordinator/runtime/key-partition.ts'
import { mapAll } from '../../core/async/bounded-work.ts'
import { withDeadline } from '../../core/async/time-limit.ts'
import { listed } from '../../core/listed.ts'
import type { Uuid } from '../../core/uuid.ts'
import { streamsApplicationOf } from '../../core/vocabulary/streams-ids.ts'
import { allowsSets, DECLINED_KEY, SETS_KEY, setsOf } from '../config/consistency-configs.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import { groupPrefixOf, syncedGroups } from '../config/topic-rules.ts'
import type { SourceCluster } from '../ports/index.ts'
import { hasSourceOffsets } from '../state/records/mirror-phase.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { NewestCommits } from './newest-commits.ts'
import { OFFSETS_TOPIC } from './offsets-reader.ts'

type Parts = Pick<EngineParts, 'desired' | 'destination' | 'clock'>

interface Link {
  readonly linkId: Uuid
  readonly configs: LinkConfigs
}

/** A new group is checked within this time. */
export const MISSING_SETS_PERIOD_MS = 15_000
/** A known group can change its processing guarantee. */
const RECHECK_MS = 300_000
const READ_MS = 30_000
/** A running application commits often, so only this many offsets are read of each partition of `__consumer_offsets`. */
const TAIL_OFFSETS = 1000
const READ_BYTES = 1 << 20

export class MissingSets {
  readonly #parts: Parts
  readonly #link: Link
  /** By their names at the source. A finding lasts until a commit contradicts it, because an application can be idle. */
  #found: readonly string[] = []
  #checked = { groups: new Set<string>(), atMs: Number.NEGATIVE_INFINITY }

  constructor(parts: Parts, link: Link) {
    this.#parts = parts
    this.#link = link
  }

  readonly isConfigured = (): boolean => {
    const { configs } = this.#link
    return (
      Boolean(this.#parts.destination.holdBack) &&
      configs.must('consumer.offset.sync.enable') &&
      !configs.must(DECLINED_KEY).includes('*') &&
      allowsSets(configs.overrides)
    )
  }

  /** The message of the health reason. A new set or a decline ends it at once. */
  get problem(): string | undefined {
    const groups = this.#found.length > 0 && this.isConfigured() ? this.#withoutSet(this.#found) : []
    if (groups.length === 0) return undefined
    return (
      `these groups commit their offsets in transactions, and belong to no consistency set: ${listed(groups.toSorted())}. ` +
      'After a failover, their applications can count records twice or lack output. ' +
      `Add each with its topics to ${SETS_KEY}, or decline that with ${DECLINED_KEY}`
    )
  }

  /** Rejects if the source does not respond, which leaves the findings as they are. */
  async check(source: SourceCluster, stop: AbortSignal): Promise<void> {
    const { desired, clock } = this.#parts
    const { length } = groupPrefixOf(this.#link.configs)
    const groups = this.#withoutSet(desired.groupsWrittenBy(this.#link.linkId).map(group => group.slice(length)))
    const atMs = clock.monotonicMs()
    const isDue = atMs - this.#checked.atMs >= RECHECK_MS
    const due = isDue ? groups : groups.filter(group => !this.#checked.groups.has(group))
    if (due.length === 0) return
    const verdicts = await withDeadline(clock, READ_MS, signal => verdictsOn(source, due, signal), stop)
    const before = new Set(this.#found)
    this.#found = groups.filter(group => verdicts.get(group) ?? before.has(group))
    this.#checked = { groups: new Set(groups), atMs: isDue ? atMs : this.#checked.atMs }
  }

  /** Those of the groups that the link syncs in a running mirror, and that are neither in a set nor declined. */
  #withoutSet(groups: readonly string[]): string[] {
    const { desired } = this.#parts
    const { linkId, configs } = this.#link
    const [prefix, isSynced] = [groupPrefixOf(configs), syncedGroups(configs)]
    const decided = new Set([...configs.must(DECLINED_KEY), ...setsOf(configs.overrides).flatMap(set => set.groups)])
    const readsMirror = (group: string): boolean =>
      desired
        .groupOffsets(linkId, group)
        .some(({ topic, source }) => source && !source.isShare && hasSourceOffsets(desired.mirror(linkId, topic)))
    return groups.filter(group => !decided.has(group) && isSynced(prefix + group) && readsMirror(prefix + group))
  }
}

/** By group, whether it commits with transaction version 2. A group of which the source shows nothing has no entry. */
async function verdictsOn(
  source: SourceCluster,
  groups: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, boolean>> {
  const ids = await source.admin.version2TransactionalIds(signal)
  if (ids.length === 0) return new Map()
  const asked = new Set(groups)
  const ofStreams = ids.flatMap(id => streamsApplicationOf(id) ?? []).filter(group => asked.has(group))
  // A link without a set seldom has READ on that topic. Only Kafka Streams is recognized then.
  const ofCommits = await newestVerdicts(source, groups, signal).catch(() => [])
  return new Map([...ofStreams.map(group => [group, true] as const), ...ofCommits])
}

async function newestVerdicts(
  source: SourceCluster,
  groups: readonly string[],
  signal: AbortSignal,
): Promise<(readonly [string, boolean])[]> {
  const [topic] = await source.describeTopics([OFFSETS_TOPIC], signal)
  if (!topic) return []
  const byPartition = Map.groupBy(groups, group => partitionForKey(group, topic.partitions.length))
  const offsetsAt = (spec: 'earliest' | 'latest'): Promise<Map<number, number>> =>
    source.listOffsets(OFFSETS_TOPIC, [...byPartition.keys()], { spec, isolation: 'read_uncommitted', signal })
  const [starts, ends] = await Promise.all([offsetsAt('earliest'), offsetsAt('latest')])
  const verdicts = await mapAll([...ends], async ([partition, endOffset]) => {
    const startOffset = Math.max(starts.get(partition) ?? 0, endOffset - TAIL_OFFSETS)
    const read = (offset: number): Promise<Buffer> =>
      source.readBatches(OFFSETS_TOPIC, partition, { offset, maxBytes: READ_BYTES, known: topic, signal })
    const log = { partition, startOffset, endOffset, read }
    const newest = await new NewestCommits().find(log, byPartition.get(partition) ?? [])
    return [...newest].map(([group, { isVersion2 = false }]) => [group, isVersion2] as const)
  })
  return verdicts.flat()
}
