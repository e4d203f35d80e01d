/** Runs many histories side by side on one pair of clusters, a topic each, and compares both ends. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { mapBounded } from '../../../src/core/async/bounded-work.ts'
import { eventually } from '../eventually.ts'
import type { MirrorFixture } from '../scenarios/mirror-fixture.ts'
import { type AlterMirrorRow, type MirrorData, MirrorLink } from '../scenarios/mirror-link.ts'
import { verifyMirrors } from '../scenarios/verification.ts'
import {
  batchRules,
  describeObservation,
  hasFailed,
  isBehind,
  keepsDeletedKeys,
  type Observation,
  type PartitionView,
  type Rules,
  sourceHangs,
} from './compare.ts'
import type { History } from './history.ts'
import { withOffsetRules } from './offset-rules.ts'
import { searchTimes, TopicRun } from './topic-run.ts'

const parallel = 48
const MARKER_WAIT_SECONDS = 20
const eagerCleaning = { 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0' }

export interface WaveOptions extends Pick<MirrorFixture, 'node' | 'sides'> {
  readonly rules?: Rules
  /** Shortens the values that are compared. */
  readonly valueChars?: number
  readonly parallelCreations?: number
  /** Of the mirrors whose history does not ask for compaction. */
  readonly mirrorConfigs?: Readonly<Record<string, string>>
  /** Reads the mirrors with further consumers. */
  readonly readOthers?: (topics: string[]) => Promise<(topic: string, partition: number) => Observation['otherReads']>
}

export class Wave {
  /** The latest observation of each partition, by TOPIC-PARTITION. */
  readonly observations = new Map<string, Observation>()
  /** The first report of each topic that broke a rule. */
  readonly failures = new Map<string, string>()
  readonly #options: WaveOptions
  #runs: readonly TopicRun[]
  /** For the mirrors that are failed over while paused, the number of source partitions when that pause began. */
  readonly #partitionsAtPause = new Map<string, number>()

  constructor(options: WaveOptions, histories: readonly History[]) {
    this.#options = options
    this.#runs = histories.map(history => new TopicRun(history, options.sides.source))
  }

  async create(): Promise<void> {
    const topics = this.#runs.map(({ history }) => ({
      name: history.topic,
      configs: { ...eagerCleaning, ...history.configs },
    }))
    await this.#options.sides.source.call('create-topics', { topics })
    await this.#each(run => run.play(run.history.prelude ?? []))
    const { mirrorConfigs, parallelCreations = 8 } = this.#options
    await mapBounded(this.#runs, parallelCreations, ({ history }) =>
      this.#link(history.retention).mirror(
        history.topic,
        history.mirrorConfigs ?? (history.compactsMirror ? eagerCleaning : mirrorConfigs),
      ),
    )
  }

  /** `meanwhile` runs while resumed mirrors catch up and the clients act. */
  async playRound(index: number, meanwhile?: () => Promise<unknown>): Promise<void> {
    const isPaused = ({ history }: TopicRun, round: number) => history.rounds[round]?.isPaused === true
    await this.#beforeLastPause(index)
    await this.#alter('pause', run => isPaused(run, index) && !isPaused(run, index - 1))
    await this.#alter('resume', run => !isPaused(run, index) && isPaused(run, index - 1))
    await Promise.all([meanwhile?.(), this.#each(run => run.play(run.history.rounds[index]?.steps ?? []))])
  }

  /** A paused mirror does not follow new partitions, so it must have all earlier ones when it is paused for good. */
  async #beforeLastPause(index: number): Promise<void> {
    const runs = this.#runs.filter(
      ({ history: { ending, rounds } }) =>
        ending === 'failover-behind' && rounds.findLastIndex(({ isPaused }) => !isPaused) === index - 1,
    )
    for (const { history, ledgers } of runs) this.#partitionsAtPause.set(history.topic, ledgers.length)
    if (runs.some(({ ledgers }) => ledgers.length > 1))
      await this.#everyMirror((mirror, run) => !runs.includes(run) || mirror.num_partitions === run.ledgers.length)
  }

  /** The failover must name exactly the partitions that the source has gained during the mirror's last pause. */
  #checkOmittedPartitions(rows: readonly AlterMirrorRow[]): void {
    for (const { history, ledgers } of this.#runs) {
      const [first, last] = [this.#partitionsAtPause.get(history.topic) ?? ledgers.length, ledgers.length - 1]
      const omitted = first === last ? `partition ${first}` : `partitions ${first} to ${last}`
      const warnings = rows.find(row => row.mirror_topic_name === history.topic)?.warnings?.join() ?? ''
      const [expected, named] = [first > last ? undefined : omitted, /leaves out (.*?) of source/.exec(warnings)?.[1]]
      if (named !== expected)
        this.fail(this.#observation(history.topic), [`the failover names ${named} as left out, not ${expected}`])
    }
  }

  /** Waits until every ACTIVE mirror has reached `endOf` its first partition, by default the last written record. */
  async caughtUp(endOf = (run: TopicRun): number => run.lastOffset + 1): Promise<void> {
    await this.#everyMirror(
      ({ mirror_status: status, mirror_lags: [lag] }, run) =>
        status === 'PAUSED' || status === 'FAILED' || (lag?.log_end_offset ?? -1) >= endOf(run),
    )
  }

  /**
   * Kafka's recovery after a kill can restore a producer snapshot that predates a transaction's marker. A promote
   * rightly waits for that hanging transaction, and the source's committed records are no reference any more. Resolves
   * to the topics left out.
   */
  async omitHangingSources(): Promise<string[]> {
    let hanging = this.#runs
    // A marker follows the response to its commit.
    for (let attempt = 0; attempt < MARKER_WAIT_SECONDS && hanging.length > 0; attempt++) {
      if (attempt > 0) await delay(1000)
      hanging = [...new Set((await this.#observe(hanging, false)).filter(sourceHangs).map(({ run }) => run))]
    }
    const topics = hanging.map(({ history }) => history.topic)
    // About one history in 250 is affected.
    ok(topics.length <= 2 + this.#runs.length / 50, `too many source topics hang: ${topics.join(', ')}`)
    this.#runs = this.#runs.filter(run => !hanging.includes(run))
    return topics
  }

  /** Stops the mirrors, aborts the source's open transactions, and compares again. */
  async finish(): Promise<void> {
    await this.stop()
    await this.#each(run => run.endTransactions('abort'))
    await this.compare({ isStopped: true })
  }

  /** Compares the running mirrors, and stops them as their histories say. */
  async stop(): Promise<void> {
    await this.#each(async run => run.history.ending === 'promote' && (await run.endTransactions('commit')))
    await this.#alter(
      'resume',
      ({ history }) => history.ending !== 'failover-behind' && history.rounds.at(-1)?.isPaused === true,
    )
    await this.compare({ isStopped: false })
    await this.#verify()
    const isPromoted = ({ history: { topic, ending } }: TopicRun) =>
      ending === 'promote' && !this.failures.has(topic) && !hasFailed(this.#observation(topic))
    await this.#alter('promote', isPromoted)
    const rows = await this.#alter('failover', run => !isPromoted(run))
    for (const run of this.#runs)
      run.mayBeRewound = rows.some(row => row.mirror_topic_name === run.history.topic && row.recovery_point?.is_used)
    this.#checkOmittedPartitions(rows)
    await this.#everyMirror(mirror => mirror.mirror_status === 'STOPPED')
  }

  async compare({ isStopped }: { isStopped: boolean }): Promise<void> {
    const { violations, differences } = this.#options.rules ?? withOffsetRules(batchRules, 'batches')
    let unsettled = this.#runs.filter(({ history }) => !this.failures.has(history.topic))
    const differing = new Error('some mirrors differ from their sources')
    const settle = async () => {
      const observations = await this.#observe(unsettled, isStopped)
      for (const seen of observations) this.fail(seen, [...violations(seen)])
      unsettled = [...new Set(observations.filter(seen => !differences(seen).next().done).map(({ run }) => run))]
      if (unsettled.length > 0) throw differing
    }
    if (unsettled.length === 0) return
    // A gap that is filled with transactions takes several requests for each offset, so only a standstill is a failure.
    const mirrored = () =>
      this.observations
        .values()
        .reduce((sum, seen) => sum + Math.min(seen.mirror.uncommitted.end, seen.source.uncommitted.end), 0)
    for (let before = -1; unsettled.length > 0 && mirrored() > before;) {
      before = mirrored()
      await eventually(settle, { timeoutMs: Math.max(60_000, 1000 * this.#runs.length), intervalMs: 1000 }).catch(
        error => {
          if (error !== differing) throw error
        },
      )
    }
    for (const seen of this.observations.values())
      if (unsettled.includes(seen.run)) this.fail(seen, [...differences(seen)])
  }

  async #observe(runs: readonly TopicRun[], isStopped: boolean): Promise<Observation[]> {
    const topics = runs.map(({ history }) => history.topic)
    const times = runs.flatMap(({ history, ledgers }) =>
      ledgers.map((ledger, partition) => [`${history.topic}-${partition}`, searchTimes(ledger)]),
    )
    const request = { topics, times: Object.fromEntries(times), valueChars: this.#options.valueChars }
    const view = (side: 'source' | 'mirror') =>
      this.#options.sides[side].call<Record<string, PartitionView>>('history-view', request)
    const others = this.#options.readOthers?.(topics)
    const [sources, mirrors, readsOf] = await Promise.all([view('source'), view('mirror'), others])
    const byTopic = await mapBounded(runs, 8, async run => {
      const { topic, retention } = run.history
      const events = await this.#link(retention).history(topic)
      return run.ledgers.flatMap((ledger, partition) => {
        const name = `${topic}-${partition}`
        const [source, mirror, otherReads = {}] = [sources[name], mirrors[name], readsOf?.(topic, partition)]
        if (!mirror && partition >= (this.#partitionsAtPause.get(topic) ?? Infinity)) return []
        ok(source && mirror, `${name} does not exist on both clusters`)
        const seen = { run, partition, ledger, source, mirror, otherReads, isStopped, events }
        this.observations.set(name, seen)
        return [seen]
      })
    })
    return byTopic.flat()
  }

  /** Lockstep's own comparison must not find a difference where the clients found none. */
  async #verify(): Promise<void> {
    const isEqual = (seen: Observation) => !isBehind(seen) && !keepsDeletedKeys(seen)
    for (const [link, topics] of this.#byLink(({ history }) => isEqual(this.#observation(history.topic))))
      for (const { mirror_topic_name: topic, partitions } of (
        await verifyMirrors(this.#options.node, link.name, topics)
      ).topics)
        this.fail(
          this.#observation(topic),
          partitions.flatMap(({ difference }) => (difference ? `verify: ${JSON.stringify(difference)}` : [])),
        )
  }

  fail(seen: Observation, problems: readonly string[]): void {
    const { topic } = seen.run.history
    if (problems.length > 0 && !this.failures.has(topic))
      this.failures.set(topic, `${topic}-${seen.partition}: ${problems.join('; ')}\n    ${describeObservation(seen)}`)
  }

  /** Retries while a restarted node takes over. A FAILED mirror refuses a pause, and the comparison judges it. */
  async #alter(action: string, isChosen: (run: TopicRun) => boolean): Promise<AlterMirrorRow[]> {
    const accepted: AlterMirrorRow[] = []
    for (const [link, topics] of this.#byLink(isChosen)) {
      let left = topics
      await eventually(
        async () => {
          const all = await link.tryAlter(
            action,
            left,
            action === 'promote' ? { accept: ['SOURCE_WRITES', 'GROUP_SKIPS_RECORDS'] } : {},
          )
          accepted.push(...all.filter(row => !row.error_code))
          const rows = all.filter(row => row.error_code && !/FAILED|already/.test(row.error_message ?? ''))
          left = rows.map(row => row.mirror_topic_name)
          deepStrictEqual(
            rows.map(row => row.error_message),
            [],
          )
        },
        { intervalMs: 500 },
      )
    }
    return accepted
  }

  async #everyMirror(holds: (mirror: MirrorData, run: TopicRun) => boolean): Promise<void> {
    const runs = new Map(this.#runs.map(run => [run.history.topic, run]))
    await eventually(
      async () => {
        const { data } = (await this.#options.node.rest.call('GET', '/links/-/mirrors')) as { data: MirrorData[] }
        const waiting = data.filter(mirror => {
          const run = runs.get(mirror.mirror_topic_name)
          return run && !holds(mirror, run)
        })
        deepStrictEqual(
          waiting.map(one => `${one.mirror_topic_name} is ${one.mirror_status}: ${one.reason}`),
          [],
        )
      },
      { timeoutMs: Math.max(90_000, 1500 * this.#runs.length), intervalMs: 300 + 5 * this.#runs.length },
    )
  }

  assertNoFailures(): void {
    ok(this.failures.size === 0, `${this.failures.size} histories failed:\n${[...this.failures.values()].join('\n')}`)
  }

  #byLink(isChosen: (run: TopicRun) => boolean): [MirrorLink, string[]][] {
    const chosen = Map.groupBy(this.#runs.filter(isChosen), ({ history }) => history.retention)
    return [...chosen].map(([name, runs]) => [this.#link(name), runs.map(({ history }) => history.topic)])
  }

  #observation(topic: string): Observation {
    const seen = this.observations.get(`${topic}-0`)
    ok(seen)
    return seen
  }

  #link(name: string): MirrorLink {
    return MirrorLink.of(this.#options.node, name)
  }

  #each(action: (run: TopicRun) => Promise<unknown>): Promise<unknown> {
    return mapBounded(this.#runs, parallel, action)
  }
}
