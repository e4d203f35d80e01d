/**
 * The incremental fetch session of one slot (KIP-227). Requests and responses list only the partitions that changed.
 */

import { numberOfInt64, offsetToWire } from '../../../core/offset.ts'
import { mapRange, mapRuns } from '../../../core/runs.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchRequest, FetchResponse } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import type { SourceConnectionSettings } from '../../../link/ports/index.ts'
import type { FetchLimits, PartitionResponse, RequestedPartition } from './fetch-exchange.ts'
import type { PartitionFetch } from './partition-fetch.ts'

/** The search for quiet partitions visits all of them, so it does not run in every round. */
const SEARCH_MS = 250
/** Partitions that start together would be due together ever after, and their sinks would delay the busy ones. */
const STAGGER = { partitions: 256, stepMs: 500, steps: 8 }
const NO_SESSION = 0
const INITIAL_EPOCH = 0
const FINAL_EPOCH = -1
const EPOCH_MAX = 2 ** 31 - 1
/** First versions with sessions, and with topic ids. */
const [SESSION_VERSION, TOPIC_ID_VERSION] = [7, 13]

const sessionErrors: ReadonlySet<number> = new Set([
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
])

/** The partitions of one topic in the broker's session. */
interface KnownTopic {
  readonly topic: string
  readonly topicId: Uuid
  /** By index. */
  readonly partitions: (KnownPartition | undefined)[]
  /** Its entry for partitions that have advanced, in the request that is being built. */
  advanced: RequestTopic['partitions'][number][] | undefined
}

/** A partition as the broker has cached it in the session. It holds no bigint, which each round would replace. */
interface KnownPartition {
  readonly of: KnownTopic
  readonly partition: number
  currentLeaderEpoch: number
  fetchOffset: number
  /** The limit that was last sent. */
  partitionMaxBytes: number
  /** True if the following offsets are those of the partition's last response, and that was no error. */
  hasOffsets: boolean
  highWatermark: number
  lastStableOffset: number
  logStartOffset: number
  /** Undefined while the slot does not want the partition's responses. */
  polled: Polled | undefined
}

export interface PolledPartition extends RequestedPartition {
  /** Every request since then has fetched the partition, and no response has had news for its sink. */
  readonly sinceMs: number
  /** False once it has been dropped. */
  readonly isPolled: boolean
}

interface Polled extends PolledPartition {
  fetchOffset: number
  sinceMs: number
  /** How much earlier it is due for the first time. */
  earlyMs: number
  isPolled: boolean
  /** The number of the last response that had a part for it. */
  listedIn: number
  known: KnownPartition | undefined
}

type RequestTopic = Input<typeof FetchRequest>['topics'][number]

/** Each partition's response, or its last one if nothing has changed. Undefined if the broker wrongly omitted it. */
export type SessionResponses = readonly {
  readonly polled: PolledPartition
  readonly part: PartitionResponse | undefined
}[]

/** Allows one request at a time. The caller must call `broken` after a failed one. */
export class SlotSession {
  #id = NO_SESSION
  #epoch = INITIAL_EPOCH
  #usesTopicIds = false
  /** By topic id or name. */
  readonly #known = new Map<string, KnownTopic>()
  readonly #polled = new Map<PartitionFetch, Polled>()
  /** Those that are new since the last response that was not throttled. */
  readonly #unconfirmed = new Set<Polled>()
  /** The next request removes them from the broker's session, unless they are added again. */
  readonly #dropped = new Set<KnownPartition>()
  /** Those whose fetch offset has moved since the last request. */
  #advanced: Polled[] = []
  #withoutTopicId = 0
  #responses = 0
  /** The `dueMs` from which the next search for quiet partitions runs. */
  #searchFromMs = Number.NEGATIVE_INFINITY

  get size(): number {
    return this.#polled.size
  }

  /** True if a partition's topic has no id, so that requests must name the topics. */
  get needsNames(): boolean {
    return this.#withoutTopicId > 0
  }

  /** Every request fetches the partition at this offset, until it is dropped. */
  add({ partition, route, fetchOffset }: RequestedPartition, nowMs: number): void {
    const earlyMs = (Math.floor(this.size / STAGGER.partitions) % STAGGER.steps) * STAGGER.stepMs
    const polled = {
      partition,
      route,
      fetchOffset,
      sinceMs: nowMs,
      earlyMs,
      isPolled: true,
      listedIn: 0,
      known: undefined,
    }
    this.#polled.set(partition, polled)
    this.#unconfirmed.add(polled)
    if (route.topicId === ZERO_UUID) this.#withoutTopicId++
  }

  /** Takes a partition of the last response, before the next request. */
  advance(partition: PolledPartition, fetchOffset: number, nowMs: number): void {
    const polled = partition as Polled
    if (fetchOffset !== polled.fetchOffset) this.#advanced.push(polled)
    polled.fetchOffset = fetchOffset
    polled.sinceMs = nowMs
  }

  drop(partition: PartitionFetch): void {
    const polled = this.#polled.get(partition)
    if (!polled) return
    polled.isPolled = false
    this.#polled.delete(partition)
    this.#unconfirmed.delete(polled)
    if (polled.route.topicId === ZERO_UUID) this.#withoutTopicId--
    if (!polled.known) return
    polled.known.polled = undefined
    this.#dropped.add(polled.known)
  }

  /** Returns the partitions that it has dropped. */
  dropAll(): PartitionFetch[] {
    const partitions = [...this.#polled.keys()]
    for (const partition of partitions) this.drop(partition)
    return partitions
  }

  /** The next response that is not throttled counts for every partition. */
  unconfirmAll(): void {
    for (const polled of this.#polled.values()) this.#unconfirmed.add(polled)
  }

  /**
   * Builds a consumer's request (replica id -1). The broker fills the partitions of a full request in order, so those
   * that have waited longest for records come first. A partition whose high watermark keeps moving is added again in
   * every round, and would otherwise stay behind the backlogs.
   */
  requestFor(limits: FetchLimits, settings: SourceConnectionSettings, version: number): Input<typeof FetchRequest> {
    const usesTopicIds = version >= TOPIC_ID_VERSION
    if (usesTopicIds !== this.#usesTopicIds) this.broken()
    this.#usesTopicIds = usesTopicIds
    if (this.#epoch <= INITIAL_EPOCH) {
      this.#known.clear()
      this.#dropped.clear()
      this.#unconfirmed.clear()
      const byWait = [...this.#polled.values()].sort((a, b) => a.partition.servedIn - b.partition.servedIn)
      for (const polled of byWait) this.#unconfirmed.add(polled)
    }
    const named: KnownPartition[] = []
    for (const polled of this.#unconfirmed) {
      const known = this.#knownOf(polled)
      known.polled = polled
      polled.known = known
      this.#dropped.delete(known)
      if (update(known, polled, limits)) named.push(known)
    }
    return {
      replicaState: {},
      maxWaitMs: limits.waitMs,
      minBytes: settings.fetch.minBytes,
      maxBytes: limits.responseBytesMax,
      isolationLevel: settings.isolation === 'read_committed' ? 1 : 0,
      rackId: settings.clientRack ?? '',
      sessionId: this.#id,
      sessionEpoch: version >= SESSION_VERSION ? this.#epoch : FINAL_EPOCH,
      topics: [...byTopic(named, requestEntryOf), ...this.#nameAdvanced(limits)],
      forgottenTopicsData: this.#forgetDropped(),
    }
  }

  /** True if the broker has lost the session. The next request then starts a new one. */
  isLost(response: FetchResponse): boolean {
    if (this.#epoch <= INITIAL_EPOCH || !sessionErrors.has(response.errorCode)) return false
    this.broken()
    if (response.errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND) this.#id = NO_SESSION
    return true
  }

  /**
   * Consumes a successful response to the last request. The result has the partitions that the broker has reported, the
   * new ones, and those that have had no news since `dueMs`.
   */
  responsesOf(response: FetchResponse, dueMs: number): SessionResponses {
    const omitsUnchanged = this.#epoch > INITIAL_EPOCH
    this.#id = response.sessionId
    this.#epoch = this.#id === NO_SESSION ? INITIAL_EPOCH : nextEpoch(this.#epoch)
    const parts: SessionResponses[number][] = []
    const number = ++this.#responses
    const list = (polled: Polled, part: PartitionResponse | undefined): void => {
      if (polled.listedIn !== number) parts.push({ polled, part })
      polled.listedIn = number
    }
    for (const topic of response.responses) {
      const ofTopic = this.#known.get(this.#keyOf(topic))
      for (const part of topic.partitions) {
        const known = ofTopic?.partitions[part.partitionIndex]
        // Keep it even if the slot no longer wants it, because the broker reports a change only once.
        if (known) keepOffsets(known, part)
        if (known?.polled) list(known.polled, part)
      }
    }
    // A throttled response omits partitions that have changed, too.
    if (response.throttleTimeMs > 0) return parts
    const listUnchanged = (polled: Polled): void =>
      list(polled, omitsUnchanged && polled.known?.hasOffsets ? withoutNews(polled.known) : undefined)
    this.#unconfirmed.forEach(listUnchanged)
    this.#unconfirmed.clear()
    if (this.#searchFromMs > dueMs) return parts
    this.#searchFromMs = dueMs + SEARCH_MS
    for (const polled of this.#polled.values()) {
      if (polled.sinceMs - polled.earlyMs > dueMs) continue
      polled.earlyMs = 0
      listUnchanged(polled)
    }
    return parts
  }

  /** The broker's session state is unknown, so the next request is a full one, which replaces the session. */
  broken(): void {
    this.#epoch = INITIAL_EPOCH
  }

  #knownOf({ partition: { topic, partition }, route: { topicId } }: Polled): KnownPartition {
    const key = this.#keyOf({ topic, topicId })
    const of = this.#known.getOrInsert(key, { topic, topicId, partitions: [], advanced: undefined })
    of.partitions[partition] ??= {
      of,
      partition,
      currentLeaderEpoch: -1,
      fetchOffset: -1,
      partitionMaxBytes: 0,
      hasOffsets: false,
      highWatermark: -1,
      lastStableOffset: -1,
      logStartOffset: -1,
      polled: undefined,
    }
    return of.partitions[partition]
  }

  /** The broker keeps these in their places, so each topic needs only one entry. */
  #nameAdvanced(limits: FetchLimits): RequestTopic[] {
    const topics: KnownTopic[] = []
    for (const polled of this.#advanced) {
      const { known } = polled
      if (!polled.isPolled || !known || !update(known, polled, limits)) continue
      if (known.of.advanced) known.of.advanced.push(requestEntryOf(known))
      else {
        known.of.advanced = [requestEntryOf(known)]
        topics.push(known.of)
      }
    }
    this.#advanced = []
    return topics.map(of => {
      const { topic, topicId, advanced: partitions = [] } = of
      of.advanced = undefined
      return { topic, topicId, partitions }
    })
  }

  #forgetDropped(): Input<typeof FetchRequest>['forgottenTopicsData'] {
    if (this.#dropped.size === 0) return []
    const dropped = [...this.#dropped]
    this.#dropped.clear()
    for (const { of, partition } of dropped) of.partitions[partition] = undefined
    for (const of of new Set(dropped.map(known => known.of)))
      if (!of.partitions.some(Boolean)) this.#known.delete(this.#keyOf(of))
    return byTopic(dropped, ({ partition }) => partition)
  }

  #keyOf({ topic, topicId }: { readonly topic: string; readonly topicId: Uuid }): string {
    return this.#usesTopicIds ? topicId : topic
  }
}

const nextEpoch = (epoch: number): number => (epoch === EPOCH_MAX ? 1 : epoch + 1)

/**
 * Returns true if the broker must be sent the partition. Small changes of the byte limit are not sent, because it varies
 * with the number of partitions in a fetch.
 */
function update(known: KnownPartition, polled: Polled, { partitionBytesMax }: FetchLimits): boolean {
  const { route, fetchOffset } = polled
  const isSame =
    known.fetchOffset === fetchOffset &&
    known.currentLeaderEpoch === route.leaderEpoch &&
    partitionBytesMax >= known.partitionMaxBytes / 2 &&
    partitionBytesMax <= known.partitionMaxBytes * 2
  if (isSame) return false
  known.fetchOffset = fetchOffset
  known.currentLeaderEpoch = route.leaderEpoch
  known.partitionMaxBytes = partitionBytesMax
  return true
}

function keepOffsets(known: KnownPartition, part: PartitionResponse): void {
  known.hasOffsets = part.errorCode === ErrorCode.NONE
  known.highWatermark = numberOfInt64(part.highWatermark)
  known.lastStableOffset = numberOfInt64(part.lastStableOffset)
  known.logStartOffset = numberOfInt64(part.logStartOffset)
}

/** The response to assume while the broker reports no change. */
const withoutNews = (known: KnownPartition): PartitionResponse => ({
  partitionIndex: known.partition,
  errorCode: ErrorCode.NONE,
  highWatermark: offsetToWire(known.highWatermark),
  lastStableOffset: offsetToWire(known.lastStableOffset),
  logStartOffset: offsetToWire(known.logStartOffset),
  abortedTransactions: null,
  preferredReadReplica: -1,
  records: null,
})

const requestEntryOf = (known: KnownPartition): RequestTopic['partitions'][number] => ({
  partition: known.partition,
  currentLeaderEpoch: known.currentLeaderEpoch,
  fetchOffset: known.fetchOffset,
  partitionMaxBytes: known.partitionMaxBytes,
})

/** Consecutive partitions of a topic share an entry; a topic may have several. */
function byTopic<Entry>(
  partitions: readonly KnownPartition[],
  entryOf: (known: KnownPartition) => Entry,
): { topic: string; topicId: Uuid; partitions: Entry[] }[] {
  return mapRuns(
    partitions,
    (a, b) => a.of === b.of,
    ({ of: { topic, topicId } }, start, end) => ({
      topic,
      topicId,
      partitions: mapRange(partitions, start, end, entryOf),
    }),
  )
}
