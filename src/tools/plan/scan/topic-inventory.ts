/** Reads the size, the write rate, the configs and the producers of source topics. Unknown values are undefined. */

import { ConfigSource } from '../../../broker/metadata/config-resolution.ts'
import { mapAll, mapBounded } from '../../../core/async/bounded-work.ts'
import { sleep, systemClock } from '../../../core/async/clock.ts'
import { describeConfigs } from '../../../kafka/client/config-requests.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { describeLogSizes } from '../../../kafka/client/partition-sizes.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { HostCluster } from '../../host-cluster/host-cluster.ts'
import { type ClusterScan, type DescribedTopic, orUnknown } from './cluster-scan.ts'

export interface TopicInventory {
  readonly name: string
  readonly partitions: number
  /** Of each partition's largest replica, without tiered storage. */
  readonly bytes: number | undefined
  readonly recordsPerSecond: number | undefined
  readonly bytesPerSecond: number | undefined
  readonly busyPartitions: number
  /** By partition. */
  readonly startOffsets: readonly number[] | undefined
  readonly endOffsets: readonly number[] | undefined
  readonly isCompacted: boolean | undefined
  readonly isTiered: boolean | undefined
  /** A transactional producer has written within `producer.id.expiration.ms`, or a sample of the log shows one. */
  readonly isTransactional: boolean | undefined
  /** Kafka has forgotten older producers, and no sample has covered the whole log. */
  readonly mayHideTransactions?: boolean
  /** A sample of the log has offsets without a committed record. */
  readonly hasGaps?: boolean
  /** The names of the configs that the topic sets itself. */
  readonly overrides: readonly string[]
}

/** Stands for the topics that the source does not show, and makes every sum over them unknown. */
export const HIDDEN_TOPIC: TopicInventory = {
  name: '',
  partitions: 0,
  bytes: undefined,
  recordsPerSecond: undefined,
  bytesPerSecond: undefined,
  busyPartitions: 0,
  startOffsets: undefined,
  endOffsets: undefined,
  isCompacted: undefined,
  isTiered: undefined,
  isTransactional: undefined,
  overrides: [],
}

interface Place {
  readonly topic: string
  readonly partition: number
  readonly leader: number
  readonly replicas: readonly number[]
}

type Configs = Pick<TopicInventory, 'isCompacted' | 'isTiered' | 'overrides'>

const CONFIGS_PER_REQUEST = 500

/** Undefined if any value is. */
export const total = (values: readonly (number | undefined)[]): number | undefined =>
  values.reduce<number | undefined>(
    (sum, value) => (sum === undefined || value === undefined ? undefined : sum + value),
    0,
  )

/** Undefined if the topic may have further bytes in tiered storage. */
export const wholeBytes = ({ bytes, isTiered }: TopicInventory): number | undefined =>
  isTiered === false ? bytes : undefined

const allKnown = <T>(values: readonly (T | undefined)[]): T[] | undefined =>
  values.every(value => value !== undefined) ? [...values] : undefined

export async function inventoryOf(
  scan: ClusterScan,
  topics: readonly DescribedTopic[],
  sampleMs: number,
): Promise<TopicInventory[]> {
  const { cluster } = scan.access
  const { client } = cluster
  const places = topics.map(({ name, partitions }) =>
    partitions
      .map(({ partitionIndex, leaderId, replicaNodes }) => ({
        topic: name,
        partition: partitionIndex,
        leader: leaderId,
        replicas: replicaNodes,
      }))
      .sort((a, b) => a.partition - b.partition),
  )
  // All calls start in one turn, so each broker gets one request.
  const each = <T>(read: (place: Place) => Promise<T>): Promise<(T | undefined)[][]> =>
    mapAll(places, ofTopic =>
      mapAll(ofTopic, async place => (place.leader < 0 ? undefined : await orUnknown(read(place)))),
    )
  const snapshot = async () => {
    const atMs = systemClock.monotonicMs()
    const [ends, sizeOf] = await Promise.all([
      each(({ leader, topic, partition }) => client.highWatermark(leader, topic, partition)),
      replicaSizes(cluster),
    ])
    return { atMs, ends, sizes: places.map(ofTopic => ofTopic.map(sizeOf)) }
  }
  // The first requests wait for connections, which would count as time without writes.
  const starts = await each(({ leader, topic, partition }) => client.logStart(leader, topic, partition))
  const first = await snapshot()
  const [configs, producers] = await Promise.all([
    readConfigs(cluster.kafka, topics),
    each(({ leader, topic, partition }) =>
      client
        .producerStates(leader, topic, partition)
        .then(all => all.some(producer => producer.coordinatorEpoch >= 0 || producer.transactionStart !== undefined)),
    ),
    sleep(systemClock, sampleMs),
  ])
  const last = await snapshot()
  const seconds = (last.atMs - first.atMs) / 1000
  return topics.map(({ name, partitions }, index) => {
    const growth = (key: 'ends' | 'sizes'): (number | undefined)[] =>
      (last[key][index] ?? []).map((now, partition) => {
        const before = first[key][index]?.[partition]
        if (now === undefined || before === undefined) return undefined
        // If retention or compaction has shrunk a log meanwhile, only an unchanged end offset shows its growth.
        if (now >= before) return (now - before) / seconds
        return last.ends[index]?.[partition] === first.ends[index]?.[partition] ? 0 : undefined
      })
    const transactional = producers[index] ?? []
    return {
      name,
      partitions: partitions.length,
      bytes: total(last.sizes[index] ?? []),
      recordsPerSecond: total(growth('ends')),
      bytesPerSecond: total(growth('sizes')),
      busyPartitions: growth('ends').filter(Boolean).length,
      startOffsets: allKnown(starts[index] ?? []),
      endOffsets: allKnown(last.ends[index] ?? []),
      isTransactional: transactional.includes(true) || (allKnown(transactional) && false),
      ...(configs.get(name) ?? { isCompacted: undefined, isTiered: undefined, overrides: [] }),
    }
  })
}

async function replicaSizes(cluster: HostCluster): Promise<(place: Place) => number | undefined> {
  const sizes = new Map<number, Map<string, number> | undefined>()
  await mapAll(cluster.brokerIds, async broker => {
    sizes.set(broker, await orUnknown(cluster.send(broker, to => describeLogSizes(to, null))))
  })
  // A Lockstep node that leads a mirror may keep only its tail, so the largest replica counts.
  return ({ leader, replicas, topic, partition }) => {
    const sizeAt = (broker: number): number | undefined => sizes.get(broker)?.get(`${topic}-${partition}`)
    return sizeAt(leader) === undefined ? undefined : Math.max(...replicas.map(broker => sizeAt(broker) ?? 0))
  }
}

async function readConfigs({ pool }: KafkaClient, topics: readonly DescribedTopic[]): Promise<Map<string, Configs>> {
  const found = new Map<string, Configs>()
  const requests = Map.groupBy(topics, (_, index) => Math.floor(index / CONFIGS_PER_REQUEST)).values()
  await mapBounded([...requests], 2, async some => {
    const names = some.map(({ name }) => name)
    for (const [name, { errorCode, configs }] of (await orUnknown(
      pool.sendToAny(to => describeConfigs(to, 'topic', names)),
    )) ?? []) {
      const value = (key: string): string | undefined => configs.find(config => config.name === key)?.value ?? undefined
      if (errorCode === ErrorCode.NONE)
        found.set(name, {
          isCompacted: value('cleanup.policy')?.includes('compact'),
          isTiered: value('remote.storage.enable') === 'true',
          overrides: configs.flatMap(config => (config.configSource === ConfigSource.DYNAMIC_TOPIC ? config.name : [])),
        })
    }
  })
  return found
}
