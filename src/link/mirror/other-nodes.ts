/**
 * Lets the link coordinator stop or freeze fetching on other nodes, and keeps their reports. It does nothing in a cluster
 * without other nodes.
 */

import { within } from '../../core/async/time-limit.ts'
import { randomUuid, type Uuid } from '../../core/uuid.ts'
import type { FormerExport } from '../../core/vocabulary/tail-export.ts'
import type { MirrorRef, OutlineRequest, PartitionOutline, PartitionReport } from '../api/node-api.ts'
import { NodeReports, type NodeReportsOptions } from './node-reports.ts'

export interface OtherNodesOptions extends NodeReportsOptions {
  /** The offset up to which this node has replayed the state topic. */
  readonly position: () => number
}

/** A node ends a freeze by itself after this time. It must exceed `DECIDED_MS` plus the time of a durable write. */
const LEASE_MS = 60_000
/**
 * The coordinator must begin to write its decision within this time, or the freezes could expire before it is durable.
 */
const DECIDED_MS = 20_000
const OUTLINES_MS = 3000
const EXPORTS_MS = 2000

export class OtherNodes {
  readonly reports: NodeReports
  readonly #options: OtherNodesOptions

  constructor(options: OtherNodesOptions) {
    this.#options = options
    this.reports = new NodeReports(options)
  }

  /**
   * Resolves when the other leaders have replayed the current state and stopped fetching the mirror. Rejects unless
   * each confirms that, because a node that still fetches could append after the stop point.
   */
  async stopFetching(mirror: MirrorRef): Promise<void> {
    const { nodes, position } = this.#options
    if (!nodes) return
    const decided = position()
    await this.#call(nodes.leading(mirror.topicId), node => nodes.engine(node).stopFetching(mirror, decided))
  }

  /** Once this resolves, no other node fetches the mirror until `release` is called or the lease expires. */
  async freezeFetching(mirror: MirrorRef): Promise<FrozenNodes> {
    const { nodes, position, clock } = this.#options
    const leaders = nodes?.leading(mirror.topicId) ?? []
    const id = randomUuid()
    const untilMs = clock.monotonicMs() + DECIDED_MS
    // The release is not awaited. A node that misses it resumes when its lease expires.
    const release = () => {
      for (const node of leaders)
        nodes
          ?.engine(node)
          .unfreezeFetching(mirror, id, position())
          .catch(() => {})
    }
    try {
      const freeze = { id, leaseMs: LEASE_MS }
      if (nodes) await this.#call(leaders, node => nodes.engine(node).freezeFetching(mirror, position(), freeze))
    } catch (error) {
      release()
      throw error
    }
    return { release, lasts: () => leaders.length === 0 || clock.monotonicMs() < untilMs }
  }

  /** Resolves when the other leaders have replayed the current state, and have no forwarded write in flight. */
  async drainForwarding(mirror: MirrorRef): Promise<void> {
    const { nodes, position } = this.#options
    if (!nodes) return
    await Promise.all(nodes.leading(mirror.topicId).map(node => nodes.engine(node).drainForwarding(mirror, position())))
  }

  /** Omits the partitions of the nodes that do not respond in time. */
  async outlines(linkId: Uuid, requests: readonly OutlineRequest[]): Promise<PartitionOutline[]> {
    const { nodes, clock } = this.#options
    if (!nodes) return []
    const byTopic = [...Map.groupBy(requests, ({ topicId }) => topicId)]
    const asked = byTopic.flatMap(([topicId, ofTopic]) => nodes.leading(topicId).map(node => ({ node, ofTopic })))
    const responses = [...Map.groupBy(asked, ({ node }) => node)].map(([node, topics]) => {
      const call = nodes.engine(node).outlines(
        linkId,
        topics.flatMap(({ ofTopic }) => ofTopic),
      )
      return within(call, clock, OUTLINES_MS).catch(() => [])
    })
    return (await Promise.all(responses)).flat()
  }

  /** Resolves to null if the exports are unknown, because a failover must not wait for a node. */
  async formerExports(node: number, topicId: Uuid): Promise<readonly FormerExport[] | null> {
    const { nodes, clock } = this.#options
    if (!nodes?.all().includes(node)) return null
    return await within(nodes.engine(node).formerExports(topicId), clock, EXPORTS_MS).catch(() => null)
  }

  async #call(nodes: readonly number[], call: (node: number) => Promise<readonly PartitionReport[]>): Promise<void> {
    const sentMs = this.#options.clock.monotonicMs()
    await Promise.all(nodes.map(async node => this.reports.receive(node, await call(node), sentMs)))
  }
}

export interface FrozenNodes {
  readonly release: () => void
  /** True while enough of the lease remains to write a decision that relies on the freeze. */
  readonly lasts: () => boolean
}
