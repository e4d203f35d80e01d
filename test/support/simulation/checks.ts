/**
 * What must hold after every step of the simulation, and what more must hold when everything has healed. Violations are
 * thrown.
 */
import type { Uuid } from '../../../src/core/uuid.ts'
import { type BatchHeader, isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { isForwardedProducerId } from '../../../src/kafka/protocol/batches/forwarded-producer-id.ts'
import { linkConfigRows } from '../../../src/link/config/link-config-rows.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import { DesiredState } from '../../../src/link/state/desired-state.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { decodeStateRecord } from '../../../src/link/state/records/record-codec.ts'
import { CutoverWatch } from './cutovers.ts'
import type { SimulationFixture } from './fixture.ts'
import { linkOf } from './link-names.ts'
import { comparison, historyText, isFounded, livenessProblems, waitsForLostData } from './liveness.ts'
import { type LostRange, prefixProblem } from './prefix.ts'
import { Producers } from './producers.ts'
import { ProgressWatch } from './progress-checks.ts'
import type { Promises } from './promises.ts'
import { publishedDifference } from './published.ts'
import { convergenceProblems, type MirroredPartition, recordProblems, transactionProblems } from './reader-checks.ts'
import { judgeResumedFailovers } from './recovery-checks.ts'
import { missingSchemas, schemaProblems } from './schemas.ts'
import type { SourceModel } from './source-model.ts'
import { statusProblems } from './status-checks.ts'
import { syncProblems } from './sync-checks.ts'

export class Violation extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'Violation'
  }
}

function demand(condition: boolean, message: () => string): void {
  if (!condition) throw new Violation(message())
}

function demandNone(problems: Iterable<string>): void {
  for (const problem of problems) throw new Violation(problem)
}

export class Checks {
  readonly cutovers: CutoverWatch
  readonly producers: Producers
  readonly #fixture: SimulationFixture
  readonly #promises: Promises
  readonly #progress: ProgressWatch
  /** What is durable, by our own reading of the records. */
  readonly #durable = new DesiredState()
  #read = 0
  /** Every incident that a history has had, as `event: reason`, by topic id and partition. */
  readonly #incidents = new Map<string, Set<string>>()
  /** Topics that may be written: their stop was recorded properly. Log ends at that time. */
  readonly #stopped = new Map<Uuid, readonly number[]>()
  /** Stop points once recorded, as text. */
  readonly #stopPoints = new Map<Uuid, string>()
  readonly #checked = new WeakMap<FakePartition, string>()

  constructor(fixture: SimulationFixture, promises: Promises) {
    this.#fixture = fixture
    this.#promises = promises
    this.#progress = new ProgressWatch(fixture)
    this.cutovers = new CutoverWatch(fixture)
    this.producers = new Producers(fixture, this.cutovers)
    const { onChange } = fixture.witness
    fixture.witness.onChange = change => {
      if (change.kind === 'mirror') promises.onMirror(change.record.mirrorTopic, change.record.topicId)
      onChange(change)
    }
  }

  async afterStep(): Promise<void> {
    judgeResumedFailovers(this.#fixture)
    const { cluster, witness } = this.#fixture
    const { stateRecords } = cluster
    for (; this.#read < stateRecords.length; this.#read++) {
      const record = stateRecords[this.#read]
      if (!record) continue
      const change = decodeStateRecord(record)
      demand(change.kind !== 'garbage' && change.kind !== 'unreadable', () => `a state record is ${change.kind}`)
      this.#durable.apply(change)
      if (change.kind === 'mirror') this.#recorded(change.record)
    }
    demand(witness.violations.length === 0, () => witness.violations.join('\n  '))
    for (const record of this.#durable.mirrors()) this.#checkMirror(record)
    for (const topic of cluster.topics.values()) {
      this.#checkFence(topic)
      this.#checkStopped(topic)
    }
    this.#checkPromises()
    demandNone(this.cutovers.problems())
    demandNone(this.producers.problems())
    demandNone(this.#progress.problems())
    demandNone(await statusProblems(this.#fixture))
  }

  /** Everything works again and had time: mirrors that can go on are equal to their source. */
  async atEnd(): Promise<void> {
    await this.afterStep()
    const difference = publishedDifference(this.#fixture.cluster.statusRecords, this.#durable)
    demand(difference === undefined, () => `what is published is not what the state says: ${difference}`)
    demandNone(this.cutovers.problemsAtEnd())
    demandNone(schemaProblems(this.#fixture))
    demandNone(livenessProblems(this.#fixture))
    demandNone(syncProblems(this.#fixture, this.#durable))
    for (const record of this.#durable.mirrors())
      for (const partition of record.startOffsets.keys()) {
        this.#checkReaders(record, partition, recordProblems)
        const isPromoted = record.history.at(-1)?.event === 'caughtUp'
        const isFollowing =
          record.state !== 'STOPPED' &&
          record.failures.every(one => one.partition !== partition) &&
          !waitsForLostData(this.#fixture, record)
        if (isPromoted || isFollowing) this.#checkReaders(record, partition, convergenceProblems)
      }
    demandNone(await this.producers.problemsAtEnd())
  }

  #noteIncidents({ history, topicId }: MirrorRecord): void {
    for (const { event, reason } of history) {
      const [, partition] = /^partition (\d+): /.exec(reason) ?? []
      if (partition === undefined) continue
      const known = this.#incidents.get(`${topicId}-${partition}`) ?? new Set<string>()
      if (!known.has(`${event}: ${reason}`) && event.includes('_')) this.#fixture.count(event)
      this.#incidents.set(`${topicId}-${partition}`, known.add(`${event}: ${reason}`))
    }
  }

  /** The numbers that `pattern` captures in each incident of the partition that it matches. */
  #declared({ topicId }: MirrorRecord, partition: number, pattern: RegExp): number[][] {
    const incidents = [...(this.#incidents.get(`${topicId}-${partition}`) ?? [])]
    return incidents.map(text => pattern.exec(text)?.slice(1).map(Number)).filter(found => found !== undefined)
  }

  #checkReaders(record: MirrorRecord, partition: number, check: (mirror: MirroredPartition) => Iterable<string>): void {
    const log = this.#fixture.logsOf(record)[partition]
    const source = this.#sourceOf(record).everyTopic.get(record.sourceTopicId)?.partitions[partition]
    if (!log || !source) return
    const incidents = this.#incidents.get(`${record.topicId}-${partition}`) ?? new Set()
    const stopOffset = record.stopPoints[partition]?.stopOffset ?? Number.POSITIVE_INFINITY
    for (const problem of check({ log, source, incidents, stopOffset }))
      throw new Violation(
        `${record.mirrorTopic}-${partition}: ${problem}\n${comparison(log, source)}\n  ${historyText(record)}`,
      )
  }

  /** The batches of a mirror without the declared markers that its source never had. */
  #withoutRepairs(record: MirrorRecord, partition: number, log: FakePartition): FakePartition['batches'] {
    const declared = this.#declared(record, partition, /^lost_marker: .* to (\d+)$/).flat()
    const histories = this.#sourceOf(record).everyTopic.get(record.sourceTopicId)?.partitions[partition]?.histories
    const isOfSource = ({ crc, baseOffset }: BatchHeader) =>
      histories?.some(({ batches }) =>
        batches.some(({ header }) => header.crc === crc && header.baseOffset === baseOffset),
      )
    return log.batches.filter(
      ({ header }) => !isControl(header) || declared.every(last => header.baseOffset <= last) || isOfSource(header),
    )
  }

  #recorded(record: MirrorRecord): void {
    for (const failure of record.failures)
      demand(
        isFounded(this.#fixture, record, failure),
        () => `${record.mirrorTopic} has failed without a cause: ${failure.error}, ${failure.reason}`,
      )
    this.#noteIncidents(record)
    const points = record.stopPoints
      .map(point => `${point.partition}:${point.stopOffset}:${point.lastSourceEpoch}`)
      .join()
    const before = this.#stopPoints.get(record.topicId)
    if (before !== undefined)
      demand(before === points, () => `stop points of ${record.mirrorTopic} changed from ${before} to ${points}`)
    if (points !== '') this.#stopPoints.set(record.topicId, points)
    if (record.state === 'STOPPED' && !this.#stopped.has(record.topicId)) this.#checkStop(record)
  }

  /** STOPPED became durable just now, or a moment ago. */
  #checkStop(record: MirrorRecord): void {
    const logs = this.#fixture.logsOf(record)
    const name = record.mirrorTopic
    const isPromote = record.history.at(-1)?.event === 'caughtUp'
    this.#fixture.count(isPromote ? 'promotes' : 'failovers')
    if (isPromote) demandNone(missingSchemas(this.#fixture, record))
    demand(
      this.#wasRequested(record),
      () => `${name} was stopped and nobody had asked for it\n  ${historyText(record)}`,
    )
    for (const [partition, log] of logs.entries()) {
      const point = record.stopPoints[partition]
      demand(log.flushedOffset >= log.logEndOffset, () => `${name}-${partition} is STOPPED with unflushed data`)
      demand(log.openTransactions().length === 0, () => `${name}-${partition} is STOPPED with open transactions`)
      demand(log.leaderEpoch > 0, () => `${name}-${partition} is STOPPED in its old leader epoch`)
      const dataEnd = log.logEndOffset - (point?.openTransactions ?? 0)
      demand(
        point?.stopOffset === dataEnd,
        () => `${name}-${partition} stopped at ${point?.stopOffset}, its data ends at ${dataEnd}`,
      )
      for (const { header } of log.batches)
        demand(
          header.producerId <= this.#fixture.cluster.producerIdFloor || isForwardedProducerId(header.producerId),
          () => `${name}-${partition}: no producer id barrier`,
        )
    }
    this.#stopped.set(
      record.topicId,
      logs.map(log => log.logEndOffset),
    )
  }

  #wasRequested(record: MirrorRecord): boolean {
    if (record.history.at(-1)?.event === 'caughtUp')
      return [this.#promises, this.cutovers].some(({ promoting }) => promoting.has(record.topicId))
    return (
      this.#promises.failingOver.has(record.topicId) || this.#durable.link(record.linkId)?.deletingSinceMs !== undefined
    )
  }

  #checkMirror(record: MirrorRecord): void {
    for (const [partition, log] of this.#fixture.logsOf(record).entries()) {
      const name = `${record.mirrorTopic}-${partition}`
      const source = this.#sourceOf(record).everyTopic.get(record.sourceTopicId)?.partitions[partition]
      if (!source || !this.#hasChanged(log)) continue
      this.#checkReaders(record, partition, transactionProblems)
      const problem = source.compaction
        ? undefined
        : prefixProblem(this.#mirrored(record, partition, log), source.histories, this.#lostOf(record, partition))
      demand(problem === undefined, () => `${name}: ${problem}\n${comparison(log, source)}\n  ${historyText(record)}`)
      const allowed = Math.max(source.highestLogStart, record.startOffsets[partition] ?? 0)
      demand(
        log.logStartOffset <= allowed,
        () => `${name} starts at ${log.logStartOffset}, its source never above ${allowed}`,
      )
    }
  }

  /** Also after the deletion of its link. */
  #checkStopped({ topicId, name, logs }: { topicId: Uuid; name: string; logs: readonly FakePartition[] }): void {
    const ends = this.#stopped.get(topicId) ?? []
    demand(
      ends.every((end, partition) => end === logs[partition]?.logEndOffset),
      () => `${name} moved after it was STOPPED`,
    )
  }

  /** True at the first call after the log has changed. */
  #hasChanged(log: FakePartition): boolean {
    const state = `${log.logStartOffset} ${log.logEndOffset} ${log.batches.length} ${log.batches.at(-1)?.header.crc}`
    const isNew = this.#checked.get(log) !== state
    this.#checked.set(log, state)
    return isNew
  }

  /** Every topic here was made to be a mirror. */
  #checkFence({ topicId, name }: { topicId: Uuid; name: string }): void {
    const { nodes } = this.#fixture
    for (const { engine, stateLog, other } of nodes.all) {
      // The brokers' write fence protects a new mirror until a follower has replayed its creation.
      if (other && stateLog.position < nodes.stateTopic.records.length) continue
      demand(
        engine.writeStatus(topicId, name).kind !== 'writable' || this.#stopped.has(topicId),
        () => `${name} (${topicId}) can be written before its time`,
      )
    }
  }

  #checkPromises(): void {
    const { links, mirrors, configs } = this.#promises
    for (const [name, acknowledged] of links) {
      const isThere = this.#durable.linkByName(name) !== undefined
      demand(
        isThere === (acknowledged === 'created'),
        () => `link ${name} was ${acknowledged}; is it there: ${isThere}`,
      )
    }
    const west = this.#durable.linkByName('west')
    for (const [key, value] of configs) {
      const now = west?.configs.get(key) ?? String(linkConfigRows[key as keyof typeof linkConfigRows].default)
      demand(now === value, () => `the acknowledged property ${key}=${value} is ${now}`)
    }
    for (const [topic, acknowledged] of mirrors) {
      const link = this.#durable.linkByName(linkOf(topic))
      const record = link && this.#durable.mirror(link.linkId, topic)
      // A forced deletion of the link also fails over a mirror whose creation was accepted a moment before.
      if (linkOf(topic) === 'east' && (!link || link.deletingSinceMs !== undefined)) {
        mirrors.delete(topic)
        continue
      }
      // A cutover promotes its mirrors, and can withdraw a promote.
      if (record && acknowledged !== 'stopped' && this.cutovers.promoting.has(record.topicId)) continue
      const right = {
        created: ['ACTIVE', 'FAILED'],
        promoted: ['PENDING_STOPPED', 'STOPPED', 'FAILED'],
        paused: ['PAUSED', 'FAILED'],
        resumed: ['ACTIVE', 'PAUSED', 'FAILED'],
        stopped: ['STOPPED'],
      }[acknowledged]
      demand(
        record !== undefined && right.includes(record.state),
        () => `${topic} was ${acknowledged} and is ${record?.state}\n  ${record && historyText(record)}`,
      )
    }
  }

  #sourceOf({ sourceClusterId }: MirrorRecord): SourceModel {
    return this.#fixture.modelOf(sourceClusterId)
  }

  #lostOf(record: MirrorRecord, partition: number): readonly LostRange[] {
    const ranges = this.#declared(record, partition, /^out_of_range: .* offsets (\d+) to (\d+) /)
    return ranges.map(([from = 0, to = 0]) => ({ from, to }))
  }

  /** Without the markers that a stop of ours appended. */
  #mirrored(record: MirrorRecord, partition: number, log: FakePartition) {
    const stopOffset = record.stopPoints[partition]?.stopOffset ?? Number.POSITIVE_INFINITY
    const batches = this.#withoutRepairs(record, partition, log).filter(
      ({ header }) => header.baseOffset < stopOffset || !isControl(header),
    )
    const startOffset = record.startOffsets[partition] ?? 0
    return {
      logStartOffset: log.logStartOffset,
      logEndOffset: Math.min(log.logEndOffset, stopOffset),
      batches,
      startOffset: log.logEndOffset === 0 ? 0 : startOffset,
    }
  }
}
