/** One cluster's copy of a topic, as applications and the operator observe it. */
import assert from 'node:assert/strict'
import type { PartitionLog } from '../../../../../src/broker/log/partition-log.ts'
import type { Uuid } from '../../../../../src/core/uuid.ts'
import { isControl, isTransactional } from '../../../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../../../src/kafka/protocol/batches/batch-iteration.ts'
import { decodeControlRecord } from '../../../../../src/kafka/protocol/batches/control-batch.ts'
import { recordsIn } from '../../../../../src/kafka/protocol/batches/records-of.ts'
import type { MirrorView } from '../../../../../src/link/api/engine-api.ts'
import type { Engine } from '../../../../../src/link/engine.ts'
import { APPLICATION } from '../destination-rules.ts'
import { textOf } from '../source.ts'
import type { Site } from './sites.ts'

/** The records of one partition by offset, without the aborted ones and the fillers before a start offset. */
export interface Contents {
  readonly start: number
  readonly end: number
  readonly records: ReadonlyMap<number, string>
  /** The offsets of the records whose transaction has no marker yet. */
  readonly open: ReadonlySet<number>
}

export class Copy {
  readonly site: Site
  readonly name: string
  /** Follows the metadata once the broker has opened the logs. */
  topicId: Uuid | undefined
  /** By the wall clock, when applications could last write. Infinite while they can. */
  writableUntilMs = Number.NEGATIVE_INFINITY
  readonly #read = new WeakMap<PartitionLog, Contents>()

  constructor(site: Site, name: string) {
    this.site = site
    this.name = name
  }

  get isWritable(): boolean {
    return this.topicId !== undefined && this.site.broker.mayWrite(APPLICATION, this.name)
  }

  /** Undefined if the topic has no mirror record there. */
  viewAt(engine: Engine | undefined): MirrorView | undefined {
    const views = engine?.listMirrors({ link: undefined, status: undefined })
    return views?.find(({ mirrorTopicName }) => mirrorTopicName === this.name)
  }

  log(partition: number): PartitionLog {
    return this.site.broker.node.partition(this.name, partition).log
  }

  async contents(partition: number): Promise<Contents> {
    const records = new Map<number, string>()
    if (!this.topicId) return { start: 0, end: 0, records, open: new Set() }
    const log = this.log(partition)
    const { logStartOffset: start, logEndOffset: end } = log
    const known = this.#read.get(log)
    if (known?.start === start && known.end === end) return known
    const open = new Map<bigint, number[]>()
    for (let offset = start; offset < end;) {
      const read = await log.read({ offset, maxOffset: end, maxBytes: 1 << 20, minOneBatch: true })
      // A node has moved the log start offset meanwhile.
      if (read.kind !== 'batches' && log.logStartOffset > start) return await this.contents(partition)
      assert(read.kind === 'batches', `${this}-${partition} cannot be read`)
      for (const header of batchesIn(read.records)) {
        const ofProducer = open.get(header.producerId) ?? []
        offset = header.lastOffset + 1
        if (isControl(header)) {
          const isAbort = decodeControlRecord(read.records, header)?.type === 'abort'
          for (const aborted of isAbort ? ofProducer : []) records.delete(aborted)
          open.delete(header.producerId)
          continue
        }
        for (const record of recordsIn(read.records, header)) {
          if (record.offset < start || record.key?.length === 0) continue
          records.set(record.offset, textOf(record))
          if (isTransactional(header)) ofProducer.push(record.offset)
        }
        open.set(header.producerId, ofProducer)
      }
    }
    const contents = { start, end, records, open: new Set([...open.values()].flat()) }
    this.#read.set(log, contents)
    return contents
  }

  toString(): string {
    return `${this.site.name}'s ${this.name}`
  }
}
