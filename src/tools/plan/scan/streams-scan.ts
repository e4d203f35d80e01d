/** Finds the Kafka Streams applications of the source, with the topics that each one reads and writes. */

import { deniedOperations } from '../../../adapters/destination/client/cache/topic-permissions.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { streamsApplicationOf } from '../../../core/vocabulary/streams-ids.ts'
import { featureLevel } from '../../../kafka/client/cluster-requests.ts'
import { isNeverMirrored } from '../../../link/config/topic-rules.ts'
import type { SourceCluster, SourceGroup, TransactionalWriters } from '../../../link/ports/index.ts'
import { type ClusterScan, describeTopics, orUnknown } from './cluster-scan.ts'

export interface StreamsApplication {
  /** Its `application.id`, which is also its group. */
  readonly id: string
  /** The topics in which the group has offsets. Undefined if those could not be read. */
  readonly inputs: readonly string[] | undefined
  /** Its changelog and repartition topics. */
  readonly internal: readonly string[]
  /** The topics whose leaders remember one of its transactions, by default for a day. */
  readonly outputs: readonly string[]
  /** Undefined if its internal topics may have transactional producers that the source does not name. */
  readonly isTransactional: boolean | undefined
}

export interface StreamsScan {
  readonly applications: readonly StreamsApplication[]
  /** The topics of each transactional producer that writes several. */
  readonly writtenTogether: readonly (readonly string[])[]
  /** The topics whose transactional producers are not all known. Each may be an output. */
  readonly unchecked: readonly string[]
  readonly transactionVersion: number | undefined
  /** The source denies READ on `__consumer_offsets`, so a grant would not be that topic's first ACL. */
  readonly deniesOffsets: boolean | undefined
}

/** By topic. Undefined if the request has failed. */
export type Writers = ReadonlyMap<string, TransactionalWriters | undefined>

export const isStreamsTopic = (name: string): boolean =>
  /-(changelog|repartition|subscription-(registration|response)(-\d+)?-topic)$/.test(name)

const isComplete = (found: TransactionalWriters | undefined): boolean => found?.unnamed === 0 && !found.error

/** Resolves to undefined if the source shows no application. `known` has the writers of the selected topics. */
export async function scanStreams(
  source: SourceCluster,
  scan: ClusterScan,
  { groups, known }: { readonly groups: readonly SourceGroup[]; readonly known: Writers },
): Promise<StreamsScan | undefined> {
  const topics = scan.topics.map(({ name }) => name).filter(name => !isNeverMirrored(name))
  if (streamsApplications(groups, topics, known).length === 0) return undefined
  const { kafka } = scan.access.cluster
  // An output may lie outside the selection.
  const writers = new Map(
    await mapAll(
      topics,
      async name => [name, known.get(name) ?? (await orUnknown(source.transactionalWriters(name)))] as const,
    ),
  )
  const found = streamsApplications(groups, topics, writers)
  const ids = found.map(({ id }) => id)
  const [committed, transactionVersion, described] = await Promise.all([
    orUnknown(source.groupOffsets(ids, new AbortController().signal)),
    orUnknown(kafka.pool.sendToAny(to => featureLevel(to, 'transaction.version'))),
    orUnknown(describeTopics(kafka, ['__consumer_offsets'])),
  ])
  return {
    applications: found.map(each => {
      const offsets = committed?.offsets.get(each.id)
      return { ...each, inputs: offsets && [...new Set(offsets.map(({ topic }) => topic))] }
    }),
    writtenTogether: writtenTogetherBy(writers),
    unchecked: topics.filter(name => !isComplete(writers.get(name))),
    transactionVersion,
    deniesOffsets: described && deniedOperations(described[0], ['READ']).length > 0,
  }
}

/** The groups that have the type streams, internal topics, or the transactional ids of Kafka Streams. */
export function streamsApplications(
  groups: readonly Pick<SourceGroup, 'groupId' | 'type'>[],
  topics: readonly string[],
  writers: Writers,
): Omit<StreamsApplication, 'inputs'>[] {
  const written = [...writers].flatMap(([topic, found]) =>
    (found?.transactionalIds ?? []).map(id => ({ topic, id: streamsApplicationOf(id) })),
  )
  const outputsOf = Map.groupBy(written, ({ id }) => id)
  const longestFirst = groups.map(({ groupId }) => groupId).sort((a, b) => b.length - a.length)
  // By its name, `shop-eu-totals-changelog` could belong to `shop` or to `shop-eu`.
  const internalOf = Map.groupBy(topics.filter(isStreamsTopic), name => {
    const owners = longestFirst.filter(id => name.startsWith(`${id}-`))
    return owners.find(id => outputsOf.get(id)?.some(({ topic }) => topic === name)) ?? owners[0]
  })
  return groups
    .filter(({ groupId, type }) => type === 'streams' || internalOf.has(groupId) || outputsOf.has(groupId))
    .map(({ groupId: id }) => {
      const internal = internalOf.get(id) ?? []
      const outputs = [...new Set(outputsOf.get(id)?.map(({ topic }) => topic))]
      const isKnown = outputs.length > 0 || internal.every(name => isComplete(writers.get(name)))
      return { id, internal, outputs, isTransactional: isKnown ? outputs.length > 0 : undefined }
    })
    .sort((a, b) => (a.id < b.id ? -1 : 1))
}

/** Producers with the same topics share one list. */
export function writtenTogetherBy(writers: Writers): string[][] {
  const written = [...writers].flatMap(([topic, found]) => (found?.transactionalIds ?? []).map(id => ({ topic, id })))
  const lists = [...Map.groupBy(written, ({ id }) => id).values()].map(same => same.map(({ topic }) => topic))
  return [...new Map(lists.filter(list => list.length > 1).map(list => [list.join(), list])).values()]
}
