/** The rules of the group's leader, and the hash functions on which all releases must agree. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { uuidFromBytes } from '../../../../core/uuid.ts'
import { assign, type GroupNode, nodeIdOf, OWN_RELEASE, ownerAmong } from './assignment.ts'

const topicId = uuidFromBytes(Buffer.alloc(16, 7))
const nodeOf = (nodeId: number): GroupNode => ({ nodeId, restUrl: '', incarnation: String(nodeId) })
const ownersAmong = (ids: readonly number[], length: number) =>
  Array.from({ length }, (_, partition) => ownerAmong(ids.map(nodeOf), topicId, partition))

test('owners and node ids never change under one protocol name', () => {
  deepEqual([ownersAmong([1, 2, 3], 12).join(''), nodeIdOf('http://lockstep-0:8090')], ['221311322121', 185665])
})

test('partitions are spread evenly, and only those of a lost node move', () => {
  const [before, after] = [ownersAmong([1, 2, 3], 3000), ownersAmong([1, 3], 3000)]
  for (const id of [1, 2, 3]) ok(Math.abs(before.filter(owner => owner === id).length - 1000) < 100)
  ok(before.every((owner, partition) => owner === 2 || owner === after[partition]))
})

test('the latest coordinator keeps its role, and its term only if it missed no generation', () => {
  const subscriptions = [
    { ...nodeOf(1), generation: 3, term: 1 },
    { ...nodeOf(2), generation: 5 },
    { ...nodeOf(3), generation: 5, term: 4 },
  ]
  const { coordinatorId, term } = assign(subscriptions, 6, '')
  deepEqual([coordinatorId, term], [3, 4])
  equal(assign(subscriptions, 7, '').term, 7)
})

test('of two releases that cannot work together, the members keep the group', () => {
  const idsOf = (ofOlder: number, ofNewer: number): number[] => {
    const subscriptions = [
      { ...nodeOf(1), generation: ofOlder },
      { ...nodeOf(2), ...OWN_RELEASE, generation: ofNewer },
    ]
    return assign(subscriptions, 6, '').nodes.map(({ nodeId }) => nodeId)
  }
  deepEqual(idsOf(-1, 5), [2])
  deepEqual(idsOf(5, -1), [1, 2], 'the newcomer sees the older node, and leaves')
})
