/** Records the positions of groups in MirrorMaker's topics as source offsets, and commits them on the mirrors. */

import { hash } from 'node:crypto'
import { type Static, Type } from 'typebox'
import { Value } from 'typebox/value'
import { mapBounded } from '../../core/async/bounded-work.ts'
import { messageOf } from '../../core/errors.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { leavingText, membersText } from '../../core/vocabulary/group-members.ts'
import { requestMetadata } from '../../kafka/client/metadata-request.ts'
import { scanReads } from '../../kafka/protocol/batches/batch-scan.ts'
import { committedBatches } from '../../kafka/protocol/batches/committed-batches.ts'
import { recordsOf } from '../../kafka/protocol/batches/records-of.ts'
import { parsedJson } from '../../link/config/filter-json.ts'
import { isNeverMirrored } from '../../link/config/topic-rules.ts'
import type { HostCluster, HostTopic } from '../host-cluster/host-cluster.ts'
import { type Copy, firstSharedOffset, type PartitionLog, type SeenRecord, sourcePosition } from './group-positions.ts'
import { mirrorTopicIds } from './link-states.ts'

const Count = Type.Integer({ minimum: 0 })
const MaybeCount = Type.Union([Count, Type.Null()])

const RecordedOffsets = Type.Object({
  topics: Type.Array(
    Type.Object({
      topic: Type.String(),
      topic_id: Type.String(),
      source_topic: Type.String(),
      /** Null if the topic does not match its source. */
      offsets_only_at_target: MaybeCount,
    }),
  ),
  offsets: Type.Array(
    Type.Object({
      group: Type.String(),
      topic: Type.String(),
      partition: Count,
      source_offset: Count,
      repeats_at_most: Count,
      /** False if the group starts at the log start offset, for lack of a matching record. */
      is_matched: Type.Boolean(),
      /** The offsets that the group has not read, and that the source has deleted. */
      unread_only_at_target: Count,
      is_also_at_source: Type.Boolean(),
    }),
  ),
})
export type RecordedOffsets = Static<typeof RecordedOffsets>
type RecordedOffset = RecordedOffsets['offsets'][number]

/** Throws an error that names the first mistake. The operator may have edited the file. */
export function parseRecordedOffsets(text: string): RecordedOffsets {
  const recorded = parsedJson(text)
  if (!Value.Check(RecordedOffsets, recorded)) {
    const [first] = Value.Errors(RecordedOffsets, recorded)
    throw new Error(`${first?.instancePath || 'the JSON'} ${first?.message}`)
  }
  // Without the id of MirrorMaker's topic, source offsets could be committed on that topic, and skip records.
  const topics = new Set(recorded.topics.map(({ topic }) => topic))
  const unlisted = recorded.offsets.find(({ topic }) => !topics.has(topic))
  if (unlisted) throw new Error(`"offsets" has the topic "${unlisted.topic}", which "topics" does not list`)
  return recorded
}

interface Clusters {
  readonly source: HostCluster
  readonly target: HostCluster
}

interface CopiedPartition extends Copy {
  readonly topic: HostTopic
  readonly sourceTopic: string
  readonly partition: number
  readonly sharedFrom: number | null
}

interface Selection {
  /** What MirrorMaker has added to the names. */
  readonly prefix: string
  readonly isSelected: (sourceTopic: string) => boolean
  /** Leaves out a position if its group is at least as far at the source. */
  readonly skipsSynced?: boolean
}

const CONCURRENT_READS = 16
const READ_BYTES = 256 * 1024

/** Only reads. Rejects if a group has members. */
export async function recordOffsets(clusters: Clusters, selection: Selection): Promise<RecordedOffsets> {
  const { source, target } = clusters
  const partitions = await copiedPartitions(clusters, selection)
  const byName = new Map(partitions.map(one => [`${one.topic.name}-${one.partition}`, one]))
  const groups = await target.retrying(() => target.groups())
  const offsets = await mapBounded(groups, CONCURRENT_READS, async group => {
    const committed = (await target.retrying(() => target.groupOffsets(group))).flatMap(
      ({ topic, partition, offset }) => {
        const copy = byName.get(`${topic}-${partition}`)
        return copy ? { copy, position: offset } : []
      },
    )
    if (committed.length === 0) return []
    const { hasMembers, members } = await target.retrying(() => target.members(group))
    if (hasMembers)
      throw new Error(
        `group "${group}" has members at the target${membersText(members)}, so its position still changes. ${leavingText(members)}`,
      )
    const atSource = await source
      .retrying(() => source.groupOffsets(group))
      .catch(error => {
        const reason = messageOf(error).replace('--command-config', '--source-command-config')
        throw new Error(`group "${group}" at the source: ${reason}`)
      })
    const rows: RecordedOffset[] = []
    for (const { copy, position } of committed) {
      const { offset, repeats, isMatched } = await sourcePosition(copy, position)
      const there = atSource.find(({ topic, partition }) => topic === copy.sourceTopic && partition === copy.partition)
      // A group of the same name can read in both clusters, so only the operator knows whose position this is.
      if (selection.skipsSynced && there && there.offset >= offset) continue
      rows.push({
        group,
        topic: copy.topic.name,
        partition: copy.partition,
        source_offset: offset,
        repeats_at_most: repeats,
        is_matched: isMatched,
        unread_only_at_target: Math.max(0, (copy.sharedFrom ?? 0) - Math.max(position, copy.target.start)),
        is_also_at_source: there !== undefined,
      })
    }
    return rows
  })
  const topics = [...Map.groupBy(partitions, ({ topic }) => topic)].map(([{ name, topicId }, ofTopic]) => ({
    topic: name,
    topic_id: topicId,
    source_topic: name.slice(selection.prefix.length),
    offsets_only_at_target: ofTopic.some(({ sharedFrom }) => sharedFrom === null)
      ? null
      : ofTopic.reduce((sum, { sharedFrom, target }) => sum + (sharedFrom ?? 0) - target.start, 0),
  }))
  return { topics, offsets: offsets.flat() }
}

async function copiedPartitions(
  { source, target }: Clusters,
  { prefix, isSelected }: Selection,
): Promise<CopiedPartition[]> {
  const [sourceTopics, targetTopics] = await Promise.all([source.topics(), target.topics()])
  const [sourceId, targetId] = await Promise.all([clusterIdOf(source), clusterIdOf(target)])
  // Clusters from one template can share their id, so topic ids decide. Brokers before Kafka 2.8 have none.
  const isSame = (one: HostTopic, other: HostTopic): boolean =>
    one.name === other.name && one.topicId === other.topicId && (one.topicId !== ZERO_UUID || sourceId === targetId)
  const originals = new Map(sourceTopics.map(topic => [prefix + topic.name, topic]))
  const mirrors = await mirrorTopicIds(target, targetTopics)
  const wanted = targetTopics
    .filter(({ topicId }) => !mirrors.has(topicId))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(topic => {
      const original = originals.get(topic.name)
      if (!original || original.isInternal || isNeverMirrored(original.name) || !isSelected(original.name)) return []
      if (isSame(original, topic))
        throw new Error('the source and the target are the same cluster. Check --source-bootstrap-server')
      if (topic.partitions.length > original.partitions.length)
        throw new Error(`"${topic.name}" has more partitions than its source. Leave it out with --pattern`)
      return topic.partitions.map(({ partitionIndex: partition }) => ({ topic, sourceTopic: original.name, partition }))
    })
  return await mapBounded(wanted, CONCURRENT_READS, async one => {
    const copy = {
      // MirrorMaker copies aborted records unless it reads with read_committed.
      source: await openLog(source, {
        topic: one.sourceTopic,
        partition: one.partition,
        isolation: 'read_uncommitted',
      }),
      target: await openLog(target, { topic: one.topic.name, partition: one.partition, isolation: 'read_committed' }),
    }
    return { ...one, ...copy, sharedFrom: await firstSharedOffset(copy) }
  })
}

const clusterIdOf = async (cluster: HostCluster): Promise<string | null> =>
  (await cluster.send('any', to => requestMetadata(to, []))).clusterId

async function openLog(
  { kafka }: HostCluster,
  of: { readonly topic: string; readonly partition: number; readonly isolation: 'read_committed' | 'read_uncommitted' },
): Promise<PartitionLog> {
  const { topic, partition, isolation } = of
  const offsetOf = async (spec: Parameters<typeof kafka.listOffsets>[2]['spec']): Promise<number> =>
    (await kafka.listOffsets(topic, [partition], { spec, isolation })).get(partition) ?? 0
  const [start, end] = await Promise.all([offsetOf('earliest'), offsetOf('latest')])
  const fetch = async (offset: number): Promise<Buffer> => {
    const fetched = await kafka.readBatches(topic, partition, { offset, maxBytes: READ_BYTES, isolation })
    return committedBatches(fetched.records, fetched.abortedBatches)
  }
  const read = async (from: number): Promise<SeenRecord[]> => {
    for await (const { buffer, headers } of scanReads({ from, to: end, read: fetch, emptyRead: 'no-more-batches' })) {
      const records = headers
        .flatMap(header => recordsOf(buffer, header))
        .filter(record => record.offset >= from && record.offset < end)
      if (records.length > 0)
        return records.map(({ offset, timestamp, key, value, headers }) => {
          const parts = [key, value, ...headers.flatMap(header => [header.key, header.value])]
          const digest = String(parts.map(part => (part === null ? '' : hash('sha256', part, 'base64'))))
          return { offset, timestamp, digest }
        })
    }
    return []
  }
  return { start, end, read, search: timestampMs => offsetOf({ timestampMs }) }
}

export interface GroupResult {
  readonly group: string
  readonly committed: number
  /** Null if the group is at its recorded offsets, or beyond them. */
  readonly error: string | null
}

interface CommitOptions {
  /** The link's, if it is not MirrorMaker's. */
  readonly prefix: string | undefined
  readonly dryRun: boolean
  /** Source offsets would skip records on any other topic. */
  readonly mirrorIds: ReadonlySet<string>
}

/** Never lowers an offset, so it can be repeated. */
export async function commitOffsets(
  cluster: HostCluster,
  { topics, offsets }: RecordedOffsets,
  { prefix, dryRun, mirrorIds }: CommitOptions,
): Promise<GroupResult[]> {
  const present = new Map((await cluster.topics()).map(topic => [topic.name, topic]))
  const recorded = new Map(topics.map(row => [row.topic, row]))
  const logs = new Map<string, Promise<PartitionLog>>()
  const checked = async ({ topic: old, partition, source_offset: offset }: RecordedOffset) => {
    const name = prefix === undefined ? old : prefix + recorded.get(old)?.source_topic
    const topic = present.get(name)
    if (!topic || partition >= topic.partitions.length) throw new Error(`${name}-${partition} has no mirror yet`)
    if (topic.topicId === recorded.get(old)?.topic_id)
      throw new Error(`"${name}" is still MirrorMaker's topic. Delete it, and let the link mirror it`)
    if (!mirrorIds.has(topic.topicId))
      throw new Error(
        `"${name}" is not a mirror, or these credentials may not read Lockstep's topics. ` +
          'If MirrorMaker or a client has created it again, delete it, and let the link mirror it',
      )
    const key = `${name}-${partition}`
    const log = logs.get(key) ?? openLog(cluster, { topic: name, partition, isolation: 'read_uncommitted' })
    logs.set(key, log)
    const { start, end } = await log
    // A consumer would reset an offset outside the log.
    if (end < offset) throw new Error(`${key} has not reached offset ${offset} yet. Wait, and try again`)
    return { topic, partition, offset: Math.max(start, offset), deleted: Math.max(0, start - offset) }
  }
  return await mapBounded([...Map.groupBy(offsets, ({ group }) => group)], CONCURRENT_READS, async ([group, rows]) => {
    try {
      const current = await cluster.retrying(() => cluster.groupOffsets(group))
      const due = (await mapBounded(rows, CONCURRENT_READS, checked)).filter(({ topic, partition, offset }) =>
        current.every(one => one.topic !== topic.name || one.partition !== partition || one.offset < offset),
      )
      const { hasMembers, members } = due.length > 0 ? await cluster.retrying(() => cluster.members(group)) : {}
      if (hasMembers) throw new Error(`the group has members${membersText(members)}. ${leavingText(members)}`)
      for (const [topic, ofTopic] of dryRun ? [] : Map.groupBy(due, ({ topic }) => topic))
        await cluster.retrying(() =>
          cluster.commitOffsets(
            group,
            topic,
            ofTopic.map(one => [one.partition, one.offset]),
          ),
        )
      const deleted = due.reduce((sum, one) => sum + one.deleted, 0)
      const loss = `it starts at the log start offset, because ${deleted} unread records are no longer in the log`
      return { group, committed: due.length, error: deleted > 0 ? loss : null }
    } catch (error) {
      return { group, committed: 0, error: messageOf(error) }
    }
  })
}
