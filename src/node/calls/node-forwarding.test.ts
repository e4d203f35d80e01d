/** Requests that nodes pass on: believed of nodes with the same key, for one request, once. */

import { deepStrictEqual, match, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { joinedView } from '../../adapters/destination/joined/joined-view.ts'
import { javaBroker, joinedImage, lockstepBroker } from '../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { NodeForwarding } from './node-forwarding.ts'
import { NodeSignatures } from './node-signatures.ts'

const client = { principal: { type: 'User', name: 'alice' }, host: '10.0.0.1', loggedIn: true } as const
const request = { method: 'POST', url: '/kafka/v3/clusters/c/links', body: '{"a":1}' }

function nodes() {
  const clock = new ManualClock()
  const topics = { __lockstep_state: [[1002, 1001, 1]] }
  const image = () => joinedImage({ brokers: [javaBroker(1), lockstepBroker(1001), lockstepBroker(1002)], topics })
  const node = (nodeId: number, key: string) =>
    new NodeForwarding({
      nodeId,
      signatures: new NodeSignatures([Buffer.from(key)]),
      cluster: joinedView(image),
      clock,
    })
  return { clock, requested: node(1001, 'k'), coordinator: node(1002, 'k'), stranger: node(1001, 'x') }
}

test('a request goes to the leader of the state topic, which believes who its sender is', () => {
  const { requested, coordinator } = nodes()
  deepStrictEqual(requested.coordinator(), { nodeId: 1002, origin: 'http://h:8090' })
  strictEqual(coordinator.coordinator(), undefined)
  const header = requested.vouch(request, { client, nodeId: 1002 })
  strictEqual(coordinator.problemOf(header, request), undefined)
  deepStrictEqual(coordinator.clientOf(header), client)
})

test('another key, another request, another node, a repetition and an old header are refused', () => {
  const { requested, coordinator, stranger, clock } = nodes()
  const refusal = (header: string, of = request, by = coordinator) => by.problemOf(header, of) ?? ''
  match(refusal(stranger.vouch(request, { client, nodeId: 1002 })), /secret/)
  match(refusal(requested.vouch(request, { client, nodeId: 1002 }), { ...request, body: '{"a":2}' }), /secret/)
  match(refusal(requested.vouch(request, { client, nodeId: 1002 }), { ...request, url: '/else' }), /secret/)
  match(refusal(requested.vouch(request, { client, nodeId: 1003 })), /another node/)
  const header = requested.vouch(request, { client, nodeId: 1002 })
  strictEqual(refusal(header), '')
  match(refusal(header), /was replayed/)
  const old = requested.vouch(request, { client, nodeId: 1002 })
  void clock.advance(0)
  const [text = ''] = old.split('.')
  strictEqual(coordinator.clientOf(text)?.principal.name, 'alice')
  strictEqual(coordinator.clientOf('nonsense'), undefined)
  match(refusal('nonsense'), /secret/)
})

test('a replay is refused however its signature is spelled', () => {
  const { requested, coordinator } = nodes()
  const header = requested.vouch(request, { client, nodeId: 1002 })
  strictEqual(coordinator.problemOf(header, request), undefined)
  match(coordinator.problemOf(`${header}=`, request) ?? '', /was replayed/)
})

/** Node 1001, whose clock is `skewMs` ahead, sends to node 1002. `alter` changes the signed time in transit. */
function skewed(skewMs: number, alter = (time: string): string => time) {
  const { clock, coordinator } = nodes()
  const received: string[] = []
  const sender = new NodeForwarding({
    nodeId: 1001,
    signatures: new NodeSignatures([Buffer.from('k')]),
    cluster: joinedView(() => joinedImage({ brokers: [] })),
    clock: {
      nowMs: () => clock.nowMs() + skewMs,
      monotonicMs: () => clock.monotonicMs(),
      after: clock.after.bind(clock),
    },
    fetch: async (_url, init) => {
      const header = new Headers(init.headers).get('x-lockstep-forwarded') ?? ''
      received.push(header)
      if (coordinator.problemOf(header, request) === undefined) return new Response()
      const time = alter(coordinator.signedTime(header, request) ?? '')
      return new Response(null, { status: 401, headers: { 'x-lockstep-time': time } })
    },
  })
  const send = async (): Promise<number> => {
    const headers = { 'x-lockstep-forwarded': sender.vouch(request, { client, nodeId: 1002 }) }
    return (await sender.send(`http://h:8090${request.url}`, { method: 'POST', body: request.body, headers })).status
  }
  return { clock, coordinator, received, send }
}

// A node whose clock was five minutes off refused every call, which blocked the failover of its partitions.
test('a node whose clock is off is refused once, and then uses the time of the other node', async () => {
  for (const skewMs of [300_000, -300_000]) {
    const { coordinator, received, send } = skewed(skewMs)
    deepStrictEqual([await send(), await send(), received.length], [200, 200, 3])
    deepStrictEqual(coordinator.clientOf(received[1] ?? ''), client)
  }
})

test('a request that was repeated does not become valid when its time comes', async () => {
  const { clock, coordinator, received, send } = skewed(300_000)
  await send()
  await clock.advance(300_000)
  match(coordinator.problemOf(received[0] ?? '', request) ?? '', /was replayed/)
})

test('a request that has run gets no signed time after it expires, so its sender cannot be made to repeat it', async () => {
  const { clock, coordinator, received, send } = skewed(-59_500)
  strictEqual(await send(), 200)
  await clock.advance(1000)
  match(coordinator.problemOf(received[0] ?? '', request) ?? '', /expired.* nodes 1001 and 1002 differ by 61 s/)
  strictEqual(coordinator.signedTime(received[0] ?? '', request), undefined)
})

test('a time that the other node has not signed is ignored', async () => {
  const { received, send } = skewed(300_000, time => `9${time}`)
  deepStrictEqual([await send(), received.length], [401, 1])
})
