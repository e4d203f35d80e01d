/** Calls between two nodes over http, from the caller's port to the engine of the other and back. */

import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { Relay } from '../../adapters/destination/client/members/members.ts'
import { CoordinatorTerms } from '../../adapters/destination/joined/coordinator-terms.ts'
import { joinedView } from '../../adapters/destination/joined/joined-view.ts'
import type { LogRequest } from '../../adapters/destination/joined/node-log-calls.ts'
import {
  fakeId,
  javaBroker,
  joinedImage,
  lockstepBroker,
  partitionOn,
} from '../../broker/metadata/fakes/joined-images.ts'
import { lockstepEndpoint } from '../../broker/metadata/lockstep-nodes.ts'
import { systemClock } from '../../core/async/clock.ts'
import type { NodeEngine, PartitionReport } from '../../link/api/node-api.ts'
import { NotLinkCoordinator } from '../../link/ports/index.ts'
import { FakeEngine, fakeContext } from '../../rest/fakes/fake-engine.ts'
import { buildRestApplication } from '../../rest/server.ts'
import { NodeCallService } from './node-call-service.ts'
import { NodeCalls } from './node-calls.ts'
import { NodeForwarding } from './node-forwarding.ts'
import { NodeSignatures } from './node-signatures.ts'

const mirror = { linkId: fakeId('link'), mirrorTopic: 'orders', topicId: fakeId('orders') }

const report: PartitionReport = {
  topicId: mirror.topicId,
  partition: 1,
  lag: 0,
  lagMs: 12,
  lastSourceFetchOffset: 7,
  logStartOffset: 0,
  logEndOffset: 7,
  sourceHighWatermark: 7,
  sourceLastStableOffset: null,
  stableLag: null,
  mirroredBytes: 100,
  mirroredBatches: 1,
  lastFetchTimeMs: null,
  reason: null,
  silentMs: null,
}

/** Node 1001 coordinates in `term` of its own metadata; node 1002, which knows term 4, is asked. */
async function fixture(
  t: TestContext,
  how: { term?: number | undefined; key?: string; isCutOff?: boolean } = { term: 4 },
) {
  const requested: unknown[][] = []
  const noted =
    <T>(name: string, response: T) =>
    async (...of: unknown[]): Promise<T> => {
      requested.push([name, ...of])
      return response
    }
  const engine: NodeEngine = {
    stopFetching: noted('stop', [report]),
    freezeFetching: noted('hold', []),
    unfreezeFetching: noted('release', undefined),
    drainForwarding: noted('drain', undefined),
    outlines: noted('outlines', []),
    formerExports: noted('formerExports', []),
    reports: () => Promise.reject(new Error('the disk is gone')),
  }
  const logs = { serve: noted('logs', [{ kind: 'conflict', message: 'moved' } as const]) }
  const state = partitionOn([1001, 1002, 1], { leaderEpoch: 4 })
  const terms = new CoordinatorTerms(() => state)
  const nodes = [javaBroker(1), lockstepBroker(1001)]
  let image = joinedImage({ brokers: nodes })
  const forwarding = (nodeId: number, key: string) =>
    new NodeForwarding({
      nodeId,
      signatures: new NodeSignatures([Buffer.from(key)]),
      cluster: joinedView(() => image),
      clock: systemClock,
    })
  const service = new NodeCallService({ terms, engine, logs })
  const requests: string[] = []
  const app = await buildRestApplication(
    fakeContext(new FakeEngine(), {
      forwarding: forwarding(1002, 'key'),
      nodeCalls: {
        respond: (name, body, nodeId) => {
          requests.push(name)
          return service.respond(name, body, nodeId)
        },
      },
    }),
  )
  t.after(() => app.close())
  const url = await app.listen({ host: '127.0.0.1', port: 0 })
  const other = lockstepBroker(1002)
  const listeners = new Map([...other.listeners, ['LOCKSTEP', lockstepEndpoint(url)]])
  // Nobody listens there.
  const dead = new Map([['LOCKSTEP', lockstepEndpoint('http://127.0.0.1:1')]])
  image = joinedImage({
    brokers: [...nodes, { ...other, listeners }, { ...lockstepBroker(1003, { fenced: true }), listeners: dead }],
    topics: { __lockstep_state: [state], orders: [[1001], [1002], [1002], [1], partitionOn([1], { leader: -1 })] },
  })
  const term = () => ('term' in how ? how.term : 4)
  const caller = forwarding(1001, how.key ?? 'key')
  const send = t.mock.method(caller, 'send')
  if (how.isCutOff) send.mock.mockImplementation(() => Promise.reject(new Error('Connect Timeout Error')))
  const relay: Pick<Relay, 'send'> = {
    async send(nodeId, { name, body }) {
      if (nodeId !== 1002) throw new Error('it has left the group')
      return await service.respond(name, body, 1001)
    },
  }
  const calls = new NodeCalls({
    nodeId: 1001,
    cluster: joinedView(() => image),
    term,
    forwarding: caller,
    ...(how.isCutOff && { relay }),
  })
  return { calls, asked: requested, requests, send }
}

test('calls to a node that is cut off take the relay, until its reports arrive again', async t => {
  const { calls, requests, send } = await fixture(t, { term: 4, isCutOff: true })
  const engine = calls.engine(1002)
  deepStrictEqual([await engine.stopFetching(mirror, 9), await engine.stopFetching(mirror, 9)], [[report], [report]])
  strictEqual(send.mock.callCount(), 1)
  await rejects(engine.reports(), /node 1002 .* is not responding/)
  await rejects(calls.engine(1003).stopFetching(mirror, 9), /node 1003 .* is not responding/)

  send.mock.restore()
  await rejects(engine.reports(), /the disk is gone/)
  await engine.stopFetching(mirror, 9)
  deepStrictEqual(requests, ['reports', 'batch'])
})

test('who leads, and who is alive, is told by the metadata', async t => {
  const { calls } = await fixture(t)
  deepStrictEqual([calls.leading(mirror.topicId), calls.leading(fakeId('no'))], [[1002], []])
  deepStrictEqual(calls.all(), [1002])
})

test('every call arrives as it was made, and so does its answer', async t => {
  const { calls, asked } = await fixture(t)
  const engine = calls.engine(1002)
  deepStrictEqual(await engine.stopFetching(mirror, 9), [report])
  const hold = { id: 'h', leaseMs: 5 }
  deepStrictEqual(await engine.freezeFetching(mirror, 10, hold), [])
  await engine.unfreezeFetching(mirror, 'h', 12)
  await engine.drainForwarding(mirror, 11)
  const request: LogRequest = { topicId: mirror.topicId, partition: 1, leaderEpoch: 3, operation: { kind: 'flush' } }
  deepStrictEqual(await calls.logs(1002, [request]), [{ kind: 'conflict', message: 'moved' }])
  deepStrictEqual(asked, [
    ['stop', mirror, 9],
    ['hold', mirror, 10, hold],
    ['release', mirror, 'h', 12],
    ['drain', mirror, 11],
    ['logs', [request]],
  ])
})

test('concurrent calls share one request', async t => {
  const { calls, asked, requests } = await fixture(t)
  await Promise.all(Array.from({ length: 20 }, () => calls.engine(1002).unfreezeFetching(mirror, 'h', 1)))
  deepStrictEqual([asked.length, requests.length], [20, 1])
})

test('what goes wrong at the other node, or on the way there, names the node', async t => {
  const { calls } = await fixture(t)
  await rejects(calls.engine(1002).reports(), /node 1002 \(http:.*\): the disk is gone/)
  await rejects(calls.engine(1001 + 2).reports(), /node 1003 \(http:/)
  await rejects(calls.engine(1003).reports(), {
    name: 'NodeUnreachable',
    message: /is not responding: (?!fetch failed)/,
  })
  await rejects(calls.engine(1).reports(), /broker 1 is not a Lockstep node/)
})

test('a coordinator that is none any more, or has another key, is refused and changes nothing', async t => {
  const deposed = await fixture(t, { term: 3 })
  await rejects(deposed.calls.engine(1002).stopFetching(mirror, 1), /term 3 of node 1001 has ended/)
  const stranger = await fixture(t, { term: 4, key: 'another' })
  await rejects(stranger.calls.engine(1002).stopFetching(mirror, 1), /lockstep.secret.key.file/)
  const stopping = await fixture(t)
  stopping.calls.close()
  await rejects(stopping.calls.engine(1002).stopFetching(mirror, 1), /is stopping/)
  const none = await fixture(t, { term: undefined })
  await rejects(none.calls.engine(1002).stopFetching(mirror, 1), NotLinkCoordinator)
  deepStrictEqual([deposed.asked, stranger.asked, none.asked], [[], [], []])
})
