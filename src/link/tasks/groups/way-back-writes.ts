/**
 * Checks that the primary's nodes may write what its half of a link would write as the standby. Until a switchover or a
 * failback, they use none of these permissions, so nothing else would notice a revocation.
 */
import { abortable } from '../../../core/async/abort.ts'
import { messageOf } from '../../../core/errors.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupFiltersOf, isSelectedFor } from '../../config/name-filters.ts'
import { groupPrefixOf } from '../../config/topic-rules.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { MirrorStatus } from '../../remote/status/status-records.ts'
import type { EngineParts } from '../engine-parts.ts'
import { reversibleTopics } from '../way-back-check.ts'
import { groupKinds } from './group-kinds.ts'

type Parts = Pick<EngineParts, 'destination' | 'clock' | 'logger'>

interface Half {
  readonly source: SourceCluster
  readonly configs: LinkConfigs
}

/** While a permission is missing, only the load limits the period, so that the error ends soon after a grant. */
const PERIOD_MS = 30_000
/** Limits the average load on each cluster to 20 topics and groups per second. */
const PERIOD_MS_PER_NAME = 50

export class WayBackWrites {
  readonly #parts: Parts
  #dueMs = Number.NEGATIVE_INFINITY
  #missing: readonly string[] = []
  #groups: readonly string[] = []
  #isFailing = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** `ofPeer` are the peer's mirrors of the link. */
  async errors(half: Half, ofPeer: readonly MirrorStatus[], signal: AbortSignal): Promise<TaskError[]> {
    const topics = reversibleTopics(ofPeer)
    if (topics.length === 0) [this.#dueMs, this.#missing] = [Number.NEGATIVE_INFINITY, []]
    else if (this.#parts.clock.monotonicMs() >= this.#dueMs) await this.#check(half, topics, signal)
    return this.#missing.map(cause => ({
      code: 'AUTHORIZATION_ERROR',
      message: `the primary could not become the standby in a switchover or a failback. At the primary, ${cause}`,
    }))
  }

  async #check(half: Half, topics: readonly string[], signal: AbortSignal): Promise<void> {
    const { destination, clock, logger } = this.#parts
    if (!destination.missingPermissions) return
    let periodMs = 0
    try {
      this.#groups = await syncedGroupsOf(half, { topics: new Set(topics), before: new Set(this.#groups) }, signal)
      const groupIds = this.#groups.map(groupId => groupPrefixOf(half.configs) + groupId)
      this.#missing = await abortable(destination.missingPermissions({ topics, groupIds }), signal)
      if (this.#missing.length === 0) periodMs = PERIOD_MS
      this.#isFailing = false
    } catch (error) {
      // A cluster that does not respond has its own health reason. The last result holds meanwhile.
      if (!this.#isFailing && !signal.aborted)
        logger.warn('the permissions for a switchover or a failback cannot be checked', { error: messageOf(error) })
      this.#isFailing = true
    } finally {
      const loadMs = (topics.length + this.#groups.length) * PERIOD_MS_PER_NAME
      this.#dueMs = clock.monotonicMs() + Math.max(loadMs, periodMs)
    }
  }
}

/** The selected groups that have offsets in these topics at the standby. One that cannot be read stays as `before`. */
async function syncedGroupsOf(
  { source, configs }: Half,
  { topics, before }: Record<'topics' | 'before', ReadonlySet<string>>,
  signal: AbortSignal,
): Promise<string[]> {
  if (!configs.must('consumer.offset.sync.enable')) return []
  const filters = groupFiltersOf(configs)
  const { groups, problem } = await source.listGroups(signal)
  const selected = groups.filter(({ groupId }) => isSelectedFor(filters, groupId, 'LOCAL_MIRROR'))
  const ofKinds = groupKinds.map(async kind => {
    const groupIds = selected.filter(group => kind.keeps(group)).map(({ groupId }) => groupId)
    const found = groupIds.length > 0 ? await kind.atSource(source, groupIds, signal) : undefined
    return groupIds.filter(id => found?.offsets.get(id)?.some(({ topic }) => topics.has(topic)) ?? before.has(id))
  })
  const unlisted = problem ? [...before].filter(groupId => isSelectedFor(filters, groupId, 'LOCAL_MIRROR')) : []
  return [...new Set([...(await Promise.all(ofKinds)).flat(), ...unlisted])]
}
