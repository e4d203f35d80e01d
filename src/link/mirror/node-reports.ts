/** Caches other nodes' reports on the partitions that they lead. The link coordinator polls them for the views. */
import type { Clock, Timer } from '../../core/async/clock.ts'
import { Suspensions } from '../../core/async/suspensions.ts'
import { withDeadline } from '../../core/async/time-limit.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { ClusterNodes, PartitionReport, RecentWriters } from '../api/node-api.ts'
import { boundedLagMs } from './partition/lag-clock.ts'

export interface NodeReportsOptions {
  readonly nodes?: ClusterNodes | undefined
  readonly clock: Clock
  readonly logger: Logger
}

const PERIOD_MS = 2000
/** An older report counts as unknown. */
const FRESH_MS = 10_000
/** A dry run waits no longer for a node. */
const WRITERS_MS = 800

interface Known {
  readonly report: PartitionReport
  readonly node: number
  /** When the report was requested. It is no older, however long its response was delayed. */
  readonly sentMs: number
  readonly atMs: number
  readonly writers: { readonly list: RecentWriters; readonly atMs: number } | undefined
}

export class NodeReports {
  readonly #options: NodeReportsOptions
  readonly #suspensions: Suspensions
  readonly #known = new Map<string, Known>()
  readonly #inFlight = new Map<number, Promise<void>>()
  /** The last logged error of each node whose request failed. */
  readonly #requestErrors = new Map<number, string>()
  #timer: Timer | undefined

  constructor(options: NodeReportsOptions) {
    this.#options = options
    this.#suspensions = new Suspensions(options.clock)
  }

  /** The recent report from `leader`, or from any node if `leader` is omitted. */
  of(topicId: Uuid, partition: number, leader?: number): PartitionReport | undefined {
    const known = this.#known.get(nameOf(topicId, partition))
    if (!known || (leader !== undefined && known.node !== leader)) return undefined
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - known.atMs > FRESH_MS) return undefined
    return aged(known.report, Math.round(nowMs - known.sentMs + this.#suspensions.msSince(known.sentMs)))
  }

  /** Why the last request to `leader` failed, or by default to any node that leads a partition of the topic. */
  leaderError(topicId: Uuid, leader?: number): string | undefined {
    if (this.#requestErrors.size === 0) return undefined
    const node = leader ?? this.#options.nodes?.leading(topicId).find(id => this.#requestErrors.has(id))
    return node === undefined ? undefined : this.#requestErrors.get(node)
  }

  receive(node: number, reports: readonly PartitionReport[], sentMs: number): void {
    this.#suspensions.check()
    const atMs = this.#options.clock.monotonicMs()
    for (const report of reports) {
      const name = nameOf(report.topicId, report.partition)
      const { writers } = this.#known.get(name) ?? {}
      // A periodic report must not replace the writers that a dry run has just read.
      const kept = writers && atMs - writers.atMs < FRESH_MS ? writers : undefined
      const known = report.recentWriters ? { list: report.recentWriters, atMs } : kept
      this.#known.set(name, {
        report: known ? { ...report, recentWriters: known.list } : report,
        node,
        sentMs,
        atMs,
        writers: known,
      })
    }
  }

  /** Reads the recent transactional producers of these topics from the other nodes. Never rejects. */
  async readWriters(topicIds: readonly Uuid[]): Promise<void> {
    const { nodes, clock } = this.#options
    const leaders = new Set(topicIds.flatMap(topicId => nodes?.leading(topicId) ?? []))
    if (!nodes || leaders.size === 0) return
    const read = (): Promise<unknown> => Promise.all([...leaders].map(node => this.#query(nodes, node, topicIds)))
    await withDeadline(clock, WRITERS_MS, read).catch(() => {})
  }

  /** Starts to poll all nodes. Idempotent. */
  start(): void {
    if (this.#options.nodes === undefined || this.#timer) return
    this.#check(this.#options.nodes)
  }

  /** Forgets all reports. Resolves when no request is in flight. */
  async stop(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#known.clear()
    await Promise.all(this.#inFlight.values())
    this.#requestErrors.clear()
  }

  #check(nodes: ClusterNodes): void {
    this.#timer = this.#options.clock.after(PERIOD_MS, () => this.#check(nodes))
    const nowMs = this.#options.clock.monotonicMs()
    for (const [name, { atMs }] of this.#known) if (nowMs - atMs > FRESH_MS) this.#known.delete(name)
    const active = nodes.all()
    // A node that was fenced starts without its old error when it returns.
    for (const node of this.#requestErrors.keys()) if (!active.includes(node)) this.#requestErrors.delete(node)
    for (const node of active) {
      // A slow node has at most one request in flight.
      if (this.#inFlight.has(node)) continue
      this.#inFlight.set(
        node,
        this.#query(nodes, node).finally(() => this.#inFlight.delete(node)),
      )
    }
  }

  /** Never rejects. The metrics of a node that does not respond become unknown. */
  async #query(nodes: ClusterNodes, node: number, withWriters?: readonly Uuid[]): Promise<void> {
    try {
      const sentMs = this.#options.clock.monotonicMs()
      const reports = await nodes.engine(node).reports(withWriters)
      if (this.#timer) this.receive(node, reports, sentMs)
      this.#requestErrors.delete(node)
    } catch (error) {
      // A lag of 0 from before a crash would hide the records that the source has received since.
      for (const [name, known] of this.#known) if (known.node === node) this.#known.delete(name)
      const transientError = messageOf(error)
      if (this.#requestErrors.get(node) !== transientError)
        this.#options.logger.warn('could not fetch the metrics of another node', { node, trouble: transientError })
      this.#requestErrors.set(node, transientError)
    }
  }
}

/** The source may have received records since the report was made. */
function aged(report: PartitionReport, ageMs: number): PartitionReport {
  const { lagMs, unconfirmedMs } = report
  if (lagMs === null) return report
  const agedMs = boundedLagMs(lagMs, (unconfirmedMs ?? lagMs) + ageMs)
  return agedMs === lagMs ? report : { ...report, lagMs: agedMs }
}

const nameOf = (topicId: Uuid, partition: number): string => `${topicId}-${partition}`
