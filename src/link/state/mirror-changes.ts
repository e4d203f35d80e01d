/** Durable changes of mirror records, one at a time per mirror: read what is replayed, decide, append. */

import type { Clock } from '../../core/async/clock.ts'
import type { OperationalError } from '../../core/errors.ts'
import type { Uuid } from '../../core/uuid.ts'
import { linkError } from '../api/errors.ts'
import type { FenceAdmin, StateRecord } from '../ports/index.ts'
import type { DesiredState } from './desired-state.ts'
import { KeyedQueues } from './keyed-queues.ts'
import { mirrorRefusal } from './proposal-rules.ts'
import { hasStopped } from './records/mirror-phase.ts'
import type { MirrorRecord, PartitionFailure } from './records/mirror-record.ts'
import { encodeMirrorRecord } from './records/mirror-record-codec.ts'
import { isOrdinaryLog } from './records/mirror-topic-state.ts'
import { mirrorStateRecord, tombstone } from './records/record-codec.ts'
import { mirrorCreationKey, mirrorKey } from './records/state-key.ts'
import type { StateJournal } from './state-journal.ts'
import { type TransitionDetail, transition } from './transition.ts'

/** Identifies a mirror by its link and its local topic name. */
export interface MirrorId {
  readonly linkId: Uuid
  readonly mirrorTopic: string
  /** If set, a mirror of a recreated topic with the same name does not match. */
  readonly topicId?: Uuid
}

export const mirrorIdText = ({ linkId, mirrorTopic }: MirrorId): string => `${linkId}/${mirrorTopic}`

interface MirrorChangesOptions {
  readonly desired: DesiredState
  readonly journal: StateJournal
  readonly clock: Clock
  readonly remember?: FenceAdmin['remember']
}

/** How long after its failure a request to delete a topic can still take effect. */
const LATE_DELETION_MS = 30_000

export class MirrorChanges {
  readonly #desired: DesiredState
  readonly #journal: StateJournal
  readonly #clock: Clock
  readonly #remember: FenceAdmin['remember']
  readonly #queues = new KeyedQueues()
  /** By topic id, on the monotonic clock. */
  readonly #lateDeletionsUntilMs = new Map<Uuid, number>()
  /** Also counts the records in flight. */
  #lastSerial = 0

  constructor(options: MirrorChangesOptions) {
    this.#desired = options.desired
    this.#journal = options.journal
    this.#clock = options.clock
    this.#remember = options.remember
  }

  /** The replayed record. Throws MIRROR_NOT_FOUND. */
  current(id: MirrorId): MirrorRecord {
    const record = this.#find(id)
    if (record) return record
    throw this.notFound(id)
  }

  notFound({ linkId, mirrorTopic: topic }: MirrorId): OperationalError {
    const prefixed = this.#desired.mirrorsOf(linkId).find(m => m.sourceTopic === topic && m.mirrorTopic !== topic)
    return linkError('MIRROR_NOT_FOUND', { topic, link: this.#linkName(linkId), mirror: prefixed?.mirrorTopic })
  }

  /**
   * Raises an event, and applies `patch` in the same durable write. Resolves to the new record, or to undefined if the
   * topic is no longer a mirror. Rejects if the state table refuses the event.
   */
  transition(
    id: MirrorId,
    detail: Omit<TransitionDetail, 'linkName' | 'timeMs'>,
    patch?: (record: MirrorRecord, before: MirrorRecord) => MirrorRecord,
  ): Promise<MirrorRecord | undefined> {
    return this.#change(id, record => {
      const linkName = this.#linkName(id.linkId)
      const next = transition(record, { ...detail, linkName, timeMs: this.#clock.nowMs() })
      return next === undefined || next === record || !patch ? next : patch(next, record)
    })
  }

  /**
   * Changes anything but the state. An equal record is not written, because each write wakes the reconciler, which would
   * repeat a failing operation without its backoff.
   */
  update(id: MirrorId, change: (record: MirrorRecord) => MirrorRecord): Promise<MirrorRecord> {
    return this.#change(id, record => {
      const next = change(record)
      if (next.state !== record.state) throw new TypeError('a state changes only through transition()')
      return next === record || encodeMirrorRecord(next).equals(encodeMirrorRecord(record)) ? record : next
    }) as Promise<MirrorRecord>
  }

  /** As `update`, by the node that leads a partition of the mirror, which need not be the link coordinator. */
  note(id: MirrorId, change: (record: MirrorRecord) => MirrorRecord): Promise<MirrorRecord> {
    return this.#change(id, change, 'report') as Promise<MirrorRecord>
  }

  /** Writes a record, such as another node's proposal, unchanged if `isAcceptable` still holds. Resolves to true if it was written. */
  accept(id: MirrorId, record: StateRecord, isAcceptable: () => boolean): Promise<boolean> {
    return this.#queues.run(mirrorIdText(id), async () => {
      await this.#journal.certain()
      if (!isAcceptable()) return false
      await this.#journal.append([record])
      return true
    })
  }

  /**
   * Changes several mirrors in one atomic write. Mirrors that no longer exist are skipped. Nothing is written if
   * `change` returns undefined for any of the others. Resolves to true if the records were written.
   */
  async updateTogether(
    ids: readonly MirrorId[],
    change: (record: MirrorRecord) => MirrorRecord | undefined,
  ): Promise<boolean> {
    // Every caller takes the queues in the same order. Otherwise two callers could deadlock.
    const names = [...new Set(ids.map(mirrorIdText))].sort()
    const inQueues = (index: number): Promise<boolean> => {
      const name = names[index]
      return name === undefined ? write() : this.#queues.run(name, () => inQueues(index + 1))
    }
    const write = async (): Promise<boolean> => {
      await this.#journal.certain()
      const changed = ids.flatMap(id => this.#find(id) ?? []).map(change)
      if (changed.includes(undefined) || changed.length === 0) return false
      await this.#journal.append(
        changed.flatMap(record => (record ? [mirrorStateRecord(this.#numberedIfConverted(record))] : [])),
      )
      return true
    }
    return await inQueues(0)
  }

  /**
   * Records failed partitions. The first failure makes the mirror FAILED. Has no effect on a mirror that is stopped,
   * stopping or deleted.
   */
  async fail(id: MirrorId, failures: readonly Omit<PartitionFailure, 'timeMs'>[]): Promise<void> {
    const first = failures[0]
    if (!first || !this.#find(id)) return
    const decide = (record: MirrorRecord) => {
      if (hasStopped(record)) return record
      const timeMs = this.#clock.nowMs()
      const fresh = failures.filter(({ partition }) => record.failures.every(known => known.partition !== partition))
      if (fresh.length === 0) return record
      const all = [...record.failures, ...fresh.map(failure => ({ ...failure, timeMs }))]
      if (record.state === 'FAILED') return { ...record, failures: all }
      const reason = `partition ${first.partition}: ${first.reason}`
      const linkName = this.#linkName(id.linkId)
      const next = transition(record, { event: 'fail', reason, linkName, timeMs })
      return next && { ...next, failures: all }
    }
    await this.#change(id, decide, 'report')
  }

  /** Writes a new mirror's record and `more` atomically. It replaces the record of an earlier topic of that name. */
  async create(record: MirrorRecord, more: readonly StateRecord[]): Promise<void> {
    await this.#remember?.(record.topicId)
    await this.#queues.run(mirrorIdText(record), async () => {
      await this.#journal.certain()
      // No request could free a topic that is fenced for a deleted link.
      if (!this.#desired.link(record.linkId)) throw linkError('LINK_NOT_FOUND', { link: record.linkId })
      await this.#journal.append([mirrorStateRecord(this.#numbered(record)), ...more])
    })
  }

  /** Notes that the deletion of a replaced topic has had no definite response. */
  expectLateDeletion(topicId: Uuid): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [id, untilMs] of this.#lateDeletionsUntilMs) if (untilMs <= nowMs) this.#lateDeletionsUntilMs.delete(id)
    this.#lateDeletionsUntilMs.set(topicId, nowMs + LATE_DELETION_MS)
  }

  expectsLateDeletion(topicId: Uuid): boolean {
    return this.#clock.monotonicMs() < (this.#lateDeletionsUntilMs.get(topicId) ?? Number.NEGATIVE_INFINITY)
  }

  /**
   * Deletes the intent that replaces the mirror's topic. No deletion of the topic may be in flight. With `givenUp`, the
   * same write cancels its restore, which would otherwise fence the topic again. The source of a reverse stays read-only.
   */
  withdrawReplacement(id: MirrorId, givenUp?: string): Promise<void> {
    return this.#queues.run(mirrorIdText(id), async () => {
      await this.#journal.certain()
      const record = this.#find(id)
      const cancelled =
        givenUp !== undefined && record?.restore && !record.reversal
          ? [mirrorStateRecord({ ...record, reason: givenUp, restore: { ...record.restore, givenUp } })]
          : []
      await this.#journal.append([tombstone(mirrorCreationKey(id.linkId, id.mirrorTopic)), ...cancelled])
    })
  }

  async idle(): Promise<void> {
    await this.#queues.idle()
  }

  #change(
    id: MirrorId,
    decide: (record: MirrorRecord) => MirrorRecord | undefined,
    how: 'append' | 'report' = 'append',
  ): Promise<MirrorRecord | undefined> {
    return this.#queues.run(mirrorIdText(id), async () => {
      await this.#journal.certain()
      const record = this.current(id)
      const decided = decide(record)
      if (decided === record) return record
      // The deletion of the topic may be in flight, so nothing may make the topic writable.
      if (this.#desired.isBeingReplaced(record)) {
        const details = { action: 'truncate-and-restore', step: 'recopy', reason: 'the topic is being replaced' }
        throw linkError('MIRROR_BUSY', { topic: id.mirrorTopic, ...details })
      }
      const next = decided && this.#numberedIfConverted(decided)
      if (next === undefined) await this.#journal.append([tombstone(mirrorKey(id.linkId, id.mirrorTopic))])
      else if (how === 'append') await this.#journal.append([mirrorStateRecord(next)])
      else await this.#journal.report([mirrorStateRecord(next)], leads => mirrorRefusal(this.#desired, leads, next))
      return next
    })
  }

  /** Call it in the turn of the append, so that the records become durable in the order of their serials. */
  #numbered(record: MirrorRecord): MirrorRecord {
    this.#lastSerial = Math.max(this.#lastSerial, this.#desired.lastSerial) + 1
    return { ...record, serial: this.#lastSerial }
  }

  #numberedIfConverted(next: MirrorRecord): MirrorRecord {
    return isOrdinaryLog(this.current(next).state) && !isOrdinaryLog(next.state) ? this.#numbered(next) : next
  }

  #find({ linkId, mirrorTopic, topicId }: MirrorId): MirrorRecord | undefined {
    const record = this.#desired.mirror(linkId, mirrorTopic)
    return topicId === undefined || record?.topicId === topicId ? record : undefined
  }

  #linkName(linkId: Uuid): string {
    return this.#desired.link(linkId)?.name ?? linkId
  }
}

/** The key of the queue that serializes operations, the reconciler and the steps of a reverse for one mirror. */
export const mirrorQueue = ({ linkId, mirrorTopic }: MirrorId): string => `mirror/${linkId}/${mirrorTopic}`
