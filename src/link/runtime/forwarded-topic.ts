/** Forwards the batches of one mirror on this node: its route, its batches in flight, and the source's refusals. */
import { LimitedWarning } from '../../core/limited-warning.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { ForwardingRoute, ForwardResult } from '../../core/vocabulary/produce-forwarding.ts'
import { producerIdAt } from '../../kafka/protocol/batches/batch-layout.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { PartitionMetrics } from '../mirror/partition/partition-metrics.ts'
import { holdsForwarding } from '../state/forwarding-hold.ts'
import { isFollowing } from '../state/records/mirror-phase.ts'
import { forwardingKeyOf, type MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import type { LinkRuntime } from './link-runtime.ts'

export interface ForwardedTopicParts extends Pick<EngineParts, 'desired' | 'clock' | 'logger'> {
  runtime(linkId: Uuid): LinkRuntime | undefined
  /** Resolves when `desired` has every decision that was made before the call. */
  caughtUp(): Promise<void>
}

/** How long after a hold the source's brokers may still enforce a write block that was removed. */
const UNBLOCK_MS = 30_000
/** Before Kafka 2.8, an idempotent batch also needs IDEMPOTENT_WRITE on the cluster. */
const DENIALS: ReadonlySet<number> = new Set([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
])
const DRAIN_MS = 10_000

export class ForwardedTopic {
  readonly linkId: Uuid
  readonly #parts: ForwardedTopicParts
  readonly #inFlight = new Set<Promise<unknown>>()
  /** Defined while the topic is held. */
  #held: { readonly sinceMs: number; readonly release: AbortController } | undefined
  #releasedMs = Number.NEGATIVE_INFINITY
  /** Defined while the log receives only the source's batches. */
  #following: AbortController | undefined
  readonly #refusals: LimitedWarning
  /** The partitions that report a refusal. A refusal concerns the topic, so any accepted batch ends them all. */
  readonly #refused = new Set<PartitionMetrics>()

  constructor(parts: ForwardedTopicParts, linkId: Uuid) {
    this.linkId = linkId
    this.#parts = parts
    this.#refusals = new LimitedWarning('the source refuses forwarded records', { lines: 1, windowMs: 60_000 }, parts)
    // The topic's first request on this node may follow a hold that no request here has met.
    if (parts.desired.link(linkId)?.cutover?.state === 'ROLLED_BACK') this.#releasedMs = parts.clock.monotonicMs()
  }

  route(record: MirrorRecord): ForwardingRoute {
    const mirror = { linkId: this.linkId, forwardingKey: forwardingKeyOf(record) }
    this.update(record)
    if (this.#held) {
      const message = `${this.#subject(record)} is being switched over.`
      return { kind: 'held', ...mirror, message, sinceMs: this.#held.sinceMs, released: this.#held.release.signal }
    }
    const runtime = this.#parts.runtime(this.linkId)
    const producer = runtime?.source?.producer
    if (!this.#following || !producer || !runtime.fetches(record.mirrorTopic, record.topicId))
      return { kind: 'unavailable', ...mirror, message: `${this.#subject(record)} ${whyUnavailable(record, runtime)}.` }
    const interrupted = this.#following.signal
    const topic = { name: record.sourceTopic, topicId: record.sourceTopicId }
    const metricsOf = (partition: number) => runtime.mirror(record.mirrorTopic)?.metrics[partition]
    return {
      kind: 'open',
      ...mirror,
      interrupted,
      lagMs: partition => {
        const progress = metricsOf(partition)?.progressAt(this.#parts.clock.monotonicMs())
        return progress?.lagMs ?? progress?.behindMs ?? null
      },
      send: async batch => {
        const isAnonymous = producerIdAt(batch.records, 0) < 0n
        const metrics = metricsOf(batch.partition)
        const count = isAnonymous ? metrics?.traffic.forwarding() : undefined
        const result = await this.#track(producer.send(topic, batch, interrupted))
        count?.(result.kind === 'written' ? result.baseOffset : undefined)
        if (result.kind === 'written' && this.#refused.size > 0) this.#endRefusal()
        return result.kind === 'rejected' ? await this.#explained(record, result, metrics) : result
      },
    }
  }

  /** Releases the held requests, and interrupts those that wait for a mirror that no longer follows its source. */
  update(record: MirrorRecord): void {
    if (holdsForwarding(this.#parts.desired, record))
      this.#held ??= { sinceMs: this.#parts.clock.monotonicMs(), release: new AbortController() }
    else this.#release()
    if (isFollowing(record)) this.#following ??= new AbortController()
    else this.#interrupt()
  }

  close(): void {
    this.#release()
    this.#interrupt()
  }

  /** Resolves when the batches that are in flight now have a result. */
  async drain(): Promise<void> {
    const late = Promise.withResolvers<never>()
    const timer = this.#parts.clock.after(DRAIN_MS, () =>
      late.reject(new Error(`the source has not responded to ${this.#inFlight.size} forwarded batch(es)`)),
    )
    await Promise.race([Promise.all(this.#inFlight), late.promise]).finally(() => timer.cancel())
  }

  #release(): void {
    if (!this.#held) return
    this.#releasedMs = this.#parts.clock.monotonicMs()
    this.#held.release.abort()
    this.#held = undefined
  }

  #interrupt(): void {
    this.#following?.abort()
    this.#following = undefined
  }

  async #track(sent: Promise<ForwardResult>): Promise<ForwardResult> {
    this.#inFlight.add(sent)
    const result = await sent
    this.#inFlight.delete(sent)
    return result
  }

  #endRefusal(): void {
    for (const metrics of this.#refused) metrics.refusal = undefined
    this.#refused.clear()
  }

  /** An authorization error would tell the producer that its own principal lacks a permission. */
  async #explained(
    record: MirrorRecord,
    result: Extract<ForwardResult, { kind: 'rejected' }>,
    metrics: PartitionMetrics | undefined,
  ): Promise<ForwardResult> {
    const isDenied = DENIALS.has(result.errorCode)
    if (!isDenied && result.errorCode !== ErrorCode.POLICY_VIOLATION) return result
    if (await this.#mayBeOwnBlock())
      return { kind: 'unsent', message: `${this.#subject(record)} is being switched over.` }
    const cause = isDenied
      ? `the link's principal may not write to source topic '${record.sourceTopic}'. ` +
        'Grant it WRITE at the source, or remove a DENY ACL that overrides the grant.'
      : `the source refuses writes: ${result.message}`
    const message = `${this.#subject(record)} cannot forward records, because ${cause}`
    if (metrics) {
      metrics.refusal = { atMs: this.#parts.clock.monotonicMs(), message: cause.replace(/\.$/, '') }
      this.#refused.add(metrics)
    }
    this.#refusals.log({ topic: record.mirrorTopic, reason: message })
    return { ...result, errorCode: ErrorCode.POLICY_VIOLATION, message }
  }

  /** A cutover or a reverse blocks writes at the source, and the producer must outlast that. */
  async #mayBeOwnBlock(): Promise<boolean> {
    const isSwitching = (): boolean =>
      this.#held !== undefined || !this.#following || this.#parts.clock.monotonicMs() - this.#releasedMs < UNBLOCK_MS
    // A node that took the partition over after the drain may not have replayed the hold yet.
    return isSwitching() || (await this.#parts.caughtUp().then(isSwitching, () => true))
  }

  #subject({ mirrorTopic }: MirrorRecord): string {
    return `Mirror '${mirrorTopic}' of link '${this.#parts.desired.link(this.linkId)?.name ?? this.linkId}'`
  }
}

function whyUnavailable({ state }: MirrorRecord, runtime: LinkRuntime | undefined): string {
  if (state === 'PAUSED' || state === 'FAILED')
    return `is ${state} and forwards no records. Resume it, or fail it over to write to it`
  if (runtime?.configs.must('cluster.link.paused')) return 'forwards no records while the link is paused'
  return 'forwards no records until it fetches from its source'
}
