/** The link that mirrors one bank to one destination: its creation, its failover, and the audit afterwards. */
import { equal, match, ok } from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn, completeBytes } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { decodeControlRecord } from '../../../src/kafka/protocol/batches/control-batch.ts'
import type { LinkData } from '../../../src/rest/schemas/links.ts'
import type { AlterMirrorsResponse, AlterRow } from '../../../src/rest/schemas/mirrors.ts'
import { eventually } from '../eventually.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { Destination, Mode } from './site.ts'

export const CONTROL = 'control'
export const PARTITIONS = [0, 1]
export const OWN_TOPICS = ['debits', 'credits', 'events', 'counts']
const STREAMS_TOPICS = ['seen-changelog', 'accounts-repartition', 'totals-changelog']
const POLL = { intervalMs: 500, timeoutMs: 180_000 }

export const topicsOf = (bank: string): string[] => [...OWN_TOPICS, ...STREAMS_TOPICS].map(name => `${bank}-${name}`)

interface Audit {
  readonly checked: number
  readonly problems: readonly string[]
}

export interface Outcome {
  readonly bank: string
  readonly mode: Mode
  /** The reason that the failover gave for not using the cut. */
  readonly fallback: string | undefined
  readonly transfers: Audit
  /** Undefined after a fallback, which promises nothing about the state. */
  readonly counts: Audit | undefined
  /** Records that a consumer had seen on a mirror, and that are gone. */
  readonly missing: readonly string[]
  readonly exportedRecords: number
  readonly writtenCommits: number
  readonly writtenAborts: number
  readonly isPurged: boolean
}

export class BankLink {
  readonly bank: string
  readonly destination: Destination
  readonly name: string
  readonly topics: readonly string[]
  #rows: readonly AlterRow[] = []

  constructor(bank: string, destination: Destination) {
    this.bank = bank
    this.destination = destination
    this.name = `${bank}-${destination.mode}`
    this.topics = topicsOf(bank)
  }

  /** The control gets no set. */
  async create(bootstrap: string, { usesPrefix }: { readonly usesPrefix: boolean }): Promise<void> {
    const { bank, name, topics } = this
    const sets = [{ name: bank, topics: usesPrefix ? [`${bank}-*`] : topics, groups: [bank] }]
    const groupFilters = [{ name: bank, patternType: 'LITERAL', filterType: 'INCLUDE' }]
    const configs = {
      'client.id': name,
      // Fewer requests leave CPU time for more banks.
      'replica.fetch.min.bytes': '10000',
      'replica.fetch.wait.max.ms': '250',
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.sync.ms': '2000',
      'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
    }
    const link = await MirrorLink.create(this.destination.nodes[0], name, { bootstrap, configs })
    await Promise.all(topics.map(topic => link.mirror(topic)))
    if (bank !== CONTROL) await link.alter({ 'mirror.consistency.sets': JSON.stringify({ sets }) })
  }

  /** Resolves when the set has a cut that is newer than this call. */
  async awaitCut(): Promise<void> {
    const sinceMs = Date.now()
    if (this.bank === CONTROL) return
    await eventually(async () => {
      const [set] = ((await this.#call('GET', '')) as LinkData).consistency_sets ?? []
      ok(set?.state === 'CONSISTENT' && (set.cut_time_ms ?? 0) > sinceMs, `${this.name}: ${JSON.stringify(set)}`)
    }, POLL)
  }

  /** Resolves when consumers have seen output of both applications on the mirrors. */
  async awaitOutput(): Promise<void> {
    for (const topic of ['credits', 'counts'].map(name => `${this.bank}-${name}`))
      await eventually(async () => {
        const seen = await this.destination.side.call<number>('watch-mirrors', { op: 'count', topics: [topic] })
        ok(seen > 0, `${this.name}: no consumer has seen a record of ${topic}`)
      }, POLL)
  }

  /**
   * The request is repeated while the cluster recovers from the loss of a node. The next link coordinator completes an
   * interrupted failover by itself, and the result is then in the report.
   */
  async failOver(): Promise<void> {
    const body = { mirror_topic_names: this.topics, accept: ['CUT_NOT_USED'] }
    this.#rows = await eventually(async () => {
      const { data } = (await this.#call('POST', '/mirrors:failover', body)) as AlterMirrorsResponse
      const errors = data.flatMap(row => row.error_message ?? [])
      if (errors.length === 0) return data
      console.log(`${this.name}: ${errors[0]}`)
      for (const error of errors) match(error, /has already stopped its mirror/)
      const report = (await this.#call('GET', '/failover-report')) as { data: AlterRow[] }
      equal(report.data.length, this.topics.length)
      return report.data
    }, POLL)
  }

  async audit(): Promise<Outcome> {
    const { bank, topics } = this
    const { mode, side } = this.destination
    const rows = this.#rows
    const fallback = rows.find(row => row.consistency?.is_consistent === false)?.consistency?.reason ?? undefined
    for (const { consistency, warnings } of rows) {
      equal(consistency?.is_consistent, bank === CONTROL ? undefined : fallback === undefined, JSON.stringify(rows))
      if (fallback !== undefined) ok(warnings.join().includes('does not fail over exactly once'), warnings.join())
    }
    const missing = await side.call<string[]>('watch-mirrors', { op: 'missing', topics })
    const transfers = await side.call<Audit>('audit-transfers', { bank })
    const markers = (await Promise.all(rows.map(row => this.#writtenMarkers(row)))).flat()
    const repartition = await eventually(() => side.describe(`${bank}-accounts-repartition`))
    return {
      ...{ bank, mode, fallback, transfers, missing },
      counts: fallback === undefined ? await side.call<Audit>('audit-counts', { bank }) : undefined,
      exportedRecords: rows.reduce((sum, row) => sum + (row.consistency?.exported_records ?? 0), 0),
      writtenCommits: markers.filter(type => type === 'commit').length,
      writtenAborts: markers.filter(type => type === 'abort').length,
      isPurged: repartition.partitions.some(({ logStart }) => logStart > 0),
    }
  }

  /** Only for the summary. Call it before a client writes to the topic. */
  async #writtenMarkers({ mirror_topic_name: topic, partitions }: AlterRow): Promise<unknown[]> {
    const types: unknown[] = []
    for (const { partition, stop_offset: stopOffset } of partitions)
      for (const file of await this.destination.side.files(topic, partition, ['.log'])) {
        const bytes = await readFile(file).catch(() => Buffer.alloc(0))
        for (const header of batchesIn(bytes.subarray(0, completeBytes(bytes))))
          if (isControl(header) && header.baseOffset >= (stopOffset ?? 0))
            types.push(decodeControlRecord(bytes, header)?.type)
      }
    return types
  }

  #call(method: string, path: string, body?: object): Promise<unknown> {
    const { nodes } = this.destination
    const { rest } = nodes.find(({ pid }) => pid !== undefined) ?? nodes[0]
    return rest.call(method, `/links/${this.name}${path}`, body)
  }
}
