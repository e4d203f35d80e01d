/** One history of the whole engine: faults while a set is mirrored, often a calm time, and then a failover. */
import { equal, ok } from 'node:assert/strict'
import type { Random } from '../../../../src/core/async/random.ts'
import { messageOf } from '../../../../src/core/errors.ts'
import { batchesIn } from '../../../../src/kafka/protocol/batches/batch-iteration.ts'
import type { AlterMirrorRow, ConsistencySetView } from '../../../../src/link/api/engine-api.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../../../../src/link/fakes/engine-fixture.ts'
import { syncing } from '../../../../src/link/fakes/groups-fixture.ts'
import { storedCut, withSet } from '../../../../src/link/fakes/set-fixture.ts'
import { TwoNodes } from '../../../../src/link/fakes/two-nodes.ts'
import { type Log, TOPICS } from './application.ts'
import { judge } from './judge.ts'
import { Site } from './site.ts'

const OUTAGE = { failure: 'tcp', message: 'no connection' } as const
/** The mirrors of an unfit set stay visible for a minute. */
const RECOVERY_MS_MAX = 150_000

/** A fault returns its end, which comes some seconds later. */
type Fault = () => (() => unknown) | undefined

export class EngineHistory {
  readonly #random: Random
  readonly #count: (name: string) => void
  readonly #site: Site
  readonly #hasSet: boolean
  readonly #faults: readonly (readonly [string, Fault])[]
  readonly #trace: string[] = []
  #ongoing: { readonly name: string; readonly untilMs: number; readonly end: () => unknown }[] = []
  /** True once the set has had a cut, and until a fault that may end it. */
  #mustKeepCut = false
  #isSteady = true
  #judged = ''
  #state: ConsistencySetView['state'] | undefined

  constructor(random: Random, count: (name: string) => void) {
    this.#random = random
    this.#count = count
    this.#site = new Site(random, random() < 0.3)
    this.#hasSet = random() < 0.9
    this.#faults = Object.entries(this.#allFaults()).filter(([name]) => name === 'lag' || random() < 0.4)
  }

  async run(): Promise<void> {
    try {
      await this.#begin()
      if (this.#hasSet && this.#random() < 0.7) await this.#recover()
      for (let step = 0; step < 70; step++) {
        if (this.#random() < 0.12) this.#disturb()
        await this.#step(200)
      }
      if (this.#hasSet && this.#random() < 0.6) await this.#recover()
      await this.#failOver()
    } catch (error) {
      const steps = this.#trace.slice(-Number(process.env['STEPS'] ?? 15))
      throw new Error([...steps, `${this.#site.nowMs} ms: ${messageOf(error)}`].join('\n'), { cause: error })
    }
  }

  async #begin(): Promise<void> {
    const site = this.#site
    site.application.purges = (log, offset) => offset <= (site.mirrorOf(log)?.logEndOffset ?? 0)
    site.work(100)
    await site.start()
    const configs = this.#hasSet ? withSet(TOPICS, site.application.groups) : syncing
    const request = linkRequest('west', {
      ...configs,
      'consumer.offset.sync.ms': '3000',
      'metadata.max.age.ms': '3000',
    })
    await site.request(site.engine.createLink(request, { validateOnly: false, validateLink: true }))
    for (const topic of TOPICS) await site.request(site.engine.createMirror('west', mirrorRequest(topic)))
  }

  #allFaults(): Record<string, Fault> {
    const site = this.#site
    const { application, nodes } = site
    const anyLog = () => application.shuffled(site.logs)[0] as Log
    const change = <T extends object>(target: T, values: Partial<T>) => {
      const before = Object.fromEntries(Object.keys(values).map(key => [key, target[key as keyof T]]))
      Object.assign(target, values)
      return () => Object.assign(target, before)
    }
    const act = (action: 'pause' | 'resume', topic: string) =>
      site.engine.alterMirrors('west', action, { selection: { names: [topic] }, validateOnly: false }).catch(() => {})
    const paused = () => TOPICS.filter(topic => site.engine.describeMirror('west', topic).status === 'PAUSED')
    const resume = async (): Promise<void> => {
      const { restarts } = site
      await Promise.all(paused().map(topic => site.request(act('resume', topic))))
      // The operator repeats a request that a kill has left without a response.
      if (site.restarts > restarts) await resume()
    }
    const ofSource: Record<string, Fault> = {
      lag: () => void site.stalledUntilMs.set(anyLog(), site.nowMs + this.#random() * 4000),
      outages: () => change(nodes.source, { failure: OUTAGE }),
      elections: () => void site.writer.log(application.shuffled(application.logs)[0] as Log).leaderEpoch++,
      compactions: () => change(site, { compacts: true }),
      'early purges': () => change(application, { purges: () => true }),
      'new partitions': () => void site.grow(),
      'old producers': () => {
        this.#isSteady = false
        return change(application, { hasOldProducer: true })
      },
      pauses: () => {
        void act('pause', anyLog().topic)
        return resume
      },
    }
    if (nodes instanceof EngineFixture) return { ...ofSource, kills: () => void this.#planKill(nodes, 30) }
    const other = () => (site.coordinator === 1 ? 2 : 1)
    return {
      ...ofSource,
      'nodes that replay late': () => {
        const node = other()
        nodes.behind.add(node)
        return () => nodes.catchUp(node)
      },
      'silent nodes': () => {
        nodes.silent.add(other())
        return () => nodes.silent.clear()
      },
      'new coordinators': () => {
        site.coordinator = other()
        nodes.catchUp(site.coordinator)
        return void nodes.changeCoordinator()
      },
    }
  }

  #planKill({ process }: EngineFixture, effects: number): void {
    process.planCrash({ at: Math.floor(this.#random() * effects), side: this.#random() < 0.5 ? 'before' : 'after' })
    this.#site.losesPower = this.#random() < 0.4
    if (this.#site.losesPower) this.#isSteady = false
    this.#note(this.#site.losesPower ? 'the node will lose power' : 'the node will be killed')
  }

  #disturb(): void {
    const [name, fault] = this.#site.application.shuffled(this.#faults)[0] ?? []
    if (!name || this.#ongoing.some(each => each.name === name)) return
    this.#note(name)
    this.#count(name)
    const end = fault?.()
    if (end) this.#ongoing.push({ name, end, untilMs: this.#site.nowMs + 500 + this.#random() * 4000 })
  }

  async #endFaults(isDue: (fault: { name: string; untilMs: number }) => boolean): Promise<void> {
    const due = this.#ongoing.filter(isDue)
    this.#ongoing = this.#ongoing.filter(fault => !due.includes(fault))
    for (const { name, end } of due) {
      this.#note(`end of ${name}`)
      await end()
    }
  }

  get #view(): ConsistencySetView | undefined {
    const { engine } = this.#site
    return engine.replayed ? engine.describeLink('west').consistencySets?.[0] : undefined
  }

  async #step(ms: number): Promise<void> {
    const site = this.#site
    await this.#endFaults(({ untilMs }) => untilMs <= site.nowMs)
    site.work(6)
    await site.pass(ms)
    const { state, reason } = this.#view ?? {}
    if (state !== this.#state) this.#note(`${state}: ${reason}`)
    this.#state = state
    ok(!(state === 'NO_CUT' && this.#mustKeepCut && this.#isSteady), 'a steady set has lost its cut')
    if (state !== 'CONSISTENT') return
    this.#mustKeepCut = true
    this.#judgeCut()
  }

  /** Judges the failover that the status promises. */
  #judgeCut(): void {
    const site = this.#site
    const cut = storedCut(site.nodes.cluster)
    ok(cut?.phase === 'cut', 'the set is CONSISTENT without a stored cut')
    const indexOf = ({ topic }: Log) =>
      cut.topics.findIndex(({ topicId }) => topicId === site.nodes.cluster.topicNamed(topic)?.topicId)
    const endOf = (log: Log) => cut.topics[indexOf(log)]?.partitions[log.partition]?.end ?? 0
    for (const log of site.logs) {
      const { visibleEnd = 0, logEndOffset = 0 } = site.mirrorOf(log) ?? {}
      const end = endOf(log)
      ok(visibleEnd <= end && end <= logEndOffset, `${log.name} shows ${visibleEnd} of ${logEndOffset}, cut at ${end}`)
    }
    // A restart or a deletion changes the logs below the same cut.
    const version = [cut.timeMs, site.restarts, ...site.logs.map(log => site.mirrorOf(log)?.logStartOffset)].join()
    if (version === this.#judged) return
    this.#judged = version
    const problem = judge(site.application, {
      logOf: log => site.read(log, endOf(log)),
      commits: ({ id, epoch }) => cut.commits.some(is => is.producerId === BigInt(id) && is.producerEpoch === epoch),
      writeBack: cut.writeBack,
      offsetOf: (name, log) =>
        cut.groups
          .find(({ group }) => group === name)
          ?.offsets.find(({ topic, partition }) => topic === indexOf(log) && partition === log.partition)?.offset,
    })
    ok(problem === undefined, `the set is CONSISTENT, but ${problem}`)
    this.#count('stored cuts')
  }

  /** The applications keep running, and the set must get a new cut. */
  async #recover(): Promise<void> {
    const site = this.#site
    await this.#endFaults(() => true)
    const { clock } = site.nodes
    const sinceMs = clock.nowMs()
    while (this.#view?.state !== 'CONSISTENT' || (this.#view.cutTimeMs ?? 0) < sinceMs) {
      if (clock.nowMs() > sinceMs + RECOVERY_MS_MAX) {
        const reasons = TOPICS.map(topic => site.engine.describeMirror('west', topic).reason)
        throw new Error(`the set gets no new cut: ${[this.#view?.reason, ...new Set(reasons)].join('; ')}`)
      }
      await this.#step(this.#view?.state === 'NO_CUT' ? 1000 : 400)
    }
    if (!this.#isSteady) this.#count('cuts after an old producer or a power loss')
  }

  async #failOver(): Promise<void> {
    const site = this.#site
    const { nodes } = site
    for (const { name, untilMs, end } of this.#ongoing)
      if (name !== 'pauses') nodes.clock.after(Math.ceil(untilMs - site.nowMs), end)
    if (this.#random() < 0.8) nodes.source.failure = OUTAGE
    if (nodes instanceof EngineFixture && this.#random() < 0.6) this.#planKill(nodes, 70)
    if (nodes instanceof TwoNodes) await site.pass(200)
    site.noteReceived()
    const { restarts } = site
    const rows: AlterMirrorRow[] = []
    const running = () => TOPICS.filter(topic => site.engine.describeMirror('west', topic).status !== 'STOPPED')
    for (let attempt = 0; running().length > 0; attempt++) {
      ok(attempt < 8, `the failover does not end: ${rows.findLast(row => row.errorMessage)?.errorMessage}`)
      this.#note(`failover of ${running()}`)
      const request = { selection: { names: running() }, validateOnly: false, accept: ['CUT_NOT_USED'] }
      rows.push(...((await site.request(site.engine.alterMirrors('west', 'failover', request))) ?? []))
      await site.pass(1000)
    }
    if (site.restarts > restarts) this.#count('kills during a failover')
    this.#judgeFailover(rows)
  }

  #judgeFailover(responses: readonly AlterMirrorRow[]): void {
    const site = this.#site
    const { cluster } = site.nodes
    const { rows } = site.engine.describeFailover('west')
    const problem = judge(site.application, {
      logOf: log => site.read(log),
      commits: () => false,
      writeBack: rows.flatMap(({ consistency }) => consistency?.exports?.transactions ?? []),
      offsetOf: (group, { topic, partition }) =>
        cluster.groups.get(group)?.offsets.get(`${topic}/${partition}`)?.offset,
    })
    if (!this.#hasSet) return this.#count(problem ? 'wrong failovers without a set' : 'right failovers without a set')
    equal(rows.filter(({ consistency }) => consistency).length, TOPICS.length, 'a topic has no report of its set')
    if ([...rows, ...responses].some(({ consistency }) => consistency?.isConsistent))
      ok(problem === undefined, `the failover is reported as consistent, but ${problem}`)
    for (const { consistency, warnings = [] } of rows)
      equal(
        warnings.some(({ code }) => code === 'CUT_NOT_USED'),
        !consistency?.isConsistent,
        'a warning is wrong',
      )
    const reason = rows.find(({ consistency }) => consistency?.reason)?.consistency?.reason
    ok(!(reason && this.#mustKeepCut && this.#isSteady), `a steady set has fallen back: ${reason}`)
    this.#count(reason ? 'fallbacks' : 'consistent failovers')
    for (const log of site.logs) {
      const { start, batches } = site.read(log)
      ok(site.mirrorOf(log)?.visibleEnd === site.mirrorOf(log)?.logEndOffset, `${log.name} is still held back`)
      const exports = [...cluster.holds.exports.values()].filter(is => `${is.topic}-${is.partition}` === log.name)
      const exported = exports.flatMap(file => [...batchesIn(file.batches)].map(is => log.batchAt[is.baseOffset]))
      const kept = new Set([...batches, ...exported])
      const lost = log.batches.find(batch => batch.end > start && site.received.has(batch) && !kept.has(batch))
      ok(!lost, `offset ${lost?.first} of ${log.name} was dropped without an export`)
      if (exported.length > 0) this.#count('exports')
    }
  }

  #note(text: string): void {
    this.#trace.push(`${this.#site.nowMs} ms: ${text}`)
  }
}
