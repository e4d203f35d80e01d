/** Takes a scratch topic through the life of a mirror, with the adapter that the nodes use. A step rejects with its cause. */

import { WriteRefused } from '../../../adapters/destination/client/append/write-failures.ts'
import type { ClientDestination } from '../../../adapters/destination/client/client-destination.ts'
import { allow, topicPattern } from '../../../adapters/destination/client/fence/fence-rules.ts'
import type { Environment } from '../../../adapters/destination/client/members/environment.ts'
import { AclOperation } from '../../../broker/metadata/authorizer.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { checkRemoval } from '../../../core/vocabulary/evidence.ts'
import { textsOf } from '../../../core/vocabulary/warnings.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import type { AclBinding, MirrorLog } from '../../../link/ports/index.ts'
import { retrying } from './retrying.ts'

const START_OFFSET = 3
const YEAR_MS = 365 * 24 * 60 * 60 * 1000

export class ScratchMirror {
  readonly name: string
  readonly #destination: ClientDestination
  readonly #environment: Environment
  #intended: ReadonlyMap<string, string> = new Map([['message.timestamp.type', 'CreateTime']])
  #topicId: Uuid | undefined
  #log: MirrorLog | undefined
  #isReleased = false
  #grants: readonly AclBinding[] = []

  constructor(destination: ClientDestination, environment: Environment, name: string) {
    this.#destination = destination
    this.#environment = environment
    this.name = name
  }

  get topicId(): Uuid {
    if (this.#topicId === undefined) throw new Error(`${this.name} does not exist`)
    return this.#topicId
  }

  async create(): Promise<void> {
    const request = { name: this.name, partitions: 1, replicationFactor: -1, configs: this.#intended }
    const result = await this.#destination.createTopic(request, { validateOnly: false })
    if (!result.ok) throw new Error(result.message)
    this.#topicId = result.topic.topicId
  }

  /** Lets a principal that does not exist write, as ACL sync would. The fence must then deny that. */
  async grantWriter(): Promise<void> {
    this.#grants = [allow(topicPattern(this.name), `User:${this.name}`, AclOperation.WRITE)]
    const [refused] = await this.#destination.createAcls(this.#grants)
    if (refused) throw new Error(refused.message)
  }

  async startLate(): Promise<void> {
    const { clock } = this.#environment
    const log = await retrying(clock, () => this.#destination.appender.open(this.topicId, 0))
    this.#log = log
    await retrying(clock, async () => {
      await log.reclaim()
      const { logStartOffset } = await log.startAt(START_OFFSET)
      if (logStartOffset !== START_OFFSET)
        throw new Error(`the log starts at ${logStartOffset}, not at ${START_OFFSET}`)
    })
  }

  /** Appends a record that is a year old, in a zstd batch, after an offset gap of that size. It then reads it back. */
  async append(gap: number): Promise<void> {
    const { clock } = this.#environment
    const log = this.#log
    if (!log) throw new Error(`${this.name} has not started`)
    const baseOffset = log.state().logEndOffset + gap
    const record = { timestamp: BigInt(clock.nowMs() - YEAR_MS), key: Buffer.from('check'), value: Buffer.alloc(100) }
    await retrying(clock, async () => {
      await log.reclaim()
      const expectedEndOffset = log.state().logEndOffset
      if (expectedEndOffset > baseOffset) return
      const result = await log.append(buildBatch({ baseOffset, records: [record], compression: 'zstd' }), {
        expectedEndOffset,
      })
      if (result.kind !== 'appended')
        throw result.kind === 'fatal' ? new WriteRefused(result.reason) : new Error(result.reason)
    })
    await retrying(clock, async () => {
      await log.refresh()
      const bytes = await log.readBatches({ offset: baseOffset, maxBytes: 1 })
      const [stored] = [...batchesIn(bytes)].flatMap(header => (isControl(header) ? [] : recordsOf(bytes, header)))
      if (stored?.offset !== baseOffset || stored.timestamp !== record.timestamp)
        throw new Error(`the record for offset ${baseOffset} was stored at another offset, or with another timestamp`)
    })
  }

  /** As when the source topic becomes compacted. */
  async compact(): Promise<void> {
    const intended = new Map([...this.#intended, ['cleanup.policy', 'compact']])
    await this.#destination.fence?.follow(this.topicId, intended)
    this.#intended = intended
  }

  /** Resolves to the warnings about refused configs. */
  async failOver(): Promise<readonly string[]> {
    const pass = async (): Promise<void> => {}
    await this.#destination.handOver.prepare({
      ...this.#environment,
      topic: this.name,
      topicId: this.topicId,
      action: 'failover',
      startOffsets: [START_OFFSET],
      partitions: [0],
      recordStopPoints: pass,
      assertCoordinator: () => {},
      phase: { barrier: pass, begin: pass, poll: pass, once: () => Promise.reject(new Error('no other topic stops')) },
    })
    return await this.release()
  }

  /** Restores the configs and removes all ACLs, also after a failed step. */
  async release(): Promise<readonly string[]> {
    if (this.#isReleased) return []
    const { handOver, fence } = this.#destination
    const topicId = this.#topicId
    const completion = { action: 'failover', plan: '', endOffsets: [], configs: this.#intended } as const
    const warnings =
      topicId === undefined ? await fence?.forget(this.name) : await handOver.complete({ ...completion, topicId })
    checkRemoval('ACL', this.#grants, { reason: 'reserved_name', pattern: new RegExp(`^${this.name}$`) })
    const [refused] = this.#grants.length === 0 ? [] : await this.#destination.deleteAcls(this.#grants)
    if (refused) throw new Error(refused.message)
    await fence?.withdraw(() => false)
    this.#isReleased = true
    return textsOf(warnings ?? [])
  }
}
