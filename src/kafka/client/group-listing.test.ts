/** ListGroups omits the groups of an offline coordinator without an error, so the listing must detect that itself. */

import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import type { SourceTopic } from '../../core/vocabulary/cluster-metadata.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { GroupLister } from './group-listing.ts'
import type { TopicResult } from './metadata-request.ts'
import type { Connections } from './shared-requests.ts'

const javaHash = (text: string): number =>
  [...text].reduce((hash, char) => (Math.imul(hash, 31) + char.charCodeAt(0)) | 0, 0)

/** Brokers 1 and 2 coordinate one group each. The offsets topic has 50 partitions. */
function sourceWith(topic: 'present' | 'missing' | 'unauthorized') {
  const state = { offline: new Set<number>(), down: new Set<number>(), describable: '', probes: 0 }
  const clock = new ManualClock()
  const to = async (id: number) => {
    if (state.down.has(id)) throw new SourceError('tcp', `broker ${id} refused the connection`)
    const groups = [{ groupId: `app-${id}`, protocolType: 'consumer', groupType: '', groupState: 'Empty' }]
    return { versionFor: () => 5, send: async () => ({ response: { errorCode: 0, groups } }) }
  }
  const errorFor = (id: string): number => {
    if (!id.startsWith(state.describable)) return ErrorCode.GROUP_AUTHORIZATION_FAILED
    return state.offline.has(Math.abs(javaHash(id)) % 50) ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NONE
  }
  const lister = new GroupLister({
    cluster: 'source',
    connections: { to } as unknown as Connections,
    metadata: async () => {
      const partitions = Array.from({ length: 50 }, (_, index) => ({ leader: state.offline.has(index) ? -1 : 1 }))
      const result: TopicResult =
        topic === 'present' ? { kind: topic, topic: { partitions } as unknown as SourceTopic } : { kind: topic }
      const brokers = [1, 2].map(id => ({ id, host: 'broker', port: id, rack: null }))
      return { clusterId: 'source', brokers, topics: new Map([['__consumer_offsets', result]]) }
    },
    probe: {
      clock,
      findCoordinators: async ids => {
        state.probes++
        return new Map(ids.map(id => [id, { errorCode: errorFor(id), nodeId: 1 }]))
      },
    },
  })
  return { lister, state, clock }
}

for (const topic of ['present', 'unauthorized'] as const)
  test(`each offline partition makes the list incomplete if the offsets topic is ${topic}`, async () => {
    const { lister, state } = sourceWith(topic)
    equal((await lister.list()).problem, undefined)
    for (let partition = 0; partition < 50; partition++) {
      state.offline = new Set([partition])
      match((await lister.list()).problem?.message ?? '', /partitions of __consumer_offsets have no leader/)
    }
  })

test('a broker that does not respond hides only its own groups', async () => {
  const { lister, state } = sourceWith('missing')
  state.down.add(2)
  const { groups, problem } = await lister.list()
  deepEqual([groups.map(({ groupId }) => groupId), problem?.message], [['app-1'], 'broker 2 refused the connection'])
  state.down.add(1)
  await rejects(lister.list(), /broker 1 refused/)
})

test('a broker that leads no partition of the offsets topic hides no group', async () => {
  const { lister, state } = sourceWith('present')
  state.down = new Set([2])
  equal((await lister.list()).problem, undefined)
  state.down = new Set([1])
  match((await lister.list()).problem?.message ?? '', /broker 1 refused/)
})

test('a refused probe is reported and not repeated, and a readable group gives it a permitted prefix', async () => {
  const { lister, state } = sourceWith('unauthorized')
  Object.assign(state, { describable: 'app-', offline: new Set([7]) })
  deepEqual([(await lister.list()).isUnverified, (await lister.list()).isUnverified, state.probes], [true, true, 1])
  lister.describableGroup = 'app-1'
  match((await lister.list()).problem?.message ?? '', /have no leader/)
})

test('the probe waits for an offsets topic that it has caused the source to create', async () => {
  const { lister, state, clock } = sourceWith('unauthorized')
  state.offline = new Set(Array(50).keys())
  const listing = lister.list()
  await new Promise(setImmediate)
  state.offline.clear()
  await clock.advance(250)
  deepEqual([(await listing).problem, state.probes], [undefined, 2])
})
