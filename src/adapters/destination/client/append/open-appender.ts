/** The Appender of client mode. It writes every committed record at its source offset through the client port. */

import { type Clock, repeat } from '../../../../core/async/clock.ts'
import { takeTurn } from '../../../../core/async/scan-period.ts'
import { DeletionLog } from '../../../../core/deletion-log.ts'
import type { Logger } from '../../../../core/logger.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { BatchMerger } from './batch-merger.ts'
import { BrokerPace } from './broker-pace.ts'
import { LeaderLog, ReplicatedLog } from './leader-log.ts'
import { LogCursor } from './log-cursor.ts'
import { PartitionWriter } from './partition-writer.ts'
import { ProducerIds } from './producer-ids.ts'
import { StartFill } from './start-fill.ts'
import { StoredFacts } from './stored-facts.ts'
import { failingSearch, mayHideRecords } from './time-search.ts'
import { visibleFillers } from './visible-fillers.ts'
import { WriteRequests } from './write-requests.ts'
import type {
  ClientAppender,
  FillPolicy,
  WriterClient,
  WriterMembership,
  WriterStore,
  WriterTopics,
} from './writer-ports.ts'

export interface AppenderOptions {
  readonly client: WriterClient
  readonly membership: WriterMembership
  readonly store: WriterStore
  readonly topics: WriterTopics
  readonly fillPolicy: (topicId: Uuid) => FillPolicy
  /** The fillers before a start offset that this node sends to one broker. The default keeps one of its cores busy. */
  readonly fillOffsetsPerSecond?: number | undefined
  /** The markers that this node sends to one broker. */
  readonly markersPerSecond?: number | undefined
  /** The brokers' `producer.id.expiration.ms`. A value that is too high makes retries unsafe. */
  readonly producerIdExpirationMs?: number | undefined
  readonly clock: Clock
  readonly logger: Logger
}

export const FILL_OFFSETS_PER_SECOND = 10_000_000
export const MARKERS_PER_SECOND = 20_000
const PRODUCER_ID_EXPIRATION_MS = 86_400_000
/** How often idle logs are checked for foreign writes. Thousands of them take turns. */
const POLL_MS = 2000

export function openAppender(options: AppenderOptions): ClientAppender {
  const { client, membership, store, clock } = options
  const requests = new WriteRequests(client, clock)
  const merger = new BatchMerger(clock)
  const parts = {
    ...options,
    requests,
    requestTimeoutMs: client.options.settings.requestTimeoutMs,
    producerIdExpirationMs: options.producerIdExpirationMs ?? PRODUCER_ID_EXPIRATION_MS,
    merger,
    deletions: new DeletionLog(options),
    producerIds: new ProducerIds(client.pool),
    markerPace: new BrokerPace(clock, options.markersPerSecond ?? MARKERS_PER_SECOND),
    startFill: new StartFill(new BrokerPace(clock, options.fillOffsetsPerSecond ?? FILL_OFFSETS_PER_SECOND)),
  }
  // A partition keeps its writer until it is stopped or deleted, because only that writer knows of its lost requests.
  const writers = new Map<string, PartitionWriter>()
  const writerOf = (topicId: Uuid, partition: number): PartitionWriter => {
    if (!membership.tenureOf(topicId, partition)) throw new Error(`another node mirrors partition ${partition}`)
    const key = `${topicId} ${partition}`
    let writer = writers.get(key)
    if (!writer || writer.isSuperseded) {
      const facts = new StoredFacts(store, topicId, partition)
      writer = new PartitionWriter(new LogCursor(new LeaderLog(topicId, partition, options), facts, parts), parts)
      writers.set(key, writer)
    }
    return writer
  }
  const refreshed = async <Log extends ReplicatedLog>(log: Log): Promise<Log> => {
    await log.refresh()
    return log
  }
  const polls = repeat(clock, POLL_MS, () => {
    for (const [key, writer] of takeTurn(writers)) {
      if (writer.isObsolete) writers.delete(key)
      else writer.poll()
    }
  })

  return {
    deletions: parts.deletions,
    isolation: 'read_committed',
    comparison: 'record',
    tracksLeaderEpochs: false,
    receivesProduce: false,
    truncationRefusal: async () => 'a client cannot truncate a log',
    open: async (topicId, partition) => await refreshed(writerOf(topicId, partition)),
    openForReading: (topicId, partition) => refreshed(new ReplicatedLog(new LeaderLog(topicId, partition, options))),
    settledLog(topicId, partition) {
      const log = new LeaderLog(topicId, partition, options)
      return log.atLeader(target => log.settled(target))
    },
    async adopt({ topicId, endOffsets, sinceMs }) {
      await store.refresh()
      const adopt = (endOffset: number, partition: number) =>
        new StoredFacts(store, topicId, partition).adopt({ endOffset, sinceMs })
      await Promise.all(endOffsets.map(adopt))
    },
    async finish(topicId, partition, how) {
      if (!membership.tenureOf(topicId, partition)) await store.refresh()
      const finished = new StoredFacts(store, topicId, partition).get('finished')
      return finished ?? (await writerOf(topicId, partition).finish(how))
    },
    async visibleFillers(topicId, partition) {
      await store.refresh()
      const log = new ReplicatedLog(new LeaderLog(topicId, partition, options))
      return await visibleFillers(log, new StoredFacts(store, topicId, partition))
    },
    async acceptFillers(topicId, partitions) {
      await store.refresh()
      const accept = (_: unknown, partition: number) =>
        new StoredFacts(store, topicId, partition).save('acceptsFillers', true)
      await Promise.all(Array.from({ length: partitions }, accept))
    },
    hasMarkers: (topicId, partition) => new StoredFacts(store, topicId, partition).hasMarkers,
    needsSeal: (topicId, partition) => writers.get(`${topicId} ${partition}`)?.needsSeal === true,
    async failingSearch(topicId, partition) {
      const facts = new StoredFacts(store, topicId, partition)
      return mayHideRecords(facts) ? await failingSearch(new LeaderLog(topicId, partition, options), facts) : undefined
    },
    drain: async () => (await Promise.all([...writers.values()].map(writer => writer.drain()))).every(Boolean),
    async forget(topicId, partitions) {
      const forget = (_: unknown, partition: number) => {
        writers.delete(`${topicId} ${partition}`)
        return new StoredFacts(store, topicId, partition).removeAll()
      }
      await Promise.all(Array.from({ length: partitions }, forget))
    },
    async close() {
      polls.cancel()
      requests.close()
      merger.close()
    },
  }
}
