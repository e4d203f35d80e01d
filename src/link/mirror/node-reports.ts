/** What other nodes said last of the partitions that they lead; the link coordinator asks them all now and then. Read by the views. */
import type { Clock, Timer } from '../../core/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { ClusterNodes, PartitionReport } from '../api/node-api.ts'

export interface NodeReportsOptions {
  readonly nodes?: ClusterNodes | undefined
  readonly clock: Clock
  readonly logger: Logger
}

const PERIOD_MS = 2000
/** What was said longer ago tells nothing of the present. */
const FRESH_MS = 10_000

interface Known {
  readonly report: PartitionReport
  readonly node: number
  readonly atMs: number
}

export class NodeReports {
  readonly #o: NodeReportsOptions
  readonly #known = new Map<string, Known>()
  /** Nodes that are being asked. */
  readonly #asking = new Map<number, Promise<void>>()
  /** Why nodes did not answer, as it was logged. */
  readonly #troubles = new Map<number, string>()
  #timer: Timer | undefined

  constructor(options: NodeReportsOptions) {
    this.#o = options
  }

  /** As `leader`, or any node, said in the last seconds; undefined = it did not. */
  of(topicId: Uuid, partition: number, leader?: number): PartitionReport | undefined {
    const known = this.#known.get(nameOf(topicId, partition))
    if (!known || (leader !== undefined && known.node !== leader)) return undefined
    return this.#o.clock.monotonicMs() - known.atMs <= FRESH_MS ? known.report : undefined
  }

  /** Why the last request to `leader`, or to any node that leads a partition of the topic, failed; undefined = none did. */
  leaderTrouble(topicId: Uuid, leader?: number): string | undefined {
    if (this.#troubles.size === 0) return undefined
    const node = leader ?? this.#o.nodes?.leading(topicId).find(id => this.#troubles.has(id))
    return node === undefined ? undefined : this.#troubles.get(node)
  }

  told(node: number, reports: readonly PartitionReport[]): void {
    const atMs = this.#o.clock.monotonicMs()
    for (const report of reports) this.#known.set(nameOf(report.topicId, report.partition), { report, node, atMs })
  }

  /** Asks all nodes again and again; idempotent. */
  start(): void {
    if (this.#o.nodes === undefined || this.#timer) return
    this.#look(this.#o.nodes)
  }

  /** Forgets everything; resolves when nobody is being asked. */
  async stop(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#known.clear()
    await Promise.all(this.#asking.values())
    this.#troubles.clear()
  }

  #look(nodes: ClusterNodes): void {
    this.#timer = this.#o.clock.after(PERIOD_MS, () => this.#look(nodes))
    const nowMs = this.#o.clock.monotonicMs()
    for (const [name, { atMs }] of this.#known) if (nowMs - atMs > FRESH_MS) this.#known.delete(name)
    const active = nodes.all()
    // A node that was fenced starts without its old error when it returns.
    for (const node of this.#troubles.keys()) if (!active.includes(node)) this.#troubles.delete(node)
    for (const node of active) {
      // A node that is slow to answer is not asked twice.
      if (this.#asking.has(node)) continue
      this.#asking.set(
        node,
        this.#ask(nodes, node).finally(() => this.#asking.delete(node)),
      )
    }
  }

  /** A node that does not answer leaves its figures unknown; that is no error. */
  async #ask(nodes: ClusterNodes, node: number): Promise<void> {
    try {
      const reports = await nodes.engine(node).reports()
      if (this.#timer) this.told(node, reports)
      this.#troubles.delete(node)
    } catch (error) {
      // A lag of 0 from before a crash would hide the records that the source has received since.
      for (const [name, known] of this.#known) if (known.node === node) this.#known.delete(name)
      const trouble = messageOf(error)
      if (this.#troubles.get(node) !== trouble)
        this.#o.logger.warn('could not fetch the metrics of another node', { node, trouble })
      this.#troubles.set(node, trouble)
    }
  }
}

const nameOf = (topicId: Uuid, partition: number): string => `${topicId}-${partition}`
