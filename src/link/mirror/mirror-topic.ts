/** Starts and stops the partitions of one mirror topic on this node, according to the mirror's record. */

import { Backoff } from '../../core/async/backoff.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import type { Suspensions } from '../../core/async/suspensions.ts'
import { messageOf } from '../../core/errors.ts'
import type { LimitedWarning } from '../../core/limited-warning.ts'
import type { Logger } from '../../core/logger.ts'
import { isForwardedBy } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import type { Destination, MirrorLog, SourceCluster } from '../ports/index.ts'
import type { DesiredState } from '../state/desired-state.ts'
import type { MirrorChanges, MirrorId } from '../state/mirror-changes.ts'
import type { MirrorTopicConfigs } from '../state/mirror-topic-configs.ts'
import type { IncidentKind } from '../state/records/mirror-history.ts'
import { isCatchingUp } from '../state/records/mirror-phase.ts'
import { forwardingKeyOf, type MirrorRecord } from '../state/records/mirror-record.ts'
import type { MirrorTopicError } from '../state/records/mirror-topic-state.ts'
import type { StateJournal } from '../state/state-journal.ts'
import { withHistory } from '../state/transition.ts'
import type { AuditQueue } from './gaps/audit-queue.ts'
import type { AuditedCopies } from './gaps/log-scan.ts'
import { MirrorPartition, type MirrorSettings, type PartitionOwner } from './mirror-partition.ts'
import { divergenceFrom } from './partition/compare-batches.ts'
import { EpochLedger } from './partition/epoch-ledger.ts'
import { LogStartTrail } from './partition/log-start-trail.ts'
import { type BrokerProgress, type IncidentCounts, PartitionMetrics } from './partition/partition-metrics.ts'
import { PartitionPipeline } from './partition/partition-pipeline.ts'
import { PartitionWatch } from './partition/partition-watch.ts'
import { ProgressGate } from './partition/progress-gate.ts'
import { sourceStartAt } from './partition/source-start.ts'
import type { TransactionalIds } from './partition/transactional-ids.ts'
import type { RecoveryLimits } from './recovery-limits.ts'
import { TopicRules } from './topic-rules.ts'
import { blockedReason, type FetchWarnings, TransientErrors } from './transient-errors.ts'

export interface MirrorTopicOptions {
  readonly record: MirrorRecord
  readonly source: SourceCluster
  readonly destination: Destination
  readonly desired: DesiredState
  readonly topicConfigs: Pick<MirrorTopicConfigs, 'retentionOf'>
  readonly journal: StateJournal
  readonly changes: MirrorChanges
  readonly incidents: IncidentCounts
  readonly audits: AuditQueue
  readonly recoveryLimits: RecoveryLimits
  readonly transactionalIds: TransactionalIds
  /** For appends that wait. All partitions of a node do while it has no lease. */
  readonly delayedAppends: LimitedWarning
  readonly fetchWarnings: FetchWarnings
  readonly suspensions: Suspensions
  readonly settings: () => MirrorSettings
  /** How long a partition may make no progress before the watchdog checks its source. */
  readonly stallMs: number
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** The progress of a promote. */
export interface PromotionStatus {
  /** What each partition waits for; index = partition. */
  readonly waiting: readonly (string | undefined)[]
  readonly errors: readonly { readonly code: string; readonly message: string; readonly sinceMs: number }[]
}

interface MirroredPartition {
  readonly pipeline: PartitionPipeline
  readonly watch: PartitionWatch
}

export class MirrorTopic {
  readonly id: MirrorId
  readonly topicId: MirrorRecord['topicId']
  /** Set by the promotion task. Undefined until that task has checked a promote. */
  promotion: PromotionStatus | undefined
  /** As PartitionSync saw it last, on the link coordinator. */
  sourcePartitions: number | undefined
  readonly #rules: TopicRules
  readonly #brokers: BrokerProgress | undefined
  readonly #options: MirrorTopicOptions
  readonly #partitions: MirroredPartition[] = []
  readonly #metrics: PartitionMetrics[] = []
  readonly #transientErrors: TransientErrors
  readonly #partitionLogger: Logger
  #stateEpoch: number

  constructor(options: MirrorTopicOptions) {
    this.#options = options
    const { linkId, mirrorTopic, topicId, stateEpoch } = options.record
    this.id = { linkId, mirrorTopic, topicId }
    this.#rules = new TopicRules(options)
    const { replication } = options.destination
    this.#brokers = replication && {
      end: partition => replication.brokersEnd(topicId, partition),
      commitBlocker: partition => replication.commitBlocker(topicId, partition),
    }
    this.topicId = topicId
    this.#stateEpoch = stateEpoch
    this.#partitionLogger = options.logger.child({ topic: mirrorTopic })
    const partitions = () => this.#partitions.length
    const retryTimeoutMs = () => options.settings().retryTimeoutMs
    this.#transientErrors = new TransientErrors(this.id, { ...options, partitions, retryTimeoutMs })
    this.#grow(options.record)
  }

  /** Index = partition. */
  get metrics(): readonly PartitionMetrics[] {
    return this.#metrics
  }

  /** For the watchdog, by partition. */
  get watches(): readonly PartitionWatch[] {
    return this.#partitions.map(({ watch }) => watch)
  }

  /** Fetches the partitions that have not failed, or none. Resolves when those that must not run have stopped. */
  async apply(record: MirrorRecord, fetching: boolean): Promise<void> {
    // A resume restarts the retry deadlines.
    if (record.stateEpoch !== this.#stateEpoch && record.transientErrors.length === 0) this.#transientErrors.forget()
    if (record.stateEpoch !== this.#stateEpoch || !this.#rules.hasCompaction) this.#rules.compaction()
    this.#stateEpoch = record.stateEpoch
    this.#grow(record)
    this.#meterTraffic()
    const failed = new Set(record.failures.map(failure => failure.partition))
    const stops = this.#partitions.map(({ pipeline }, partition) => {
      if (pipeline.isSuperseded && this.#leads(partition)) void pipeline.attach()
      if (!fetching || failed.has(partition) || !this.#leads(partition)) return this.#stop(pipeline)
      this.#metrics[partition]?.started(this.#options.clock.monotonicMs())
      pipeline.start()
      return undefined
    })
    await Promise.all(stops)
  }

  /** After it resolves nothing is fetched or appended any more. */
  async stop(): Promise<void> {
    await Promise.all(this.#partitions.map(({ pipeline }) => this.#stop(pipeline)))
  }

  /** A promote stops fetching before its decision. The topic must not keep records that the source has deleted. */
  #stop(pipeline: PartitionPipeline): Promise<void> {
    const isPromoted = isCatchingUp(this.#options.desired.mirror(this.id.linkId, this.id.mirrorTopic))
    const released = isPromoted ? pipeline.releaseLogStart() : undefined
    if (!released) return pipeline.stop()
    const warn = (error: unknown): void =>
      this.#partitionLogger.warn("the log start offset stays below the source's", { error: messageOf(error) })
    return released.catch(warn).then(() => pipeline.stop())
  }

  #grow({ startOffsets, sourceTopic }: MirrorRecord): void {
    for (let partition = this.#partitions.length; partition < startOffsets.length; partition++) {
      const bindingLimit = () => this.#options.source.fetcher.bindingLimit(sourceTopic, partition)
      const metrics = new PartitionMetrics(partition, this.#brokers, bindingLimit, this.#options.suspensions)
      const pipeline = this.#pipeline(metrics, startOffsets[partition] ?? 0)
      this.#metrics.push(metrics)
      this.#partitions.push({ pipeline, watch: this.#watch(metrics, pipeline) })
      if (this.#leads(partition)) void pipeline.attach()
    }
  }

  #meterTraffic(): void {
    const { desired, record, settings, clock } = this.#options
    const key = forwardingKeyOf(desired.mirror(record.linkId, record.mirrorTopic) ?? record)
    const isForwarded = settings().forwardsProduce ? (id: bigint) => isForwardedBy(key, id) : undefined
    for (const metrics of this.#metrics) metrics.meterTraffic(isForwarded, clock.monotonicMs())
  }

  /** Other partitions are mirrored by the nodes that lead them. */
  #leads(partition: number): boolean {
    return this.#options.destination.leads(this.topicId, partition)
  }

  #watch(metrics: PartitionMetrics, pipeline: PartitionPipeline): PartitionWatch {
    const { record, stallMs, clock, random, logger, incidents } = this.#options
    const { sourceTopic, mirrorTopic: topic } = record
    const report = (reason: string, isFirst: boolean) => {
      const { partition } = metrics
      logger.warn('a mirror partition is stalled', { topic, partition, reason })
      if (!isFirst) return incidents.count('stalled')
      this.#incident('stalled', `partition ${partition}: ${reason}`).catch(error =>
        logger.warn('an incident could not be recorded', { topic, partition, error: messageOf(error) }),
      )
    }
    return new PartitionWatch({ sourceTopic, metrics, pipeline, stallMs, report, clock, random })
  }

  #pipeline(metrics: PartitionMetrics, startOffset: number): PartitionPipeline {
    const { record, source, destination, clock, random } = this.#options
    const { sourceTopic } = record
    const { partition } = metrics
    return new PartitionPipeline({
      sourceTopic,
      startOffset,
      metrics,
      fetcher: source.fetcher,
      openLog: () => destination.appender.open(record.topicId, partition),
      sink: (log, signal) => this.#sink(metrics, log, signal),
      compareTail: (log, fromOffset, signal) =>
        this.#compareTail(this.#copies(partition, log, signal), fromOffset, signal),
      sourceStartAt: (offset, signal) => sourceStartAt({ source, sourceTopic, partition, signal }, offset),
      fail: (failure, signal) => this.#fail([partition], failure, signal),
      clock,
      random,
    })
  }

  /** No fetch runs until this has passed, so it must report a deleted, recreated or denied source topic itself. */
  async #compareTail(copies: AuditedCopies, fromOffset: number, signal: AbortSignal): Promise<string | undefined> {
    const reportTopic = async (cause?: unknown): Promise<void> => {
      const error = await this.#transientErrors.diagnose(copies.partition, signal, cause)
      if (!error) return
      await this.#owner(signal).onTransientError(error)
      throw new Error(blockedReason(error))
    }
    const difference = await divergenceFrom(copies, fromOffset).catch(async cause => {
      await reportTopic(cause)
      throw cause
    })
    if (difference !== undefined) await reportTopic()
    return difference
  }

  #sink(metrics: PartitionMetrics, log: MirrorLog, signal: AbortSignal): MirrorPartition {
    const { record, desired, destination, journal, recoveryLimits, settings, clock, random } = this.#options
    const { topicId, sourceClusterId, sourceTopicId } = record
    const { partition } = metrics
    const key = { topicId, partition, sourceClusterId }
    const { isolation, tracksLeaderEpochs, truncate } = destination.appender
    const ledger = new EpochLedger(key, { desired, journal, recordsLed: tracksLeaderEpochs })
    const owner = this.#owner(signal)
    const rules = this.#rules
    const current = (): MirrorRecord => desired.mirror(record.linkId, record.mirrorTopic) ?? record
    return new MirrorPartition({
      sourceTopicId,
      log,
      isolation,
      truncate: truncate && ((offset, evidence) => truncate(topicId, partition, offset, evidence)),
      copies: this.#copies(partition, log, signal),
      audits: this.#options.audits,
      rules,
      ledger,
      metrics,
      transactionalIds: this.#options.transactionalIds,
      trail: new LogStartTrail(
        () => recoveryLimits.neededRecords(record, partition),
        clock,
        () => rules.cutRange(partition)?.start,
      ),
      gate: new ProgressGate(() => recoveryLimits.progressLimit(record, partition)),
      owner,
      topicErrors: this.#transientErrors,
      suspensions: this.#options.suspensions,
      settings,
      followsLogStart: () => this.#options.topicConfigs.retentionOf(current()).origin === 'SOURCE',
      historyEnd: () => current().historyEnds?.[partition] ?? 0,
      clock,
      random,
      logger: this.#partitionLogger,
    })
  }

  #copies(partition: number, log: MirrorLog, signal: AbortSignal): AuditedCopies {
    const { record, desired, source, destination } = this.#options
    const { comparison } = destination.appender
    const { isCompacted } = this.#rules.compaction()
    // A reverse or a restore sets `rebatchedEnds` after this object was created.
    const { sourceTopic, rebatchedEnds } = desired.mirror(record.linkId, record.mirrorTopic) ?? record
    return {
      source,
      sourceTopic,
      partition,
      log,
      comparison,
      rebatchedEnd: rebatchedEnds?.[partition],
      isCompacted,
      signal,
    }
  }

  #owner(signal: AbortSignal): PartitionOwner {
    return {
      failed: (partition, failure) => this.#fail([partition], failure, signal),
      onTransientError: async error => {
        const verdict = await this.#transientErrors.seen(error, signal)
        if (verdict === undefined) return 'continue'
        if (error.kind === 'topic-id-changed') this.#options.incidents.count('topic_id_changed')
        // The error concerns the whole topic, so all its partitions fail in one durable write.
        await this.#fail([...this.#partitions.keys()], verdict, signal)
        return 'stop'
      },
      onDelayed: (partition, error) => {
        if (!signal.aborted) this.#options.delayedAppends.log({ topic: this.id.mirrorTopic, partition, error })
      },
      incident: (kind, message) => this.#incident(kind, message),
    }
  }

  async #fail(
    partitions: readonly number[],
    failure: { error: MirrorTopicError; reason: string },
    signal: AbortSignal,
  ): Promise<void> {
    const { changes, clock, random, logger } = this.#options
    const backoff = new Backoff({ initialMs: 100, maxMs: 10_000, random })
    logger.error('mirror partitions failed', { topic: this.id.mirrorTopic, partitions, ...failure })
    while (!signal.aborted) {
      try {
        return await changes.fail(
          this.id,
          partitions.map(partition => ({ partition, ...failure })),
        )
      } catch (error) {
        for (const partition of partitions) {
          const metrics = this.#metrics[partition]
          if (metrics) metrics.transientError = `${failure.reason}; this could not be recorded: ${messageOf(error)}`
        }
        logger.warn('a failure could not be recorded', { topic: this.id.mirrorTopic, error: messageOf(error) })
        await sleep(clock, backoff.nextMs(), signal)
      }
    }
  }

  /** Counted, and kept in the mirror's history. */
  async #incident(kind: IncidentKind, message: string): Promise<void> {
    const { incidents, changes, clock } = this.#options
    incidents.count(kind)
    const timeMs = clock.nowMs()
    await changes.note(this.id, record => withHistory(record, { event: kind, reason: message, timeMs }))
  }
}
