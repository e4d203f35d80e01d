/**
 * Producers that write to the mirrors of a link that forwards, with the part of the broker that follows the engine's
 * routes. Each has one batch in flight, and retries it until it is acknowledged or the topic has become writable.
 */
import { onAbort } from '../../../src/core/async/abort.ts'
import { sleep } from '../../../src/core/async/clock.ts'
import type { Uuid } from '../../../src/core/uuid.ts'
import type { OpenRoute } from '../../../src/core/vocabulary/produce-forwarding.ts'
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { forwardedProducerId, localProducerId } from '../../../src/kafka/protocol/batches/forwarded-producer-id.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import type { CutoverWatch } from './cutovers.ts'
import type { SimulationFixture } from './fixture.ts'
import { waitsForLostData } from './liveness.ts'

interface Producer {
  readonly record: MirrorRecord
  readonly partition: number
  readonly log: FakePartition
  /** An idempotent producer waits for the mirror. The other one has acks=1. */
  readonly isIdempotent: boolean
  /** The offset of each acknowledged batch. The index is its sequence number. */
  readonly acknowledged: number[]
  /** The process that has its request. */
  sentTo: { readonly killed: boolean } | undefined
}

const localId = 9000n
const requestMs = 5000
/** The limit of a cutover's hold, and the time for its rollback. */
const holdMs = 40_000

export class Producers {
  readonly #fixture: SimulationFixture
  readonly #cutovers: CutoverWatch
  readonly #producers = new Map<string, Producer>()
  readonly #checked = new Set<Uuid>()
  #calm: { readonly sinceMs: number; readonly restarts: number } | undefined

  constructor(fixture: SimulationFixture, cutovers: CutoverWatch) {
    this.#cutovers = cutovers
    this.#fixture = fixture
  }

  /** Two for each partition of a mirror that has not stopped. Compacted topics need keys, and get none. */
  #running(): Producer[] {
    const fixture = this.#fixture
    const { durable } = fixture.witness
    const west = fixture.has('forwarding') ? durable.linkByName('west') : undefined
    return (west ? durable.mirrorsOf(west.linkId) : []).flatMap(record => {
      if (record.state === 'STOPPED' || fixture.sourceOf(record)?.partitions[0]?.compaction) return []
      return fixture.logsOf(record).flatMap((log, partition) =>
        [true, false].map(isIdempotent => {
          const key = `${record.topicId} ${partition} ${isIdempotent}`
          const known = this.#producers.get(key) ?? {
            record,
            partition,
            log,
            isIdempotent,
            acknowledged: [],
            sentTo: undefined,
          }
          this.#producers.set(key, known)
          return known
        }),
      )
    })
  }

  /** A few producers make an attempt. */
  produce(): void {
    for (const producer of this.#running()) if (this.#fixture.random() < 0.15) void this.#send(producer)
  }

  /** One attempt at the producer's next batch. */
  async #send(producer: Producer): Promise<void> {
    const fixture = this.#fixture
    const { record, partition, isIdempotent, acknowledged } = producer
    const { engine, process } = fixture.nodes.leaderOf(record.topicId, partition)
    if (producer.sentTo?.killed === false || process.killed) return
    producer.sentTo = process
    let route = engine.forwarding.route(record.topicId)
    if (route?.kind === 'held') {
      fixture.count('heldBatches')
      await sleep(process.clock, requestMs, route.released)
      route = engine.forwarding.route(record.topicId)
    }
    const isLeader = () => !process.killed && fixture.nodes.leaderOf(record.topicId, partition).process === process
    if (route?.kind === 'open' && isLeader()) {
      const producerId = forwardedProducerId(route.forwardingKey, localId) ?? -1n
      const records = buildBatch({
        ...(isIdempotent && { producerId, producerEpoch: 0, baseSequence: acknowledged.length }),
        baseOffset: 0,
        records: [{ timestamp: 0n, key: null, value: Buffer.from(`forwarded ${fixture.batches++}`) }],
      })
      const offset = await this.#forward(producer, route, records)
      if (offset !== undefined && isLeader()) this.#acknowledge(producer, offset)
    }
    if (producer.sentTo === process) producer.sentTo = undefined
  }

  /** Resolves to the batch's offset if the broker may acknowledge it. */
  async #forward({ record, partition, log, isIdempotent }: Producer, route: OpenRoute, records: Buffer) {
    const fixture = this.#fixture
    const { clock } = fixture.nodes.leaderOf(record.topicId, partition).process
    const result = await route.send({ partition, records, timeoutMs: requestMs, sendWithinMs: requestMs, sender: 1 })
    if (result.kind === 'rejected' && result.errorCode === ErrorCode.POLICY_VIOLATION)
      fixture.witness.demand(
        this.#cutovers.wasKept(record.mirrorTopic) || fixture.has('lateAcls'),
        () => `a write block has failed a producer: ${result.message}`,
      )
    if (result.kind !== 'written' || route.interrupted.aborted) return undefined
    if (!isIdempotent) return result.baseOffset
    // After the interruption, the markers of the handover raise the log end too.
    let finalEnd: number | undefined
    const forget = onAbort(route.interrupted, () => {
      finalEnd = log.logEndOffset
    })
    const isMirrored = () => (finalEnd ?? log.logEndOffset) > result.baseOffset
    for (let waitedMs = 0; !isMirrored() && finalEnd === undefined && waitedMs < requestMs; waitedMs += 250)
      await sleep(clock, 250)
    forget()
    return isMirrored() ? result.baseOffset : undefined
  }

  #acknowledge({ record, partition, log, isIdempotent, acknowledged }: Producer, offset: number): void {
    if (isIdempotent) log.flushedOffset = log.logEndOffset
    acknowledged.push(offset)
    this.#fixture.count('forwarded')
    this.#fixture.note(`${record.mirrorTopic}-${partition} acknowledges ${offset} (idempotent: ${isIdempotent})`)
  }

  *problems(): Generator<string> {
    const fixture = this.#fixture
    const { source, witness, nodes } = fixture
    const restarts = nodes.incarnations + nodes.term
    const isFaulty =
      source.outage ||
      fixture.registries.outages.size > 0 ||
      source.forbidden.size > 0 ||
      witness.nowMs < witness.slowUntilMs
    if (isFaulty || this.#calm?.restarts !== restarts) this.#calm = { sinceMs: witness.nowMs, restarts }
    for (const { record, partition } of this.#running()) {
      const route = fixture.nodes.leaderOf(record.topicId, partition).engine.forwarding.route(record.topicId)
      if (route?.kind === 'held' && witness.nowMs - Math.max(route.sinceMs, this.#calm.sinceMs) > holdMs)
        yield `${record.mirrorTopic} has held its producers since ${route.sinceMs} ms, although nothing is wrong`
    }
    for (const record of witness.durable.mirrors()) {
      if (record.state !== 'STOPPED' || this.#checked.has(record.topicId)) continue
      this.#checked.add(record.topicId)
      yield* this.#lossProblems(record)
    }
  }

  /** Call it after the faults have stopped. Every mirror that is fetched must take records again. */
  async problemsAtEnd(): Promise<string[]> {
    const { witness, clock } = this.#fixture
    const producers = this.#running()
    const before = producers.map(({ acknowledged }) => acknowledged.length)
    for (const producer of producers) void this.#send(producer)
    if (producers.length > 0) await clock.advance(2 * requestMs)
    return producers.flatMap(({ record: { linkId, mirrorTopic }, acknowledged }, index) => {
      const record = witness.durable.mirror(linkId, mirrorTopic)
      // A forwarded record is acknowledged once it is mirrored.
      if (record?.state !== 'ACTIVE' || waitsForLostData(this.#fixture, record)) return []
      return acknowledged.length === before[index]
        ? `${mirrorTopic} forwards no records`
        : [...this.#lossProblems(record)]
    })
  }

  /** Only a failover may lose records, and only those that were acknowledged with acks=1. */
  *#lossProblems(record: MirrorRecord): Generator<string> {
    const isFailover = record.history.at(-1)?.event === 'failover'
    const topic = this.#fixture.source.everyTopic.get(record.sourceTopicId)
    for (const { record: of, partition, log, isIdempotent, acknowledged } of this.#producers.values()) {
      const source = topic?.partitions[partition]
      // An unclean election loses acknowledged records in any cluster.
      if (of.topicId !== record.topicId || source?.histories.length !== 1 || (isFailover && !isIdempotent)) continue
      if (record.state === 'STOPPED' && acknowledged.length > 0) this.#fixture.count('movedProducers')
      const name = `${record.mirrorTopic}-${partition}`
      const end = record.stopPoints[partition]?.stopOffset ?? log.logEndOffset
      for (const offset of acknowledged) if (offset >= end) yield `${name} lacks the acknowledged offset ${offset}`
      for (const { producerId, baseSequence, baseOffset } of log.batches.map(({ header }) => header)) {
        const isOwn = isIdempotent && localProducerId(producerId) === localId && baseOffset >= (acknowledged[0] ?? end)
        if (isOwn && (acknowledged[baseSequence] ?? baseOffset) !== baseOffset)
          yield `${name} has sequence ${baseSequence} at offset ${baseOffset}, and acknowledged it at ${acknowledged[baseSequence]}`
      }
    }
  }
}
