/** How the stored recovery points of a link limit what its mirrors fetch and delete. Every node replays them. */

import type { Uuid } from '../../core/uuid.ts'
import { isRepartitionTopic } from '../../core/vocabulary/repartition-topics.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import { isProgressTopic, REWIND_KEY } from '../config/recovery-configs.ts'
import { syncedGroups } from '../config/topic-rules.ts'
import type { DesiredState } from '../state/desired-state.ts'
import { rewindTarget } from '../state/earlier-commits.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { NeededRecords } from './partition/log-start-trail.ts'
import type { ProgressLimit } from './partition/progress-gate.ts'

/** The lowest offsets to which a failover would set a group in one partition. */
interface LowestOffsets {
  ofAll: number
  /** Without the groups that the link has stopped syncing. */
  ofSynced: number
}

export class RecoveryLimits {
  readonly #desired: DesiredState
  readonly #linkId: Uuid
  readonly #configs: () => LinkConfigs
  /** By mirror topic and partition, as of one version of the state. */
  #lowest: { readonly version: number; readonly offsets: ReadonlyMap<string, LowestOffsets> } | undefined

  constructor(desired: DesiredState, linkId: Uuid, configs: () => LinkConfigs) {
    this.#desired = desired
    this.#linkId = linkId
    this.#configs = configs
  }

  neededRecords({ mirrorTopic, sourceTopic }: MirrorRecord, partition: number): NeededRecords | undefined {
    const configs = this.#configs()
    const rewindMaxMs = configs.must(REWIND_KEY)
    if (!configs.must('consumer.offset.sync.enable') || rewindMaxMs === 0) return undefined
    const pointMs = this.#pointMs
    // Kafka Streams can purge records before the sync has seen its first commit.
    const unseen = isRepartitionTopic(sourceTopic) ? 0 : undefined
    const offset = this.#lowestOffsets().get(`${mirrorTopic}/${partition}`)?.ofAll ?? unseen
    return offset === undefined ? undefined : { offset, pointMs, rewindMaxMs }
  }

  /** Where the records begin that a synced group would read after a failover. Infinite without such a group. */
  firstUnread({ mirrorTopic }: MirrorRecord, partition: number): number {
    const lowest = this.configs.must('consumer.offset.sync.enable') ? this.#lowestOffsets() : undefined
    return lowest?.get(`${mirrorTopic}/${partition}`)?.ofSynced ?? Number.POSITIVE_INFINITY
  }

  /** The oldest recovery point that a failover could use. */
  get #pointMs(): number {
    return this.#desired.recovery(this.#linkId)?.rounds[0]?.timeMs ?? 0
  }

  /** The link's current configs. The result of `isProgressTopic` changes only with this object. */
  get configs(): LinkConfigs {
    return this.#configs()
  }

  isProgressTopic({ sourceTopic }: MirrorRecord): boolean {
    return isProgressTopic(this.configs, sourceTopic)
  }

  /** For a progress topic. */
  progressLimit({ topicId }: MirrorRecord, partition: number): ProgressLimit {
    const { progress, rounds = [] } = this.#desired.recovery(this.#linkId) ?? {}
    const waitsFor = (): string[] => {
      const { lagging = new Set() } = rounds.find(round => round.lagging.size > 0) ?? {}
      const mirrors = this.#desired.mirrorsOf(this.#linkId).filter(mirror => lagging.has(mirror.topicId))
      return mirrors.map(({ mirrorTopic }) => mirrorTopic).sort()
    }
    return { offset: 0, leaderEpoch: -1, ...progress?.get(topicId)?.[partition], waitsFor }
  }

  #lowestOffsets(): ReadonlyMap<string, LowestOffsets> {
    const desired = this.#desired
    if (this.#lowest?.version === desired.version) return this.#lowest.offsets
    const [pointMs, isSynced] = [this.#pointMs, syncedGroups(this.configs)]
    const offsets = new Map<string, LowestOffsets>()
    for (const group of desired.groupsWrittenBy(this.#linkId)) {
      const isOfSync = isSynced(group)
      for (const own of desired.groupOffsets(this.#linkId, group)) {
        const { offset } = rewindTarget(own, pointMs) ?? {}
        if (offset === undefined) continue
        const first = { ofAll: offset, ofSynced: Number.POSITIVE_INFINITY }
        const lowest = offsets.getOrInsert(`${own.topic}/${own.partition}`, first)
        lowest.ofAll = Math.min(lowest.ofAll, offset)
        if (isOfSync) lowest.ofSynced = Math.min(lowest.ofSynced, offset)
      }
    }
    this.#lowest = { version: desired.version, offsets }
    return offsets
  }
}
