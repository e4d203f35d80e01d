/** Keeps the result of the last comparison of each mirror's records, for its health. It needs no stored state. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type Condition, condition, healthReasons } from '../../../core/vocabulary/health-reasons.ts'
import type { TaskError } from '../../api/statuses.ts'
import { compareGroups } from '../../comparison/compare-groups.ts'
import { type ComparedRecords, compareRecords } from '../../comparison/compare-records.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import type { GroupActivity } from '../groups/group-activity.ts'
import { type GroupsQuery, type ReadingGroup, readingGroups } from '../groups/source-groups.ts'
import { taskErrorOf, topicError } from '../sync-task.ts'

const PERIOD_MS_MIN = 10_000
/** Limits the average load on the destination to 100 partitions per second. */
const PERIOD_MS_PER_PARTITION = 10
/** A change of leader fails a round or two. */
const FAILURES_MAX = 3
const RETENTION_KEYS = ['cleanup.policy', 'retention.ms', 'retention.bytes']
const GROUPS_MS = 20_000

type Parts = Pick<EngineParts, 'desired' | 'destination' | 'topicConfigs' | 'clock'>
type ComparedSource = Pick<GroupsQuery, 'source' | 'configs'>

export class RecordComparison {
  readonly #parts: Parts
  readonly #linkId: Uuid
  /** By topic id. `retention` is what has explained the log start offsets. */
  readonly #found = new Map<Uuid, ComparedRecords & { readonly retention: string }>()
  readonly #failures = new Map<Uuid, { readonly count: number; readonly message: string }>()
  readonly #activity: GroupActivity
  #groups: Promise<ReadingGroup[]> | undefined

  constructor(parts: Parts, linkId: Uuid, activity: GroupActivity) {
    this.#activity = activity
    this.#parts = parts
    this.#linkId = linkId
  }

  get periodMs(): number {
    const partitions = this.#mirrors().reduce((sum, { startOffsets }) => sum + startOffsets.length, 0)
    return Math.max(PERIOD_MS_MIN, partitions * PERIOD_MS_PER_PARTITION)
  }

  of(mirror: MirrorRecord): readonly Condition[] {
    return (hasRemotePrimary(mirror) && this.#found.get(mirror.topicId)?.conditions) || []
  }

  /** Reads both clusters now. Rejects if one cannot be read, and keeps the last result then. */
  async compare(link: ComparedSource, mirror: MirrorRecord, signal?: AbortSignal): Promise<readonly Condition[]> {
    const { source } = link
    const known = this.#found.get(mirror.topicId)
    const limits = RETENTION_KEYS.map(key => this.#parts.topicConfigs.of(mirror.topicId, key)?.value)
    const retention = this.#parts.topicConfigs.retentionOf(mirror).keepsSourceRecords ? '' : limits.join()
    const explained = known?.retention === retention ? known.explainedStarts : []
    const compared = await compareRecords({ ...this.#parts, source, signal }, mirror, explained).catch(error => {
      const count = (this.#failures.get(mirror.topicId)?.count ?? 0) + 1
      this.#failures.set(mirror.topicId, { count, message: messageOf(error) })
      throw error
    })
    this.#failures.delete(mirror.topicId)
    this.#found.set(mirror.topicId, { ...compared, retention })
    return compared.conditions
  }

  /** Present if the comparison of the mirror keeps failing, so that its last result is old. */
  failureOf({ topicId }: MirrorRecord): Condition[] {
    const { count = 0, message } = this.#failures.get(topicId) ?? {}
    return condition(
      'COMPARISON_FAILING',
      count >= FAILURES_MAX && `whether the mirror lacks records is unknown: ${message}`,
    )
  }

  /** The message of a difference with which a promote or reverse must not complete. Rejects like `compare`. */
  async blocker(link: ComparedSource, mirror: MirrorRecord, signal?: AbortSignal): Promise<string | undefined> {
    if (!hasRemotePrimary(mirror)) return undefined
    const conditions = await this.compare(link, mirror, signal)
    const blocking = conditions.find(({ code }) => healthReasons[code].blocksPromote)
    if (blocking || conditions.length === 0) return blocking?.message
    // The retention may explain the other missing records, but they matter if a group has yet to read them.
    const groups = await this.#sourceGroups(link)
    const parts = { source: link.source, destination: this.#parts.destination, signal }
    const [skip] = await compareGroups(
      parts,
      [mirror],
      groups.filter(({ isSynced }) => isSynced),
    )
    return skip && `group ${skip.subject}: ${skip.message.replace(/\.$/, '')}`
  }

  /** The periodic round. */
  async round(link: ComparedSource, signal: AbortSignal): Promise<readonly TaskError[]> {
    const mirrors = this.#mirrors()
    const ids = new Set(mirrors.map(({ topicId }) => topicId))
    for (const known of [this.#found, this.#failures])
      for (const topicId of known.keys()) if (!ids.has(topicId)) known.delete(topicId)
    return await errorsOf(mirrors, mirror => this.compare(link, mirror, signal).then(() => undefined))
  }

  /** The round of a promote, which waits while there is an error. */
  finalRound(link: ComparedSource, mirrors: readonly MirrorRecord[], signal: AbortSignal): Promise<TaskError[]> {
    return errorsOf(mirrors, mirror => this.blocker(link, mirror, signal))
  }

  /** The mirrors of one request share a read. */
  #sourceGroups(link: ComparedSource): Promise<ReadingGroup[]> {
    const { source, configs } = link
    const query = { source, configs, groupActivity: this.#activity, mirrors: this.#mirrors(), clock: this.#parts.clock }
    this.#groups ??= readingGroups({ ...query, signal: AbortSignal.timeout(GROUPS_MS) }).finally(() => {
      this.#groups = undefined
    })
    return this.#groups
  }

  #mirrors(): MirrorRecord[] {
    return this.#parts.desired.mirrorsOf(this.#linkId).filter(hasRemotePrimary)
  }
}

async function errorsOf(
  mirrors: readonly MirrorRecord[],
  problemOf: (mirror: MirrorRecord) => Promise<string | undefined>,
): Promise<TaskError[]> {
  const errors = await mapAll(mirrors, mirror =>
    problemOf(mirror).then(
      problem => (problem === undefined ? [] : [topicError('INTERNAL_ERROR', mirror.mirrorTopic, problem)]),
      error => [taskErrorOf(error, { topic: mirror.mirrorTopic })],
    ),
  )
  return errors.flat()
}
