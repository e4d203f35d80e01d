/** Fetches and searches as a client does, and compares the responses with the model. */
import { isDeepStrictEqual } from 'node:util'
import { query, target } from '../../../../src/broker/replica/fakes/fetches.ts'
import { fetchFromLog } from '../../../../src/broker/replica/fetch-from-log.ts'
import { findOffset } from '../../../../src/broker/replica/find-offset.ts'
import type { Partition } from '../../../../src/broker/replica/partition.ts'
import { PartitionUnavailable } from '../../../../src/broker/replica/partition-unavailable.ts'
import type { FetchedPartition } from '../../../../src/broker/replica/read-partition.ts'
import type { Replica } from '../../../../src/broker/replica/replica.ts'
import { batchesIn } from '../../../../src/kafka/protocol/batches/batch-iteration.ts'
import { ErrorCode, errorName } from '../../../../src/kafka/protocol/errors.ts'
import type { Mirror } from './mirror.ts'
import type { Site } from './site.ts'
import { type Batch, outcomesOf } from './source-partition.ts'

type Isolation = 'read_uncommitted' | 'read_committed'

const RETRIED: readonly number[] = [ErrorCode.REPLICA_NOT_AVAILABLE, ErrorCode.OFFSET_NOT_AVAILABLE]

export class ClientChecks {
  /** From then on, every request must succeed. */
  isHealed = false
  readonly #site: Site
  readonly #mirror: Mirror

  constructor(site: Site, mirror: Mirror) {
    this.#site = site
    this.#mirror = mirror
  }

  /** One fetch or search at the leader, if that is a node. */
  async requestAtRandom(): Promise<void> {
    const site = this.#site
    const leader = site.leadingNode(this.#mirror.index)
    if (!leader) return
    const { logStartOffset } = leader.log
    const offset = logStartOffset + site.below(leader.highWatermark - logStartOffset)
    if (site.random() < 0.3) await this.#search(leader, site.time.nowMs() - site.below(site.elapsedMs))
    else await this.#fetch(leader, offset, site.pick(['read_uncommitted', 'read_committed'] as const))
  }

  async readAll(leader: Partition): Promise<void> {
    for (const isolation of ['read_uncommitted', 'read_committed'] as const)
      for (let offset: number | undefined = leader.log.logStartOffset; offset !== undefined;)
        offset = await this.#fetch(leader, offset, isolation)
    for (let count = 0; count < 5; count++)
      await this.#search(leader, this.#site.time.nowMs() - this.#site.below(this.#site.elapsedMs))
  }

  /** Compares the batches that the replica has on its own disk. */
  async checkDisk(id: number, replica: Replica): Promise<void> {
    const { log, name } = replica
    const [from, maxOffset] = [log.tail.startOffset, log.logEndOffset]
    const expected = this.#mirror.batchesOf(replica).filter(({ lastOffset }) => lastOffset >= from)
    const found: number[][] = []
    for (let offset = from; offset < maxOffset;) {
      const read = await log.read({ offset, maxOffset, maxBytes: 1 << 20, minOneBatch: true })
      if (read.kind !== 'batches' || read.records.length === 0) break
      for (const { baseOffset, crc } of batchesIn(read.records)) found.push([baseOffset, crc])
      offset = read.nextOffset
    }
    const wrong = expected.find(({ baseOffset, crc }, index) => !isDeepStrictEqual(found[index], [baseOffset, crc]))
    this.#site.demand(
      !wrong && found.length === expected.length,
      () => `${name} on ${id} differs from the source at offset ${wrong?.baseOffset ?? maxOffset}`,
    )
  }

  /** Resolves to the offset of the next fetch, if this one has returned records. */
  async #fetch(leader: Partition, offset: number, isolation: Isolation): Promise<number | undefined> {
    const site = this.#site
    const replicas = site.cluster.replicas(leader.assignment.leader)
    if (!replicas) return undefined
    const isDropped = offset < leader.log.tail.startOffset
    const targets = [
      target(leader, { fetchOffset: offset, partitionBytesMax: 1 + site.below(this.isHealed ? 40_000 : 8000) }),
    ]
    const result = await this.#undisturbed(leader, () =>
      fetchFromLog(replicas, query(targets, { isolation }), site.time),
    )
    const fetched = result?.response[0]
    if (!result || !fetched || offset < leader.log.logStartOffset) return undefined
    const what = `a ${isolation} fetch of ${leader.name} at offset ${offset}`
    if (fetched.errorCode !== ErrorCode.NONE) return void this.#judgeError(what, fetched.errorCode)
    const headers = [...batchesIn(fetched.records)]
    const expected = result.batches.filter(({ lastOffset }) => lastOffset >= offset)
    for (const [index, { baseOffset, lastOffset, crc }] of headers.entries()) {
      const batch = expected[index]
      const isRight = batch?.baseOffset === baseOffset && batch.crc === crc && lastOffset < fetched.highWatermark
      site.demand(isRight, () => `${what} returns a batch at ${baseOffset}, instead of that at ${batch?.baseOffset}`)
    }
    // The last stable offset of a broker that lags can be lower than the leader's.
    const end = isolation === 'read_uncommitted' ? fetched.highWatermark : this.isHealed ? fetched.lastStableOffset : 0
    site.demand(headers.length > 0 || (expected[0]?.lastOffset ?? end) >= end, () => `${what} looks like an offset gap`)
    const returned = expected.slice(0, headers.length)
    if (isolation === 'read_committed')
      this.#judgeTransactions(what, fetched, { returned, all: result.batches, isDropped })
    const last = returned.at(-1)
    if (last && isDropped) site.count('fetches below the tail')
    return last && last.lastOffset + 1
  }

  /** Applies the list of aborted transactions as Kafka's consumer does. */
  #judgeTransactions(
    what: string,
    { abortedTransactions, highWatermark }: FetchedPartition,
    { returned, all, isDropped }: Record<'returned' | 'all', readonly Batch[]> & { readonly isDropped: boolean },
  ): void {
    const outcomes = outcomesOf(all)
    const replicated = outcomesOf(all.filter(({ lastOffset }) => lastOffset < highWatermark))
    const listed = new Set(abortedTransactions)
    const aborting = new Set<bigint>()
    for (const batch of returned) {
      for (const each of listed)
        if (each.firstOffset <= batch.lastOffset && listed.delete(each)) aborting.add(each.producerId)
      if (batch.kind === 'abort') aborting.delete(batch.producerId)
      if (batch.kind !== 'transactional') continue
      const seen = aborting.has(batch.producerId) ? 'abort' : 'commit'
      const outcome = outcomes.get(batch)
      // A broker that has yet to apply a truncation serves a transaction as a fetch just before it would have.
      const mayLag = !this.isHealed && isDropped && replicated.get(batch) === 'open'
      const isRight = seen === outcome || (mayLag && this.#mirror.hasEverEnded(batch, seen))
      this.#site.demand(isRight, () => `${what} shows offset ${batch.baseOffset} as ${seen}, not ${outcome}`)
      if (seen === 'abort') this.#site.count('aborted batches')
    }
  }

  async #search(leader: Partition, timestamp: number): Promise<void> {
    const site = this.#site
    const { highWatermark } = leader
    const startBefore = leader.log.logStartOffset
    const what = `a search of ${leader.name} for ${timestamp}`
    const request = { timestamp: BigInt(timestamp), visibility: 'read_uncommitted', currentLeaderEpoch: -1 } as const
    const result = await this.#undisturbed(leader, () =>
      findOffset(leader, request).catch(error => {
        if (error instanceof PartitionUnavailable) return error
        if (leader.unavailable) return undefined
        throw error
      }),
    )
    if (!result?.response) return
    if (result.response instanceof PartitionUnavailable) return this.#judgeError(what, result.response.errorCode)
    const found = result.response.offset < 0 ? Number.POSITIVE_INFINITY : result.response.offset
    const matches = result.batches.flatMap(({ baseOffset, timestamps }) =>
      timestamps.flatMap((each, delta) => (each >= timestamp ? baseOffset + delta : [])),
    )
    const { logStartOffset, tail } = leader.log
    // As in Kafka, a new leader can have an older log start offset than its predecessor gave the brokers.
    const brokerStarts = site.brokers.map(id => site.cluster.replica(id, leader.index)?.log.logStartOffset ?? 0)
    const deletedEnd = Math.min(Math.max(...brokerStarts), tail.startOffset, this.#mirror.deletableOffset)
    const first = matches.find(offset => offset >= Math.max(logStartOffset, deletedEnd)) ?? Number.POSITIVE_INFINITY
    const wasRight = found >= startBefore && found <= first && matches.includes(found)
    const isRight = wasRight || (found === Number.POSITIVE_INFINITY && first >= highWatermark)
    site.demand(isRight, () => `${what} finds offset ${found} instead of ${first}`)
    if (found < tail.startOffset) site.count('searches below the tail')
  }

  #judgeError(what: string, errorCode: number): void {
    this.#site.demand(!this.isHealed && RETRIED.includes(errorCode), () => `${what} fails with ${errorName(errorCode)}`)
    this.#site.count('requests that no broker served')
  }

  /** Resolves to undefined if the leader has changed or truncated its log during the request. */
  async #undisturbed<T>(
    leader: Partition,
    request: () => Promise<T>,
  ): Promise<{ readonly response: T; readonly batches: readonly Batch[] } | undefined> {
    const { leaderEpoch } = leader
    const before = this.#mirror.batchesOf(leader)
    const response = await request()
    if (this.#site.leadingNode(leader.index) !== leader || leader.leaderEpoch !== leaderEpoch) return undefined
    const batches = this.#mirror.batchesOf(leader)
    return batches[before.length - 1] === before.at(-1) ? { response, batches } : undefined
  }
}
