/** What a node keeps for long must not hold on to something larger that it no longer needs. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { MembersBench } from '../../src/adapters/destination/client/members/fakes/members-bench.ts'
import { applyRetention } from '../../src/broker/log/fakes/apply-retention.ts'
import { Segment } from '../../src/broker/log/segment.ts'
import { PartitionUnavailable } from '../../src/broker/replica/partition-unavailable.ts'
import { produce } from '../../src/broker/server/fakes/requests.ts'
import { SessionClient } from '../../src/broker/server/fakes/session-client.ts'
import { TestNode, testClient } from '../../src/broker/server/fakes/test-node.ts'
import { ManualClock } from '../../src/core/fakes/manual-clock.ts'
import { randomUuid } from '../../src/core/uuid.ts'
import { ErrorCode } from '../../src/kafka/protocol/errors.ts'
import { clusterStatusRecord } from '../../src/link/remote/status/status-codec.ts'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc')

/** A WeakRef keeps its target until the end of the turn in which it was created or read. */
async function isCollected(reference: WeakRef<object>): Promise<boolean> {
  await turn()
  collectGarbage()
  return reference.deref() === undefined
}

const ownsItsMemory = (bytes: Buffer | null | undefined) => bytes?.buffer.byteLength === (bytes?.length ?? -1)

test("stored values and status records are not parts of Node's buffer pool", async t => {
  const bench = await MembersBench.start(t)
  const { store } = await bench.join(1)
  await bench.settled(store.put('key', Buffer.from('value')))
  const { key, value } = clusterStatusRecord({ clusterId: randomUuid(), takesReverses: true })
  deepStrictEqual([store.get('key'), key, value].map(ownsItsMemory), [true, true, true])
})

test('the positions of readers do not keep a deleted segment', async t => {
  const node = await TestNode.start({})
  const { find } = Segment.prototype
  t.after(() => {
    Segment.prototype.find = find
    return node.close()
  })
  let first: WeakRef<Segment> | undefined
  // A mock would keep its receiver.
  Segment.prototype.find = function (this: Segment, ...args) {
    first ??= new WeakRef(this)
    return find.apply(this, args)
  }
  await node.createTopic('orders')
  const { log } = node.partition('orders')
  const read = (offset: number) => log.read({ offset, maxBytes: 1000, maxOffset: 3, minOneBatch: true })
  await produce(node, {})
  await read(0)
  await log.extendTo(2)
  await produce(node, {})
  await log.raiseLogStartOffset(2)
  await applyRetention(log, 3, { nowMs: 0 })
  await read(2)
  ok(first && (await isCollected(first)))
})

test('a replica that has left does not keep the caller that removed it', async t => {
  const node = await TestNode.start({})
  t.after(() => node.close())
  await node.createTopic('orders')
  const partition = node.partition('orders')
  class Caller {
    reason() {
      return new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'reassigned')
    }
  }
  const caller = new WeakRef(new Caller())
  await partition.leave(caller.deref()?.reason() as PartitionUnavailable)
  strictEqual(await isCollected(caller), true)
})

test('an abandoned fetch session does not keep its connection or the metadata of its last request', async t => {
  const clock = new ManualClock()
  const node = await TestNode.start({ clock })
  t.after(() => node.close())
  const topics = Array.from({ length: 100 }, (_, index) => `t${index}`)
  for (const topic of topics) await node.createTopic(topic)
  for (const size of [1, topics.length]) {
    const client = new SessionClient(node)
    await client.fetch({ want: Object.fromEntries(topics.slice(0, size).map(topic => [topic, 0])) })
    await client.fetch()
    const [connection, image] = [new WeakRef(client.connection), new WeakRef(node.controller.image)]
    client.connection = testClient()
    await node.createTopic(`after-${size}`)
    await clock.advance(10_000)
    deepStrictEqual([await isCollected(connection), await isCollected(image)], [true, true], `${size} partitions`)
  }
})
