/** The health of the link state while one broker cannot be reached. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { SourceError } from '../../../../core/vocabulary/source-error.ts'
import { FindCoordinatorApi } from '../../../../kafka/protocol/messages/10-find-coordinator.ts'
import { clientInboxTopicName, clientStateTopicName, stateTransactionalId as key } from '../members/names.ts'
import { StateBrokers, type StateBrokersOptions } from './state-brokers.ts'

test('each broker that the state needs is named once it has been silent for a while, and no other', async t => {
  const clock = new ManualClock()
  const leaders = new Map([
    [clientStateTopicName, 1],
    [clientInboxTopicName, 2],
  ])
  let down = 0
  let error = new Error('refused')
  const send = async (api: unknown) => ({
    response:
      api === FindCoordinatorApi
        ? { coordinators: [{ key, nodeId: 3, errorCode: 0 }] }
        : { errorCode: 0, brokers: [], topics: [] },
  })
  const connection = { versionFor: () => 12, send }
  const pool = {
    sendToAny: (request: (to: unknown) => unknown) => request(connection),
    sharedTo: async (id: number) => (id === down || id < 0 ? Promise.reject(error) : connection),
  }
  const topics = { byName: (name: string) => ({ partitions: [{ leader: leaders.get(name) }] }) }
  const fakes = { client: { pool }, topics } as unknown as Pick<StateBrokersOptions, 'client' | 'topics'>
  const brokers = new StateBrokers({ ...fakes, needsState: () => true, hasOtherNodes: () => true, clock })
  t.after(() => brokers.close())
  const blockerAfter = async (seconds: number, brokerId: number) => {
    down = brokerId
    for (let second = 0; second < seconds; second++) await clock.advance(1000)
    return brokers.blocker() ?? 'none'
  }
  equal(await blockerAfter(8, 1), 'none')
  match(await blockerAfter(6, 1), /broker 1, the leader of __lockstep_client_state, is not responding/)
  match(await blockerAfter(4, 2), /broker 2, the leader of __lockstep_client_inbox/)
  match(await blockerAfter(4, 3), /broker 3, the coordinator of transactional id/)
  error = new SourceError('login', 'invalid credentials')
  match(await blockerAfter(4, 3), /Renew this node's password/)
  equal(await blockerAfter(14, 4), 'none')
  leaders.set(clientStateTopicName, -1)
  match(await blockerAfter(14, 4), /no broker is the leader of __lockstep_client_state/)
})
