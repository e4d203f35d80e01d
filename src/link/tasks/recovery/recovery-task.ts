/**
 * RecoveryPoints: begins a round after each read of the group offsets and whenever a progress topic has grown, and polls
 * the mirrors until they hold it.
 */
import { isDeepStrictEqual } from 'node:util'
import { scanPeriodMs } from '../../../core/async/scan-period.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { takesRecoveryPoints } from '../../config/recovery-configs.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { AutoCreation } from '../../remote/topics/auto-creation.ts'
import type { LinkHealth } from '../../state/link-health.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { type SyncTask, taskErrorOf } from '../sync-task.ts'
import { LostCommits, type SyncedGroups } from './lost-commits.ts'
import { isFollowedProgress, type Offsets, type RecoveryPoints } from './recovery-points.ts'
import { type DatedEnds, readSourceEnds } from './source-ends.ts'

type Parts = Pick<EngineParts, 'desired' | 'linkChanges' | 'clock'>

interface RecoveringLink {
  readonly linkId: Uuid
  readonly source: SourceCluster
  readonly configs: LinkConfigs
  readonly health: LinkHealth
  readonly groupStates: SyncedGroups & { readonly endsAtSync: Map<Uuid, DatedEnds> }
  readonly autoCreation: Pick<AutoCreation, 'settlesInMs'>
  task(name: 'AutoCreateMirror'): SyncTask | undefined
}

const POLL_MS = { min: 100, max: 2000 }
const PROGRESS_POLL_MS = 1000
/** A topic or a log that takes longer must not hold up the recovery point of the others. */
const READ_MS = 10_000

export class RecoveryTask {
  readonly #parts: Parts
  readonly #link: RecoveringLink
  readonly #points: RecoveryPoints
  readonly #lostCommits: LostCommits
  #isRequested = false
  #begunMs = Number.NEGATIVE_INFINITY
  #members = 0
  #progress: Offsets = new Map()
  #errors: readonly TaskError[] = []

  constructor(parts: Parts, link: RecoveringLink, points: RecoveryPoints) {
    this.#parts = parts
    this.#link = link
    this.#points = points
    this.#lostCommits = new LostCommits(parts, link)
  }

  /** The next run begins a round. */
  request(): void {
    this.#isRequested = true
  }

  readonly isConfigured = (): boolean => takesRecoveryPoints(this.#link.configs) || this.#hasProgressTopic

  get #hasProgressTopic(): boolean {
    const { linkId, configs } = this.#link
    return this.#parts.desired.mirrorsOf(linkId).some(record => isFollowedProgress(configs, record))
  }

  readonly periodMs = (): number => {
    const sinceMs = this.#parts.clock.monotonicMs() - this.#begunMs
    const dueMs = sinceMs < this.#roundMs ? this.#roundMs - sinceMs : this.#roundMs
    const idleMs = this.#hasProgressTopic ? Math.min(dueMs, PROGRESS_POLL_MS) : dueMs
    if (!this.#points.isPending) return idleMs
    return Math.min(idleMs, Math.max(POLL_MS.min, sinceMs), scanPeriodMs(POLL_MS.max, this.#members))
  }

  readonly work = async (signal: AbortSignal): Promise<readonly TaskError[]> => {
    const { configs, health, source } = this.#link
    if (health.state === 'ACTIVE' && !configs.must('cluster.link.paused')) {
      await this.#bounded(signal, stop => this.#beginIfDue(stop)).catch(error => {
        this.#errors = [taskErrorOf(error)]
      })
      const pass = (stop: AbortSignal) =>
        this.#points.passIdleTransactions(this.#points.members(), { source, signal: stop })
      // The mirrors wait for the markers instead.
      if (this.#points.isPending) await this.#bounded(signal, pass).catch(() => {})
    }
    try {
      await this.#bounded(signal, () => this.#points.check(this.#points.members()))
      await this.#bounded(signal, () => this.#points.advanceRecentEnds())
    } finally {
      if (!signal.aborted) await this.#points.save()
    }
    return this.#errors
  }

  /** The offset sync requests the rounds, as long as it can read the groups. */
  get #roundMs(): number {
    const { configs } = this.#link
    return configs.must('consumer.offset.sync.ms') * (configs.must('consumer.offset.sync.enable') ? 2 : 1)
  }

  async #beginIfDue(signal: AbortSignal): Promise<void> {
    const { source, configs, linkId } = this.#link
    const { desired, clock } = this.#parts
    const read = new Map<Uuid, readonly PartitionEnd[]>()
    const topics = desired.mirrorsOf(linkId).filter(record => isFollowedProgress(configs, record))
    // Records above the high watermark can be replaced by later ones, whose data this round would not cover.
    const errors = await readSourceEnds(topics, {
      source,
      signal,
      includesUnreplicated: false,
      onEnds: ({ topicId }, ends) => read.set(topicId, ends),
    })
    const hasChanged = read.entries().some(([topicId, ends]) => !isDeepStrictEqual(ends, this.#progress.get(topicId)))
    const hasGrown = hasChanged && (await this.#mirrorNewTopics())
    signal.throwIfAborted()
    const progress = hasChanged && !hasGrown ? new Map() : read
    const nowMs = clock.monotonicMs()
    if (!this.#isRequested && !hasGrown && nowMs - this.#begunMs < this.#roundMs) return
    const members = this.#points.members()
    const followsSync = this.#isRequested
    this.#isRequested = false
    this.#begunMs = nowMs
    this.#members = members.length
    this.#progress = progress
    const ends = new Map<MirrorRecord, readonly PartitionEnd[]>()
    const readMs = this.#points.stamp({ hasChanged: false })
    const onNewTopic = (): void => this.#link.task('AutoCreateMirror')?.start()
    const query = { source, signal, progress, onEnds: ends.set.bind(ends), onNewTopic }
    this.#errors =
      members.length + topics.length === 0 ? [] : [...errors, ...(await this.#points.begin(members, query))]
    if (!followsSync) return
    const { endsAtSync } = this.#link.groupStates
    if (ends.size > 0) endsAtSync.clear()
    for (const [{ topicId }, offsets] of ends) endsAtSync.set(topicId, { ends: offsets, timeMs: readMs })
    await this.#lostCommits.cap(ends, { readMs, signal })
  }

  /**
   * A position can describe records in a topic that is new at the source, as when a connector finds a new table. Resolves
   * to false while automatic creation delays such a topic.
   */
  async #mirrorNewTopics(): Promise<boolean> {
    const task = this.#link.task('AutoCreateMirror')
    if (!task?.isConfigured) return true
    await task.runNow()
    return this.#link.autoCreation.settlesInMs === undefined
  }

  #bounded(signal: AbortSignal, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    return withDeadline(this.#parts.clock, READ_MS, work, signal)
  }
}
