/** Tests the cluster conditions that make a node unready. */
import { deepStrictEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import { joinedImage, partitionOn } from '../../broker/metadata/fakes/joined-images.ts'
import { clockFaults, controllerFaults, staleMetadata, stateTopicFaults } from './cluster-faults.ts'

test('a clock that is minutes off is named with its direction', () => {
  deepStrictEqual([clockFaults(undefined), clockFaults(4000), clockFaults(-4000)], [[], [], []])
  match(clockFaults(300_200).join(), /300 s ahead of the active controller/)
  match(clockFaults(-299_800).join(), /300 s behind the active controller/)
})

test('the metadata of a node without heartbeat responses is stale', () => {
  const node = { nodeId: 1001, observer: { failure: undefined }, heartbeatIntervalMs: 2000 }
  deepStrictEqual(staleMetadata({ ...node, membership: { heartbeatAgeMs: 5000 } }), undefined)
  match(staleMetadata({ ...node, membership: { heartbeatAgeMs: 12_000 } }) ?? '', /^node 1001 is cut off .* for 12 s/)
})

test('a node that has lost the controllers for a session is not ready', () => {
  deepStrictEqual(controllerFaults(5000, 2000), [])
  deepStrictEqual(controllerFaults(12_000, 10_000), [])
  deepStrictEqual(controllerFaults(12_000, 2000), ['no controller has accepted a heartbeat for 12 s'])
})

test('a state topic below min.insync.replicas is a fault that names the missing brokers', () => {
  const faultsWith = (isr: number[]): string[] =>
    stateTopicFaults(
      joinedImage({
        brokers: [],
        topics: { __lockstep_state: [partitionOn([1001, 1, 2], { isr })] },
        topicConfigs: { __lockstep_state: { 'min.insync.replicas': '2' } },
      }),
    )
  deepStrictEqual(faultsWith([1001, 2]), [])
  deepStrictEqual(faultsWith([1001]), ['__lockstep_state is below min.insync.replicas (2): restore broker 1 or 2'])
})
