/**
 * Serves calls from a link coordinator on another node: stops or freezes fetching on this node, and reports its
 * partitions.
 */
import type { Timer } from '../../core/async/clock.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { FormerExport } from '../../core/vocabulary/tail-export.ts'
import type {
  FetchFreeze,
  MirrorRef,
  NodeEngine,
  OutlineRequest,
  PartitionOutline,
  PartitionReport,
} from '../api/node-api.ts'
import type { StateLog } from '../ports/index.ts'
import { isFenced, isStopping } from '../state/records/mirror-phase.ts'
import type { OperationContext } from './operation-context.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime' | 'reconcile' | 'frozenTopicIds'>

export interface NodeServiceOptions {
  readonly context: Context
  readonly leadership: StateLog['leadership']
}

interface Frozen {
  readonly freezeId: string
  readonly timer: Timer
}

/** Callers must be authorized before they reach this service. */
export class NodeService implements NodeEngine {
  readonly #options: NodeServiceOptions
  readonly #frozen = new Map<Uuid, Frozen>()
  readonly #unsubscribe: (() => void) | undefined
  /** How often all freezes were ended. A freeze that is in flight at that moment must not take effect. */
  #generation = 0

  constructor(options: NodeServiceOptions) {
    this.#options = options
    // A freeze ends with the term of the coordinator that requested it. Any stop that it decided is in the link state.
    this.#unsubscribe = options.leadership?.onChanged(() => this.#releaseAll())
  }

  /** Ends all freezes. */
  stop(): void {
    this.#unsubscribe?.()
    this.#releaseAll()
  }

  async stopFetching(mirror: MirrorRef, position: number): Promise<readonly PartitionReport[]> {
    const { context, leadership } = this.#options
    await leadership?.reached(position)
    // A reconciler round that began before `position` was replayed could restart fetching, so wait for a new one.
    await context.reconcile()
    const runtime = context.runtime(mirror.linkId)
    if (runtime?.fetches(mirror.mirrorTopic, mirror.topicId))
      throw new Error(`'${mirror.mirrorTopic}' is still being mirrored as of link state offset ${position}`)
    await runtime?.stopFetching(mirror.mirrorTopic)
    return this.#reportsOf(mirror)
  }

  async freezeFetching(
    mirror: MirrorRef,
    position: number,
    { id, leaseMs }: FetchFreeze,
  ): Promise<readonly PartitionReport[]> {
    const { context } = this.#options
    const generation = this.#generation
    const assertSameCoordinator = () => {
      if (generation !== this.#generation)
        throw new Error(`the link coordinator changed, or this node stopped, before '${mirror.mirrorTopic}' was frozen`)
    }
    // This node may have become a leader after the coordinator drained the others.
    await this.drainForwarding(mirror, position)
    assertSameCoordinator()
    this.#frozen.get(mirror.topicId)?.timer.cancel()
    const timer = context.clock.after(leaseMs, () => this.#release(mirror.topicId, id))
    this.#frozen.set(mirror.topicId, { freezeId: id, timer })
    // The freeze belongs to the node, so that it also binds a link that starts or restarts later.
    context.frozenTopicIds.add(mirror.topicId)
    await context.runtime(mirror.linkId)?.stopFetching(mirror.mirrorTopic)
    assertSameCoordinator()
    return this.#reportsOf(mirror)
  }

  async unfreezeFetching({ topicId }: MirrorRef, freezeId: string, position: number): Promise<void> {
    // A node that has not replayed the decision would fetch on, and the promote could end inside a new transaction.
    await this.#options.leadership?.reached(position)
    this.#release(topicId, freezeId)
  }

  async drainForwarding({ linkId, mirrorTopic }: MirrorRef, position: number): Promise<void> {
    const { context, leadership } = this.#options
    await leadership?.reached(position)
    await context.runtime(linkId)?.drainForwarding(mirrorTopic)
  }

  /** Why this node must not end the mirror's log. Undefined if the mirror is stopping and not yet handed over. */
  endingProblem(topicId: Uuid): string | undefined {
    const stopping = [...this.#options.context.desired.mirrorsOfTopic(topicId)].filter(isStopping)
    if (stopping.length === 0) return 'this node has not yet applied the request to stop the mirror'
    return stopping.some(isFenced) ? undefined : 'the mirror has been handed over'
  }

  async reports(withWriters: readonly Uuid[] = []): Promise<readonly PartitionReport[]> {
    const { desired } = this.#options.context
    const asked = new Set(withWriters)
    return [...desired.mirrors()].flatMap(record => this.#reportsOf(record, asked.has(record.topicId)))
  }

  async formerExports(topicId: Uuid): Promise<readonly FormerExport[] | null> {
    return this.#options.context.destination.formerLeaders?.exportsOf(topicId) ?? null
  }

  async outlines(linkId: Uuid, requests: readonly OutlineRequest[]): Promise<readonly PartitionOutline[]> {
    return (await this.#options.context.runtime(linkId)?.sets.outlines.collect(requests)) ?? []
  }

  #release(topicId: Uuid, freezeId: string): void {
    const frozen = this.#frozen.get(topicId)
    if (frozen?.freezeId !== freezeId) return
    frozen.timer.cancel()
    this.#frozen.delete(topicId)
    this.#options.context.frozenTopicIds.delete(topicId)
    void this.#options.context.reconcile()
  }

  #releaseAll(): void {
    this.#generation++
    for (const [topicId, { freezeId }] of this.#frozen) this.#release(topicId, freezeId)
  }

  #reportsOf({ linkId, mirrorTopic, topicId }: MirrorRef, withWriters = false): PartitionReport[] {
    const { runtime, desired, destination, clock } = this.#options.context
    const topic = runtime(linkId)?.mirror(mirrorTopic)
    if (topic?.topicId !== topicId) return []
    const stops = isStopping(desired.mirror(linkId, mirrorTopic))
    return topic.metrics
      .filter(({ partition }) => destination.leads(topicId, partition))
      .map(metrics => metrics.report(topicId, clock.monotonicMs(), { withWriters: withWriters || stops }))
  }
}
