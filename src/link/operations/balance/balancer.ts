/** Measures the traffic of the nodes, and evens their work out in small batches. It runs on the link coordinator. */
import type { Timer } from '../../../core/async/clock.ts'
import { scanPeriodMs } from '../../../core/async/scan-period.ts'
import { within } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { NodePlacement, PartitionMove } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { cutOfMirror } from '../../state/cut-visibility.ts'
import { isSwitching } from '../../state/records/link-record.ts'
import { isFetched, isFollowing, isRunning, isSettled } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { type LagParts, liveOf, sampleOf } from '../../views/lag-view.ts'
import { isInRetryWindow } from '../../views/retry-window-view.ts'
import { type PartitionLoad, planBalance } from './balance-plan.ts'
import { PartitionRate } from './partition-rate.ts'

type Parts = LagParts & Pick<OperationContext, 'desired' | 'logger'>

const TICK_MS = 2000
/** A multiple of the period of the other nodes' reports. */
const SAMPLE_MS = 4000
/** The wait after a node was added or drained, and after a blocker. */
const SETTLE_MS = 10_000
/** The wait after anything else. A node that restarts is back by then. */
const REGULAR_MS = 5 * 60_000
/** A failover must not wait for a controller that does not respond. */
const STEP_WAIT_MS = 5000

/** What the balancer knows in one term of the link coordinator. Nothing of it is stored. */
interface Term {
  readonly placement: NodePlacement
  readonly sinceMs: number
  dueMs: number
  sampleDueMs: number
  nodes: readonly number[]
  /** The largest number of nodes since they were last even. A node that returns does not exceed it. */
  nodesMax: number
  drainedCount: number
  hadMirrors: boolean
  rates: Map<Uuid, PartitionRate[]>
  /** Bytes per second by node. NaN stands for an unknown value. */
  traffic?: Map<number | undefined, number>
  batch: readonly PartitionMove[]
  loggedBlocker?: string | undefined
}

export class Balancer {
  readonly #parts: Parts
  #placement: NodePlacement | undefined
  #term: Term | undefined
  #timer: Timer | undefined
  #isBalancing = false
  #step: Promise<void> | undefined
  #operations = 0

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Call this before the engine starts. A standalone node has no placement. */
  use(placement: NodePlacement): void {
    this.#placement = placement
  }

  start(): void {
    this.stop()
    const placement = this.#placement
    if (!placement) return
    const nowMs = this.#parts.clock.monotonicMs()
    const nodes = placement.nodes()
    this.#term = {
      placement,
      sinceMs: nowMs,
      dueMs: nowMs + REGULAR_MS,
      sampleDueMs: nowMs,
      nodes,
      nodesMax: nodes.length,
      // The drain of the previous coordinator may have begun this term.
      drainedCount: 0,
      hadMirrors: false,
      rates: new Map(),
      batch: [],
    }
    this.#tick(this.#term)
  }

  stop(): void {
    this.#timer?.cancel()
    this.#term = undefined
  }

  /** The bytes per second that the node has mirrored in the last seconds. Null if that is unknown. */
  trafficOf(node: number): number | null {
    const traffic = this.#term?.traffic
    const rate = traffic ? (traffic.get(node) ?? 0) : Number.NaN
    return Number.isNaN(rate) ? null : Math.round(rate)
  }

  /** Runs an operator's request between two steps. A step in client mode suspends the lease, which would fail it. */
  async between<T>(operation: () => Promise<T>): Promise<T> {
    this.#operations++
    try {
      if (this.#step) await this.#step
      return await operation()
    } finally {
      this.#operations--
    }
  }

  /** Why the state of the links forbids all moves. Any node can tell. */
  linkBlocker(): string | undefined {
    const { desired, runtime } = this.#parts
    for (const { linkId, name, cutover } of desired.links()) {
      const mirrors = desired.mirrorsOf(linkId).filter(record => record.state !== 'STOPPED' || isInRetryWindow(record))
      if (mirrors.length === 0) continue
      if (isSwitching(cutover) || !mirrors.every(isSettled)) return `a mirror of link ${name} is changing its state`
      const running = runtime(linkId)
      if (running?.configs.must('cluster.link.paused')) return `link ${name} is paused`
      // Only the link coordinator probes the source, and the partitions notice its loss sooner.
      const isSilent = (record: MirrorRecord): boolean =>
        isFollowing(record) &&
        sampleOf(this.#parts, record).partitions.some(({ report }) => report && report.silentMs !== null)
      if (running?.health.state !== 'ACTIVE' || mirrors.some(isSilent)) return `link ${name} cannot read its source`
    }
    return undefined
  }

  #tick(term: Term): void {
    const { clock, logger } = this.#parts
    this.#timer = clock.after(TICK_MS, () => this.#tick(term))
    const nowMs = clock.monotonicMs()
    const isDue = this.#isDue(term)
    if (nowMs >= term.sampleDueMs) this.#sample(term, nowMs)
    if (this.#isBalancing || !isDue) return
    this.#isBalancing = true
    void this.#balance(term)
      .catch(error => {
        if (this.#term === term) logger.warn('could not balance the nodes', { error: messageOf(error) })
        this.#rest(term)
      })
      .finally(() => {
        this.#isBalancing = false
      })
  }

  #sample(term: Term, atMs: number): void {
    const earlier = term.rates
    const traffic = new Map<number | undefined, number>()
    let count = 0
    term.rates = new Map()
    term.traffic = traffic
    for (const record of this.#mirrors()) {
      const { runtime, partitions } = sampleOf(this.#parts, record)
      const fetches = isFetched(record) && !runtime?.configs.must('cluster.link.paused')
      const rates = term.placement.placesOf(record.topicId).map(({ leader }, partition) => {
        const rate = earlier.get(record.topicId)?.[partition] ?? new PartitionRate()
        const report = partitions[partition]?.report
        const reading = { leader, bytes: report?.mirroredBytes ?? Number.NaN, atMs }
        const current = rate.record(reading, { isTypical: fetches && report?.silentMs === null })
        if (fetches) traffic.set(leader, (traffic.get(leader) ?? 0) + current)
        return rate
      })
      term.rates.set(record.topicId, rates)
      count += rates.length
    }
    term.sampleDueMs = atMs + scanPeriodMs(SAMPLE_MS, count) - TICK_MS / 2
  }

  /** A change of the nodes ends the batch, and starts the wait again. */
  #isDue(term: Term): boolean {
    const nowMs = this.#parts.clock.monotonicMs()
    const [nodes, drainedCount] = [term.placement.nodes(), term.placement.drainedCount()]
    // The nodes of a new installation start before it has mirrors, and have nothing to exchange.
    const isAdded = nodes.length > term.nodesMax && term.hadMirrors
    const isIntended = isAdded || drainedCount !== term.drainedCount
    if (isIntended || String(nodes) !== String(term.nodes)) {
      term.dueMs = nowMs + (isIntended ? SETTLE_MS : REGULAR_MS)
      term.batch = []
    }
    term.hadMirrors ||= this.#mirrors().length > 0
    term.nodes = nodes
    term.nodesMax = Math.max(term.nodesMax, nodes.length)
    term.drainedCount = drainedCount
    return this.#term === term && nowMs >= term.dueMs
  }

  async #balance(term: Term): Promise<void> {
    const { clock, logger } = this.#parts
    if (term.nodes.length < 2) return this.#rest(term)
    const ofNodes = await term.placement.blocker()
    // Nothing is awaited from here to the step, so that no stop can begin in between.
    if (!this.#isDue(term) || this.#operations > 0) return
    const blocker = this.linkBlocker() ?? ofNodes
    if (blocker !== undefined) return this.#wait(term, blocker, clock.monotonicMs() + SETTLE_MS)
    const partitions = this.#loads(term)
    if (typeof partitions === 'string') return this.#wait(term, partitions, term.sampleDueMs)
    term.loggedBlocker = undefined
    term.batch = term.batch.filter(move => partitions.some(load => awaitsMove(load, move)))
    if (term.batch.length === 0) {
      const evensTraffic = clock.monotonicMs() - term.sinceMs >= REGULAR_MS
      term.batch = planBalance({ nodes: term.nodes, partitions, evensTraffic })
      if (term.batch.length === 0) return this.#rest(term)
      logger.info('moving partitions to balance the nodes', { moves: term.batch.map(move => this.#textOf(move)) })
    }
    const step = term.placement.advance(term.batch)
    this.#step = within(step, clock, STEP_WAIT_MS).catch(() => {})
    await step.finally(() => {
      this.#step = undefined
    })
  }

  /** Returns a blocker if a plan would rest on partitions whose place or state is in doubt. */
  #loads({ placement, rates }: Term): PartitionLoad[] | string {
    const loads: PartitionLoad[] = []
    for (const record of this.#mirrors()) {
      const { topicId, mirrorTopic } = record
      const { partitions } = liveOf(this.#parts, record)
      const follows = isFollowing(record)
      // Only the leader has the records beyond a cut. It would export them, and the search for cuts would restart.
      const mayMove = follows && !cutOfMirror(this.#parts.desired, record)
      for (const [partition, place] of placement.placesOf(topicId).entries()) {
        const report = partitions[partition]?.report
        if (follows && place.leader !== undefined) {
          if (place.state === 'moving') return `a partition of ${mirrorTopic} is being reassigned`
          if (!report) return `node ${place.leader} has not reported on ${mirrorTopic}`
        }
        // A new leader would begin an audit or a fill again.
        const state = mayMove && report?.reason === null ? place.state : 'fixed'
        loads.push({
          ...place,
          state,
          topicId,
          partition,
          bytesPerSecond: rates.get(topicId)?.[partition]?.typical ?? 0,
        })
      }
    }
    return loads
  }

  #wait(term: Term, reason: string, untilMs: number): void {
    const { logger } = this.#parts
    if (reason !== term.loggedBlocker) logger.info('the balancing of the nodes waits', { reason })
    term.loggedBlocker = reason
    term.dueMs = untilMs
  }

  #rest(term: Term): void {
    term.batch = []
    term.nodesMax = term.nodes.length
    term.dueMs = this.#parts.clock.monotonicMs() + REGULAR_MS
  }

  #mirrors(): MirrorRecord[] {
    return [...this.#parts.desired.mirrors()].filter(isRunning)
  }

  #textOf({ topicId, partition, role, to }: PartitionMove): string {
    return `${role} of ${this.#parts.destination.topicById(topicId)?.name}-${partition} to node ${to}`
  }
}

/** False once the move is complete, or something else has overtaken it. */
const awaitsMove = (load: PartitionLoad, { topicId, partition, role, to }: PartitionMove): boolean =>
  load.partition === partition &&
  load.topicId === topicId &&
  load.state === 'movable' &&
  load.leader !== to &&
  load[role] !== to &&
  (load.pinnedTo ?? to) === to
