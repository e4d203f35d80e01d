/**
 * The incremental fetch session of one slot (KIP-227). Requests and responses list only the partitions that changed.
 */

import { offsetToWire } from '../../core/offset.ts'
import type { Uuid } from '../../core/uuid.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { FetchRequest, FetchResponse } from '../../protocol/messages/01-fetch.ts'
import type { Input } from '../../protocol/schema/message.ts'
import { type FetchLimits, type PartitionResponse, type RequestedPartition, ResponseIndex } from './fetch-exchange.ts'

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

/** A partition as the broker has cached it in the session. */
interface KnownPartition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly leaderEpoch: number
  readonly fetchOffset: number
  /** The limit that was last sent. */
  bytesMax: number
  /** The partition's last response, unless that was an error. */
  lastResponse: PartitionResponse | undefined
}

type RequestTopic = Input<typeof FetchRequest>['topics'][number]
type RequestPartition = RequestTopic['partitions'][number]

export interface SessionResponses {
  /** The partition's response, or its last one if nothing has changed. Undefined if the broker wrongly omitted it. */
  find(requested: RequestedPartition): PartitionResponse | undefined
}

/** Allows one request at a time. The caller must call `broken` after a failed one. */
export class SlotSession {
  #id = NO_SESSION
  #epoch = INITIAL_EPOCH
  #usesTopicIds = false
  #known = new Map<string, KnownPartition>()

  /**
   * Builds a consumer's request (replica id -1). A full request keeps the order, in which the broker fills partitions.
   */
  requestFor(
    requested: readonly RequestedPartition[],
    limits: FetchLimits,
    version: number,
  ): Input<typeof FetchRequest> {
    const usesTopicIds = version >= TOPIC_ID_VERSION
    if (usesTopicIds !== this.#usesTopicIds) this.broken()
    this.#usesTopicIds = usesTopicIds
    const before = this.#known
    this.#known = new Map(requested.map(one => [this.#keyOf(one), knownOf(one, limits)]))
    const isFull = this.#epoch <= INITIAL_EPOCH
    const named: KnownPartition[] = []
    for (const [key, known] of this.#known) {
      const earlier = isFull ? undefined : before.get(key)
      known.lastResponse = earlier?.lastResponse
      if (earlier && isSame(earlier, known)) known.bytesMax = earlier.bytesMax
      else named.push(known)
    }
    return {
      replicaState: {},
      maxWaitMs: limits.waitMs,
      minBytes: limits.minBytes,
      maxBytes: limits.responseBytesMax,
      isolationLevel: limits.isolation === 'read_committed' ? 1 : 0,
      sessionId: this.#id,
      sessionEpoch: version >= SESSION_VERSION ? this.#epoch : FINAL_EPOCH,
      topics: byTopic(named),
      forgottenTopicsData: isFull ? [] : forgotten(before, this.#known),
    }
  }

  /** If an incremental response reports no change, consumes it and returns the next request for the same partitions. */
  repeatIfEmpty(request: Input<typeof FetchRequest>, response: FetchResponse): Input<typeof FetchRequest> | undefined {
    const { errorCode, sessionId, throttleTimeMs, responses } = response
    const isEmpty = errorCode === ErrorCode.NONE && throttleTimeMs === 0 && responses.length === 0
    if (!isEmpty || this.#epoch <= INITIAL_EPOCH || sessionId !== this.#id) return undefined
    this.#epoch = nextEpoch(this.#epoch)
    return { ...request, sessionEpoch: this.#epoch, topics: [], forgottenTopicsData: [] }
  }

  /** True if the broker has lost the session. The next request then starts a new one. */
  isLost(response: FetchResponse): boolean {
    if (this.#epoch <= INITIAL_EPOCH || !sessionErrors.has(response.errorCode)) return false
    this.broken()
    if (response.errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND) this.#id = NO_SESSION
    return true
  }

  /** Consumes a successful response to the last request. */
  responsesOf(response: FetchResponse, version: number, requested: readonly RequestedPartition[]): SessionResponses {
    const index = new ResponseIndex(response, version)
    // A throttled response omits partitions that have changed, too.
    const omitsUnchanged = this.#epoch > INITIAL_EPOCH && response.throttleTimeMs === 0
    this.#id = response.sessionId
    this.#epoch = this.#id === NO_SESSION ? INITIAL_EPOCH : nextEpoch(this.#epoch)
    // Cache every partition now, even one that the slot no longer wants, because the broker reports a change only once.
    const parts = new Map(requested.map(one => [one, this.#partOf(one, index.find(one), omitsUnchanged)]))
    return { find: one => parts.get(one) }
  }

  /** The broker's session state is unknown, so the next request is a full one, which replaces the session. */
  broken(): void {
    this.#epoch = INITIAL_EPOCH
    this.#known.clear()
  }

  #partOf(requested: RequestedPartition, part: PartitionResponse | undefined, omitsUnchanged: boolean) {
    const known = this.#known.get(this.#keyOf(requested))
    if (!part) return omitsUnchanged ? known?.lastResponse : undefined
    if (known) known.lastResponse = part.errorCode === ErrorCode.NONE ? withoutNews(part) : undefined
    return part
  }

  #keyOf({ partition, route }: RequestedPartition): string {
    return `${this.#usesTopicIds ? route.topicId : partition.topic}:${partition.partition}`
  }
}

const nextEpoch = (epoch: number): number => (epoch === EPOCH_MAX ? 1 : epoch + 1)

const knownOf = ({ partition, route, fetchOffset }: RequestedPartition, limits: FetchLimits): KnownPartition => ({
  topic: partition.topic,
  topicId: route.topicId,
  partition: partition.partition,
  leaderEpoch: route.leaderEpoch,
  fetchOffset,
  bytesMax: limits.partitionBytesMax,
  lastResponse: undefined,
})

/** Small changes of the byte limit are not sent, because it varies with the number of partitions in a fetch. */
const isSame = (before: KnownPartition, now: KnownPartition): boolean =>
  before.fetchOffset === now.fetchOffset &&
  before.leaderEpoch === now.leaderEpoch &&
  now.bytesMax >= before.bytesMax / 2 &&
  now.bytesMax <= before.bytesMax * 2

/** The response to assume while the broker reports no change. It holds no records. */
const withoutNews = (part: PartitionResponse): PartitionResponse => ({
  ...part,
  records: null,
  abortedTransactions: null,
  preferredReadReplica: -1,
})

/** Consecutive partitions of a topic share an entry; a topic may have several. */
function byTopic(partitions: readonly KnownPartition[]): RequestTopic[] {
  const topics: { topic: string; topicId: Uuid; partitions: RequestPartition[] }[] = []
  for (const { topic, topicId, partition, leaderEpoch, fetchOffset, bytesMax } of partitions) {
    let last = topics.at(-1)
    if (last?.topic !== topic || last.topicId !== topicId) {
      last = { topic, topicId, partitions: [] }
      topics.push(last)
    }
    last.partitions.push({
      partition,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset: offsetToWire(fetchOffset),
      partitionMaxBytes: bytesMax,
    })
  }
  return topics
}

function forgotten(before: ReadonlyMap<string, KnownPartition>, now: ReadonlyMap<string, KnownPartition>) {
  const gone = [...before].flatMap(([key, known]) => (now.has(key) ? [] : [known]))
  return byTopic(gone).map(({ topic, topicId, partitions }) => ({
    topic,
    topicId,
    partitions: partitions.map(({ partition }) => partition),
  }))
}
