/** Decides what becomes of a client's batch for a mirror whose link forwards. The Produce handler calls it. */

import { onAbort } from '../../../core/async/abort.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { durationText } from '../../../core/duration-text.ts'
import { LimitedWarning } from '../../../core/limited-warning.ts'
import type { Logger } from '../../../core/logger.ts'
import type { ForwardingRoute, OpenRoute, ProduceForwarding } from '../../../core/vocabulary/produce-forwarding.ts'
import type { ClientContext } from '../../../kafka/network/request-handler.ts'
import {
  type BatchHeader,
  hasProducerId,
  isSequenceAfter,
  isTransactional,
} from '../../../kafka/protocol/batches/batch-header.ts'
import { leaderEpochAt } from '../../../kafka/protocol/batches/batch-layout.ts'
import { forwardedProducerId } from '../../../kafka/protocol/batches/forwarded-producer-id.ts'
import { restampBatch } from '../../../kafka/protocol/batches/restamp-batch.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { type Acks, type AppendOutcome, type ClientAppend, failedAppend } from '../../replica/append-from-client.ts'
import { ClientAppendError } from '../../replica/client-append-error.ts'
import type { Partition } from '../../replica/partition.ts'
import { intactClientBatch } from '../../replica/validate-client-batch.ts'
import { FailedBatches } from './failed-batches.ts'
import {
  acknowledgmentOfRetry,
  behindFailed,
  type Flight,
  knowsProducer,
  notForwarded,
  outcomeOfFlight,
} from './forward-batch.ts'
import { ForwardingClients } from './forwarding-clients.ts'
import { LeaderChanges, type PartitionResult } from './leader-changes.ts'

/** One Produce request. */
export interface ForwardingCall {
  readonly client: ClientContext
  readonly acks: number
  /** Also true on a node that may have lost its leaderships, which could otherwise acknowledge a lost batch. */
  readonly waitsForReplicas: boolean
  readonly version: number
  /** The monotonic time of the response at the latest. */
  readonly untilMs: number
  /** The outcomes that must be known before the connection's next request begins. */
  readonly blocking: Promise<unknown>[]
}

export interface ClientBatch {
  readonly topicId: string
  readonly index: number
  readonly partition: Partition
  readonly records: Buffer | null
}

/** `key` names the partition and the producer's own id. */
type IntactBatch = ClientBatch & ReturnType<typeof intactClientBatch> & { readonly key: string }

/** Clients time out after the request's timeout too, and would close the connection before they see the error. */
const TIMEOUT_SHARE = 0.9
/** Kafka applies the timeout only to acks=all, so other requests may have an arbitrary one. */
const WAIT_MS_MIN = 5000
/** On a node without a controller. If its followers have left for another leader, the client should follow soon. */
const CUT_OFF_WAIT_MS = 5000
/** How long a source or a mirror may delay the other topics of a connection. */
const SHARED_WAIT_MS = 2000
/** The same for a hold, which lasts about 3 seconds in a large cutover. */
const SHARED_HOLD_MS = 5000
/** How long a late mirror is remembered. A source that has lost records may never reach that offset again. */
const LATE_MIRROR_MS = 30_000
/** Per link. Above half of it, connections stop pipelining. */
const IN_FLIGHT_BYTES_MAX = 64 * 1024 * 1024
/** Marks a forwarded batch. Clients send -1 or 0, the CRC does not cover the field, and the leader overwrites it. */
const FORWARDED_LEADER_EPOCH = -2
/** The `max.message.bytes` of a write fence. */
const FENCE_BYTES = 78

export class ForwardedProduce {
  readonly #port: ProduceForwarding
  readonly #clock: Clock
  readonly #refusals: LimitedWarning
  readonly #clients: ForwardingClients
  readonly #failedBatches: FailedBatches
  readonly #leaderChanges: LeaderChanges
  /** By link id. */
  readonly #inFlightBytes = new Map<string, number>()
  /** Each idempotent producer's latest batch in flight, by its key. */
  readonly #latest = new Map<string, { header: BatchHeader; outcome: Promise<AppendOutcome> }>()
  readonly #lateMirrors = new WeakMap<Partition, { endOffset: number; sinceMs: number; untilMs: number }>()

  constructor(port: ProduceForwarding, clock: Clock, logger: Logger) {
    this.#port = port
    this.#clock = clock
    this.#refusals = new LimitedWarning(
      'a batch cannot be forwarded',
      { lines: 1, windowMs: 10_000 },
      { logger, clock },
    )
    this.#clients = new ForwardingClients(clock)
    this.#failedBatches = new FailedBatches(clock)
    this.#leaderChanges = new LeaderChanges(port, clock)
  }

  begin(
    request: { acks: number; timeoutMs: number },
    origin: { client: ClientContext; version: number },
  ): ForwardingCall {
    const { acks, timeoutMs } = request
    const waitMs = Math.max(timeoutMs * TIMEOUT_SHARE, acks === -1 ? 0 : WAIT_MS_MIN)
    const isCutOff = this.#port.leaders?.isCutOff() === true
    const untilMs = this.#clock.monotonicMs() + (isCutOff ? Math.min(waitMs, CUT_OFF_WAIT_MS) : waitMs)
    const waitsForReplicas = acks === -1 || isCutOff
    return { client: origin.client, version: origin.version, acks, waitsForReplicas, untilMs, blocking: [] }
  }

  /** Call it before the client learns of these errors. */
  async admitErrors({ client, untilMs }: ForwardingCall, errors: readonly PartitionResult[]): Promise<void> {
    const limitMs = this.#clients.of(client).isShared ? this.#clock.monotonicMs() + SHARED_HOLD_MS : untilMs
    await this.#leaderChanges.admit(errors, { untilMs: Math.min(untilMs, limitMs), signal: client.signal })
  }

  /** Notes the topics of a request, and returns true if one of them is held. */
  isHeld(call: ForwardingCall, topicIds: readonly string[]): boolean {
    const routes = topicIds.map(topicId => this.#port.route(topicId))
    for (const route of routes) this.#clients.wrote(call.client, route?.linkId)
    return routes.some(route => route?.kind === 'held')
  }

  /**
   * Waits until none of these partitions is held on this node, or the time is up. The connection begins no other
   * request meanwhile, so its batches keep their order whether they then go to the source or to the local log.
   */
  async awaitRelease(call: ForwardingCall, batches: readonly ClientBatch[]): Promise<void> {
    const { isShared } = this.#clients.of(call.client)
    // A client that expects no response may close its connection right after the request.
    const gone = call.acks === 0 ? undefined : call.client.signal
    for (const { topicId, partition } of batches)
      for (let route = this.#port.route(topicId); route?.kind === 'held'; route = this.#port.route(topicId)) {
        const untilMs = isShared ? Math.min(call.untilMs, route.sinceMs + SHARED_HOLD_MS) : call.untilMs
        const waitMs = untilMs - this.#clock.monotonicMs()
        if (waitMs <= 0 || gone?.aborted || partition.unavailable) break
        const { promise, resolve } = Promise.withResolvers<void>()
        const timer = this.#clock.after(waitMs, resolve)
        const watches = [
          onAbort(route.released, resolve),
          onAbort(gone, resolve),
          partition.watch(() => partition.unavailable && resolve()),
        ]
        await promise
        timer.cancel()
        for (const forget of watches) forget()
      }
  }

  /** Undefined if the batch is for the local log. It takes its place in the order in the calling turn. */
  append(call: ForwardingCall, given: ClientBatch): AppendOutcome | Promise<AppendOutcome> | undefined {
    const route = this.#port.route(given.topicId)
    const forwardingKey = route ? undefined : this.#port.keyInRetryWindow?.(given.topicId)
    // This node may learn of the stop before its metadata loses the fence. Clients do not retry the fence's error.
    const isFenced = forwardingKey !== undefined && given.partition.settings.maxMessageBytes === FENCE_BYTES
    if (!route && !isFenced && this.#failedBatches.isEmpty) return undefined
    try {
      const intact = intactClientBatch(given.records, call.version)
      const batch = { ...given, ...intact, key: `${given.topicId}/${given.index}/${intact.header.producerId}` }
      if (route) return this.#route(call, batch, route)
      // A batch may have failed just before the topic became writable.
      if (!this.#admit(batch, forwardingKey)) return behindFailed
      if (!isFenced) return undefined
      if (hasProducerId(batch.header)) this.#failedBatches.add(batch.key, batch.header)
      return notForwarded('This node has not applied the removal of the write fence yet.')
    } catch (error) {
      if (!(error instanceof ClientAppendError)) throw error
      return route && failedAppend(error.errorCode, error.message)
    }
  }

  /**
   * How a batch is appended to the local log. In a retry window, acks=1 waits for the replicas too, because the move to
   * the Kafka brokers would otherwise lose acknowledged records.
   */
  localAppend(
    call: ForwardingCall,
    topicId: string,
    { acks, timeoutMs }: { readonly acks: Acks; readonly timeoutMs: number },
  ): Pick<ClientAppend, 'acks' | 'timeoutMs' | 'forwardingKey'> {
    const forwardingKey = this.#port.keyInRetryWindow?.(topicId)
    if (forwardingKey !== undefined && acks === 1)
      return { acks: -1, timeoutMs: Math.max(timeoutMs, WAIT_MS_MIN), forwardingKey }
    return { acks: call.waitsForReplicas ? -1 : acks, timeoutMs: Math.max(0, timeoutMs), forwardingKey }
  }

  /** Without `forwardingKey`, the batch must have the producer id under which the log knows its producer. */
  #admit(batch: IntactBatch, forwardingKey?: string): boolean {
    const isChecked = knowsProducer(batch, forwardingKey)
    const fitsLog = isChecked && batch.partition.log.checkProducer(batch.header, forwardingKey).kind !== 'refused'
    if (fitsLog) this.#failedBatches.forget(batch.key)
    return fitsLog || this.#failedBatches.admit(batch.key, batch.header, isChecked)
  }

  #route(call: ForwardingCall, given: IntactBatch, route: ForwardingRoute): AppendOutcome | Promise<AppendOutcome> {
    const { partition, header, key } = given
    const isIdempotent = hasProducerId(header)
    const producerId = isIdempotent ? forwardedProducerId(route.forwardingKey, header.producerId) : header.producerId
    const refusal = route.kind === 'held' ? undefined : whyNeverForwarded(given, producerId)
    if (refusal) return this.#refuse(call, `${partition.name} is a mirror. ${refusal}`)
    const batch = { ...given, header: { ...header, producerId: producerId ?? -1n } }
    if (!isIdempotent) return route.kind === 'open' ? this.#forward(call, batch, route) : refusalOf(route)
    if (!this.#admit(batch)) return behindFailed
    // The source would accept any sequence number in place of a first batch, so the next batch waits for its outcome.
    const isFirst = !knowsProducer(batch)
    if (isFirst || route.kind !== 'open') this.#failedBatches.add(key, header)
    if (route.kind !== 'open') return refusalOf(route)
    const outcome: Promise<AppendOutcome> = this.#forward(call, batch, route).then(result => {
      if (this.#latest.get(key)?.outcome === outcome) this.#latest.delete(key)
      if (result.errorCode === ErrorCode.NONE) {
        if (isFirst) this.#failedBatches.forget(key)
        return result
      }
      const isEarliest = this.#failedBatches.add(key, header)
      return isEarliest || result.errorCode !== ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER ? result : behindFailed
    })
    this.#latest.set(key, { header, outcome })
    if (isFirst) call.blocking.push(outcome)
    return outcome
  }

  /** librdkafka shows only the error code, so the log has the reason too. */
  #refuse({ client }: ForwardingCall, reason: string): AppendOutcome {
    const principal = `${client.principal.type}:${client.principal.name}`
    this.#refusals.log({ principal, remoteAddress: client.remoteAddress, reason })
    return failedAppend(ErrorCode.POLICY_VIOLATION, reason)
  }

  async #forward(call: ForwardingCall, batch: IntactBatch, route: OpenRoute): Promise<AppendOutcome> {
    const { partition, header, bytes } = batch
    const { sender, isShared, hasTimedOut } = this.#clients.of(call.client)
    const nowMs = this.#clock.monotonicMs()
    const timeoutMs = Math.max(0, call.untilMs - nowMs)
    const sendWithinMs = isShared ? Math.min(timeoutMs, SHARED_WAIT_MS) : timeoutMs
    const isIdempotent = hasProducerId(header)
    // An early error can duplicate a batch that is not idempotent. With acks=0, it would close the connection.
    const mayFailEarly = isIdempotent || (call.acks !== 0 && !hasTimedOut)
    const flight: Flight = {
      partition,
      header,
      preceding: this.#preceding(batch),
      // After a failover, the producer's next sequence number must follow the last one that the mirror has.
      waitsForMirror: isIdempotent || call.waitsForReplicas,
      interrupted: route.interrupted,
      untilMs: nowMs + (mayFailEarly ? sendWithinMs : timeoutMs),
      clock: this.#clock,
      onMirrorLate: endOffset => {
        const untilMs = this.#clock.monotonicMs() + LATE_MIRROR_MS
        this.#lateMirrors.set(partition, { endOffset, sinceMs: nowMs, untilMs })
      },
    }
    // This lets a producer make progress although every first attempt times out.
    const retry = acknowledgmentOfRetry(flight)
    if (retry) return await retry
    const blocker = flight.waitsForMirror ? this.#mirrorBlocker(batch, route, sendWithinMs) : undefined
    if (blocker) return notForwarded(`The records were not forwarded: ${blocker}.`)
    const usedBytes = this.#inFlightBytes.get(route.linkId) ?? 0
    if (usedBytes >= IN_FLIGHT_BYTES_MAX) return notForwarded('The link has too many forwarded records in flight.')
    restampBatch(bytes, 0, { leaderEpoch: FORWARDED_LEADER_EPOCH, producerId: header.producerId })
    const sent = route.send({ partition: batch.index, records: bytes, timeoutMs, sendWithinMs, sender })
    const outcome = outcomeOfFlight(flight, sent)
    this.#count(route.linkId, bytes.length)
    void Promise.all([sent, outcome]).then(() => this.#count(route.linkId, -bytes.length))
    if (usedBytes >= IN_FLIGHT_BYTES_MAX / 2) call.blocking.push(outcome)
    const result = await outcome
    if (result.errorCode === ErrorCode.REQUEST_TIMED_OUT) this.#clients.timedOut(call.client)
    return result
  }

  #preceding({ key, header }: IntactBatch): Promise<AppendOutcome> | undefined {
    const latest = this.#latest.get(key)
    if (latest?.header.producerEpoch !== header.producerEpoch) return undefined
    return isSequenceAfter(header.baseSequence, latest.header.baseSequence) ? latest.outcome : undefined
  }

  /** Why the mirror would not get the batch in time. Each retry would then leave another copy at the source. */
  #mirrorBlocker({ partition, index }: ClientBatch, route: OpenRoute, waitMs: number): string | undefined {
    const nowMs = this.#clock.monotonicMs()
    const late = this.#lateMirrors.get(partition)
    const isLate = late !== undefined && nowMs < late.untilMs && partition.highWatermark < late.endOffset
    const lagMs = Math.max(route.lagMs(index) ?? 0, isLate ? nowMs - late.sinceMs : 0)
    if (lagMs > 0 && lagMs >= waitMs) return `the mirror ${partition.name} lags by ${durationText(lagMs)}`
    return partition.commitBlocker
  }

  #count(linkId: string, bytes: number): void {
    const total = (this.#inFlightBytes.get(linkId) ?? 0) + bytes
    if (total > 0) this.#inFlightBytes.set(linkId, total)
    else this.#inFlightBytes.delete(linkId)
  }
}

const refusalOf = ({ kind, message }: Exclude<ForwardingRoute, OpenRoute>): AppendOutcome =>
  kind === 'held' ? failedAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, message) : notForwarded(message)

function whyNeverForwarded(
  { bytes, header }: { bytes: Buffer; header: BatchHeader },
  sourceProducerId: bigint | undefined,
): string | undefined {
  if (isTransactional(header))
    return 'Transactions are not forwarded. Move this producer after the topic is promoted or failed over.'
  // Mirrors that form a loop would pass the batch around forever.
  if (leaderEpochAt(bytes, 0) === FORWARDED_LEADER_EPOCH)
    return 'Records that another link has forwarded are not forwarded again. Write to this cluster or to its source.'
  if (sourceProducerId !== undefined) return undefined
  return `Producer id ${header.producerId} is too large to forward. Keep this producer on the source until the cutover.`
}
