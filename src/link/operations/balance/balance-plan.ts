/**
 * Chooses the partitions that the balancer moves next. Pure.
 *
 * The goals are, in this order: the operator's pins, even topics, even traffic, and even totals. No move for one goal
 * harms an earlier goal, so the moves come to an end.
 */
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionMove, PartitionPlace } from '../../ports/index.ts'

export interface PartitionLoad extends PartitionPlace {
  readonly topicId: Uuid
  readonly partition: number
  readonly bytesPerSecond: number
}

export interface BalanceRequest {
  readonly nodes: readonly number[]
  readonly partitions: readonly PartitionLoad[]
  /** False while the traffic has been measured too briefly to justify a move by itself. */
  readonly evensTraffic: boolean
}

/**
 * A node sheds traffic two margins above the mean, and accepts more only up to one margin above it. Without that gap,
 * a fluctuation would move a partition back and forth.
 */
const MARGIN_SHARE = 0.1
const MARGIN_BYTES_PER_SECOND_MIN = 16 * 1024
/** A move for traffic must shift this share of a margin. */
const SHIFT_MIN = 0.01
/** A step compares no more candidates, because a plan runs on the thread that mirrors. */
const CANDIDATES_MAX = 200
const BATCH_MIN = 8
const BATCH_MAX = 50
const BATCH_SHARE = 0.02

/** Once the leaders are even, each leader's standbys are spread, so that its failure burdens the others equally. */
export function planBalance(request: BalanceRequest): PartitionMove[] {
  const { nodes, partitions } = request
  const size = Math.min(BATCH_MAX, Math.max(BATCH_MIN, Math.ceil(BATCH_SHARE * partitions.length)))
  const returns = partitions.flatMap(({ topicId, partition, state, leader, pinnedTo: to }): PartitionMove[] =>
    state === 'movable' && to !== undefined && to !== leader ? [{ topicId, partition, role: 'leader', to }] : [],
  )
  if (returns.length > 0) return returns.slice(0, size)
  const moves = new Distribution('leader', request).even(size)
  if (moves.length > 0) return moves
  for (const node of nodes) {
    const led = partitions.filter(({ leader }) => leader === node).map(load => ({ ...load, bytesPerSecond: 0 }))
    const ofNode = { nodes: nodes.filter(id => id !== node), partitions: led, evensTraffic: false }
    moves.push(...new Distribution('standby', ofNode).even(size - moves.length))
  }
  return moves
}

/** What one node has. */
interface Share {
  readonly node: number
  readonly topics: Map<Uuid, Set<PartitionLoad>>
  count: number
  bytesPerSecond: number
}

interface Pair {
  readonly from: Share
  readonly to: Share
}

interface Step extends Pair {
  readonly load: PartitionLoad
  /** A partition of the same topic that moves the other way. */
  readonly inReturn?: PartitionLoad | undefined
}

class Distribution {
  readonly #role: PartitionMove['role']
  #evensTraffic: boolean
  readonly #busiestFirst: readonly Uuid[]
  readonly #pairs: readonly Pair[]
  readonly #mean: number
  readonly #margin: number
  /** The topics that may still be uneven, the busiest first. */
  readonly #unchecked: Set<Uuid>

  constructor(role: PartitionMove['role'], { nodes, partitions, evensTraffic }: BalanceRequest) {
    const shares = nodes.map((node): Share => ({ node, topics: new Map(), count: 0, bytesPerSecond: 0 }))
    for (const share of shares) for (const load of partitions) if (load[role] === share.node) add(share, load)
    this.#role = role
    this.#evensTraffic = evensTraffic
    this.#pairs = shares.flatMap(from => shares.flatMap(to => (to === from ? [] : { from, to })))
    this.#mean = shares.reduce((sum, share) => sum + share.bytesPerSecond, 0) / shares.length
    this.#margin = Math.max(MARGIN_SHARE * this.#mean, MARGIN_BYTES_PER_SECOND_MIN)
    this.#unchecked = new Set(
      partitions.toSorted((a, b) => b.bytesPerSecond - a.bytesPerSecond).map(load => load.topicId),
    )
    this.#busiestFirst = [...this.#unchecked]
  }

  /** An exchange is never split, so it can exceed `size` by one. */
  even(size: number): PartitionMove[] {
    const role = this.#role
    const targets = new Map<PartitionLoad, number>()
    const move = (load: PartitionLoad, from: Share, to: Share): void => {
      remove(from, load)
      add(to, load)
      if (load[role] === to.node) targets.delete(load)
      else targets.set(load, to.node)
    }
    while (targets.size < size) {
      const step = this.#forTopics() ?? this.#forTraffic() ?? this.#forTotals()
      if (!step) break
      move(step.load, step.from, step.to)
      if (step.inReturn) move(step.inReturn, step.to, step.from)
    }
    return [...targets].map(([{ topicId, partition }, to]) => ({ topicId, partition, role, to }))
  }

  #forTopics(): Step | undefined {
    for (const topicId of this.#unchecked) {
      const pairs = this.#pairs
        .filter(pair => topicGap(pair, topicId) > 1)
        .sort((a, b) => topicGap(b, topicId) - topicGap(a, topicId) || countGap(b) - countGap(a))
      for (const pair of pairs) {
        const step = this.#fittest(pair, freeIn(pair.from, topicId))
        if (step) return step
      }
      this.#unchecked.delete(topicId)
    }
    return undefined
  }

  #forTraffic(): Step | undefined {
    if (!this.#evensTraffic) return undefined
    const pairs = this.#pairs.filter(({ from }) => from.bytesPerSecond > this.#mean + 2 * this.#margin)
    const steps = this.#busiestFirst
      .values()
      .flatMap(topicId => pairs.flatMap(pair => stepsWithin(pair, topicId)))
      .filter(step => shiftOf(step) >= SHIFT_MIN * this.#margin && shiftOf(step) <= trafficGap(step) - this.#margin)
      .take(CANDIDATES_MAX)
      .toArray()
    // A search without a result visits every partition, so only the next batch repeats it.
    this.#evensTraffic = steps.length > 0
    // This product is what the step takes off the variance of the nodes' traffic.
    return lowest(steps, step => -shiftOf(step) * (trafficGap(step) - shiftOf(step)))
  }

  #forTotals(): Step | undefined {
    for (const pair of this.#pairs.filter(one => countGap(one) > 1).sort((a, b) => countGap(b) - countGap(a))) {
      const room = Math.max(0, this.#mean + this.#margin - pair.to.bytesPerSecond)
      const loads = pair.from.topics
        .keys()
        .flatMap(topicId => (topicGap(pair, topicId) > 0 ? freeIn(pair.from, topicId) : []))
        .filter(({ bytesPerSecond }) => bytesPerSecond <= room)
        .take(CANDIDATES_MAX)
        .toArray()
      const step = this.#fittest(pair, loads)
      if (step) return step
    }
    return undefined
  }

  /** Prefers a partition that the target need not copy, and then one that evens the traffic along with the counts. */
  #fittest(pair: Pair, loads: readonly PartitionLoad[]): Step | undefined {
    const copied = loads.filter(({ standby }) => standby === pair.to.node)
    const ideal = trafficGap(pair) / Math.max(2, countGap(pair))
    const load = lowest(copied.length > 0 ? copied : loads, ({ bytesPerSecond }) => Math.abs(bytesPerSecond - ideal))
    return load && { ...pair, load }
  }
}

/** The steps that leave the topic as even as it is. */
function stepsWithin(pair: Pair, topicId: Uuid): Step[] {
  const loads = freeIn(pair.from, topicId)
  if (topicGap(pair, topicId) > 0) return loads.map(load => ({ ...pair, load }))
  const inReturn = lowest(freeIn(pair.to, topicId), ({ bytesPerSecond }) => bytesPerSecond)
  // Partitions with similar traffic would be exchanged again whenever their order changes.
  return loads.flatMap(load =>
    inReturn && load.bytesPerSecond > 2 * inReturn.bytesPerSecond ? { ...pair, load, inReturn } : [],
  )
}

const shiftOf = ({ load, inReturn }: Step): number => load.bytesPerSecond - (inReturn?.bytesPerSecond ?? 0)
const countGap = ({ from, to }: Pair): number => from.count - to.count
const trafficGap = ({ from, to }: Pair): number => from.bytesPerSecond - to.bytesPerSecond
const topicGap = ({ from, to }: Pair, topicId: Uuid): number =>
  (from.topics.get(topicId)?.size ?? 0) - (to.topics.get(topicId)?.size ?? 0)

const freeIn = ({ topics }: Share, topicId: Uuid): PartitionLoad[] =>
  [...(topics.get(topicId) ?? [])].filter(({ state, pinnedTo }) => state === 'movable' && pinnedTo === undefined)

function add(share: Share, load: PartitionLoad): void {
  share.topics.set(load.topicId, (share.topics.get(load.topicId) ?? new Set<PartitionLoad>()).add(load))
  share.count++
  share.bytesPerSecond += load.bytesPerSecond
}

function remove(share: Share, load: PartitionLoad): void {
  share.topics.get(load.topicId)?.delete(load)
  share.count--
  share.bytesPerSecond -= load.bytesPerSecond
}

const lowest = <T>(items: readonly T[], rank: (item: T) => number): T | undefined =>
  items.length === 0 ? undefined : items.reduce((best, item) => (rank(item) < rank(best) ? item : best))
