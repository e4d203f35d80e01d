/** Calls through the state topic, against a broker in memory. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { MembersBench } from './fakes/members-bench.ts'

const call = (body: number) => ({ name: 'double', body })

test('each relayed call gets its own response, and runs once', async t => {
  const bench = await MembersBench.start(t)
  const [first, second] = [await bench.join(1), await bench.join(2)]
  const served: unknown[] = []
  second.relay.serve(async ({ body }, from) => {
    served.push([body, from])
    return 2 * Number(body)
  })
  deepEqual(await bench.settled(Promise.all([1, 2].map(body => first.relay.send(2, call(body))))), [2, 4])
  deepEqual(await bench.settled(first.relay.send(2, call(1))), 2)

  await bench.settled(second.close())
  const restarted = await bench.open(2)
  restarted.relay.serve(async ({ body }) => served.push(body))
  await bench.settled(restarted.start('http://node-2'))
  deepEqual(served.join(' '), '1,1 2,1 1,1')
})

test('a relayed call ends at its timeout, or when the node leaves the group', async t => {
  const bench = await MembersBench.start(t)
  const [first, second] = [await bench.join(1), await bench.join(2)]
  await rejects(bench.settled(first.relay.send(2, call(1))), /no response from node 2/)
  second.process.freeze()
  await bench.pass(5000)
  await rejects(bench.settled(first.relay.send(2, call(1))), /node 2 has left the group/)
})
