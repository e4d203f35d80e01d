/** Judges every drop and every deletion by retention when it happens, by looking at the logs before each disk operation. */
import type { MemoryOperation } from '../../../../src/broker/log/fakes/memory-file-system.ts'
import type { PartitionLog } from '../../../../src/broker/log/partition-log.ts'
import { FollowedPartition } from '../../../../src/broker/replica/following/followed-partition.ts'
import type { Replica } from '../../../../src/broker/replica/replica.ts'
import type { Mirror } from './mirror.ts'
import { FETCH_BYTES_MAX, NODES, type Site } from './site.ts'

interface Seen {
  readonly logStartOffset: number
  readonly tailOffset: number
  readonly logEndOffset: number
  readonly sizeBytes: number
}

/** For this long, a forwarded producer can retry a batch. */
export const RETRIED_MS = 120_000

export class DiskWatch {
  /** By broker id. It is called before each operation, and fails the operation by returning an error. */
  readonly traps = new Map<number, (operation: MemoryOperation) => Error | undefined>()
  readonly #site: Site
  readonly #mirrors: readonly Mirror[]
  /** The largest log end that each Kafka broker has had. Index = partition. */
  readonly #reached: Map<number, number>[]
  readonly #seen = new WeakMap<PartitionLog, Seen>()

  constructor(site: Site, mirrors: readonly Mirror[]) {
    this.#site = site
    this.#mirrors = mirrors
    this.#reached = mirrors.map(() => new Map())
  }

  /** Call it for each new disk. */
  watch(id: number): void {
    this.#site.cluster.disk(id).failWhen = operation => {
      if (operation.name !== 'read') this.check(id)
      return this.traps.get(id)?.(operation)
    }
  }

  /** Call it before a kill too. */
  check(id: number): void {
    const site = this.#site
    let usedBytes = 0
    for (const mirror of this.#mirrors) {
      const replica = site.assignments[mirror.index]?.includes(id) && site.cluster.replica(id, mirror.index)
      if (!replica) continue
      if (!NODES.includes(id)) this.#noteEnd(id, replica)
      this.#checkLog(id, replica, mirror)
      usedBytes += replica.log.sizeBytes
    }
    // Each partition may take one more response when the node is full.
    const bytesMax = NODES.includes(id) ? site.limitBytes + this.#mirrors.length * FETCH_BYTES_MAX : Infinity
    site.demand(usedBytes <= bytesMax, () => `node ${id} holds ${usedBytes} bytes`)
  }

  #noteEnd(broker: number, { index, log }: Replica): void {
    const reached = this.#reached[index]
    reached?.set(broker, Math.max(reached.get(broker) ?? 0, log.logEndOffset))
  }

  #checkLog(id: number, replica: Replica, mirror: Mirror): void {
    const site = this.#site
    const { log, name } = replica
    const { logStartOffset, logEndOffset, sizeBytes } = log
    const tailOffset = log.tail.startOffset
    const before = this.#seen.get(log) ?? { logStartOffset: 0, tailOffset, logEndOffset, sizeBytes: 0 }
    this.#seen.set(log, { logStartOffset, tailOffset, logEndOffset, sizeBytes })
    if (logStartOffset > before.logStartOffset) {
      const { deletableOffset } = mirror
      site.demand(
        logStartOffset <= deletableOffset,
        () => `${name} starts at ${logStartOffset} on ${id}, but retention must keep offset ${deletableOffset}`,
      )
      if (logStartOffset > mirror.source.logStartOffset) site.count('deletions by own retention')
    }
    if (tailOffset <= before.tailOffset || !log.tail.isPartial) return
    if (tailOffset > before.logEndOffset && site.has('forwarding'))
      void replica.writes.run(() => this.#checkSkip(replica, mirror))
    // A log without batches gives up no copy, and a follower whose metadata is late can miss a change of the ISR.
    const isMisled = replica instanceof FollowedPartition && site.has('lateMetadata')
    const required = before.sizeBytes > 0 && !isMisled ? site.minIsr : 1
    // A follower may not have heard of a truncation yet. Nobody needs the records above the leader's log end.
    const leaderEnd = site.leadingNode(mirror.index)?.log.logEndOffset ?? tailOffset
    const holders = this.#holdersOf(mirror.index, Math.min(tailOffset, leaderEnd))
    if (holders.length >= required) return site.count(before.sizeBytes > 0 ? 'drops' : 'starts at the tail')
    // A truncation or a restart of the log also removes the oldest segments first, so its result counts.
    void replica.writes.run(() =>
      site.demand(
        log.tail.startOffset < tailOffset || !log.tail.isPartial || log.failure !== undefined,
        () => `node ${id} has left ${name} below ${tailOffset} to ${holders.length} of ${required} brokers`,
      ),
    )
  }

  /** Only the batches themselves let a node recognize the retries of forwarded producers. */
  #checkSkip(replica: Replica, mirror: Mirror): void {
    const { log, name } = replica
    if (log.failure || !log.tail.isPartial) return
    const oldestMs = this.#site.time.nowMs() - RETRIED_MS
    // The leader's retention can delete a recent batch after the fetch response that gave this log its start offset.
    // A leader that has restarted can report an earlier start offset than the brokers, which have its dropped records.
    const startOf = (id: number) => this.#site.cluster.replica(id, mirror.index)?.log.logStartOffset ?? 0
    const ofBrokers = Math.min(...this.#site.brokers.map(startOf))
    const startOffset = Math.max(log.logStartOffset, startOf(replica.assignment.leader), ofBrokers)
    const recent = mirror
      .batchesOf(replica)
      .find(({ baseOffset, timestamps }) => baseOffset >= startOffset && Math.max(...timestamps) >= oldestMs)
    this.#site.demand(!recent, () => `a node has skipped offset ${recent?.baseOffset} of ${name}, which may be retried`)
    this.#site.count('starts before recent batches')
  }

  #holdersOf(index: number, offset: number): number[] {
    const { cluster, brokers } = this.#site
    return brokers.filter(
      id => Math.max(this.#reached[index]?.get(id) ?? 0, cluster.replica(id, index)?.log.logEndOffset ?? 0) >= offset,
    )
  }
}
