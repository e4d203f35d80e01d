/** Where the plans lead when they are applied batch by batch. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type PartitionLoad, planBalance } from './balance-plan.ts'

type Load = { -readonly [Key in keyof PartitionLoad]: PartitionLoad[Key] }
const NODES = [1, 2, 3]

/** The partitions alternate between nodes 1 and 2. */
const topicsOf = (
  topics: number,
  size: number,
  rateOf: (topic: number, partition: number) => number = () => 0,
): Load[] =>
  Array.from({ length: topics * size }, (_, index) => {
    const [topic, partition] = [Math.floor(index / size), index % size]
    return {
      topicId: String(topic) as Uuid,
      partition,
      leader: 1 + (index % 2),
      standby: 2 - (index % 2),
      state: 'movable',
      bytesPerSecond: rateOf(topic, partition),
    }
  })

/** Returns the number of leader changes. */
function settle(partitions: Load[], nodes = NODES, evensTraffic = true): number {
  let changes = 0
  for (let batch = 0; batch < 200; batch++) {
    const moves = planBalance({ nodes, partitions, evensTraffic })
    if (moves.length === 0) return changes
    ok(moves.length <= 9)
    for (const { topicId, partition, role, to } of moves) {
      const load = partitions.find(one => one.topicId === topicId && one.partition === partition)
      ok(load?.state === 'movable' && load.leader !== to)
      Object.assign(load, role === 'leader' ? { leader: to, standby: load.leader } : { standby: to })
      if (role === 'leader') changes++
    }
  }
  throw new Error('the moves do not end')
}

const counts = (loads: Load[], role: 'leader' | 'standby' = 'leader', nodes = NODES): number[] =>
  nodes.map(node => loads.filter(load => load[role] === node).length)
const traffic = (loads: Load[]): number => loads.reduce((sum, load) => sum + load.bytesPerSecond, 0)
const busiestShare = (loads: Load[]): number =>
  (NODES.length * Math.max(...NODES.map(node => traffic(loads.filter(load => load.leader === node))))) / traffic(loads)

function assertEvenTopics(loads: Load[], nodes = NODES): void {
  for (const ofTopic of Map.groupBy(loads, load => load.topicId).values()) {
    const led = counts(ofTopic, 'leader', nodes)
    ok(Math.max(...led) - Math.min(...led) <= 1, String(led))
  }
}

test('a third node gets a third of the leaders and of the standbys, with the fewest leader changes', () => {
  for (const size of [1, 2, 3, 4, 6, 12]) {
    const loads = topicsOf(12 / size, size)
    deepEqual([settle(loads), counts(loads), counts(loads, 'standby')], [4, [4, 4, 4], [4, 4, 4]], `size ${size}`)
    assertEvenTopics(loads)
  }
})

test('if a tenth of the topics has most of the traffic, the busiest node takes at most 1.3 times the mean', () => {
  for (const topics of [30, 40, 50])
    for (const size of [1, 2, 3, 4, 5, 8]) {
      const loads = topicsOf(topics, size, topic => (topic % 10 === 0 ? 3_600_000 : 100_000))
      settle(loads)
      assertEvenTopics(loads)
      ok(busiestShare(loads) <= 1.3, `${topics} topics of ${size}: ${busiestShare(loads)}`)
    }
})

test('busy partitions of an even topic are exchanged, but not for little or briefly measured traffic', () => {
  const skewed = (rate: number): Load[] => topicsOf(1, 4, (_, partition) => (partition % 2) * rate)
  deepEqual([settle(skewed(1e6), [1, 2]), settle(skewed(1e4), [1, 2]), settle(skewed(1e6), [1, 2], false)], [2, 0, 0])
})

test('a pinned partition returns to its node, and pinned and fixed partitions count as its work', () => {
  const loads = topicsOf(6, 1).map(
    (load, index): Load => ({ ...load, ...[{ state: 'fixed' as const }, { pinnedTo: 1 }][index] }),
  )
  settle(loads)
  deepEqual([loads[0]?.leader, loads[1]?.leader, counts(loads)], [1, 1, [2, 2, 2]])
})

test('the moves end for random layouts, and traffic that fluctuates does not keep partitions moving', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = seededRandom(seed)
    const upTo = (max: number): number => 1 + Math.floor(random() * max)
    const nodes = [1, 2, 3, 4, 5].slice(0, 1 + upTo(4))
    const loads = topicsOf(upTo(12), upTo(7), () => 1e7 * random() ** 8)
    const rates = loads.map(load => load.bytesPerSecond)
    const changes = Array.from({ length: 30 }, (_, round) => {
      for (const [index, load] of loads.entries())
        load.bytesPerSecond = (rates[index] ?? 0) * ((index + round) % 2 === 0 ? 0.97 : 1.03)
      return settle(loads, nodes)
    })
    assertEvenTopics(loads, nodes)
    equal(Math.max(...changes.slice(10)), 0, `seed ${seed}`)
  }
})
