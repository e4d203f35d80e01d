/** `--check` names the tools that would assign partitions to a node. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { sortedFindings } from '../../../core/fakes/sorted-findings.ts'
import { placementToolFindings } from './placement-tools.ts'

const check = (...topics: string[]) => sortedFindings(placementToolFindings(topics))

test('without a sign of any tool, all are named as a fact', () => {
  const { facts, warnings } = check('orders')
  deepEqual(warnings, [])
  match(facts.join(), /Cruise Control, exclude.*kminion, set minion.endToEnd.enabled=false.*Xinfra Monitor/)
})

test('a tool whose topics exist gets one warning with its remedy', () => {
  const { facts, warnings } = check('kminion-end-to-end', '__CruiseControlMetrics', '__KafkaCruiseControlSamples')
  equal(warnings.length, 2)
  match(warnings[1] ?? '', /kminion-end-to-end suggests .*INVALID_REPLICA_ASSIGNMENT.*minion.endToEnd.enabled=false/)
  match(facts.join(), /node: with Xinfra Monitor/)
})
