/** Plays the histories of a wave side by side on one site, as their operator. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { mapBounded } from '../../../../src/core/async/bounded-work.ts'
import { messageOf } from '../../../../src/core/errors.ts'
import { eventually } from '../../eventually.ts'
import type { LockstepNode } from '../../lockstep-process.ts'
import { type MirrorData, MirrorLink } from '../../scenarios/mirror-link.ts'
import { verifyMirrors } from '../../scenarios/verification.ts'
import { audit, readEvents, readReplicas, viewsOf } from './audit.ts'
import { JobRun } from './job-run.ts'
import { MirrorRun } from './mirror-run.ts'
import type { Finding } from './oracle.ts'
import { createsMirrors, type Fault, ROUND_COUNT, type SwarmLink, type WavePlan } from './plan.ts'
import { FIRST_NODE_ID, PowerLoss, restart, type Site } from './site.ts'

const PARALLEL = 32
/** Cleaners, retention and syncs run by the clock. No assertion depends on this. */
const ROUND_MS_MIN = 700
const AUDITED_ROUNDS = [2, 5, 7]
/** A wait ends once no mirror has made progress for this long. */
const STALL_MS = 60_000
/** For waits that only make the next step more effective. */
const BRIEF_MS = 5000
/** A link that has not drawn the offset sync leaves out the source's groups on purpose. */
const WITHOUT_GROUPS = { 'consumer.offset.sync.enable': 'false' }
const QUICK_SYNCS = { 'metadata.max.age.ms': '2000', 'topic.config.sync.ms': '3000' }

export class SwarmWave {
  readonly runs: readonly MirrorRun[]
  readonly jobs: readonly JobRun[]
  /** The rules that the failovers of the jobs have broken. */
  readonly jobFindings: string[] = []
  readonly #plan: WavePlan
  readonly #site: Site
  readonly #node: LockstepNode
  readonly #log: (text: string) => void

  constructor(plan: WavePlan, site: Site, log: (text: string) => void) {
    const [node] = site.nodes
    ok(node)
    this.#plan = plan
    this.#site = site
    this.#node = node
    this.#log = log
    this.runs = plan.histories.map(history => new MirrorRun(history, site, log))
    this.jobs = plan.jobs.map(job => new JobRun(job, site, node))
  }

  async run(): Promise<void> {
    this.#log('creating')
    await this.#create()
    for (let round = 0; round < ROUND_COUNT; round++) {
      this.#log(`round ${round} ${JSON.stringify(this.#plan.faults.get(round) ?? '')}`)
      await this.#playRound(round)
      if (AUDITED_ROUNDS.includes(round)) await audit(this.#site, this.#existing)
    }
    this.#log('catching up')
    await this.#stopOrphans()
    const running = this.runs.filter(run => run.isMirroring)
    await this.#setPaused(running, () => false)
    await this.#each(running, run => run.source.endTransactions('commit'))
    await this.#failOverHeldUp(this.#existing.filter(run => run.stop === 'promote' && this.#isProgressTopic(run)))
    await this.#settle()
    await this.#verify(running.filter(({ findings }) => findings.size === 0))
    this.#log('stopping')
    const mirrors = await this.#mirrors()
    const isPromoted = (run: MirrorRun) =>
      run.history.ending === 'promote' && !run.findings.has('stuck') && mirrors.get(run)?.mirror_status !== 'FAILED'
    await this.#failOver(running.filter(run => !isPromoted(run)))
    await this.#promote(running.filter(isPromoted))
    await this.#failOverHeldUp(running.filter(isPromoted))
    await this.#awaitMirrors(this.#existing, 'stop', ({ mirror_status }) => mirror_status === 'STOPPED')
    await this.#settle()
    await this.#each(this.#existing, run => readEvents(this.#site, run))
    this.#log('failing the jobs over')
    await mapBounded(this.jobs, PARALLEL, job =>
      job.failOver(this.#hasFillerTombstones ? { accept_fillers: true } : {}).catch(error => {
        this.jobFindings.push(`${job.plan.event} with ${JSON.stringify(job.plan.link.configs)}: ${error.stack}`)
      }),
    )
  }

  get #existing(): MirrorRun[] {
    return this.runs.filter(run => !run.isDeleted)
  }

  /** A failover then needs the operator's consent, and `verify` reports them. */
  get #hasFillerTombstones(): boolean {
    return this.#plan.site.nodes.some(properties => 'lockstep.client.gap.tombstones.enable' in properties)
  }

  async #create(): Promise<void> {
    const { source } = this.#site
    // DeleteRecords, which sets a start offset, needs the policy `delete`.
    const topics = this.runs.map(({ history: { topic, partitions, configs } }) => ({
      name: topic,
      partitions,
      configs: { ...configs, 'cleanup.policy': 'delete' },
    }))
    await source.call('create-topics', { topics })
    await this.#each(this.runs, async run => {
      const { prelude, configs, topic } = run.history
      await run.source.play(prelude.filter(({ op }) => op === 'start-at'))
      await source.alterConfigs(topic, { 'cleanup.policy': configs['cleanup.policy'] ?? 'delete' })
      await run.play(
        prelude.filter(({ op }) => op !== 'start-at'),
        { mayForward: false },
      )
    })
    await eventually(() => this.#node.rest.call('GET', '/links'))
    await mapBounded(this.#plan.links, PARALLEL, ({ name, configs }) =>
      this.#repeat(() =>
        MirrorLink.create(this.#node, name, {
          bootstrap: source.bootstrap,
          configs: { ...QUICK_SYNCS, ...WITHOUT_GROUPS, ...configs },
        }),
      ),
    )
    await Promise.all([this.#createMirrors(this.runs), mapBounded(this.jobs, PARALLEL, job => job.start())])
  }

  async #createMirrors(runs: readonly MirrorRun[]): Promise<void> {
    await this.#each(runs, async run => {
      const { link, topic, mirror, mirrorConfigs } = run.history
      run.begin()
      const configs = Object.entries(mirrorConfigs).map(([name, value]) => ({ name, value }))
      const body = { source_topic_name: topic, mirror_topic_name: mirror, configs }
      if (!createsMirrors(link))
        await this.#repeat(() => this.#node.rest.call('POST', `/links/${link.name}/mirrors`, body))
    })
    await this.#awaitMirrors(runs, 'begin', () => true)
  }

  async #playRound(index: number): Promise<void> {
    const fault = this.#plan.faults.get(index)
    const runs = this.runs.filter(({ history }) => index < history.rounds.length)
    const last = runs.filter(({ history: { rounds } }) => index === rounds.length - 1 && rounds.length < ROUND_COUNT)
    const ending = (kind: string) => last.filter(({ history }) => history.ending.includes(kind))
    await this.#doChores(runs, index)
    await this.#setPaused(runs, ({ history }) => history.rounds[index]?.isPaused === true)
    await mapBounded(this.jobs, PARALLEL, job => job.play(index))
    await this.#pauseLinks(index, true)
    const power = fault?.kind === 'power-loss' ? await this.#beforePowerLoss(fault) : undefined
    const isCalm = (!fault || !!power) && !this.#plan.faults.has(index - 1)
    await Promise.all([
      fault && fault.kind !== 'power-loss' ? this.#restart(fault) : delay(ROUND_MS_MIN),
      this.#each(runs, run => {
        const { rounds, link } = run.history
        const mayForward = isCalm && !run.isPaused && link.pausedRound !== index && !this.#isProgressTopic(run)
        return run.play(rounds[index]?.steps ?? [], { mayForward })
      }),
    ])
    await this.#pauseLinks(index, false)
    await this.#setPaused(ending('promote'), () => false)
    await this.#each(ending('promote'), run => run.source.endTransactions('commit'))
    await this.#promote(ending('promote'))
    // A paused or orphaned mirror holds the promote of a progress topic back, perhaps until the last round has ended.
    await this.#failOverHeldUp(ending('promote').filter(run => !this.#isProgressTopic(run)))
    await this.#deleteSources(ending('-source'))
    await this.#each(ending('delete-mirror'), run => this.#deleteMirror(run))
    const isSourceDown = fault?.kind === 'power-loss' && fault.isSourceDown
    if (power) await this.#losePower(power, isSourceDown)
    await this.#failOver(ending('failover'))
    if (isSourceDown) this.#site.sourceBroker.thaw()
  }

  #isProgressTopic({ history: { link, topic } }: MirrorRun): boolean {
    return link.configs['mirror.progress.topics'] === topic
  }

  async #doChores(runs: readonly MirrorRun[], round: number): Promise<void> {
    const due = (chore: string) => runs.filter(({ history }) => history.rounds[round]?.chore === chore)
    // A move is refused while its target is not ready.
    const target = { node_id: FIRST_NODE_ID + (round % 2) }
    await this.#each(due('move'), ({ history }) =>
      this.#link(history.link)
        .tryAlter('move', [history.mirror], target)
        .catch(() => {}),
    )
    await this.#each(due('recreate'), async run => {
      await this.#deleteMirror(run)
      run.isDeleted = false
    })
    await this.#createMirrors(due('recreate'))
  }

  async #deleteMirror(run: MirrorRun): Promise<void> {
    run.isDeleted = true
    const { mirror, link } = run.history
    await this.#repeat(() => this.#site.mirror.deleteTopic(mirror))
    await eventually(
      async () => {
        const { data } = (await this.#node.rest.call('GET', `/links/${link.name}/mirrors`)) as { data: MirrorData[] }
        ok(
          data.every(one => one.mirror_topic_name !== mirror),
          `${mirror} is listed after the deletion of its topic`,
        )
      },
      { intervalMs: 500 },
    )
  }

  async #deleteSources(runs: readonly MirrorRun[]): Promise<void> {
    const { source } = this.#site
    const views = await viewsOf(
      source,
      runs.map(({ history }) => history.topic),
    )
    await this.#cutOff(runs)
    await this.#each(runs, async run => {
      const { topic, ending } = run.history
      run.lastSourceViews = views
      await source.deleteTopic(topic)
      if (ending !== 'recreate-source') return
      await eventually(() => source.createTopic(topic, { partitions: run.partitions.length }))
      await source.produce(topic, { idempotent: false, generate: { count: 500, valueBytes: 10 } })
    })
  }

  /** Fails over the mirrors whose source is gone, because they hold up the progress topic of their link. */
  #stopOrphans(): Promise<void> {
    return this.#failOver(this.runs.filter(run => run.lastSourceViews))
  }

  /** Replaces a disk only while no partition is under-replicated. */
  async #restart(fault: Extract<Fault, { of: number }>): Promise<void> {
    await restart(this.#site, fault, fault.kind.endsWith('disk') && (await this.#isReplicated()))
  }

  #isReplicated(): Promise<boolean> {
    const check = async () => {
      const views = await viewsOf(
        this.#site.mirror,
        this.#existing.map(({ history }) => history.mirror),
      )
      ok(Object.values(views).every(({ isr, replicas }) => isr.length === replicas.length))
    }
    return eventually(check, { timeoutMs: 4 * BRIEF_MS, intervalMs: 1000 }).then(
      () => true,
      () => false,
    )
  }

  async #beforePowerLoss({ brokers }: { brokers: readonly number[] }): Promise<PowerLoss> {
    const power = new PowerLoss(this.#site.brokers.filter((_, index) => brokers.includes(index)))
    await this.#isReplicated()
    await power.flush(this.runs.flatMap(run => run.partitions))
    return power
  }

  /** Topics that no longer have a source keep their data, because no software could bring it back. */
  async #losePower(power: PowerLoss, isSourceDown: boolean): Promise<void> {
    const { mirror, sourceBroker } = this.#site
    const runs = this.runs.filter(run => run.isMirroring)
    const untilMs = performance.now() + BRIEF_MS
    const isBehind = ([run, one]: [MirrorRun, MirrorData]) => runs.includes(run) && !run.isPaused && one.max_lag !== 0
    do await delay(ROUND_MS_MIN)
    while (performance.now() < untilMs && (await this.#mirrors()).entries().some(isBehind))
    const views = await viewsOf(
      mirror,
      runs.map(({ history }) => history.mirror),
    )
    if (isSourceDown) sourceBroker.freeze()
    await power.strike(runs.flatMap(run => run.partitions))
    const replicas = await readReplicas(this.#site, views)
    for (const run of runs)
      for (const [partition, name] of run.partitions.entries()) {
        const { held } = run.pastOf(partition)
        for (const offset of held) if (offset >= shortestOf(replicas.get(name))) held.delete(offset)
      }
    await power.recover()
  }

  /** From now on, a mirror owes only what all its replicas hold. */
  async #cutOff(runs: readonly MirrorRun[]): Promise<void> {
    if (runs.length === 0) return
    const views = await eventually(async () => {
      const found = await viewsOf(
        this.#site.mirror,
        runs.map(({ history }) => history.mirror),
        { placementOnly: true },
      )
      ok(
        runs.every(({ history }) => `${history.mirror}-0` in found),
        'the brokers do not describe all mirrors',
      )
      return found
    })
    const replicas = await readReplicas(this.#site, views)
    for (const run of runs)
      for (const [partition, name] of run.partitions.entries())
        run.pastOf(partition).finalEnd ??= shortestOf(replicas.get(name))
  }

  async #failOver(runs: readonly MirrorRun[]): Promise<void> {
    await this.#cutOff(runs)
    for (const run of runs) run.stop = 'failover'
    await this.#alter('failover', runs)
  }

  async #promote(runs: readonly MirrorRun[]): Promise<void> {
    for (const run of runs) run.stop = 'promote'
    await this.#failOver(await this.#alter('promote', runs))
  }

  /** A promote waits for the compaction of filler tombstones, which never reaches those in the active segment. */
  async #failOverHeldUp(runs: readonly MirrorRun[]): Promise<void> {
    if (!this.#hasFillerTombstones) return
    const isHeldUp = (mirror?: MirrorData) => /can read filler tombstones below/.test(mirror?.reason ?? '')
    await this.#awaitMirrors(runs, 'stop', mirror => mirror.mirror_status === 'STOPPED' || isHeldUp(mirror))
    const mirrors = await this.#mirrors()
    await this.#failOver(runs.filter(run => isHeldUp(mirrors.get(run))))
  }

  async #setPaused(runs: readonly MirrorRun[], isPaused: (run: MirrorRun) => boolean): Promise<void> {
    const changed = runs.filter(run => run.isPaused !== isPaused(run))
    for (const run of changed) run.isPaused = isPaused(run)
    await this.#alter('pause', changed.filter(isPaused))
    await this.#alter(
      'resume',
      changed.filter(run => !isPaused(run)),
    )
  }

  async #pauseLinks(round: number, isPaused: boolean): Promise<void> {
    for (const link of this.#plan.links.filter(({ pausedRound }) => pausedRound === round))
      await this.#repeat(() => this.#link(link).alter({ 'cluster.link.paused': String(isPaused) }))
  }

  /** Sends one request per link, with the default options. Resolves to the mirrors that refuse because they are FAILED. */
  async #alter(action: string, runs: readonly MirrorRun[]): Promise<MirrorRun[]> {
    const failed: MirrorRun[] = []
    await mapBounded([...Map.groupBy(runs, ({ history }) => history.link)], PARALLEL, async ([link, ofLink]) => {
      let left = ofLink
      const attempt = async () => {
        const rows = await this.#link(link).tryAlter(
          action,
          left.map(({ history }) => history.mirror),
          {
            ...(this.#hasFillerTombstones && action === 'failover' && { accept_fillers: true }),
            ...(action === 'failover' && { accept: ['GROUP_SKIPS_RECORDS'] }),
            ...(action === 'promote' && { accept: ['SOURCE_WRITES', 'GROUP_SKIPS_RECORDS'] }),
          },
        )
        const errorOf = ({ history }: MirrorRun) =>
          rows.find(row => row.mirror_topic_name === history.mirror)?.error_message ?? ''
        failed.push(...left.filter(run => /FAILED/.test(errorOf(run))))
        left = left.filter(run => errorOf(run) && !/FAILED|already|STOPPED/.test(errorOf(run)))
        deepStrictEqual(left.map(errorOf).join('; '), '')
      }
      await eventually(attempt, { timeoutMs: 3 * STALL_MS, intervalMs: 500 }).catch(error => {
        for (const run of left)
          run.report({ kind: 'stuck', text: `${action} is refused: ${error.actual ?? messageOf(error)}` })
      })
    })
    return failed
  }

  /** Lockstep's own comparison must not find a difference where the oracle found none. */
  async #verify(runs: readonly MirrorRun[]): Promise<void> {
    const isRepaired = ({ events }: MirrorRun) => events.some(({ event }) => event.startsWith('lost_'))
    await mapBounded([...Map.groupBy(runs, ({ history }) => history.link)], 2, async ([link, ofLink]) => {
      const { topics } = await verifyMirrors(
        this.#node,
        link.name,
        ofLink.map(({ history }) => history.mirror),
      )
      for (const run of ofLink) {
        const { partitions = [] } = topics.find(one => one.mirror_topic_name === run.history.mirror) ?? {}
        const { difference } = partitions.find(one => one.difference) ?? {}
        if (this.#hasFillerTombstones && JSON.stringify(difference ?? '').includes('filler tombstone')) continue
        if (difference) await readEvents(this.#site, run)
        if (difference && !isRepaired(run)) run.report({ kind: 'verify', text: JSON.stringify(difference) })
      }
    })
  }

  #settle(): Promise<void> {
    return this.#untilStalled(this.#existing, runs => audit(this.#site, runs))
  }

  #awaitMirrors(runs: readonly MirrorRun[], goal: string, holds: (mirror: MirrorData) => boolean): Promise<void> {
    return this.#untilStalled(runs, async waiting => {
      const mirrors = await this.#mirrors()
      const left = waiting.filter(run => [mirrors.get(run)].some(mirror => !mirror || !holds(mirror)))
      return new Map(left.map(run => [run, [{ kind: 'stuck', text: `the mirror does not ${goal}` }]]))
    })
  }

  /** Repeats `check` for the runs that it returns. Their findings count once those have stopped changing. */
  async #untilStalled(
    runs: readonly MirrorRun[],
    check: (runs: readonly MirrorRun[]) => Promise<Map<MirrorRun, Finding[]>>,
  ): Promise<void> {
    const known = new Set<string>()
    for (let left = runs, sinceMs = performance.now(); left.length > 0;) {
      const findings = await check(left)
      const state = JSON.stringify([...findings.values()])
      if (!known.has(state)) sinceMs = performance.now()
      known.add(state)
      // A mirror that has stalled before gets no second wait.
      left = [...findings.keys()]
      const isNew = (run: MirrorRun) => !run.findings.has('stuck')
      if (performance.now() - sinceMs > (left.some(isNew) ? STALL_MS : 3 * BRIEF_MS))
        return await this.#reportStalled(findings)
      if (left.length > 0) await delay(500)
    }
  }

  async #reportStalled(findings: ReadonlyMap<MirrorRun, readonly Finding[]>): Promise<void> {
    const mirrors = await this.#mirrors()
    for (const [run, left] of findings) {
      const { mirror_status: status, health, reason, health_reasons: reasons } = mirrors.get(run) ?? {}
      const told = `${status}, ${health}, ${reason}, ${reasons?.map(({ message }) => message).join('; ')}`
      for (const { kind, text } of left) run.report({ kind, text: `${text} (${told})` })
    }
  }

  async #mirrors(): Promise<Map<MirrorRun, MirrorData>> {
    const { data } = (await eventually(() => this.#node.rest.call('GET', '/links/-/mirrors'))) as { data: MirrorData[] }
    const byName = new Map(data.map(mirror => [mirror.mirror_topic_name, mirror]))
    return new Map(this.runs.flatMap(run => [byName.get(run.history.mirror) ?? []].flat().map(one => [run, one])))
  }

  /** Repeats a request while the cluster recovers from a fault. An earlier attempt may have taken effect. */
  async #repeat(request: () => Promise<unknown>): Promise<void> {
    let isRepeated = false
    const attempt = () =>
      request().catch(error => {
        if (isRepeated && /already|UnknownTopic/.test(messageOf(error))) return
        isRepeated = true
        throw error
      })
    await eventually(attempt, { intervalMs: 500 })
  }

  #link({ name }: SwarmLink): MirrorLink {
    return MirrorLink.of(this.#node, name)
  }

  #each(runs: readonly MirrorRun[], action: (run: MirrorRun) => Promise<unknown>): Promise<unknown> {
    return mapBounded(runs, PARALLEL, action)
  }
}

const shortestOf = (replicas: ReadonlyMap<number, { end: number }> | undefined): number =>
  replicas?.size ? Math.min(...replicas.values().map(({ end }) => end)) : 0
