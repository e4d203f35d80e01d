/** The Streams application of `MeterCommand.java` with its own link. The link mirrors its alerts, but its set lacks them. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import type { ConsistencySetData } from '../../../src/rest/schemas/consistency.ts'
import type { LinkData } from '../../../src/rest/schemas/links.ts'
import type { AlterRow } from '../../../src/rest/schemas/mirrors.ts'
import { eventually } from '../eventually.ts'
import type { Source } from '../exactly-once/site.ts'
import { awaitRecoveryPoint } from '../recovery/await-point.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { failOverOrFallBack } from './fail-over.ts'
import type { MirrorSite } from './stepped-bank.ts'

type Properties = Readonly<Record<string, string>>

export const POLL = { intervalMs: 400 }
const PARTITIONS = [0, 1]
const ACCOUNTS = 6

/** What a Java consumer with `read_committed` reads, one partition after the other. */
export async function committedIn(side: TopicSide, topic: string): Promise<string[]> {
  const partitions = await side.consume(topic, { isolation: 'read_committed', content: true })
  return Object.values(partitions).flatMap(({ records }) => records.map(row => String(row[7])))
}

const eventOf = (count: string): string => count.slice(count.indexOf(' ') + 1)

export class Meter {
  /** Also the name of its link, its set and its group. */
  readonly name: string
  readonly events: string
  readonly counts: string
  readonly alerts: string
  readonly repartition: string
  readonly members: readonly string[]
  readonly topics: readonly string[]
  readonly link: MirrorLink
  readonly #source: Source
  readonly #site: MirrorSite
  #properties: Properties = {}
  #written = 0

  constructor(name: string, source: Source, site: MirrorSite) {
    this.name = name
    this.events = `${name}-events`
    this.counts = `${name}-counts`
    this.alerts = `${name}-alerts`
    this.repartition = `${name}-accounts-repartition`
    this.members = [this.events, this.counts, this.repartition, `${name}-totals-changelog`]
    this.topics = [...this.members, this.alerts]
    this.link = MirrorLink.of(site.node, name)
    this.#source = source
    this.#site = site
  }

  /** Counts 20 events at the source, and then creates the link. `properties` are those of Kafka Streams. */
  async open(properties: Properties = {}): Promise<this> {
    const { name } = this
    const { side, bootstrap } = this.#source
    const topics = [this.events, this.counts, this.alerts].map(each => ({ name: each, partitions: PARTITIONS.length }))
    await side.call('create-topics', { topics })
    await this.start(properties)
    await this.work(20)
    const groupFilters = [{ name, patternType: 'LITERAL', filterType: 'INCLUDE' }]
    const configs = {
      'client.id': name,
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.sync.ms': '1000',
      'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
      'mirror.consistency.sets': JSON.stringify({ sets: [{ name, topics: this.members, groups: [name] }] }),
    }
    await MirrorLink.create(this.#site.node, name, { bootstrap, configs })
    await Promise.all(this.topics.map(topic => this.link.mirror(topic)))
    await awaitRecoveryPoint(this.#site.node.rest, name)
    return this
  }

  async start(properties: Properties, side = this.#source.side): Promise<void> {
    this.#properties = properties
    await side.call('meter', { op: 'start', name: this.name, properties })
  }

  async stop(side = this.#source.side): Promise<void> {
    ok(await side.call('meter', { op: 'stop', name: this.name }), `${this.name} has not stopped`)
  }

  /** Writes events to all partitions, and waits until the application has counted them. */
  async work(count: number, kind = 'reading', side = this.#source.side): Promise<void> {
    const written: string[] = []
    for (const partition of PARTITIONS) {
      const length = count / PARTITIONS.length
      const values = Array.from({ length }, (_, index) => `${index % ACCOUNTS}/${kind}/${this.#written++}`)
      await side.produce(this.events, { partition, records: values.map(value => ({ value })) })
      written.push(...values)
    }
    await eventually(async () => {
      const counted = new Set((await committedIn(side, this.counts)).map(eventOf))
      equal(written.filter(event => !counted.has(event)).length, 0, `${this.name} has not counted its events`)
    }, POLL)
  }

  async status(): Promise<ConsistencySetData> {
    const [set] = ((await this.#site.node.rest.call('GET', `/links/${this.name}`)) as LinkData).consistency_sets ?? []
    ok(set)
    return set
  }

  /** Resolves when the set has a cut that is newer than this call, with the states that it had meanwhile. */
  async awaitCut(): Promise<string[]> {
    const sinceMs = Date.now()
    const states = new Set<string>()
    await eventually(async () => {
      const set = await this.status()
      states.add(set.state)
      ok(set.state === 'CONSISTENT' && (set.cut_time_ms ?? 0) > sinceMs, JSON.stringify(set))
    }, POLL)
    return [...states]
  }

  async statesDuring(durationMs: number): Promise<string[]> {
    const untilMs = performance.now() + durationMs
    const states = new Set<string>()
    await eventually(async () => {
      states.add((await this.status()).state)
      ok(performance.now() > untilMs)
    }, POLL)
    return [...states]
  }

  /** Resolves to the whole reason. */
  awaitNoCut(reason: RegExp): Promise<string> {
    return eventually(async () => {
      const set = await this.status()
      equal(set.state, 'NO_CUT')
      match(set.reason ?? '', reason)
      return set.reason ?? ''
    }, POLL)
  }

  /** The link gets no further record of this topic. */
  async withhold(topic: string): Promise<void> {
    const { id } = await this.#source.side.describe(topic)
    for (const partition of PARTITIONS) this.#source.line.withheld.add(`${id}-${partition}`)
  }

  /** Waits until the node has all records and markers of these topics. They may be beyond the cut. */
  async awaitFetched(topics: readonly string[]): Promise<void> {
    for (const topic of topics)
      await eventually(async () => {
        const { partitions } = await this.#source.side.describe(topic)
        const { mirror_lags: lags } = await this.link.describe(topic)
        deepEqual(
          lags.map(lag => [topic, lag.log_end_offset, lag.log_end_offset]),
          partitions.map(each => [topic, each.lastStable, each.highWatermark]),
        )
      }, POLL)
  }

  /** Runs `meanwhile` while the link is paused. */
  async whilePaused(meanwhile: () => Promise<unknown>): Promise<void> {
    await this.link.alter({ 'cluster.link.paused': 'true' })
    await this.link.waitForState('PAUSED')
    await meanwhile()
    await this.link.alter({ 'cluster.link.paused': 'false' })
  }

  loseSource(): void {
    this.#source.line.dropped.add(this.name)
  }

  /** The link loses the source, and all its remaining mirrors fail over. Resolves to the row of the events. */
  async failOver(): Promise<AlterRow> {
    this.loseSource()
    const mirrors = await Promise.all(this.topics.map(topic => this.link.describe(topic)))
    const topics = mirrors.flatMap(each => (each.mirror_status === 'STOPPED' ? [] : each.mirror_topic_name))
    const [rows] = await Promise.all([failOverOrFallBack(this.link, topics), this.stop()])
    return rows.find(row => row.mirror_topic_name === this.events) as AlterRow
  }

  /**
   * Restarts the application on the destination. No event there may lack its output. If the failover has called the set
   * consistent, the output must be exact. Resolves to the number of events that have survived.
   */
  async audit({ consistency }: AlterRow): Promise<number> {
    const { side } = this.#site
    await this.start(this.#properties, side)
    // One event takes each path through the application. Once these are counted, no earlier event is in flight.
    const last = PARTITIONS.length * ACCOUNTS
    await this.work(last, 'last', side)
    await this.stop(side)
    const [events = [], counts = [], alerts = []] = await Promise.all(
      [this.events, this.counts, this.alerts].map(topic => committedIn(side, topic)),
    )
    const alarming = events.filter(event => event.includes('/alert/'))
    const lost = (inputs: string[], outputs: Set<string>): number => inputs.filter(each => !outputs.has(each)).length
    deepEqual(
      {
        consistency,
        lostCounts: lost(events, new Set(counts.map(eventOf))),
        lostAlerts: lost(alarming, new Set(alerts)),
      },
      { consistency, lostCounts: 0, lostAlerts: 0 },
    )
    if (consistency?.is_consistent) {
      deepEqual({ counts: counts.length, alerts: alerts.length }, { counts: events.length, alerts: alarming.length })
      for (const ofAccount of Map.groupBy(counts, count => eventOf(count).split('/')[0]).values())
        for (const [index, count] of ofAccount.entries()) equal(count, `${index + 1} ${eventOf(count)}`)
    }
    return events.length - last
  }
}
