/** One mirror topic as applications observe it at the destination, and the rules for what they may observe. */
import assert from 'node:assert/strict'
import type { PartitionLog } from '../../../../src/broker/log/partition-log.ts'
import { AclPermission } from '../../../../src/broker/metadata/acl.ts'
import { clientOf, testClient } from '../../../../src/broker/server/fakes/test-node.ts'
import type { Uuid } from '../../../../src/core/uuid.ts'
import { isControl } from '../../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../../src/kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../../../src/kafka/protocol/batches/build-batch.ts'
import { FILLER_HEADER } from '../../../../src/kafka/protocol/batches/filler-record.ts'
import { recordsIn } from '../../../../src/kafka/protocol/batches/records-of.ts'
import { ErrorCode, errorName } from '../../../../src/kafka/protocol/errors.ts'
import { ProduceApi } from '../../../../src/kafka/protocol/messages/00-produce.ts'
import { OffsetFetchApi } from '../../../../src/kafka/protocol/messages/09-offset-fetch.ts'
import type { StopPoint } from '../../../../src/link/api/engine-api.ts'
import type { Chronicle } from './chronicle.ts'
import { ALTER_CLUSTER, APPLICATION, SYNCED_APPLICATION, TOPIC_PREFIX } from './destination-rules.ts'
import { GROUP } from './plan.ts'
import type { SimulatedBroker } from './simulated-broker.ts'
import { type RecordFields, type SourcePartition, type SourceTopic, textOf } from './source.ts'

type Surroundings = Chronicle & { readonly destination: SimulatedBroker }

/** The documented limits under which a record can land at a wrong offset. */
export type Disturbance = 'foreign writes' | 'late writes'

/** The brokers' defaults of the configs that the write fence overrides. */
export const DEFAULTS: Readonly<Record<string, string>> = {
  'retention.ms': '604800000',
  'retention.bytes': '-1',
  'cleanup.policy': 'delete',
  'max.message.bytes': '1048588',
  'compression.type': 'producer',
  'message.timestamp.type': 'CreateTime',
  'message.timestamp.before.max.ms': '9223372036854775807',
  'message.timestamp.after.max.ms': '3600000',
}

/** How many batches of a node can land behind a foreign write. */
const BEHIND_FOREIGN_MAX = 5

export const NO_CLUSTER_ALTER = `no ${ALTER_CLUSTER.join(' ')}`

export class MirrorPartition {
  readonly source: SourcePartition
  /** The log has been checked below this offset. */
  checkedEnd = 0
  /** The log end when applications could first write. */
  releasedAt: number | undefined
  /** The last offset that differs from the source, and how. */
  wrong: { readonly offset: number; readonly text: string } | undefined
  firstWrongOffset: number | undefined
  /** The log end when a node last began to read its position, after the stop was requested. */
  endAtLastRead: number | undefined
  /** A failover may end the log with markers, at offsets where the source has records. */
  sealedAt: number | undefined
  hasForeignWrite = false
  /** The batches of nodes that have a record at a wrong offset. */
  misplacedBatches = 0
  lastFiller = -1
  hasRecords = false
  hasTombstones = false

  constructor(source: SourcePartition) {
    this.source = source
  }
}

export class Mirror {
  readonly source: SourceTopic
  readonly partitions: readonly MirrorPartition[]
  readonly disturbances = new Set<Disturbance>()
  /** When the operator first sent each request, which may have taken effect whatever the response. */
  readonly requestedMs: { promote?: number; failover?: number; acceptFillers?: number } = {}
  /** What a response has promised, unless the mirror has failed since. */
  readonly accepted = new Set<'create' | 'stop'>()
  /** The configs that differed from the source's when applications could first write. */
  keptConfigs: string[] = []
  /** The last promote or failover got an error, so the operator may have to repeat it. */
  isStopRefused = false
  /** The last resume was refused, because the mirror differs from the source. */
  isResumeRefused = false
  isReleased = false
  #wasFenced = false
  readonly #site: Surroundings

  constructor(site: Surroundings, source: SourceTopic) {
    this.#site = site
    this.source = source
    this.partitions = source.partitions.map(partition => new MirrorPartition(partition))
  }

  get name(): string {
    return this.source.name
  }

  get topicId(): Uuid | undefined {
    return this.#site.destination.node.controller.image.topicIds.get(this.name)
  }

  get stopRequestedMs(): number | undefined {
    const { promote = Number.POSITIVE_INFINITY, failover = Number.POSITIVE_INFINITY } = this.requestedMs
    return Number.isFinite(Math.min(promote, failover)) ? Math.min(promote, failover) : undefined
  }

  /** A coordinator that retries can repeat the marker of an empty transaction. */
  get mayBeDamaged(): boolean {
    const { plan } = this.#site
    return this.disturbances.size > 0 || (plan.gapFill === 'transactions' && this.#site.hadFault('leader change'))
  }

  /** What consumers can still read that the source does not have at that offset. */
  get damage(): string | undefined {
    return this.partitions.find(each => (each.wrong?.offset ?? -1) >= this.log(each).logStartOffset)?.wrong?.text
  }

  /** True if only late writes have damaged it, after a node had read each log end for the last time. */
  isDamagedAfter(stopPoints: readonly StopPoint[]): boolean {
    const isAfter = ({ source, firstWrongOffset: offset, endAtLastRead }: MirrorPartition): boolean =>
      offset === undefined ||
      (offset >= (endAtLastRead ?? Number.POSITIVE_INFINITY) &&
        stopPoints.some(({ partition, stopOffset }) => partition === source.index && offset >= stopOffset))
    const isLateOnly = this.disturbances.has('late writes') && !this.disturbances.has('foreign writes')
    return isLateOnly && !this.#maySeal && this.partitions.every(isAfter)
  }

  get hasFenceAcls(): boolean {
    const { acls } = this.#site.destination.node.controller.image
    return [...acls.values()].some(acl => acl.resourceName === this.name && acl.permissionType === AclPermission.DENY)
  }

  log({ source }: MirrorPartition): PartitionLog {
    return this.#site.destination.node.partition(this.name, source.index).log
  }

  mayWrite(user: string): boolean {
    return this.#site.destination.mayWrite(user, this.name)
  }

  disturb(disturbance: Disturbance): void {
    this.#site.note(`${this.name} is disturbed by ${disturbance}`)
    this.#site.count(disturbance)
    this.disturbances.add(disturbance)
  }

  /** A super user writes to the mirror. Once a stop is requested, that would be the write of an application. */
  async writeForeign(partition: MirrorPartition): Promise<void> {
    if (!this.#site.destination.isUp || !this.accepted.has('create') || this.stopRequestedMs !== undefined) return
    this.disturb('foreign writes')
    partition.hasForeignWrite = true
    await this.#produce(partition, undefined)
  }

  /** Runs at every change of the destination's metadata, so no moment without a fence is missed. */
  checkFence(): void {
    if (!this.topicId) return
    const isOpen = this.mayWrite(APPLICATION)
    if (this.isReleased) return assert(isOpen, `${this.name} is fenced again after applications could write`)
    // Without this permission, the nodes create a mirror without a fence, and warn of that.
    const mayLackFence = this.#site.hadFault(NO_CLUSTER_ALTER)
    const isBypassed = !isOpen && this.mayWrite(SYNCED_APPLICATION)
    assert(!isBypassed || mayLackFence, `a synced grant lets an application write to ${this.name}`)
    if (!isOpen) this.#wasFenced = true
    else if (this.#wasFenced || !mayLackFence) this.release()
  }

  /** Applications write from now on. */
  release(): void {
    if (this.isReleased) return
    const site = this.#site
    const { promote, failover } = this.requestedMs
    site.note(`applications can write to ${this.name}`)
    assert(this.stopRequestedMs !== undefined, `applications can write to ${this.name}, although nothing stops it`)
    assert(this.mayWrite(APPLICATION), `${this.name} has stopped, but applications cannot write`)
    this.isReleased = true
    const promotedMs = failover === undefined ? promote : undefined
    site.count(promotedMs === undefined ? 'failovers' : 'promotes')
    for (const partition of this.partitions) {
      const [end, wanted] = [this.log(partition).logEndOffset, partition.source.end.at(promotedMs ?? -1)]
      partition.releasedAt = end
      assert(promotedMs === undefined || end >= wanted, `${partition.source} is promoted at ${end}, below ${wanted}`)
      site.time.after(0, () => void this.writeAsApplication(partition))
    }
    this.keptConfigs = this.differingConfigs(promotedMs)
    const mayBeRefused = ['refused configs', `no ALTER_CONFIGS TOPIC ${TOPIC_PREFIX}`].some(fault =>
      site.hadFault(fault, this.stopRequestedMs),
    )
    // A stop holds the retention for a group with unread records. `checkStopped` requires its warning.
    const mayBeHeld = site.plan.has('groups')
    const isHeld = mayBeHeld && site.destination.overrides(this.name).get('retention.ms') === '-1'
    const refused = this.keptConfigs.filter(key => !isHeld || key !== 'retention.ms')
    assert(refused.length === 0 || mayBeRefused, `${this.name} is writable with its ${refused}`)
    if (refused.length > 0) site.count('stops with refused configs')
  }

  /** A late batch can repeat deleted fillers, which look correct if the source has deleted those offsets since. */
  noteLateFillers(): void {
    if (!this.disturbances.has('late writes')) return
    for (const partition of this.partitions) {
      const { source, lastFiller } = partition
      const { logStartOffset } = this.log(partition)
      if (lastFiller >= logStartOffset) this.#misplaced(partition, logStartOffset, `${source} starts with late fillers`)
    }
  }

  /** The keys whose value the source has not had since that time. */
  differingConfigs(sinceMs = 0): string[] {
    const overrides = this.#site.destination.overrides(this.name)
    const versions = this.source.configs.since(sinceMs)
    return Object.entries(DEFAULTS).flatMap(([key, inherited]) =>
      versions.some(configs => (configs[key] ?? inherited) === (overrides.get(key) ?? inherited)) ? [] : key,
    )
  }

  /** Sends nothing to a mirror that is known to lack its fence. */
  async writeAsApplication(partition: MirrorPartition): Promise<void> {
    const { isReleased } = this
    const { destination } = this.#site
    if (!destination.isUp || !this.topicId || (!isReleased && !this.#wasFenced)) return
    const errorCode = await this.#produce(partition, APPLICATION)
    if (!destination.isUp) return
    const expected = isReleased ? ErrorCode.NONE : ErrorCode.TOPIC_AUTHORIZATION_FAILED
    assert.equal(errorName(errorCode), errorName(expected), `an application's write to ${partition.source}`)
    this.#site.count(isReleased ? 'accepted application writes' : 'refused application writes')
  }

  /** Checks what has been appended since the last call. */
  async checkRecords(): Promise<void> {
    for (const partition of this.topicId ? this.partitions : []) {
      const log = this.log(partition)
      const { logStartOffset, logEndOffset: maxOffset } = log
      const isKept = logStartOffset <= partition.source.start
      assert(isKept, `${partition.source} starts at ${logStartOffset}, above the source's ${partition.source.start}`)
      partition.checkedEnd = Math.max(partition.checkedEnd, logStartOffset)
      while (partition.checkedEnd < maxOffset) {
        const read = await log.read({ offset: partition.checkedEnd, maxOffset, maxBytes: 1 << 20, minOneBatch: true })
        assert(read.kind === 'batches', `${partition.source} cannot be read`)
        const { records } = read
        for (const header of batchesIn(records)) {
          if (isControl(header)) this.#checkOffset(partition, header.baseOffset, undefined)
          else for (const record of recordsIn(records, header)) this.#checkOffset(partition, record.offset, record)
          if (!isControl(header) && header.producerId >= 0n && (partition.wrong?.offset ?? -1) >= header.baseOffset)
            this.#countMisplacedBatch(partition)
          partition.checkedEnd = header.lastOffset + 1
        }
      }
    }
  }

  /** The group's offsets by partition, or undefined while their coordinator loads. */
  async groupOffsets(): Promise<Map<number, number> | undefined> {
    const topics = [{ name: this.name, partitionIndexes: [...this.partitions.keys()] }]
    const response = await this.#site.destination.node.call(OffsetFetchApi, { groupId: GROUP, topics }, { version: 7 })
    if (response?.errorCode !== ErrorCode.NONE) return undefined
    const entries = response.topics.flatMap(({ partitions }) => partitions)
    for (const { partitionIndex, committedOffset, metadata } of entries.filter(each => each.committedOffset >= 0n)) {
      const partition = this.partitions[partitionIndex] as MirrorPartition
      const { source } = partition
      // The metadata names the source's offset. An offset that is clamped to the mirror's log has none.
      const isCopy = (offset: number): boolean =>
        metadata
          ? metadata === `@${offset}` && source.groupOffset.since(0).includes(offset)
          : offset <= Math.max(source.groupOffset.now, source.start)
      // A stop moves the group past the marker that seals the log.
      const before = Number(committedOffset) - 1
      const isValid = isCopy(before + 1) || (isCopy(before) && (await this.#isMarker(partition, before)))
      assert(isValid, `the group has offset ${committedOffset} (${metadata}) in ${source}, which the source never had`)
    }
    return new Map(entries.map(({ partitionIndex, committedOffset }) => [partitionIndex, Number(committedOffset)]))
  }

  async #isMarker(partition: MirrorPartition, offset: number): Promise<boolean> {
    const read = await this.log(partition).read({ offset, maxOffset: offset + 1, maxBytes: 1, minOneBatch: true })
    return read.kind === 'batches' && batchesIn(read.records).some(isControl)
  }

  /** Without a record, the offset has a marker. */
  #checkOffset(partition: MirrorPartition, offset: number, record: RecordFields | undefined): void {
    const site = this.#site
    const { source, releasedAt = Number.POSITIVE_INFINITY } = partition
    const expected = source.committed.get(offset)
    const place = `offset ${offset} of ${source}`
    if (offset < partition.checkedEnd) return
    const hasConsent = site.plan.has('acceptsFillers') || this.requestedMs.acceptFillers !== undefined
    if (offset >= releasedAt) {
      if (!record || String(record.key) === APPLICATION || this.#admitsLateBatches) return
      assert.fail(`a node has appended ${place} after applications could write`)
    } else if (record && partition.sealedAt !== undefined)
      this.#misplaced(
        partition,
        offset,
        `${place} has a record, but a marker has replaced offset ${partition.sealedAt}`,
      )
    else if (record && textOf(record) === expected) {
      partition.hasRecords = true
      site.count('records')
    } else if (record?.key?.length === 0 && offset < source.start) {
      assert(hasConsent || !partition.hasRecords, `${place} has a filler, which the operator has not accepted`)
      partition.lastFiller = offset
    } else if (expected === undefined && offset < source.lastStableOffset && !record) site.count('markers')
    else if (!record && offset < source.start && offset === this.log(partition).logStartOffset)
      site.count('markers after skipped offsets')
    // The mirror keeps its older records for the recovery point, so the skipped offsets stay in its log.
    else if (!record && offset < source.start && hasConsent && site.plan.has('groups'))
      site.count('markers behind kept records')
    else if (expected === undefined && record?.headers[0]?.key === FILLER_HEADER.key && site.plan.has('tombstones')) {
      assert(this.source.isCompacted && !record.value, `${place} has a filler that compaction does not remove`)
      partition.hasTombstones = true
      site.count('filler tombstones')
    } else if (!record && this.requestedMs.failover !== undefined) {
      partition.sealedAt ??= offset
      site.count('markers of failovers')
    } else
      this.#misplaced(partition, offset, `${place} has ${record ? textOf(record) : 'a marker'} instead of ${expected}`)
  }

  /** The marker of a failover shuts out a batch however late it is. Without one, only time does. */
  get #admitsLateBatches(): boolean {
    return this.disturbances.has('late writes') && !(this.#maySeal && this.damage === undefined)
  }

  get #maySeal(): boolean {
    const site = this.#site
    const hasMarkers = site.plan.gapFill === 'markers' && !site.hadFault(NO_CLUSTER_ALTER, this.stopRequestedMs)
    return hasMarkers && this.requestedMs.promote === undefined
  }

  /** A node must stop at the first response with a wrong offset, not only when it next reads the log. */
  #countMisplacedBatch(partition: MirrorPartition): void {
    const { source, hasForeignWrite } = partition
    if (!hasForeignWrite || this.disturbances.has('late writes')) return
    this.#site.count('batches behind foreign writes')
    const count = ++partition.misplacedBatches
    assert(count <= BEHIND_FOREIGN_MAX, `${count} batches have landed behind a foreign write to ${source}`)
  }

  #misplaced(partition: MirrorPartition, offset: number, text: string): void {
    assert(this.mayBeDamaged, text)
    partition.wrong = { offset, text }
    partition.firstWrongOffset ??= offset
  }

  async #produce({ source }: MirrorPartition, user: string | undefined): Promise<number> {
    const { destination, time } = this.#site
    const record = { timestamp: BigInt(time.nowMs()), key: Buffer.from(user ?? 'foreign'), value: null }
    const partitionData = [{ index: source.index, records: buildBatch({ records: [record] }) }]
    const request = { acks: -1, timeoutMs: 1000, topicData: [{ name: this.name, partitionData }] }
    const client = user === undefined ? testClient() : clientOf(user)
    const response = await destination.node.call(ProduceApi, request, { version: 11, client })
    return response?.responses[0]?.partitionResponses[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR
  }
}
