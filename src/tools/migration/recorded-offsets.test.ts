/** Recording and committing offsets on fake clusters. The first-and-last-steps suite runs both against Kafka. */
import { deepEqual, equal, rejects, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { ZERO_UUID } from '../../core/uuid.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import { commitOffsets, parseRecordedOffsets, type RecordedOffsets, recordOffsets } from './recorded-offsets.ts'

/** Has no groups, and the topic `orders` with one partition that starts and ends at offset 5. */
function fakeCluster(topicId: string, clusterId = 'cluster'): { cluster: HostCluster; lookups: unknown[] } {
  const lookups: unknown[] = []
  const listOffsets = async (...lookup: unknown[]): Promise<Map<number, number>> => {
    lookups.push(lookup)
    return new Map([[0, 5]])
  }
  const cluster = {
    kafka: { listOffsets },
    topics: async () => [{ name: 'orders', topicId, partitions: [{ partitionIndex: 0 }] }],
    send: async () => ({ clusterId }),
    retrying: (work: () => unknown) => work(),
    groups: async () => [],
    groupOffsets: async () => [],
    members: async () => ({ hasMembers: false, members: [] }),
  }
  return { cluster: cluster as unknown as HostCluster, lookups }
}

const GROUPS = ['a', 'b', 'c']
const RECORDED: RecordedOffsets = {
  topics: [{ topic: 'orders', topic_id: 'old', source_topic: 'orders', offsets_only_at_target: 0 }],
  offsets: GROUPS.map(group => ({
    group,
    topic: 'orders',
    partition: 0,
    source_offset: 5,
    repeats_at_most: 0,
    is_matched: true,
    unread_only_at_target: 0,
    is_also_at_source: false,
  })),
}

test('the start and the end of a partition are read once for all groups', async () => {
  const { cluster, lookups } = fakeCluster('new')
  deepEqual(
    await commitOffsets(cluster, RECORDED, { prefix: undefined, dryRun: true, mirrorIds: new Set(['new']) }),
    GROUPS.map(group => ({ group, committed: 1, error: null })),
  )
  equal(lookups.length, 2)
})

test('one cluster as source and target is recognized by its topic ids, or without them by its cluster id', async () => {
  const topicCount = async (source: [string, string], target: [string, string]): Promise<number> => {
    const clusters = { source: fakeCluster(...source).cluster, target: fakeCluster(...target).cluster }
    return (await recordOffsets(clusters, { prefix: '', isSelected: () => true })).topics.length
  }
  equal(await topicCount([ZERO_UUID, 'east'], [ZERO_UUID, 'west']), 1)
  equal(await topicCount(['one', 'east'], ['other', 'east']), 1)
  for (const id of [ZERO_UUID, 'one']) await rejects(topicCount([id, 'east'], [id, 'east']), /the same cluster/)
})

test('a mistake in an edited file is named', () => {
  const text = JSON.stringify(RECORDED)
  deepEqual(parseRecordedOffsets(text), RECORDED)
  throws(() => parseRecordedOffsets(text.replace(':5', ':"5"')), /\/offsets\/0\/source_offset must be integer/)
  throws(() => parseRecordedOffsets(text.replace('orders', 'other')), /"orders", which "topics" does not list/)
  throws(() => parseRecordedOffsets('{\n"topics": [],\n}'), /line 3, column 1 .*remove the comma/)
  throws(() => parseRecordedOffsets('{}'), /the JSON must have required properties topics, offsets/)
})
