/** The plan's number of nodes for several kinds of live traffic. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { workingNodes } from './node-count.ts'

const nodes = (recordsPerSecond: number, bytesPerSecond: number, busyPartitions: number, partitions = busyPartitions) =>
  workingNodes([{ recordsPerSecond, bytesPerSecond, partitions, busyPartitions }])

test('the nodes follow from records and busy partitions, as well as from bytes', () => {
  equal(nodes(0, 0, 0), 1)
  equal(nodes(20_000, 10e6, 500), 1)
  equal(nodes(20_000, 10e6, 500, 20_000), 2)
  equal(nodes(20_000, 10e6, 5000), 3)
  equal(nodes(200_000, 10e6, 1000), 3)
  equal(nodes(200_000, 10e6, 8), 1)
  equal(nodes(200_000, 250e6, 8), 3)
})
