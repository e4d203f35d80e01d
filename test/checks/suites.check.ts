/** At most two suites with Kafka clusters run at once, so a suite that may run as the third must not start one. */
import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { fileOf, WITHOUT_KAFKA } from '../support/runner/suite-plan.ts'
import { reachedFrom, readSourceTree } from '../support/source-tree.ts'

const CLUSTERS = ['test/support/kafka/cluster.ts', 'test/support/kafka/old-cluster.ts']

test('no suite in WITHOUT_KAFKA imports a Kafka cluster, directly or not', () => {
  const tree = readSourceTree(['test/**/*.ts'])
  const importsCluster = (name: string): boolean => {
    const reached = reachedFrom(tree, fileOf(name))
    return CLUSTERS.some(path => reached.has(path))
  }
  deepStrictEqual(WITHOUT_KAFKA.filter(importsCluster), [])
  deepStrictEqual(importsCluster('failback/failback-joined'), true)
})
