/** The order of a round's requests, and the readings that a change of leader spoils. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { systemClock } from '../../core/async/clock.ts'
import type { EndsQuery } from '../../core/vocabulary/cluster-metadata.ts'
import { SourceReader } from './source-reader.ts'

/** `epochs` are those of the three ListOffsets responses, and of the Metadata response. */
function read(epochs: number[], events: string[] = []) {
  let readings = 0
  const source = {
    async topicEnds() {
      const reading = readings++
      events.push('request')
      await turn()
      events.push('response')
      return { ends: [{ offset: 10 + reading, leaderEpoch: epochs[reading] }] }
    },
    endOfEpoch: async () => ({ endOffset: 12 }),
    async describeTopics() {
      events.push('metadata')
      return [{ name: 'orders', partitions: [{ partition: 2, leaderEpoch: epochs[3] }] }]
    },
  }
  return readFrom(source)
}

function readFrom(source: object, reader = new SourceReader(systemClock)) {
  const request = {
    source,
    members: { set: { topics: ['orders'] }, mirrors: [] },
    signal: new AbortController().signal,
  }
  return reader.read(request as never, [{ name: 'orders', partitions: [2] }])
}

test('a former leader that does not respond fails only one round', async () => {
  const reader = new SourceReader(systemClock)
  let leader = 1
  const source = {
    describeTopics: async () => [{ name: 'orders', partitions: [{ partition: 2, leader }] }],
    async topicEnds(_: string, { known }: EndsQuery) {
      if (known && known.partitions[0]?.leader !== leader) throw new Error('no response')
      return { ends: [{ offset: 10, leaderEpoch: 0 }] }
    },
  }
  await readFrom(source, reader)
  leader = 2
  await rejects(readFrom(source, reader), /no response/)
  deepEqual((await readFrom(source, reader))?.limit, [10])
})

test('the problem that a listing has found stands until the next listing', async () => {
  const reader = new SourceReader({ ...systemClock, monotonicMs: () => 0 })
  const source = {
    describeTopics: async () => [{ name: 'orders', topicId: 'a', partitions: [{}, {}] }],
    topicEnds: async () => ({ ends: [{ offset: 10, leaderEpoch: 0 }] }),
  }
  const members = {
    set: { topics: ['ord*'] },
    mirrors: [{ sourceTopic: 'orders', sourceTopicId: 'a', startOffsets: [0] }],
  }
  const request = { source, members, signal: new AbortController().signal } as never
  for (let round = 0; round < 2; round++)
    await rejects(reader.read(request, [{ name: 'orders', partitions: [0] }]), /has 2 partitions, but its mirror has 1/)
})

test('each reading begins after the one before has ended, and Metadata follows the second', async () => {
  const events: string[] = []
  deepEqual(await read([4, 4, 4, 4], events), {
    floor: [10],
    horizon: [11],
    limit: [12],
    ends: [{ partition: 2, offset: 12, leaderEpoch: 4 }],
  })
  deepEqual(events, ['request', 'response', 'request', 'response', 'metadata', 'request', 'response'])
})

for (const [name, epochs] of Object.entries({
  'a new leader after the first reading': [4, 5, 5, 5],
  'a new leader that Metadata does not know yet': [4, 4, 5, 4],
  'a deposed leader in the second reading': [5, 4, 5, 4],
  'a deposed leader in all readings': [4, 4, 4, 5],
}))
  test(`${name} spoils the round`, () => rejects(read(epochs), /the leader of orders-2 is changing/))
