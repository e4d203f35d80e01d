/**
 * Plans a restore: checks that the remote topic is this topic's counterpart and that a restore is allowed, and finds
 * the divergence point of each partition.
 */

import { mapBounded } from '../../../core/bounded-work.ts'
import type { Phase } from '../../../core/phases.ts'
import { coded, type Warning } from '../../../core/warnings.ts'
import { linkError } from '../../api/errors.ts'
import type { BothCopies } from '../../mirror/partition/compare-batches.ts'
import { countRecords } from '../../mirror/partition/divergent-tail.ts'
import { findTruncationOffset } from '../../mirror/partition/truncation-offset.ts'
import type { DestinationTopic, SourceTopic } from '../../ports/index.ts'
import { checkedChain } from '../../remote/status/chain-rules.ts'
import { peerOf } from '../../remote/status/peer-link.ts'
import type { MirrorChain } from '../../remote/status/source-chain.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import { isMirroring } from '../../remote/status/status-records.ts'
import { type OperationContext, querySource, requireRunning } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { TruncationRecord } from '../../state/records/mirror-record.ts'
import { recordedEnds } from './recorded-ends.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'runtime'>

/** Partitions that are compared concurrently. */
const parallel = 8

export interface RestorePlan {
  readonly topic: DestinationTopic
  readonly sourceTopic: SourceTopic
  readonly chain: MirrorChain
  /** Index = partition. */
  readonly truncations: readonly TruncationRecord[]
  readonly warnings: readonly Warning[]
}

/** Changes nothing. Throws MIRROR_CANNOT_RESTORE, SOURCE_NOT_AVAILABLE or MIRROR_LOOP. */
export async function planRestore(
  context: Context,
  link: LinkRecord,
  { name, phase }: { readonly name: string; readonly phase: Phase },
): Promise<RestorePlan> {
  const refuse = (reason: string) => linkError('MIRROR_CANNOT_RESTORE', { topic: name, reason })
  const topic = localTopic(context, link, { name, refuse })
  const { source, status, runtime } = requireRunning(context, link.linkId)
  if (runtime.configs.must('cluster.link.paused')) throw linkError('LINK_PAUSED', { link: link.name })
  return await querySource(link.name, source, async () => {
    const { clusterId } = context.destination
    const { comparison } = context.destination.appender
    const [sourceTopic] = await source.describeTopics([name])
    if (!sourceTopic) throw linkError('SOURCE_TOPIC_NOT_FOUND', { topic: name, link: link.name })
    const view = await status.newest()
    const peer = peerOf(view, link, clusterId)
    if (peer.kind === 'problem') throw peer.why === 'failed' ? notRead(link, peer.message) : refuse(peer.message)
    assertPromoted(peer.contents, link, { topic: sourceTopic, refuse })
    const { chain, warnings: unchecked } = checkedChain(view, { link, sourceTopic, mirrorTopic: name, clusterId })
    if (sourceTopic.partitions.length < topic.partitions)
      throw refuse(`it has ${topic.partitions} partitions, but the remote topic has ${sourceTopic.partitions.length}`)
    const limits = recordedEnds(context, link, { topic, sourceTopic, contents: peer.contents })
    const warnings = coded('CHAIN_NOT_CHECKED', ...unchecked)
    const truncations = await mapBounded([...Array(topic.partitions).keys()], parallel, async partition => {
      const limit = limits.get(partition)
      if (limit === undefined) throw refuse(`the last common offset of partition ${partition} cannot be determined`)
      const log = await context.destination.openLog(topic.topicId, partition)
      const found = await findTruncationOffset(
        { source: behindBarriers(source, phase), sourceTopic: name, partition, log, comparison },
        limit,
      )
      if (typeof found === 'string') throw refuse(`partition ${partition}: ${found}`)
      warnings.push(...found.warnings.flatMap(text => coded('TRUNCATION', `Partition ${partition}: ${text}.`)))
      const { offset, sourceEpoch } = found
      const { logEndOffset: endOffset } = log.state()
      const refusal =
        offset < endOffset && (await context.destination.appender.truncationRefusal(topic.topicId, partition, offset))
      if (refusal) throw refuse(refusal)
      return { partition, offset, endOffset, messages: await countRecords(log, offset), sourceEpoch }
    })
    return { topic, sourceTopic, chain, truncations, warnings }
  })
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
function assertPromoted(
  contents: StatusContents,
  link: LinkRecord,
  { topic, refuse }: { readonly topic: SourceTopic; readonly refuse: Refuse },
): void {
  const mirror = contents.mirrorsNamed(topic.name).find(({ linkId }) => linkId === link.linkId)
  if (mirror && mirror.topicId === topic.topicId && isMirroring(mirror))
    throw refuse(`the remote cluster mirrors it (${mirror.state}): promote it or fail it over there first`)
}
