/** The values that the swarm draws for each property. `undrawn.ts` lists all other properties. */
import type { Random } from '../../../../src/core/async/random.ts'
import { pick } from '../../scenarios/chance.ts'

export type Mode = 'joined' | 'client' | 'standalone'
export type Configs = Readonly<Record<string, string>>

/** `undefined` leaves the property at its default. A value that is listed twice is twice as likely. */
type Options = Readonly<Record<string, readonly (string | number | boolean | undefined)[]>>

export const HOUR_MS = 3_600_000
export const DAY_MS = 24 * HOUR_MS
const KIB = 1024
const _ = undefined

export function draw(options: Options, random: Random): Configs {
  const drawn = Object.entries(options).map(([name, values]) => [name, pick(values.map(String), random)])
  return Object.fromEntries(drawn.filter(([, value]) => value !== 'undefined'))
}

/** A broker deletes the segments below its log start offset only at such a check, by default every five minutes. */
export const BROKER_OPTIONS: Options = { 'log.retention.check.interval.ms': [1000, 15_000, _, _] }

const OF_LOGS: Options = {
  'log.retention.check.interval.ms': [500, 3000],
  'log.cleaner.backoff.ms': [500, _],
  'producer.id.expiration.ms': [_, _, 60_000],
  'fetch.max.bytes': [_, 64 * KIB],
}

export function nodeOptions(
  mode: Mode,
  { historyCount, hasTail }: { historyCount: number; hasTail: boolean },
): Options {
  const ofMode: Record<Mode, Options> = {
    standalone: { ...OF_LOGS, 'lockstep.log.direct.io.enable': [_, false] },
    joined: {
      ...OF_LOGS,
      // A history writes about 10 KiB in a round.
      'lockstep.log.local.max.bytes': hasTail ? [4, 16, 32].map(size => size * KIB * historyCount) : [_],
      'replica.fetch.max.bytes': [_, 8 * KIB],
      'replica.fetch.response.max.bytes': [_, 256 * KIB],
    },
    client: {
      'lockstep.client.gap.fill': [_, _, 'transactions'],
      'lockstep.client.gap.tombstones.enable': [_, _, true],
      // Without it, a mirror that retention overtakes waits for an operator.
      'lockstep.client.accept.fillers': [true],
    },
  }
  return { 'lockstep.fetch.max.in.flight.bytes': [_, 1024 * KIB], ...ofMode[mode] }
}

const filters = (kind: string, name: string): string =>
  JSON.stringify({ [kind]: [{ name, patternType: 'PREFIXED', filterType: 'INCLUDE' }] })

/** The names of the link's source topics and groups begin with `name` and a hyphen. */
export function drawLinkConfigs(mode: Mode, name: string, random: Random): Configs {
  const sometimes = (chance: number, options: Options): Options => (random() < chance ? options : {})
  const compaction = 'delete.retention.ms,min.compaction.lag.ms,max.compaction.lag.ms'
  const options: Options = {
    'topic.config.sync.include': [_, _, _, compaction, compaction, 'delete.retention.ms', `retention.ms,${compaction}`],
    'mirror.start.offset.spec': [_, _, _, _, 'latest', new Date(Date.now() - 5.5 * DAY_MS).toISOString()],
    'mirror.keep.retention.on.failover': [_, _, true],
    'recovery.point.objective.ms': [_, _, 60_000],
    'num.cluster.link.fetchers': [_, _, 3],
    'replica.fetch.max.bytes': [_, 1024, 16 * KIB],
    'replica.fetch.response.max.bytes': [_, _, 32 * KIB],
    'fetch.max.in.flight.bytes': [_, _, 1024 * KIB],
    'mirror.max.bytes.per.second': [_, _, _, 256 * KIB],
    ...sometimes(0.3, { 'cluster.link.prefix': [`${name}.`], 'consumer.group.prefix.enable': [_, true] }),
    ...sometimes(0.7, {
      'consumer.offset.sync.enable': [true],
      'consumer.offset.group.filters': [filters('groupFilters', `${name}-`)],
      'consumer.offset.sync.ms': [_, 2000, 2000],
      'consumer.offset.rewind.max.ms': [_, _, 0, 3000],
    }),
    // After the failover of another mirror, a progress topic waits for this long.
    ...sometimes(0.2, { 'mirror.progress.topics': [`${name}-0`], 'consumer.offset.rewind.max.ms': [3000] }),
    ...sometimes(0.15, {
      'auto.create.mirror.topics.enable': [true],
      'auto.create.mirror.topics.filters': [filters('topicFilters', `${name}-`)],
    }),
    ...(mode !== 'standalone' && { 'mirror.replication.factor': [_, _, 2] }),
    ...(mode !== 'client' && {
      'mirror.unclean.truncation.policy': [_, _, 'truncate'],
      ...sometimes(0.3, {
        'mirror.produce.forwarding.enable': [true],
        'mirror.produce.forwarding.retry.window.ms': [_, 0, 5000],
      }),
    }),
  }
  return draw(options, random)
}

/** Records span up to six days, and a partition holds about 50 KiB. */
const RETENTION: Options = {
  'retention.ms': [_, 7 * DAY_MS, 7 * DAY_MS, 3 * DAY_MS],
  'retention.bytes': [_, _, 24 * KIB, 1024 * KIB],
}

const COMPACTION: Options = {
  'min.compaction.lag.ms': [_, _, _, HOUR_MS],
  'max.compaction.lag.ms': [_, _, 2 * HOUR_MS],
}

const SEGMENTS: Options = {
  'segment.ms': [_, 2000, 12 * HOUR_MS],
  'segment.jitter.ms': [_, _, 1000],
  'segment.bytes': [_, 1024 * KIB],
  'segment.index.bytes': [_, _, 8 * KIB],
  'index.interval.bytes': [_, 256],
  'min.cleanable.dirty.ratio': [_, 0.01, 0.01],
  'file.delete.delay.ms': [_, 0],
}

/** Kafka rejects a batch above the segment size, and client mode merges batches. */
const SMALL_SEGMENTS: Options = { 'internal.segment.bytes': [_, 8 * KIB, 8 * KIB, 16 * KIB] }

export const TIERED: Options = {
  'remote.storage.enable': [true],
  'local.retention.bytes': [1, 16 * KIB],
  'local.retention.ms': [_, 1000],
}

export const SOURCE_TOPIC_OPTIONS: Options = {
  'cleanup.policy': ['delete', 'delete', 'compact', 'compact,delete', 'compact,delete'],
  'delete.retention.ms': [_, _, 1000],
  'compression.type': [_, _, 'gzip', 'lz4', 'zstd'],
  'message.timestamp.type': [_, _, _, _, _, 'LogAppendTime'],
  'max.message.bytes': [_, 200_000],
  ...RETENTION,
  ...COMPACTION,
  ...SEGMENTS,
  ...SMALL_SEGMENTS,
}

/** A mirror gets those that its link does not sync. */
export const mirrorOptions = (mode: Mode): Options => ({
  ...RETENTION,
  ...COMPACTION,
  ...SEGMENTS,
  ...(mode !== 'client' && SMALL_SEGMENTS),
  ...(mode !== 'standalone' && { 'min.insync.replicas': [_, 1] }),
})
