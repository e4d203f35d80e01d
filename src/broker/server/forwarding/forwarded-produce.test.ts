/** Produce requests for a mirror that forwards, from the handler to the source's log and back. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../../core/async/clock.ts'
import { chosenSeeds } from '../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { type BatchInput, buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { forwardedProducerId } from '../../../kafka/protocol/batches/forwarded-producer-id.ts'
import { buildResetMarker } from '../../../kafka/protocol/batches/reset-marker.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { ProduceApi, type ProduceRequest } from '../../../kafka/protocol/messages/00-produce.ts'
import { ProducerEntry } from '../../log/producer-entry.ts'
import { ConfigResourceType } from '../../metadata/metadata-image.ts'
import { MirrorWriter } from '../../replica/mirror-writer.ts'
import { ForwardingFixture } from '../fakes/forwarding-fixture.ts'
import { NOW, produce } from '../fakes/requests.ts'

/** The timestamp identifies a batch in the log. */
const plain = (id = 0, more: Partial<BatchInput> = {}) =>
  buildBatch({ records: [{ timestamp: NOW + BigInt(id), key: null, value: Buffer.alloc(100) }], ...more })
const sequenced = (baseSequence: number, more: Partial<BatchInput> = {}) =>
  plain(baseSequence, { producerId: 7n, producerEpoch: 0, baseSequence, ...more })
const idsAt = async (fixture: ForwardingFixture, node = fixture.source) =>
  (await fixture.headers(node)).map(({ baseTimestamp }) => Number(baseTimestamp - NOW))

/** Fills in as the responses arrive. */
function responses(...requests: Promise<(string | number)[]>[]): (string | number)[] {
  const seen: (string | number)[] = []
  for (const request of requests) void request.then(results => seen.push(...results))
  return seen
}

const silence = () => new Promise<void>(() => {})

test('acks=all and idempotent batches wait for the mirror, and acks=1 only for the source', async () => {
  const fixture = await ForwardingFixture.start()
  const send = fixture.connect()
  const seen = responses(
    send({ orders: plain(1) }, { acks: 0 }),
    send({ orders: plain(2) }, { acks: 1 }),
    send({ orders: plain(3) }),
    send({ orders: sequenced(4) }, { acks: 1 }),
  )
  await fixture.advance(100)
  deepEqual([seen, await idsAt(fixture)], [[1], [1, 2, 3, 4]])
  await fixture.run()
  deepEqual(seen, [1, 2, 3])
  const producerIds = (await fixture.headers(fixture.node)).map(({ producerId }) => producerId)
  deepEqual(producerIds, [-1n, -1n, -1n, forwardedProducerId(fixture.topicId, 7n)])
})

test('a retry gets its first offset, from the source or from the mirror', async () => {
  const fixture = await ForwardingFixture.start()
  const send = fixture.connect()
  fixture.onWire = direction => (direction === 'response' ? Promise.reject(new Error('reset')) : undefined)
  const lost = responses(send({ orders: sequenced(0) }))
  await fixture.advance(200)
  fixture.onWire = () => {}
  const retried = responses(send({ orders: sequenced(0) }))
  await fixture.advance(200)
  deepEqual([lost, retried], [['REQUEST_TIMED_OUT'], []])
  await fixture.run()
  deepEqual([retried, await send({ orders: sequenced(0) }), fixture.requests], [[0], [0], 2])
})

test('no batch overtakes a failed first batch, at the source or in the promoted topic', async () => {
  for (const next of ['open', 'writable'] as const) {
    const fixture = await ForwardingFixture.start()
    const send = fixture.connect()
    fixture.become('unavailable')
    deepEqual(await send({ orders: sequenced(0) }), ['NOT_ENOUGH_REPLICAS'])
    fixture.become(next)
    const seen = responses(...[1, 0, 1].map(sequence => send({ orders: sequenced(sequence) })))
    await fixture.run()
    deepEqual(seen, ['NOT_ENOUGH_REPLICAS', 0, 1])
  }
})

/** The mirror has the producer's batch 0. */
async function withKnownProducer() {
  const fixture = await ForwardingFixture.start()
  const connection = fixture.connect()
  const send = async (...sequences: number[]) => {
    const seen = responses(...sequences.map(sequence => connection({ orders: sequenced(sequence) })))
    await fixture.run()
    return seen
  }
  deepEqual(await send(0), [0])
  return { fixture, send }
}

// On OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka would resend batch 1 in a new epoch, and the source would store it twice.
test('a batch behind a failed one gets a retriable error, not OUT_OF_ORDER_SEQUENCE_NUMBER', async () => {
  const { fixture, send } = await withKnownProducer()
  fixture.onWire = direction => (direction === 'response' ? Promise.reject(new Error('reset')) : undefined)
  deepEqual(await send(1, 2), ['REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT'])
  fixture.onWire = () => {}
  deepEqual([await send(3), await send(1, 2, 3)], [['NOT_ENOUGH_REPLICAS'], [1, 2, 3]])
  deepEqual(await idsAt(fixture), [0, 1, 2, 3])
})

test('the same holds for a batch that was in flight when the one before it failed', async () => {
  const { fixture, send } = await withKnownProducer()
  const leaders = [2, 1]
  fixture.onWire = direction => {
    if (direction === 'request') fixture.leader = leaders.shift() ?? 1
  }
  deepEqual(await send(1, 2), ['REQUEST_TIMED_OUT', 'NOT_ENOUGH_REPLICAS'])
  deepEqual(await send(1, 2), [1, 2])
})

test('the same holds in the promoted topic', async () => {
  const { fixture, send } = await withKnownProducer()
  fixture.become('unavailable')
  deepEqual(await send(1), ['NOT_ENOUGH_REPLICAS'])
  fixture.become('writable')
  deepEqual([await send(2), await send(1, 2)], [['NOT_ENOUGH_REPLICAS'], [1, 2]])
  deepEqual(await send(0, 1, 2), [0, 1, 2])
})

test('a node that still has the write fence of a promoted topic returns a retriable error', async () => {
  const { fixture, send } = await withKnownProducer()
  const limit = (value: string) =>
    fixture.node.controller.incrementalAlterConfigs(
      [
        {
          resource: { type: ConfigResourceType.TOPIC, name: 'orders' },
          changes: [{ key: 'max.message.bytes', operation: 'set', value }],
        },
      ],
      { validateOnly: false },
    )
  await limit('78')
  fixture.become('writable')
  deepEqual(await send(1), ['NOT_ENOUGH_REPLICAS'])
  await limit('1000')
  deepEqual(await send(0, 1), [0, 1])
})

/** The source has stored batches 1 to 3 and restarted. The mirror lacks them, and their producer is retrying. */
async function withForgottenBatches() {
  const { fixture } = await withKnownProducer()
  const send = fixture.connect()
  for (const sequence of [1, 2, 3]) void send({ orders: sequenced(sequence) })
  await fixture.advance(100)
  fixture.isForgetful = true
  const retry = fixture.connect()
  const seen = responses(...[1, 2, 3, 4].map(sequence => retry({ orders: sequenced(sequence) })))
  await fixture.advance(100)
  deepEqual([seen, await idsAt(fixture)], [[], [0, 1, 2, 3, 4]])
  return { fixture, seen }
}

test('retries that a restarted source reports as out of order get their offsets from the mirror', async () => {
  const { fixture, seen } = await withForgottenBatches()
  await fixture.run()
  deepEqual(seen.toSorted(), [1, 2, 3, 4])
})

test('they get a retriable error if the mirror lags or is failed over', async () => {
  const lagging = await withForgottenBatches()
  await lagging.fixture.advance(29_000)
  deepEqual(lagging.seen.toSorted(), ['NOT_ENOUGH_REPLICAS', ...Array(3).fill('REQUEST_TIMED_OUT')])
  const { fixture, seen } = await withForgottenBatches()
  fixture.become('writable')
  await fixture.advance(100)
  deepEqual(seen.toSorted(), ['NOT_ENOUGH_REPLICAS', ...Array(3).fill('NOT_LEADER_OR_FOLLOWER')])
})

// Clients count DUPLICATE_SEQUENCE_NUMBER as an acknowledgment.
test("a source's DUPLICATE_SEQUENCE_NUMBER is returned only if the mirror has the batch durably", async t => {
  const results: (string | number)[] = []
  for (const mirror of ['lacks it', 'cannot flush it', 'has it']) {
    const { fixture } = await withKnownProducer()
    const call = fixture.source.call.bind(fixture.source)
    t.mock.method(fixture.source, 'call', async (_: unknown, request: ProduceRequest) => {
      const response = await call(ProduceApi, request)
      for (const partition of response?.responses.flatMap(topic => topic.partitionResponses) ?? [])
        Object.assign(partition, { errorCode: ErrorCode.DUPLICATE_SEQUENCE_NUMBER, baseOffset: -1n })
      if (mirror !== 'lacks it') await fixture.fetch()
      return response
    })
    if (mirror === 'cannot flush it')
      t.mock.method(fixture.node.partition('orders').log, 'flush', () => Promise.reject(new Error('not now')))
    const seen = responses(fixture.connect()({ orders: sequenced(1) }))
    await fixture.advance(200)
    results.push(...seen)
  }
  deepEqual(results, ['REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT', 'DUPLICATE_SEQUENCE_NUMBER'])
})

test('a real gap behind a batch in flight is still reported as out of order', async () => {
  const { send } = await withKnownProducer()
  deepEqual(await send(1, 3), [1, 'OUT_OF_ORDER_SEQUENCE_NUMBER'])
})

// The Java producer bumps its epoch only after this error.
test('a producer that skips a failed batch gets OUT_OF_ORDER_SEQUENCE_NUMBER at its second attempt', async () => {
  const { fixture, send } = await withKnownProducer()
  fixture.become('unavailable')
  deepEqual(await send(1), ['NOT_ENOUGH_REPLICAS'])
  fixture.become('open')
  deepEqual([await send(2), await send(2)], [['NOT_ENOUGH_REPLICAS'], ['OUT_OF_ORDER_SEQUENCE_NUMBER']])
})

// An earlier handover has left the marker, and a log accepts any sequence number after it.
test('no batch overtakes the first one after a reset marker', async () => {
  const fixture = await ForwardingFixture.start()
  const producerId = forwardedProducerId(fixture.topicId, 7n) as bigint
  const marker = buildResetMarker({ producerId, offset: 0, leaderEpoch: 0, timestamp: NOW })
  const source = new MirrorWriter(fixture.source.partition('orders'), fixture.source.replicas)
  await source.append(marker, { endOffset: 0, leaderEpoch: 0 })
  await fixture.run()
  const leaders = [2, 1]
  fixture.onWire = direction => {
    if (direction === 'request') fixture.leader = leaders.shift() ?? 1
  }
  const send = fixture.connect()
  const seen = responses(send({ orders: sequenced(5) }), send({ orders: sequenced(6) }))
  await fixture.run()
  deepEqual(seen, ['REQUEST_TIMED_OUT', 'NOT_ENOUGH_REPLICAS'])
})

test('held requests go on in order, to the source or to the promoted topic', async () => {
  for (const next of ['open', 'writable'] as const) {
    const fixture = await ForwardingFixture.start()
    const send = fixture.connect()
    fixture.become('held')
    const seen = responses(...[0, 1, 2].map(sequence => send({ orders: sequenced(sequence) })))
    await fixture.advance(20_000)
    deepEqual([seen, fixture.requests], [[], 0])
    fixture.become(next)
    await fixture.run()
    deepEqual(seen, [0, 1, 2])
    equal((await idsAt(fixture)).length, next === 'open' ? 3 : 0)
  }
})

test('a hold ends with a retriable error before the client times out', async () => {
  const fixture = await ForwardingFixture.start()
  fixture.become('held')
  const seen = responses(fixture.connect()({ orders: plain() }))
  await fixture.advance(29_000)
  deepEqual(seen, ['NOT_LEADER_OR_FOLLOWER'])
})

test('that error has no leader hint, which franz-go would follow without a backoff', async () => {
  const fixture = await ForwardingFixture.start()
  fixture.become('held')
  const [response] = await Promise.all([produce(fixture.node), fixture.advance(1000)])
  deepEqual([response?.errorCode, response?.currentLeader.leaderId], [6, -1])
})

test('after a failover, local records do not acknowledge a batch that only the source has', async () => {
  const fixture = await ForwardingFixture.start()
  const seen = responses(fixture.connect()({ orders: plain(1) }))
  await fixture.advance(100)
  fixture.become('writable')
  deepEqual(await fixture.connect()({ orders: plain(2) }), [0])
  deepEqual(seen, ['NOT_LEADER_OR_FOLLOWER'])
})

test('an offset at which the mirror has another record acknowledges nothing', async () => {
  for (const batch of [plain(1), sequenced(0)]) {
    const fixture = await ForwardingFixture.start()
    const mirror = new MirrorWriter(fixture.node.partition('orders'), fixture.node.replicas)
    await mirror.append(plain(9), { endOffset: 0, leaderEpoch: 0 })
    const seen = responses(fixture.connect()({ orders: batch }))
    await fixture.run()
    deepEqual(seen, ['REQUEST_TIMED_OUT'])
  }
})

test('a retry is acknowledged although its old timestamps have made the mirror forget the producer', async () => {
  const fixture = await ForwardingFixture.start()
  const old = () => sequenced(0, { records: [{ timestamp: NOW - 2n * 86_400_000n, key: null, value: null }] })
  const first = responses(fixture.connect()({ orders: old() }))
  await fixture.run()
  const { log } = fixture.node.partition('orders')
  log.removeExpiredProducers()
  deepEqual([...log.producers()], [])
  const retried = responses(fixture.connect()({ orders: old() }))
  await fixture.run()
  deepEqual([first, retried, (await fixture.headers(fixture.source)).length], [[0], [0], 1])
})

/** The source's retention deletes all its records before the mirror has fetched them. */
async function overtake(fixture: ForwardingFixture): Promise<void> {
  const source = fixture.source.partition('orders')
  const { logEndOffset } = source.log
  const evidence = { reason: 'source_log_start', sourceLogStart: logEndOffset } as const
  await new MirrorWriter(source, fixture.source.replicas).raiseLogStart(logEndOffset, evidence)
  await new MirrorWriter(fixture.node.partition('orders'), fixture.node.replicas).startAt(logEndOffset)
  await fixture.advance(0)
}

test("a batch that the source's retention deletes before it is mirrored is acknowledged", async () => {
  const fixture = await ForwardingFixture.start()
  const seen = responses(fixture.connect()({ orders: sequenced(0) }))
  await fixture.advance(100)
  await overtake(fixture)
  deepEqual(seen, [0])
})

test('so is its retry, although the mirror has never seen the producer', async () => {
  const fixture = await ForwardingFixture.start()
  const send = fixture.connect()
  const first = responses(send({ orders: sequenced(0) }, { timeoutMs: 1000 }))
  await fixture.advance(100)
  await fixture.advance(1000)
  await overtake(fixture)
  const later = responses(send({ orders: sequenced(0) }), send({ orders: sequenced(1) }))
  await fixture.run()
  deepEqual([first, later], [['REQUEST_TIMED_OUT'], [0, 1]])
})

test('a mirror that starts above the end of its source acknowledges nothing', async () => {
  const fixture = await ForwardingFixture.start()
  await new MirrorWriter(fixture.node.partition('orders'), fixture.node.replicas).startAt(5)
  const seen = responses(fixture.connect()({ orders: sequenced(0) }))
  await fixture.advance(100)
  deepEqual(seen, ['REQUEST_TIMED_OUT'])
})

// DescribeProducers returns a producer's last sequence number, but no offset.
test('a node that has its producers from a Kafka broker acknowledges a retry with its offset', async () => {
  const fixture = await ForwardingFixture.start()
  const send = fixture.connect()
  const records = Array.from({ length: 2 }, () => ({ timestamp: NOW, key: null, value: null }))
  const first = responses(send({ orders: sequenced(0, { records }) }, { timeoutMs: 1000 }))
  await fixture.advance(100)
  await fixture.advance(1000)
  const partition = fixture.node.partition('orders')
  await new MirrorWriter(partition, fixture.node.replicas).startAt(2)
  const batches = [{ lastSequence: 1, lastOffset: -1, offsetDelta: 0, timestampHigh: 0, timestampLow: 0 }]
  const producer = new ProducerEntry(forwardedProducerId(fixture.topicId, 7n) ?? -1n)
  partition.log.tail.addProducers([Object.assign(producer, { producerEpoch: 0, batches })])
  const retried = responses(send({ orders: sequenced(0, { records }) }))
  await fixture.advance(100)
  deepEqual([first, retried], [['REQUEST_TIMED_OUT'], [0]])
})

test('a lagging mirror refuses acks=all before the source gets another copy', async () => {
  const fixture = await ForwardingFixture.start()
  const send = fixture.connect()
  const seen = responses(send({ orders: plain(1) }))
  await fixture.advance(29_000)
  deepEqual([seen, await send({ orders: plain(1) })], [['REQUEST_TIMED_OUT'], ['NOT_ENOUGH_REPLICAS']])
  await fixture.fetch()
  fixture.lagMs = 60_000
  deepEqual(await send({ orders: plain(2) }), ['NOT_ENOUGH_REPLICAS'])
  deepEqual([await send({ orders: plain(3) }, { acks: 1 }), await idsAt(fixture)], [[1], [1, 3]])
})

test('a silent or unreachable source delays the local topic of a connection once, by two seconds', async () => {
  for (const fault of ['silent', 'unreachable']) {
    const fixture = await ForwardingFixture.start()
    const send = fixture.connect()
    fixture.onWire = silence
    fixture.isReachable = fault === 'silent'
    const seen = responses(send({ orders: sequenced(0), local: plain() }))
    await fixture.advance(2000)
    deepEqual(seen, ['REQUEST_TIMED_OUT', 0])
    for (const offset of [1, 2, 3]) {
      await fixture.advance(1000)
      deepEqual(await send({ orders: sequenced(0), local: plain() }), ['NOT_ENOUGH_REPLICAS', offset])
    }
  }
})

test('a batch waits for a source that comes back, and is withdrawn by a failover', async () => {
  for (const failsOver of [false, true]) {
    const fixture = await ForwardingFixture.start()
    fixture.isReachable = false
    const seen = responses(fixture.connect()({ orders: plain(1) }))
    await fixture.advance(5000)
    if (failsOver) fixture.become('writable')
    fixture.isReachable = true
    await fixture.run(15_000)
    deepEqual([seen, await idsAt(fixture)], failsOver ? [['NOT_LEADER_OR_FOLLOWER'], []] : [[0], [1]])
  }
})

test('the bytes in flight are bounded while the source is silent', async () => {
  const fixture = await ForwardingFixture.start()
  fixture.onWire = silence
  const large = buildBatch({ records: [{ timestamp: NOW, key: null, value: Buffer.alloc(16 << 20) }] })
  const seen = responses(...Array.from({ length: 5 }, () => fixture.connect()({ orders: large })))
  await fixture.advance(100)
  deepEqual([seen, fixture.requests], [['NOT_ENOUGH_REPLICAS'], 4])
})

test("the source's limits and codec apply, and a damaged batch gets no new CRC", async () => {
  const fixture = await ForwardingFixture.start({}, { 'max.message.bytes': '150', 'compression.type': 'gzip' })
  const send = fixture.connect()
  const damaged = sequenced(0).fill(1, 100, 101)
  const batches = [plain(), damaged, sequenced(0, { compression: 'zstd' })]
  const seen = responses(...batches.map(orders => send({ orders })))
  await fixture.run()
  deepEqual(seen.toSorted(), [0, 'CORRUPT_MESSAGE', 'MESSAGE_TOO_LARGE'])
  deepEqual(
    (await fixture.headers(fixture.node)).map(({ attributes }) => attributes),
    [1],
  )
})

test('a batch that was forwarded before, or whose producer id cannot be mapped, is refused', async () => {
  const fixture = await ForwardingFixture.start()
  const cases: [Buffer, RegExp][] = [
    [plain(0, { leaderEpoch: -2 }), /not forwarded again/],
    [sequenced(0, { producerId: 1n << 40n }), /too large to forward/],
  ]
  for (const [records, message] of cases) {
    const response = await produce(fixture.node, { records })
    ok(response?.errorCode === 44 && message.test(response.errorMessage ?? ''), response?.errorMessage ?? '')
  }
  equal(fixture.requests, 0)
})

/** Pipelines five batches. An idempotent producer continues at its first failed batch. Others never retry. */
async function produceAll(fixture: ForwardingFixture, count: number, isIdempotent: boolean) {
  const offsets = new Map<number, number>()
  let send = fixture.connect()
  for (let next = 0, round = 0; next < count; round++) {
    const ids = Array.from({ length: Math.min(5, count - next) }, (_, index) => next + index)
    const results = await Promise.all(ids.map(id => send({ orders: isIdempotent ? sequenced(id) : plain(id) })))
    for (const [index, [result]] of results.entries()) if (typeof result === 'number') offsets.set(next + index, result)
    const failed = results.findIndex(([result]) => typeof result !== 'number')
    ok(!results.flat().includes('OUT_OF_ORDER_SEQUENCE_NUMBER'))
    next += isIdempotent && failed >= 0 ? failed : ids.length
    if (round % 3 === 2) send = fixture.connect()
  }
  return offsets
}

for (const isIdempotent of [true, false])
  test(`${isIdempotent ? 'each batch is written once' : 'no batch is resent'}, in order, under faults`, async () => {
    for (const seed of chosenSeeds(5)) {
      const fixture = await ForwardingFixture.start()
      const random = seededRandom(seed)
      fixture.onWire = async () => {
        await sleep(fixture.clock, Math.floor(random() * 30))
        if (random() < 0.08) throw new Error('reset')
      }
      const producing = produceAll(fixture, 25, isIdempotent)
      let isDone = false
      const finish = () => {
        isDone = true
      }
      void producing.then(finish, finish)
      for (let step = 0; !isDone; step++) {
        ok(step < 2000, `seed ${seed} makes no progress`)
        if (random() < 0.1) Object.assign(fixture, { leader: 3 - fixture.leader, leaderEpoch: fixture.leaderEpoch + 1 })
        if (random() < 0.5) await fixture.fetch()
        fixture.isReachable = random() < 0.9
        fixture.become(random() < 0.1 ? 'held' : 'open')
        await fixture.advance(50)
      }
      const offsets = await producing
      const written = await idsAt(fixture)
      const mirrored = await idsAt(fixture, fixture.node)
      deepEqual(
        written,
        [...new Set(written)].toSorted((a, b) => a - b),
        `seed ${seed}`,
      )
      for (const [id, offset] of offsets) equal(mirrored[offset], id, `seed ${seed}`)
      ok(offsets.size >= (isIdempotent ? 25 : 1), `seed ${seed}`)
    }
  })

test('a batch without a producer id delays a local topic by two seconds too, and its retry may then wait', async () => {
  const fixture = await ForwardingFixture.start()
  const send = fixture.connect()
  fixture.onWire = direction => (direction === 'response' ? sleep(fixture.clock, 3000) : undefined)
  const seen = responses(send({ orders: plain(1), local: plain() }, { acks: 1 }))
  await fixture.advance(2000)
  deepEqual(seen, ['REQUEST_TIMED_OUT', 0])
  await fixture.run(6000)
  const retried = responses(send({ orders: plain(1), local: plain() }, { acks: 1 }))
  await fixture.run(6000)
  deepEqual(retried, [1, 1])
})
