/**
 * Decides when a cutover may promote: the source's logs and synced offsets have been quiet for the quiet period, the
 * mirrors have every record, the last batches are equal, and no slow producer may still be writing. After a restart,
 * the observation starts again.
 * Forwarded writes are held meanwhile, so they do not count against the quiet period.
 */

import { mapAll, mapBounded } from '../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { CutoverRecord, Finding } from '../../api/cutover-api.ts'
import { compareBatch, lastBatchBelow } from '../../mirror/partition/compare-batches.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import { denialHints } from '../../remote/topics/grant-hint.ts'
import { readingGroups } from '../../tasks/groups/source-groups.ts'
import { CutoverFailure, type CutoverLink, type DrivenLink, sourceTopicsOf } from './cutover-link.ts'
import { schemaBlockers } from './schema-checks.ts'
import { checkBlock } from './write-block.ts'

type EndOffsets = ReadonlyMap<string, readonly number[]>

/** A Produce request that was authorized just before the block may be appended this much later. */
const IN_FLIGHT_MS = 2000
const RECHECK_MS = 2000
const PARTITIONS_AT_ONCE = 256
const READ_BYTES = 64 * 1024

export class Drain {
  /** Wall time of the last observed write, or of the first poll. Before that, -1. */
  lastWriteMs = -1
  #firstPollMs: number | undefined
  #change = { atMs: 0, reason: '' }
  #ends: EndOffsets | undefined
  #commits = new Map<string, string>()
  /** Only transaction markers may follow these offsets. */
  #blockedEnds: EndOffsets | undefined
  #isVerified = false
  #recheckedMs: number | undefined
  /** A producer or a synced group has used the source since forwarding was drained, or such a group is active. */
  #hasDirectClients = false

  /** Returns what the promote still waits for. */
  async poll(link: DrivenLink, cutover: CutoverRecord): Promise<string | undefined> {
    const isFirst = this.#ends === undefined
    if (isFirst) await link.forwarding?.drain()
    let observed = await this.#observe(link, cutover)
    if (!this.#isVerified) {
      // Later polls do not compare in advance, or they would read every last batch again while a blocker lasts.
      const hasEqualTails = isFirst && tailsEqualAt(link, observed.ends)
      const blocker = await promoteBlocker(link, observed.ends)
      if (blocker) return blocker
      if (!(await hasEqualTails)) await verifyTails(link)
      this.#isVerified = true
      // The decision needs an observation that is newer than the verification.
      observed = await this.#observe(link, cutover)
      if (!this.#isVerified) return this.#change.reason
    }
    const { forwarding } = link
    const isQuiet =
      observed.sinceMs - this.#change.atMs >= cutover.quietPeriodMs ||
      (forwarding && !this.#hasDirectClients && forwarding.writtenDirectly(cutover.quietPeriodMs) === undefined)
    // Only observed silence counts for a slow producer, so the drain observes it during the quiet period too.
    const producer = await link.recentProducer()
    return isQuiet ? producer : this.#change.reason
  }

  /** `sinceMs` is the monotonic time at which the observation began. */
  async #observe(link: DrivenLink, cutover: CutoverRecord): Promise<{ ends: EndOffsets; sinceMs: number }> {
    const nowMs = link.clock.monotonicMs()
    this.#firstPollMs ??= nowMs
    const [ends] = await Promise.all([
      this.#observeLogs(link),
      this.#observeTransactions(link),
      assertBlocked(link, cutover),
      this.#observeCommits(link),
      this.#isRecheckDue(link) && assertSameTopics(link),
    ])
    if (link.mirrors.some(mirror => (ends.get(mirror.sourceTopic)?.length ?? 0) > mirror.startOffsets.length))
      link.syncPartitions()
    if (cutover.blocksWrites && nowMs - this.#firstPollMs >= IN_FLIGHT_MS) {
      this.#blockedEnds ??= ends
      await detectBypass(link, this.#blockedEnds, ends)
    }
    return { ends, sinceMs: nowMs }
  }

  /** Rejects if the source has changed so that a waiting promote cannot complete safely. */
  async recheck(link: CutoverLink, cutover: CutoverRecord): Promise<void> {
    if (!this.#isRecheckDue(link)) return
    await withDeadline(link.clock, RECHECK_MS, signal =>
      Promise.all([assertSameTopics({ ...link, signal }), assertBlocked({ ...link, signal }, cutover)]),
    )
  }

  #isRecheckDue({ clock }: CutoverLink): boolean {
    this.#recheckedMs ??= clock.monotonicMs()
    if (clock.monotonicMs() - this.#recheckedMs < RECHECK_MS) return false
    this.#recheckedMs = clock.monotonicMs()
    return true
  }

  async #observeLogs(link: CutoverLink): Promise<EndOffsets> {
    const ends = await link.source.admin.logEndOffsets(sourceTopicsOf(link), link.signal)
    const written = ends.keys().find(topic => ends.get(topic)?.join() !== this.#ends?.get(topic)?.join())
    if (written !== undefined) {
      const reason = this.#ends ? stillWritten(written) : 'the quiet period has not elapsed'
      this.#change = { atMs: link.clock.monotonicMs(), reason }
      this.#hasDirectClients ||= this.#ends !== undefined
      this.lastWriteMs = link.clock.nowMs()
      this.#isVerified = false
    }
    this.#ends = ends
    return ends
  }

  /**
   * A transaction can have added a partition without writing to it. Its marker would then follow the promote, and a
   * source in client mode could become a mirror only by a new copy.
   */
  async #observeTransactions(link: CutoverLink): Promise<void> {
    if (link.configs.must('link.mode') !== 'BIDIRECTIONAL') return
    const moved = new Set(sourceTopicsOf(link))
    for (const { transactionalId, topics } of await link.source.admin.unfinishedTransactions(link.signal)) {
      const topic = topics.find(name => moved.has(name))
      if (topic === undefined) continue
      const reason = `transaction "${transactionalId}" is open in source topic "${topic}"`
      this.#change = { atMs: link.clock.monotonicMs(), reason }
    }
  }

  async #observeCommits(link: CutoverLink): Promise<void> {
    if (!link.configs.must('consumer.offset.sync.enable')) return
    const isFirst = this.#ends === undefined
    for (const { groupId, isSynced, isActive, offsets } of await readingGroups(link)) {
      const commits = offsets
        .map(({ topic, partition, offset }) => `${topic}/${partition}/${offset}`)
        .sort()
        .join()
      const hasCommitted = !isFirst && this.#commits.get(groupId) !== commits
      this.#hasDirectClients ||= isSynced && (isActive || hasCommitted)
      if (isSynced && hasCommitted)
        this.#change = { atMs: link.clock.monotonicMs(), reason: `group "${groupId}" still commits at the source` }
      this.#commits.set(groupId, commits)
    }
  }
}

/** A mirror retries these faults for cluster.link.retry.timeout.ms, which would keep producers blocked. */
async function assertSameTopics(link: CutoverLink): Promise<void> {
  const [lost] = await checkSourceTopics(link)
  if (lost) throw new CutoverFailure(lost.message)
}

/** Finds the source topics that the link can no longer mirror. */
export async function checkSourceTopics(link: CutoverLink): Promise<Finding[]> {
  if (link.mirrors.length === 0) return []
  const described = await link.source.describeTopics(sourceTopicsOf(link), link.signal)
  const topics = new Map(described.map(topic => [topic.name, topic]))
  const isDenied = described.some(({ mayRead }) => mayRead === false)
  const hintFor = isDenied ? await denialHints(link.source, 'READ', link.signal) : undefined
  return link.mirrors.flatMap(({ mirrorTopic, sourceTopic, sourceTopicId }) => {
    const topic = topics.get(sourceTopic)
    if (!topic || !isSameTopicId(topic.topicId, sourceTopicId))
      return finding(
        'FAILED',
        mirrorTopic,
        `Source topic "${sourceTopic}" was deleted${topic ? ' and recreated' : ''}.`,
      )
    if (topic.mayRead !== false) return []
    return finding(
      'FAILED',
      mirrorTopic,
      `The link may no longer read source topic "${sourceTopic}". ${hintFor?.([sourceTopic])}`,
    )
  })
}

async function assertBlocked(link: CutoverLink, { blocksWrites, topics }: CutoverRecord): Promise<void> {
  const unblocked = blocksWrites && (await checkBlock(link, topics))
  if (unblocked)
    throw new CutoverFailure(
      `The write block was removed: ${unblocked}. ` +
        `Strimzi's User Operator, for example, deletes ACLs that it does not manage.`,
    )
}

const stillWritten = (topic: string): string => `source topic "${topic}" still receives writes`

async function detectBypass(
  { mirrors, destination }: CutoverLink,
  blocked: EndOffsets,
  ends: EndOffsets,
): Promise<void> {
  for (const { sourceTopic, topicId } of mirrors)
    for (const [partition, offset] of blocked.get(sourceTopic)?.entries() ?? []) {
      if (ends.get(sourceTopic)?.[partition] === offset) continue
      const log = await destination.openNodeLog(topicId, partition)
      if (log.state().logEndOffset <= offset) continue
      const batches = batchesIn(await log.readBatches({ offset, maxBytes: READ_BYTES }))
      const written = [...batches].find(batch => !isControl(batch))
      if (written)
        throw new CutoverFailure(
          `A producer bypassed the write block and wrote ${sourceTopic}-${partition} at offset ` +
            `${Math.max(offset, written.baseOffset)}. ` +
            "ACLs do not apply to super users or Amazon MSK's IAM identities: stop that producer first.",
        )
    }
}

/** Returns what a promote would wait for. The cutover waits for it first, while the operator can still abort. */
async function promoteBlocker(link: CutoverLink, ends: EndOffsets): Promise<string | undefined> {
  const [schemas] = schemaBlockers(link)
  if (schemas) return schemas.message
  const rows = new Map((await link.previewPromote({ isPoll: true })).map(row => [row.mirrorTopicName, row]))
  for (const { mirrorTopic, sourceTopic } of link.mirrors) {
    const row = rows.get(mirrorTopic)
    if (row?.errorMessage) return row.errorMessage
    for (const [partition, end] of ends.get(sourceTopic)?.entries() ?? []) {
      const { waitingFor, endOffset } = row?.partitions[partition] ?? {}
      const name = `${mirrorTopic}-${partition}`
      if (typeof endOffset !== 'number') return `${name} is not mirrored yet`
      if (endOffset > end) return stillWritten(sourceTopic)
      if (waitingFor) return `${name}: ${waitingFor}`
      if (endOffset < end) return `${name}: the source has not replicated offsets ${endOffset} to ${end - 1} to its ISR`
    }
  }
  return undefined
}

/** True if the mirrors already end at `ends`, with the source's last batches. Never rejects. */
async function tailsEqualAt(link: CutoverLink, ends: EndOffsets): Promise<boolean> {
  try {
    const reached = await mapAll(link.mirrors, ({ sourceTopic, topicId }) =>
      mapAll(ends.get(sourceTopic) ?? [], async (end, partition) => {
        const log = await link.destination.openNodeLog(topicId, partition)
        return log.state().logEndOffset === end
      }),
    )
    if (reached.flat().includes(false)) return false
    await verifyTails(link)
    return true
  } catch {
    // The caller compares again, and reports the error unless a blocker explains it.
    return false
  }
}

async function verifyTails({ mirrors, source, destination, signal }: CutoverLink): Promise<void> {
  const { comparison } = destination.appender
  const query = { spec: 'earliest', isolation: 'read_uncommitted', signal } as const
  const byTopic = await Promise.all(
    mirrors.map(async mirror => {
      const starts = await source.listOffsets(mirror.sourceTopic, [...mirror.startOffsets.keys()], query)
      return [...starts].map(([partition, earliest]) => ({ mirror, partition, earliest }))
    }),
  )
  const tails = await mapBounded(byTopic.flat(), PARTITIONS_AT_ONCE, async ({ mirror, partition, earliest }) => {
    const log = await destination.openNodeLog(mirror.topicId, partition)
    const latest = log.state().logEndOffset
    const last = await lastBatchBelow(log, latest)
    return { mirror, partition, log, last, bounds: { earliest, latest } }
  })
  // Reads that begin in the same turn share one request per broker.
  await mapBounded(tails, PARTITIONS_AT_ONCE, async ({ mirror, partition, log, last, bounds }) => {
    const copies = {
      source,
      sourceTopic: mirror.sourceTopic,
      partition,
      log,
      comparison,
      rebatchedEnd: mirror.rebatchedEnds?.[partition],
      signal,
    }
    if (last && (await compareBatch(copies, last, bounds)) === 'different')
      throw new CutoverFailure(
        `${mirror.mirrorTopic}-${partition} differs from its source at offset ${last.baseOffset}. Run lockstep verify.`,
      )
  })
}
