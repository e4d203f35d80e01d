/**
 * An exactly-once application that a test moves one transaction at a time, with its own link and consistency set.
 * Transfer n reads input n, and writes a debit and a credit. A paused mirror of the credits keeps the cut where it is.
 */

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { endsOf } from '../scenarios/joined-copies.ts'
import { type AlterMirrorRow, MirrorLink } from '../scenarios/mirror-link.ts'
import { batchesOnDisk } from '../scenarios/peers-fixture.ts'
import type { Isolation, TopicOptions, TopicSide } from '../scenarios/topic-side.ts'
import { TransactionalProducer } from '../scenarios/transactional-producer.ts'
import { failOverOrFallBack } from './fail-over.ts'

interface SetData {
  readonly state: string
  readonly reason: string | null
}

interface SetRow extends AlterMirrorRow {
  readonly consistency?: {
    readonly is_consistent: boolean
    readonly reason: string | null
    readonly exported_records: number | null
  }
}

/** Where the mirrors are. */
export interface MirrorSite {
  readonly node: LockstepNode
  readonly side: TopicSide
}

export interface BankOptions {
  /** By the last part of the topic's name. A further name adds a topic to the set. */
  readonly topics?: Readonly<Record<string, TopicOptions>>
  readonly link?: Readonly<Record<string, string>>
  /** A node of the source's cluster, which makes the link bidirectional. */
  readonly peer?: LockstepNode
}

const INPUTS = 20
const POLL = { intervalMs: 200 }
const numbers = (count: number): string[] => Array.from({ length: count }, (_, index) => String(index))

/** The log end offset of partition 0 in the replica's own files. */
export async function endOnDisk({ dataDirectory }: { readonly dataDirectory: string }, topic: string): Promise<number> {
  const batches = await batchesOnDisk({ node: { bootstrap: '', dataDirectory } }, topic, 0)
  return (batches.at(-1)?.lastOffset ?? -1) + 1
}

export async function valuesIn(side: TopicSide, topic: string, isolation: Isolation): Promise<unknown[] | undefined> {
  return (await side.consume(topic, { isolation, content: true }))[0]?.records.map(row => row[7])
}

export class SteppedBank {
  /** Also the name of its link, its set and its group. */
  readonly name: string
  readonly inputs: string
  readonly debits: string
  readonly credits: string
  readonly topics: readonly string[]
  source: TopicSide
  site: MirrorSite
  transfers = 0
  #producer: Promise<TransactionalProducer> | undefined

  private constructor(name: string, source: TopicSide, site: MirrorSite, parts: readonly string[]) {
    this.name = name
    this.inputs = `${name}-inputs`
    this.debits = `${name}-debits`
    this.credits = `${name}-credits`
    this.topics = parts.map(part => `${name}-${part}`)
    this.source = source
    this.site = site
  }

  /** Creates the topics, makes two transfers, and mirrors them. The set may have no cut yet. */
  static async open(name: string, source: TopicSide, site: MirrorSite, options: BankOptions = {}) {
    const parts = { inputs: {}, debits: {}, credits: {}, ...options.topics }
    const bank = new SteppedBank(name, source, site, Object.keys(parts))
    const topics = Object.entries(parts).map(([part, own]) => ({ name: `${name}-${part}`, assignments: [[1]], ...own }))
    await source.call('create-topics', { topics })
    await source.produce(bank.inputs, { batch: 1, records: numbers(INPUTS).map(value => ({ value })) })
    await bank.transfer(2)
    const groupFilters = [{ name, patternType: 'LITERAL', filterType: 'INCLUDE' }]
    const configs = {
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.sync.ms': '1000',
      'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
      'mirror.consistency.sets': JSON.stringify({ sets: [{ name, topics: bank.topics, groups: [name] }] }),
      ...options.link,
    }
    const { peer } = options
    const remote = { bootstrap: source.bootstrap, configs }
    await (peer ? MirrorLink.createSide(site.node, name, remote) : MirrorLink.create(site.node, name, remote))
    if (peer) await MirrorLink.createSide(peer, name, { bootstrap: site.side.bootstrap, configs })
    await Promise.all(bank.topics.map(topic => bank.link.mirror(topic)))
    return bank
  }

  get link(): MirrorLink {
    return MirrorLink.of(this.site.node, this.name)
  }

  /** `beforeCommit` can add to each transaction. */
  async transfer(count: number, beforeCommit?: (producer: TransactionalProducer) => Promise<unknown>): Promise<void> {
    const { driver, bootstrap } = this.source
    this.#producer ??= TransactionalProducer.open(driver, { bootstrap, transactionalId: this.name })
    const producer = await this.#producer
    for (const end = this.transfers + count; this.transfers < end; this.transfers++) {
      await producer.begin()
      for (const topic of [this.credits, this.debits])
        for (const sent of await producer.send(topic, 0, [String(this.transfers)]))
          ok(Array.isArray(sent), JSON.stringify(sent))
      await producer.offsets(this.name, { [`${this.inputs}-0`]: this.transfers + 1 })
      await beforeCommit?.(producer)
      await producer.commit()
    }
  }

  /** Restarts the application where its mirrors were, after this many transfers. `site` has its next mirrors. */
  async moveOn(transfers: number, site = this.site): Promise<void> {
    await (await this.#producer)?.close()
    this.#producer = undefined
    this.source = this.site.side
    this.site = site
    this.transfers = transfers
  }

  async status(): Promise<SetData> {
    const link = (await this.site.node.rest.call('GET', `/links/${this.name}`)) as { consistency_sets: SetData[] }
    ok(link.consistency_sets[0])
    return link.consistency_sets[0]
  }

  reports(state: string, reason = /^/): Promise<void> {
    return eventually(async () => {
      const found = await this.status()
      strictEqual(found.state, state, `${found.state}: ${found.reason}`)
      match(found.reason ?? '', reason)
    }, POLL)
  }

  /** Waits until the cut has all transfers and their markers. */
  async catchUp(): Promise<void> {
    await this.reports('CONSISTENT')
    await eventually(async () => {
      for (const topic of this.topics) {
        const [mirrored, ends] = await Promise.all([endsOf(this.site.side, topic), endsOf(this.source, topic)])
        deepStrictEqual(mirrored, ends, `${topic}: ${mirrored} of ${ends}, ${JSON.stringify(await this.status())}`)
      }
      await this.assertBooks(this.transfers)
    }, POLL)
  }

  async pauseCredits(): Promise<void> {
    await this.link.must('pause', [this.credits])
    await eventually(async () => {
      const { mirror_lags: [lag] = [] } = await this.link.describe(this.credits)
      strictEqual(lag?.partition_state, 'PAUSED')
    })
  }

  /** Makes transfers whose debits reach the leader, and stay beyond the cut. */
  async hide(count: number): Promise<void> {
    await this.catchUp()
    await this.pauseCredits()
    await this.transfer(count)
    await this.awaitDebits()
  }

  /** Waits until the leader has fetched all debits and their markers. */
  awaitDebits(): Promise<void> {
    return eventually(async () => {
      const { mirror_lags: [lag] = [] } = await this.link.describe(this.debits)
      const [ofSource] = (await this.source.describe(this.debits)).partitions
      // A handover in joined mode adds reset markers, so the number of transfers gives only the lowest end.
      ok(ofSource && ofSource.highWatermark >= 2 * this.transfers)
      deepStrictEqual([lag?.log_end_offset, ofSource.lastStable], [ofSource.highWatermark, ofSource.highWatermark])
    }, POLL)
  }

  /** Java consumers of the mirrors read exactly the first `count` transfers, at both isolation levels. */
  async assertBooks(count: number, side = this.site.side): Promise<void> {
    const reads = [this.debits, this.credits].flatMap(topic =>
      (['read_committed', 'read_uncommitted'] as const).map(isolation => valuesIn(side, topic, isolation)),
    )
    deepStrictEqual(await Promise.all(reads), Array(4).fill(numbers(count)))
  }

  /** The group resumes after the first `count` transfers, and the books have exactly those. */
  assertResumesAt(count: number): Promise<void> {
    return eventually(async () => {
      await this.assertBooks(count)
      const offsets = await this.site.side.call<Record<string, unknown[]>>('admin-groups', {
        op: 'offsets',
        group: this.name,
      })
      strictEqual(offsets[`${this.inputs}-0`]?.[0], count, JSON.stringify(offsets))
    }, POLL)
  }

  async failOver(): Promise<SetRow[]> {
    return await failOverOrFallBack(this.link, this.topics)
  }

  /** Fails over, and expects a consistent result with the first `count` transfers. */
  async failOverAt(count: number): Promise<SetRow[]> {
    const rows = await this.failOver()
    for (const { consistency } of rows) strictEqual(consistency?.is_consistent, true, JSON.stringify(consistency))
    await this.assertResumesAt(count)
    return rows
  }

  /** Fails over, and expects that every row names this reason for a fallback. */
  async fallBack(reason: RegExp): Promise<void> {
    for (const { consistency, warnings = [] } of await this.failOver()) {
      strictEqual(consistency?.is_consistent, false)
      match(consistency.reason ?? '', reason)
      match(warnings.join('\n'), /does not fail over exactly once/)
    }
  }
}
