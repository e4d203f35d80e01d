/**
 * Plans a restore: checks that the remote topic is this topic's counterpart and that a restore is allowed, and finds
 * the divergence point of each partition.
 */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import type { Phase } from '../../../core/async/phases.ts'
import { durationText } from '../../../core/duration-text.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { RecopyView } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { type BothCopies, queryBounds, type SourceBounds } from '../../mirror/partition/compare-batches.ts'
import { surveyTail } from '../../mirror/partition/divergent-tail.ts'
import { findCommonRecords } from '../../mirror/partition/shared-records.ts'
import {
  findTruncationOffset,
  sourceEpochBelow,
  startsBeyond,
  type TruncationOffset,
} from '../../mirror/partition/truncation-offset.ts'
import type { DestinationTopic, SourceTopic } from '../../ports/index.ts'
import { checkedChain } from '../../remote/status/chain-rules.ts'
import { peerOf, supportedPeer } from '../../remote/status/peer-link.ts'
import type { MirrorChain } from '../../remote/status/source-chain.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import { isMirroring } from '../../remote/status/status-records.ts'
import { type OperationContext, querySource, requireRunning } from '../../runtime/operation-context.ts'
import { takeoverOf } from '../../state/abilities.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { TruncationRecord } from '../../state/records/mirror-record.ts'
import { hasHistory, historyEndOf } from '../../tasks/reversal/kept-history.ts'
import { type ComparedPartition, planRecopy, retentionLimitsOf } from './plan-recopy.ts'
import { recordedEnds } from './recorded-ends.ts'
import { hasManualWriteBlock } from './replace-write-block.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'admin' | 'topicConfigs' | 'clock' | 'runtime'>

/** Partitions that are compared concurrently. */
const parallel = 8

const DENY_REPLACED =
  'The write fence replaces the DENY WRITE for User:* that only this cluster has, so that a later switch admits producers.'

/** Clients that have written nothing for this long have probably moved. */
const RECENT_MS = 3_600_000

const stillWritten = (ageMs: number): string =>
  `This cluster has accepted records since the other one took over, the last ${durationText(ageMs)} ago. Their producers will be refused.`

export interface RestorePlan {
  readonly topic: DestinationTopic
  readonly sourceTopic: SourceTopic
  readonly chain: MirrorChain
  /** Index = partition. */
  readonly truncations: readonly TruncationRecord[]
  readonly partitions: readonly ComparedPartition[]
  /** See `MirrorRecord.rebatchedEnds`. Empty unless the remote cluster alone is in client mode. */
  readonly rebatchedEnds: readonly number[]
  /** See `MirrorRecord.historyEnds`. */
  readonly historyEnds: readonly number[]
  /** Present if the topic can become a mirror only by a new copy. */
  readonly recopy?: { readonly reason: string; readonly view: RecopyView }
  /** The fence takes the place of an operator's DENY WRITE. */
  readonly replacesDeny: boolean
  /** This cluster is the topic's primary, unless its failover was only a test. */
  readonly tookOverLast: boolean
  /** The remote topic lacked the first records of this one when it stopped mirroring. */
  readonly hasHistory: boolean
  readonly warnings: readonly Warning[]
}

interface RestoreSubject {
  readonly name: string
  readonly mayRecopy: boolean
  readonly phase: Phase
  /** Forces a new copy, because `read_committed` consumers would never pass that transaction. */
  readonly hasHangingTransaction?: boolean
}

/** Changes nothing. Throws MIRROR_CANNOT_RESTORE, STILL_MIRRORED, SOURCE_NOT_AVAILABLE or MIRROR_LOOP. */
export async function planRestore(
  context: Context,
  link: LinkRecord,
  { name, phase, mayRecopy, hasHangingTransaction }: RestoreSubject,
): Promise<RestorePlan> {
  const refuse = (reason: string) => linkError('MIRROR_CANNOT_RESTORE', { topic: name, reason })
  const { topicId } = localTopic(context, link, { name, refuse })
  const { source, status, runtime } = requireRunning(context, link.linkId)
  if (runtime.configs.must('cluster.link.paused')) throw linkError('LINK_PAUSED', { link: link.name })
  // From the start of the restore on, such a DENY can belong to the fence.
  const isUnfenced = (context.desired.mirror(link.linkId, name)?.state ?? 'STOPPED') === 'STOPPED'
  const replacesDeny = isUnfenced && (await hasManualWriteBlock(context, source, name))
  const unadoptable = await takeoverOf(context).adoption?.refusal(topicId, { replacesDeny })
  if (unadoptable !== undefined) throw refuse(unadoptable)
  const topic = localTopic(context, link, { name, refuse })
  return await querySource(link.name, source, async () => {
    const { clusterId } = context.destination
    const { comparison } = context.destination.appender
    const [sourceTopic] = await source.describeTopics([name])
    if (!sourceTopic) throw linkError('SOURCE_TOPIC_NOT_FOUND', { topic: name, link: link.name })
    const view = await status.newest()
    const peer = supportedPeer(peerOf(view, link, clusterId))
    if (peer.kind === 'problem') throw peer.why === 'failed' ? notRead(link, peer.message) : refuse(peer.message)
    assertPromoted(peer.contents, link, sourceTopic)
    const { chain, warnings: unchecked } = checkedChain(view, { link, sourceTopic, mirrorTopic: name, clusterId })
    const limits = recordedEnds(context, link, { topic, sourceTopic, contents: peer.contents })
    // A client can create the topic again after its deletion. A recopy then exports all of it.
    const ofPeer = peer.contents.mirrorOf(link.linkId, { mirrorTopic: name, topicId: sourceTopic.topicId })
    const [original] = ofPeer?.chain ?? []
    const isRecreated =
      mayRecopy && limits.common.size === 0 && original !== undefined && original.topicId !== topic.topicId
    if (!isRecreated && sourceTopic.partitions.length < topic.partitions)
      throw refuse(`it has ${topic.partitions} partitions, but the remote topic has ${sourceTopic.partitions.length}`)
    const warnings = [
      ...coded('CHAIN_NOT_CHECKED', ...unchecked),
      ...coded('DENY_REPLACED', replacesDeny && DENY_REPLACED),
    ]
    const { appender } = context.destination
    const rebatches = peer.contents.cluster?.rebatches === true && comparison === 'batch'
    const own = context.desired.mirror(link.linkId, name)
    const isCompacted = context.destination.topicConfig(topic.topicId, 'cleanup.policy')?.value?.includes('compact')
    const partitions = await mapBounded([...Array(topic.partitions).keys()], parallel, async partition => {
      const recorded = isRecreated ? 0 : limits.common.get(partition)
      if (recorded === undefined) throw refuse(`the last common offset of partition ${partition} cannot be determined`)
      // A recopy deletes the log, so the export must have the records that only this cluster has committed.
      const isPeersStop = comparison === 'record' && limits.ofPeer.get(partition) === recorded
      const limit = Math.min(recorded, (isPeersStop ? limits.abortedFrom.get(partition) : undefined) ?? recorded)
      const log = await context.destination.openLog(topic.topicId, partition)
      const known = (own?.topicId === topic.topicId && own.rebatchedEnds?.[partition]) || 0
      const copies = {
        source: behindBarriers(source, phase),
        sourceTopic: name,
        partition,
        log,
        comparison,
        rebatchedEnd: known,
        isCompacted: isCompacted === true,
      }
      const remote = partition < sourceTopic.partitions.length ? await queryBounds(copies) : { earliest: 0, latest: 0 }
      // The offsets just below the limit are a client-mode copy, unless this cluster has mirrored them.
      const isPeersCopy = limit <= Math.max(limits.ofPeer.get(partition) ?? 0, known) && remote.earliest < limit
      const isByRecord = comparison === 'record' || (rebatches && isPeersCopy)
      const compare = async (): Promise<Found | string> => {
        if (isRecreated)
          return {
            offset: log.state().logStartOffset,
            sourceEpoch: undefined,
            warnings: [],
            divergence: 'the topic was created again',
          }
        if (isByRecord) return await compareByRecord(copies, limit, remote)
        return purgedBeyond(copies, limit) ?? (await findTruncationOffset(copies, limit, remote))
      }
      const found = await compare()
      if (typeof found === 'string') throw refuse(`partition ${partition}: ${found}`)
      warnings.push(...found.warnings.flatMap(text => coded('TRUNCATION', `Partition ${partition}: ${text}.`)))
      const { offset, sourceEpoch } = found
      const { logStartOffset, logEndOffset: endOffset } = log.state()
      const divergence =
        found.divergence ?? (offset < endOffset && !appender.truncate ? diverged(offset, endOffset) : undefined)
      const refusal =
        offset < endOffset && !divergence && (await appender.truncationRefusal(topic.topicId, partition, offset))
      const { records: messages, newestMs } = await surveyTail(log, offset)
      const truncation = { partition, offset, endOffset, messages, sourceEpoch }
      const rebatchedEnd = isByRecord ? offset : Math.min(known, offset)
      return { ...truncation, truncation, log, logStartOffset, remote, rebatchedEnd, divergence, refusal, newestMs }
    })
    const lastWriteMs = Math.max(...partitions.map(({ newestMs }) => newestMs))
    const ageMs = Math.max(0, context.clock.nowMs() - lastWriteMs)
    const isWritten = isUnfenced && ofPeer !== undefined && lastWriteMs > ofPeer.stateTimeMs && ageMs < RECENT_MS
    warnings.push(...coded('STILL_WRITTEN', isWritten && stillWritten(ageMs)))
    const histories = partitions.map(({ partition, logStartOffset, remote }) => ({
      logStartOffset,
      sourceStart: remote.earliest,
      point: limits.peerPoints.get(partition),
      knownEnd: own?.topicId === topic.topicId ? own.historyEnds?.[partition] : undefined,
    }))
    const plan = {
      topic,
      sourceTopic,
      chain,
      replacesDeny,
      tookOverLast: limits.tookOverLast,
      hasHistory: histories.some(hasHistory),
      partitions,
      truncations: partitions.map(({ truncation }) => truncation),
      rebatchedEnds: rebatches ? partitions.map(({ rebatchedEnd }) => rebatchedEnd) : [],
      historyEnds: histories.map(historyEndOf),
    }
    const [first, ...others] = partitions.filter(({ divergence }) => divergence !== undefined)
    const resumes = !first && !hasHangingTransaction
    // A recopy truncates nothing.
    const refusal = resumes && partitions.find(each => each.refusal)?.refusal
    if (refusal) throw refuse(refusal)
    if (resumes) return { ...plan, warnings }
    const more = others.length > 0 ? `, and ${others.length} more partition(s) differ` : ''
    const bytesPerSecondMax = runtime.configs.value('mirror.max.bytes.per.second')
    const subject = {
      retention: retentionLimitsOf(context.topicConfigs, topic.topicId),
      sourceTopic,
      topic: name,
      topicId: topic.topicId,
      source,
      bytesPerSecondMax,
      writesGaps: comparison === 'record',
      clock: context.clock,
    }
    const reason = first
      ? `in partition ${first.partition}, ${first.divergence}${more}`
      : 'it has a hanging transaction'
    return { ...plan, warnings, recopy: { reason, view: await planRecopy(subject, partitions) } }
  })
}

/** `divergence` says why the log can neither continue nor be truncated. */
type Found = TruncationOffset & { readonly divergence?: string }

const diverged = (offset: number, endOffset: number): string =>
  `the log ends at offset ${endOffset}, but the clusters agree only below offset ${offset}`

/** Kafka Streams purges its repartition topics, so their log start offsets are often beyond a failover's stop offsets. */
function purgedBeyond({ log }: BothCopies, limit: number): Found | undefined {
  const { logStartOffset: offset } = log.state()
  return limit < offset
    ? { offset, sourceEpoch: undefined, warnings: [], divergence: startsBeyond(offset, limit) }
    : undefined
}

/** A log that is compared by record can continue only at its end. */
async function compareByRecord(copies: BothCopies, limit: number, remote: SourceBounds): Promise<Found> {
  const { logStartOffset, logEndOffset } = copies.log.state()
  const { offset, isProved } = await findCommonRecords(copies, limit, remote)
  const unproved = `records below offset ${offset} could not be compared, because the clusters have none in common`
  const found = {
    offset: Math.max(offset, logStartOffset),
    sourceEpoch: await sourceEpochBelow(copies, offset, remote),
    warnings: isProved ? [] : [unproved],
  }
  const ends = `the log ends at offset ${logEndOffset}`
  if (offset < logEndOffset) return { ...found, divergence: diverged(offset, logEndOffset) }
  // Skipping the offsets in between would delete the whole log. In client mode, it would fail even an empty mirror.
  if ((logStartOffset < logEndOffset || copies.comparison === 'record') && logEndOffset < remote.earliest)
    return { ...found, divergence: `${ends}, but the remote log starts at offset ${remote.earliest}` }
  // A mirror of whole batches cannot continue inside a batch of the remote copy.
  if (copies.comparison === 'batch' && logEndOffset < limit)
    return { ...found, divergence: `${ends}, but the remote cluster has mirrored it up to offset ${limit}` }
  return found
}

/** The next read may succeed, so this error is retriable and does not cancel the restore. */
const notRead = ({ name }: LinkRecord, reason: string) =>
  linkError('SOURCE_NOT_AVAILABLE', { link: name, error: 'UNKNOWN', reason })

/** The search alternates between local reads and requests, so the topics gather again before each request. */
const behindBarriers = (source: BothCopies['source'], { barrier }: Phase): BothCopies['source'] => ({
  listOffsets: (...request) => barrier().then(() => source.listOffsets(...request)),
  readBatches: (...request) => barrier().then(() => source.readBatches(...request)),
  endOfEpoch: (...request) => barrier().then(() => source.endOfEpoch(...request)),
})

type Refuse = (reason: string) => Error

function localTopic(
  { destination, desired }: Context,
  link: LinkRecord,
  { name, refuse }: { readonly name: string; readonly refuse: Refuse },
): DestinationTopic {
  if (link.mode !== 'BIDIRECTIONAL') throw refuse(`link '${link.name}' is not bidirectional`)
  if ((link.configs.get('cluster.link.prefix') ?? '') !== '') throw refuse(`link '${link.name}' has a prefix`)
  const topic = destination.topic(name)
  if (!topic) throw refuse('it does not exist on this cluster')
  for (const { linkId, state } of desired.mirrorsOfTopic(topic.topicId))
    if (linkId !== link.linkId && state !== 'STOPPED')
      throw refuse(`it is a mirror of link '${desired.link(linkId)?.name ?? linkId}'`)
  if (destination.topicConfig(topic.topicId, 'unclean.leader.election.enable')?.value === 'true')
    throw refuse('unclean.leader.election.enable is true, so the log could change after the comparison')
  return topic
}

/** The remote topic must not be a running mirror. Two topics that mirror each other would have no writer. */
function assertPromoted(contents: StatusContents, link: LinkRecord, topic: SourceTopic): void {
  const mirror = contents.mirrorsNamed(topic.name).find(({ linkId }) => linkId === link.linkId)
  if (mirror && mirror.topicId === topic.topicId && isMirroring(mirror))
    throw linkError('STILL_MIRRORED', { topic: topic.name, state: mirror.state })
}
