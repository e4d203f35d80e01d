/**
 * Provides the rest of the node with the write fences of mirrors. Every node can query them, and the link coordinator
 * also maintains them.
 */

import type { Uuid } from '../../core/uuid.ts'
import type { BoundedRetention, RetentionRefusal } from '../../core/vocabulary/retention-limits.ts'
import { isBeingRepaired } from '../mirror/partition/foreign-records.ts'
import type { FenceKind } from '../ports/index.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { isBecomingMirror, isFenced, isRunning, isStopping, phaseOf } from '../state/records/mirror-phase.ts'
import { FenceKeeper } from './fence-keeper.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'changes' | 'runtime' | 'destination' | 'admin' | 'topicConfigs' | 'incidents' | 'clock' | 'logger'
>

/** A check of retention can wait this long for brokers. */
const SLOW_CHECK_MS = 30_000

export type MirrorLeadership =
  /** The state has not been replayed yet, or a repair is about to truncate the log. */
  | { readonly kind: 'unknown' }
  /** The topic is not a mirror at present, so the partition is led like any other. */
  | { readonly kind: 'ordinary' }
  /** Only batches written in these local leader epochs came from the source. */
  | { readonly kind: 'mirror'; readonly ledEpochs: ReadonlySet<number>; readonly isStopping?: true }

export class MirrorFences extends FenceKeeper {
  readonly #context: Context
  readonly #isReplayed: () => boolean
  /** By partition, until when a refusal of its retention is the same one. */
  readonly #refusedUntilMs = new Map<string, number>()

  constructor(context: Context, isReplayed: () => boolean) {
    super(context)
    this.#context = context
    this.#isReplayed = isReplayed
  }

  /** How this node must lead the partition. Call it before taking the leadership. It does no I/O. */
  leadershipOf(
    topicId: Uuid,
    { topic, partition }: { readonly topic: string; readonly partition: number },
  ): MirrorLeadership {
    const { desired } = this.#context
    if (!this.#isReplayed()) return { kind: 'unknown' }
    const all = [...desired.mirrorsOfTopic(topicId)]
    // A fetch that is still in flight must not append after the foreign records.
    if (all.some(record => isBeingRepaired(record) && isRunning(record))) return { kind: 'unknown' }
    if (all.some(isBecomingMirror)) return { kind: 'ordinary' }
    const records = all.filter(isFenced)
    if (records.length === 0 && desired.creationOf(topic) === undefined) return { kind: 'ordinary' }
    const ledEpochs = records.flatMap(record => desired.ledEpochs(topicId, partition, record.sourceClusterId))
    const mirror = { kind: 'mirror', ledEpochs: new Set(ledEpochs) } as const
    return records.some(isStopping) ? { ...mirror, isStopping: true } : mirror
  }

  /** True if the topic is an ACTIVE or PAUSED mirror that is not stopping. */
  isMirroring(topicId: Uuid): boolean {
    const records = [...this.#context.desired.mirrorsOfTopic(topicId)]
    // A new standby would delay the handover of a mirror that is stopping.
    return this.#isReplayed() && records.some(record => phaseOf(record) === 'mirroring' || phaseOf(record) === 'paused')
  }

  /**
   * The intended values of the configs that the write fence overrides (null means no override). Undefined if the
   * topic's actual configs apply.
   */
  trueConfigs(topicId: Uuid): ReadonlyMap<string, string | null> | undefined {
    return this.#context.topicConfigs.intendedOf(topicId)
  }

  /** The retention that this node applies to a partition which it mirrors. Undefined if it must delete nothing. */
  retentionOf(topicId: Uuid, partition: number): BoundedRetention | undefined {
    const { desired, topicConfigs, runtime } = this.#context
    const record = [...desired.mirrorsOfTopic(topicId)].find(({ state }) => state !== 'STOPPED')
    if (!this.#isReplayed() || !record || !desired.link(record.linkId)) return undefined
    const retention = topicConfigs.retentionOf(record)
    const deletableEnd = runtime(record.linkId)?.mirror(record.mirrorTopic)?.metrics[partition]?.deletableEnd ?? 0
    // The source cannot delete the records that it never had, so the topic's retention must.
    const historyEnd = record.historyEnds?.[partition] ?? 0
    const hasHistory = retention.origin === 'SOURCE' && deletableEnd > 0 && deletableEnd <= historyEnd
    const { retentionMs, retentionBytes } = hasHistory ? topicConfigs.historyLimitsOf(record) : retention
    if (retentionMs < 0 && retentionBytes < 0) return undefined
    // If the source is lost, the mirror has the only copy of what a group has yet to read.
    const firstUnread = () => runtime(record.linkId)?.recoveryLimits.firstUnread(record, partition) ?? 0
    const endOffset = retention.keepsSourceRecords ? deletableEnd : firstUnread()
    return { retentionMs, retentionBytes, endOffset }
  }

  /** The kind of fence that the topic has, or had when its handover began. */
  kindOf(topicId: Uuid): FenceKind {
    return [...this.#context.desired.mirrorsOfTopic(topicId)].find(({ fence }) => fence)?.fence ?? 'standard'
  }

  /** Writes the mirror's record again. When this node replays that write, it has replayed all earlier ones. */
  async catchUp(topicId: Uuid, partition: number): Promise<void> {
    const { desired, changes } = this.#context
    const record = [...desired.mirrorsOfTopic(topicId)].find(isFenced)
    if (record?.failures.every(failure => failure.partition !== partition))
      await changes.note(record, now => ({ ...now }))
  }

  /** Fails the mirror because a partition holds records that did not come from its source. */
  async writtenByOthers(
    topicId: Uuid,
    { partition, reason }: { readonly partition: number; readonly reason: string },
  ): Promise<void> {
    const { desired, changes, incidents } = this.#context
    const record = [...desired.mirrorsOfTopic(topicId)].find(isFenced)
    if (!record) return
    // The caller retries until this write succeeds, so counting afterwards counts the incident once.
    await changes.fail(record, [{ partition, error: 'ILLEGAL_STATE', reason }])
    incidents.count('foreign_write')
  }

  /** Records that the Kafka brokers have lost records which this node had dropped. */
  async onRecordsLost(
    topicId: Uuid,
    { partition, reason }: { readonly partition: number; readonly reason: string },
  ): Promise<void> {
    await this.report(topicId, { kind: 'lost_replicas', reason: `partition ${partition}: ${reason}`, first: 'note' })
  }

  /**
   * The second check has stopped a deletion by the mirror's own retention. That is one incident, and lowers the health
   * for as long as it repeats within `repeatMs`.
   */
  async onRetentionRefused(topicId: Uuid, { partition, reason, repeatMs }: RetentionRefusal): Promise<void> {
    const { desired, runtime, clock } = this.#context
    const nowMs = clock.monotonicMs()
    for (const [key, untilMs] of this.#refusedUntilMs) if (untilMs <= nowMs) this.#refusedUntilMs.delete(key)
    const untilMs = nowMs + 2 * repeatMs + SLOW_CHECK_MS
    for (const { linkId, mirrorTopic } of desired.mirrorsOfTopic(topicId)) {
      const metrics = runtime(linkId)?.mirror(mirrorTopic)?.metrics[partition]
      if (metrics) metrics.retentionRefusal = { untilMs, reason }
    }
    const key = `${topicId}-${partition}`
    const incident = { kind: 'retention_refused', reason: `partition ${partition}: ${reason}`, first: 'note' } as const
    if (!this.#refusedUntilMs.has(key)) await this.report(topicId, incident)
    this.#refusedUntilMs.set(key, untilMs)
  }

  /** Records that foreign transaction markers follow the mirrored records. The caller truncates them afterwards. */
  async onMarkersTruncated(
    topicId: Uuid,
    { partition, reason }: { readonly partition: number; readonly reason: string },
  ): Promise<void> {
    await this.report(topicId, { kind: 'fork', reason: `partition ${partition}: ${reason}`, first: 'note' })
  }
}
