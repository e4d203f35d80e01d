/**
 * Reverts and counts external changes to the write fence and the synced configs of mirrors. Fails a mirror whose
 * partitions were reassigned away from the Lockstep nodes. Runs while this node is the link coordinator.
 */

import { mapBounded } from '../../core/async/bounded-work.ts'
import type { Timer } from '../../core/async/clock.ts'
import { scanPeriodMs } from '../../core/async/scan-period.ts'
import { WakeLoop } from '../../core/async/wake-loop.ts'
import { messageOf } from '../../core/errors.ts'
import type { Uuid } from '../../core/uuid.ts'
import { copiedTopicConfigsOf } from '../config/topic-rules.ts'
import type { FenceAcl } from '../ports/index.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { isReleased } from '../state/fenced-mirror.ts'
import type { IncidentKind } from '../state/records/mirror-history.ts'
import { isBecomingMirror, isFenced } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { isOrdinaryLog } from '../state/records/mirror-topic-state.ts'
import { withHistory } from '../state/transition.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'changes' | 'destination' | 'admin' | 'topicConfigs' | 'incidents' | 'clock' | 'logger'
>

/** Topics that are checked concurrently. */
const parallel = 8
/** The backoff after a failure, and the base period of the full scan. */
const retryMs = 1000
const periodMs = 10_000
const noKeys: ReadonlySet<string> = new Set()

interface TouchedMirror {
  readonly kind: IncidentKind
  readonly reason: string
  readonly first?: 'count' | 'note'
}

export class FenceKeeper {
  readonly #context: Context
  /** Topics that wait for a check. */
  #disturbed = new Set<Uuid>()
  readonly #restoring = new WakeLoop(() => this.#restoreAll())
  #timer: Timer | undefined
  #unsubscribe: (() => void) | undefined
  #stopped = true

  constructor(context: Context) {
    this.#context = context
  }

  /** Checks all mirrors periodically, and any that is changed externally. Does nothing without an external fence. */
  start(): void {
    const { fence } = this.#context.destination
    if (!this.#stopped || !fence) return
    this.#stopped = false
    this.#unsubscribe = fence.onDisturbed(topicIds => this.#check(topicIds))
    this.#checkAll()
  }

  /** Resolves when the checks in flight have ended. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#unsubscribe?.()
    this.#timer?.cancel()
    await this.#restoring.idle()
  }

  #checkAll(): void {
    this.#context.topicConfigs.forgetOthers()
    const topicIds = Array.from(this.#context.desired.mirrors(), ({ topicId }) => topicId)
    this.#check(topicIds)
    this.#timer = this.#context.clock.after(scanPeriodMs(periodMs, topicIds.length), () => this.#checkAll())
  }

  #check(topicIds: Iterable<Uuid>): void {
    for (const topicId of topicIds) this.#disturbed.add(topicId)
    if (this.#stopped || this.#disturbed.size === 0) return
    void this.#restoring.wake()
  }

  async #restoreAll(): Promise<void> {
    // Let the caller return first: the controller commands below may wait for it, which would deadlock.
    await Promise.resolve()
    while (this.#disturbed.size > 0 && !this.#stopped) {
      const topicIds = [...this.#disturbed]
      this.#disturbed = new Set()
      await mapBounded(topicIds, parallel, topicId => this.#restore(topicId))
    }
  }

  async #restore(topicId: Uuid): Promise<void> {
    const { destination, desired, topicConfigs, logger, clock } = this.#context
    const record = [...desired.mirrorsOfTopic(topicId)].find(isFenced)
    if (!record || desired.problemOf(record.linkId) !== undefined || !destination.topicById(topicId)) return
    // A reverse or a restore sets the fence itself, in a safe order and only when no late request can remove it.
    if (isOrdinaryLog(record.state) && record.reversal?.writers !== 'refused') return
    try {
      const taken = await this.#giveUpTaken(record)
      if (taken === record.startOffsets.length) return await this.#noteUsersAcls(record)
      const changed = await this.#restoreFence(record)
      // This check can be the first to complete the fence of a topic that is becoming a mirror.
      if (changed.length > 0 && !isOrdinaryLog(record.state))
        await this.report(topicId, { kind: 'fence_changed', reason: `restored: ${changed.join(', ')}` })
      await topicConfigs.updateFence(topicId)
      const link = desired.link(record.linkId)
      const owned = link && syncsConfigs(record) ? copiedTopicConfigsOf(link.configs) : noKeys
      const takenBack = await topicConfigs.takeBack(topicId, owned)
      if (takenBack.length > 0)
        await this.report(topicId, { kind: 'config_changed', reason: `restored: ${takenBack.join(', ')}` })
    } catch (error) {
      logger.warn('could not revert an external change to a mirror', {
        topic: record.mirrorTopic,
        error: messageOf(error),
      })
      clock.after(retryMs, () => this.#check([topicId]))
    }
  }

  /**
   * An ACL that the operator has deleted comes back as the fence's alone, so that it ends with the mirror.
   * An ALLOW that no fence creates here is recorded as the operator's, or the kill switch would delete it.
   */
  async #restoreFence(record: MirrorRecord): Promise<readonly string[]> {
    const { destination, admin, changes } = this.#context
    const isPresent = (name: FenceAcl) => destination.fence?.forwarding?.presentAcls(record.mirrorTopic).includes(name)
    const deleted = record.operatorAcls?.filter(name => !isPresent(name)) ?? []
    const changed = (await admin().fence?.restore(record.topicId)) ?? []
    if (deleted.length > 0)
      await changes.update(record, now => ({
        ...now,
        operatorAcls: now.operatorAcls?.filter(name => !deleted.includes(name)) ?? [],
      }))
    if (destination.fence?.forwarding?.lacksAllow() && isPresent('allow') && !record.operatorAcls?.includes('allow'))
      await changes.update(record, now =>
        isFenced(now) ? { ...now, operatorAcls: [...new Set([...(now.operatorAcls ?? []), 'allow' as const])] } : now,
      )
    return changed
  }

  /** Once a released topic is deleted, only the record shows that the ACLs on its name are not the fence's. */
  async #noteUsersAcls(record: MirrorRecord): Promise<void> {
    const { destination, changes } = this.#context
    if (!isReleased(destination.fence, record)) return
    const operatorAcls = destination.fence?.forwarding?.presentAcls(record.mirrorTopic) ?? []
    if (String(operatorAcls) !== String(record.operatorAcls ?? []))
      await changes.update(record, now => (isFenced(now) ? { ...now, operatorAcls } : now))
  }

  /** Fails the partitions that were reassigned away from the Lockstep nodes, and resolves to their number. */
  async #giveUpTaken(record: MirrorRecord): Promise<number> {
    const { destination, changes, incidents } = this.#context
    const { topicId } = record
    // Kafka brokers are expected to lead the topic until the link has taken it over.
    if (isBecomingMirror(record)) return 0
    const taken = [...record.startOffsets.keys()].filter(index => destination.fence?.isTakenAway(topicId, index))
    const fresh = taken.filter(partition => record.failures.every(failure => failure.partition !== partition))
    if (fresh.length === 0) return taken.length
    incidents.count('taken_away')
    const reason =
      'the topic was reassigned away from the Lockstep nodes; ' +
      'fail it over to end the mirror, or run truncate-and-restore to mirror it again'
    await changes.fail(
      record,
      fresh.map(partition => ({ partition, error: 'ILLEGAL_STATE', reason })),
    )
    return taken.length
  }

  /**
   * Counts an incident and adds it to the mirror's history. With `first: 'count'`, it is counted even if the history
   * write fails. With `first: 'note'`, it is counted only after that write, so a caller that retries counts it once.
   */
  protected async report(topicId: Uuid, { kind, reason, first = 'count' }: TouchedMirror): Promise<void> {
    const { desired, changes, incidents, logger, clock } = this.#context
    const record = [...desired.mirrorsOfTopic(topicId)].find(isFenced)
    if (!record) return
    const note = () => changes.note(record, now => withHistory(now, { event: kind, reason, timeMs: clock.nowMs() }))
    if (first === 'note') await note()
    incidents.count(kind)
    logger.warn('a mirror has had an incident', { topic: record.mirrorTopic, kind, reason })
    if (first === 'count') await note()
  }
}

/** True if the mirror's configs are synced. Paused and failed mirrors, and topics not yet mirrors, keep theirs. */
const syncsConfigs = (record: MirrorRecord): boolean =>
  record.state !== 'PAUSED' && record.state !== 'FAILED' && !isBecomingMirror(record)
