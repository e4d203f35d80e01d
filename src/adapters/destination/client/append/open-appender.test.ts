import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../../../core/async/clock.ts'
import { ZERO_UUID } from '../../../../core/uuid.ts'
import { isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { type Fault, TOPIC_ID } from './fakes/fake-kafka.ts'
import { EXPIRATION_MS, LEASE_MS, MirrorFixture, REQUEST_TIMEOUT_MS } from './fakes/mirror-fixture.ts'

/** A node that has mirrored the pattern. */
async function mirrored(pattern: string, prepare: (fixture: MirrorFixture) => void = () => {}) {
  const fixture = new MirrorFixture()
  prepare(fixture)
  fixture.produce(pattern)
  const node = fixture.assign()
  await fixture.caughtUp(node)
  return { fixture, node, kafka: fixture.kafka, log: fixture.kafka.partition(0), clock: fixture.clock }
}

/** Applies the fault to the next request of the API. Resolves when that has happened. */
function failNext(fixture: MirrorFixture, api: string, fault: Fault): Promise<void> {
  let isDone = false
  fixture.kafka.faultOf = name => {
    if (name !== api || isDone) return undefined
    isDone = true
    return fault
  }
  return fixture.until(() => isDone, 1)
}

const idleSupervisor = {
  attach() {},
  setWaiting() {},
  compareTail: async () => undefined,
  sourceStartAt: async () => undefined,
  fail: () => {},
}

const countOf = (fixture: MirrorFixture, api: string) => fixture.kafka.requests.filter(name => name === api).length

test('records keep their offsets, and markers take the others', async () => {
  const { fixture, log } = await mirrored(`-rr-r${'-'.repeat(1200)}r--`)
  fixture.assertExact()
  assert.equal(log.batches.filter(({ header }) => isControl(header)).length, 1204)
  assert.equal(countOf(fixture, 'WriteTxnMarkers'), 5)
  assert.deepEqual(fixture.retries, [])
})

test('a gap takes one round trip, which includes the check of the log', async () => {
  const { fixture, node, kafka } = await mirrored('r-r')
  const before = kafka.requests.length
  let sentTogether: string[] = []
  kafka.faultOf = api => {
    if (api === 'WriteTxnMarkers') sentTogether = kafka.requests.slice(before)
    return undefined
  }
  fixture.produce('---r')
  await fixture.caughtUp(node)
  assert.deepEqual(sentTogether, ['WriteTxnMarkers', 'ListOffsets', 'Fetch'])
  assert.deepEqual(kafka.requests.slice(before), [...sentTogether, 'Produce'])
  fixture.assertExact()
})

test('partitions share their Produce requests', async () => {
  const fixture = new MirrorFixture({ partitions: 40 })
  const node = fixture.assign()
  await fixture.clock.advance(100)
  fixture.produce('r')
  await fixture.caughtUp(node)
  const before = countOf(fixture, 'Produce')
  fixture.produce('r')
  await fixture.caughtUp(node)
  assert.equal(countOf(fixture, 'Produce') - before, 1)
})

test('backlogs of small batches all share their Produce requests', async () => {
  const fixture = new MirrorFixture({ partitions: 4 })
  fixture.batchBytesMax = 100
  fixture.produce('r')
  const node = fixture.assign()
  await fixture.caughtUp(node)
  const before = countOf(fixture, 'Produce')
  fixture.produce('r'.repeat(40))
  await fixture.caughtUp(node)
  assert.equal(countOf(fixture, 'Produce') - before, 40)
  for (const partition of fixture.kafka.partitions.keys()) fixture.assertExact(partition)
})

for (const [kind, sent] of [
  ['r', 5],
  ['o', 1],
] as const)
  test(`${sent} batches are in flight if the producer's state ${sent > 1 ? 'cannot' : 'can'} expire`, async () => {
    const { fixture, node, log, clock } = await mirrored(kind)
    log.expireProducers(clock.nowMs() - EXPIRATION_MS)
    fixture.produce(kind.repeat(40))
    await failNext(fixture, 'Produce', { kind: 'refuse' })
    assert.equal(countOf(fixture, 'Produce'), 1 + sent)
    await fixture.caughtUp(node)
    fixture.assertExact()
  })

// The next owner sees only recent records at its position, and sends them at once. If a late batch of old ones had
// followed those, the leader could have expired the producer, and would accept the repeated records at wrong offsets.
test('a batch of old records is not sent behind a recent one that is in flight', async () => {
  const { fixture, node } = await mirrored('r')
  fixture.produce(`r${'o'.repeat(40)}`)
  await failNext(fixture, 'Produce', { kind: 'refuse' })
  assert.equal(countOf(fixture, 'Produce'), 2)
  await fixture.caughtUp(node)
  fixture.assertExact()
})

test('a delayed batch is not appended twice, although the producer expires', async () => {
  const { fixture, node, log, clock } = await mirrored('o')
  fixture.produce('o')
  await failNext(fixture, 'Produce', { kind: 'delay', ms: 2000 })
  await clock.advance(1900)
  assert.equal(log.logEnd, 1)
  assert.match(fixture.retries.at(-1) ?? '', /may still be appended. Mirroring continues in 2 s/)
  log.expireProducers(clock.nowMs() - EXPIRATION_MS)
  await fixture.caughtUp(node)
  await clock.advance(REQUEST_TIMEOUT_MS)
  fixture.assertExact()
})

test('a log that takes long to confirm its end tells its supervisor until it has', async () => {
  const { fixture, node, clock } = await mirrored('o')
  fixture.produce('o')
  await failNext(fixture, 'Produce', { kind: 'delay', ms: 2000 })
  node.mirroring.abort()
  await clock.advance(2500)
  const reports: boolean[] = []
  const setWaiting = (isWaiting: boolean) => void reports.push(isWaiting)
  const released = Promise.withResolvers<undefined>()
  const compareTail = () => released.promise
  node.logs[0]?.supervise({ ...idleSupervisor, setWaiting, compareTail, signal: AbortSignal.any([]) })
  const reclaimed = node.logs[0]?.reclaim()
  await clock.advance(10_000)
  assert.deepEqual(reports, [true])
  released.resolve(undefined)
  await fixture.result(reclaimed ?? Promise.resolve())
  assert.deepEqual(reports, [true, false])
})

// The node read the log end during the wait, the request arrived while the mirror was paused, and the resumed mirror
// wrote from the old position.
for (const [api, pattern] of [
  ['Produce', 'o'],
  ['WriteTxnMarkers', '-o'],
] as const)
  test(`the log end is read again after the wait for a delayed ${api} request, also after a pause`, async () => {
    const { fixture, node, log, clock } = await mirrored('o')
    fixture.produce(pattern)
    await failNext(fixture, api, { kind: 'delay', ms: 2000 })
    node.mirroring.abort()
    await clock.advance(500)
    node.logs[0]?.supervise({ ...idleSupervisor, signal: AbortSignal.any([]) })
    await fixture.result(node.logs[0]?.reclaim() ?? Promise.resolve())
    node.logs[0]?.supervise({ ...idleSupervisor, signal: AbortSignal.abort() })
    await clock.advance(2 * REQUEST_TIMEOUT_MS)
    log.expireProducers(clock.nowMs() - EXPIRATION_MS)
    fixture.resume(node)
    await fixture.caughtUp(node)
    fixture.assertExact()
  })

// The late batch made the producer expire, so the leader accepted the retry, which had been merged with recent records.
test('recent records wait for a delayed batch of old ones', async () => {
  const { fixture, node, log, clock } = await mirrored('r')
  fixture.produce('o')
  await failNext(fixture, 'Produce', { kind: 'delay', ms: 2000 })
  fixture.produce('r'.repeat(5))
  await clock.advance(1900)
  assert.equal(log.logEnd, 1)
  await fixture.caughtUp(node)
  fixture.assertExact()
})

test('lost responses cost no wait if the log shows that the requests were appended', async () => {
  const { fixture, node, clock } = await mirrored('o-')
  for (const api of ['Produce', 'WriteTxnMarkers']) {
    fixture.produce('o---o')
    await failNext(fixture, api, { kind: 'lose-response' })
    await fixture.caughtUp(node)
  }
  assert(clock.monotonicMs() < REQUEST_TIMEOUT_MS)
  fixture.assertExact()
})

test('a new epoch refuses markers that arrive after the wait', async () => {
  const { fixture, node, clock } = await mirrored('r-')
  fixture.produce('r---r')
  await failNext(fixture, 'WriteTxnMarkers', { kind: 'delay', ms: 2 * REQUEST_TIMEOUT_MS })
  await fixture.caughtUp(node)
  assert(clock.monotonicMs() > REQUEST_TIMEOUT_MS)
  await clock.advance(3 * REQUEST_TIMEOUT_MS)
  fixture.assertExact()
})

test('the marker epoch is raised daily, so that the cleaner can remove old markers', async () => {
  const { fixture, node, log, clock } = await mirrored('r-r-')
  clock.setWallClock(clock.nowMs() + EXPIRATION_MS + 1)
  fixture.produce('r-r-')
  await fixture.caughtUp(node)
  const epochs = log.batches.filter(({ header }) => isControl(header)).map(({ header }) => header.producerEpoch)
  assert.deepEqual(epochs, [0, 0, 1, 1])
})

for (const [pattern, isClean, waitMs] of [
  ['-r', true, 0],
  ['r-', false, LEASE_MS],
  ['-r', false, LEASE_MS + REQUEST_TIMEOUT_MS],
] as const)
  test(`after ${isClean ? 'a clean' : 'an unclean'} takeover, "${pattern}" waits ${waitMs} ms`, async () => {
    const { fixture, node, clock } = await mirrored('r')
    fixture.kill(node)
    fixture.produce(pattern)
    const startMs = clock.monotonicMs()
    await fixture.caughtUp(fixture.assign(undefined, { isClean }))
    const tookMs = clock.monotonicMs() - startMs
    assert(tookMs >= waitMs && tookMs < waitMs + 600, `${tookMs} ms`)
    fixture.assertExact()
  })

test('a node without a lease sends nothing, and reports a lost request to its successor', async () => {
  const { fixture, node, log, clock } = await mirrored('r')
  assert.equal(await node.appender.drain(), true)
  fixture.produce('r')
  await failNext(fixture, 'Produce', { kind: 'drop' })
  node.leaseEndMs = 0
  assert.equal(await fixture.result(node.appender.drain()), false)
  await clock.advance(1000)
  assert.equal(log.logEnd, 1)
})

test('a node whose lease ends after it has read its position sends neither batches nor markers', async () => {
  for (const pattern of ['rr', '--r']) {
    const { fixture, node, log, clock } = await mirrored('r')
    node.leaseEndMs = 0
    fixture.produce(pattern)
    await clock.advance(1000)
    assert.equal(log.logEnd, 1, pattern)
    assert.match(fixture.retries.join(), /lease/)
  }
})

test('a foreign record before a batch fails the mirror with both offsets', async () => {
  const { fixture, node } = await mirrored('rr')
  fixture.writeForeign()
  fixture.produce('rr')
  await fixture.caughtUp(node)
  assert.match(
    fixture.failures.get(0) ?? '',
    /^the source's offsets 2 to 3 were appended at offset 3, because another client .* offsets 2 to 2\. .*--recopy/,
  )
})

test('a read of the mirror fails if a client quota empties its response [quota: client]', async () => {
  const { fixture, node, kafka } = await mirrored('rr')
  const mirror = await fixture.result(node.appender.open(TOPIC_ID, 0))
  kafka.throttlesFetches = true
  const read = mirror.readBatches({ offset: 0, maxBytes: 1000 })
  await assert.rejects(fixture.result(read), /no records of orders-0 at offset 0.*client quota/)
})

test('a foreign record in an idle log fails the mirror, until the operator has deleted the records', async () => {
  const { fixture, node, log } = await mirrored('rr')
  fixture.writeForeign()
  for (let resumes = 0; resumes < 2; resumes++) {
    await fixture.until(() => fixture.failures.size > 0)
    assert.match(fixture.failures.get(0) ?? '', /^another client has written offsets 2 to 2 of the mirror/)
    fixture.failures.clear()
    if (resumes === 1) log.deleteRecords(3)
    fixture.resume(node)
  }
  fixture.produce('rrr')
  await fixture.caughtUp(node)
  fixture.assertExact()
})

test('a log that was opened before its node had described the topic is checked, drained and finished', async () => {
  const describeLate = (fixture: MirrorFixture) => {
    fixture.describedAtMs = fixture.clock.monotonicMs() + 2500
  }
  const idle = await mirrored('rr', describeLate)
  idle.fixture.writeForeign()
  await idle.fixture.until(() => idle.fixture.failures.size > 0)
  assert.match(idle.fixture.failures.get(0) ?? '', /^another client has written offsets 2 to 2 of the mirror/)

  const { fixture, node, log, clock } = await mirrored('o', describeLate)
  fixture.produce('o')
  await failNext(fixture, 'Produce', { kind: 'delay', ms: 2000 })
  node.mirroring.abort()
  assert.equal(await fixture.result(node.appender.drain()), false)
  await fixture.result(node.appender.finish(TOPIC_ID, 0, { startOffset: 0 }))
  const finishedEnd = log.logEnd
  await clock.advance(2 * REQUEST_TIMEOUT_MS)
  assert.equal(log.logEnd, finishedEnd)
})

for (const [what, api, pattern] of [
  ['five batches', 'Produce', 'r'.repeat(40)],
  ['a request of markers', 'WriteTxnMarkers', '-'.repeat(1100)],
] as const)
  test(`the next owner finds a foreign record behind ${what}`, async () => {
    const { fixture, node, clock } = await mirrored('r-r')
    fixture.fetchSize = () => 2000
    fixture.writeForeign()
    fixture.produce(pattern)
    await failNext(fixture, api, { kind: 'delay', ms: 10 })
    fixture.kill(node)
    await clock.advance(100)
    await fixture.caughtUp(fixture.assign(undefined, { isClean: false }))
    assert.match(fixture.failures.get(0) ?? '', /^another client has written offsets 3 to 3 /)
  })

/** The next owner has met a foreign marker at the offset of a source's record. */
async function afterForeignMarker() {
  const { fixture, node, kafka, log, clock } = await mirrored('r-')
  fixture.kill(node)
  log.mark(1001n, 0, clock.nowMs())
  await fixture.result(kafka.replicate(log))
  fixture.produce('rr')
  const next = fixture.assign()
  await fixture.caughtUp(next)
  return { fixture, log, clock, next }
}

test("the next owner finds a marker at the offset of a source's record", async () => {
  const { fixture, log } = await afterForeignMarker()
  assert.match(fixture.failures.get(0) ?? '', /differs from the source: offset 2 has undefined/)
  assert.equal(log.logEnd, 3)
})

// The writer kept its position and log start offset, and compared the deleted marker with the source again.
test('a partition with a foreign marker continues once the operator has deleted its records', async () => {
  const { fixture, log, next } = await afterForeignMarker()
  assert.match(fixture.failures.get(0) ?? '', /differs from the source.*--recopy/)
  log.deleteRecords(log.logEnd)
  const compareTail = async (from: number) => `offset ${from} was compared`
  next.logs[0]?.supervise({ ...idleSupervisor, compareTail, signal: AbortSignal.any([]) })
  await fixture.result(next.logs[0]?.reclaim() ?? Promise.resolve())
  assert.equal(next.logs[0]?.state().logStartOffset, 3)
})

test('a comparison that fails does not keep a log start offset that the operator then raises', async () => {
  const { fixture, log, clock, next } = await afterForeignMarker()
  // The position is provisional until no late request can arrive.
  await fixture.result(sleep(clock, 120_000))
  const compareTail = () => Promise.reject(new Error('the comparison was interrupted'))
  next.logs[0]?.supervise({ ...idleSupervisor, compareTail, signal: AbortSignal.any([]) })
  const reclaim = () => fixture.result(next.logs[0]?.reclaim() ?? Promise.resolve())
  await assert.rejects(reclaim(), /interrupted/)
  log.deleteRecords(log.logEnd)
  await reclaim()
  assert.equal(next.logs[0]?.state().logStartOffset, 3)
})

test('records that an unclean leader election loses during a gap are mirrored again, not filled', async () => {
  const { fixture, node, log } = await mirrored('r-r')
  fixture.produce('--r')
  await failNext(fixture, 'WriteTxnMarkers', { kind: 'refuse' })
  await fixture.until(() => log.highWatermark === 4, 1)
  log.elect(1, 2)
  await fixture.caughtUp(node)
  fixture.assertExact()
})

test('a start offset is reached at the configured rate, and another node continues after a crash', async () => {
  const fixture = new MirrorFixture()
  const log = fixture.kafka.partition(0)
  fixture.startOffset = 3_145_729
  fixture.batchBytesMax = 1_000_000
  fixture.produce('rr')
  const first = fixture.assign(fixture.addNode({ fillOffsetsPerSecond: 100_000 }))
  await fixture.clock.advance(5000)
  assert.equal(first.logs[0]?.state().fillingTo, 3_145_729)
  assert.equal(log.logEnd, 600_000)
  fixture.kill(first)
  const second = fixture.addNode()
  const fillers = () => fixture.result(second.appender.visibleFillers(TOPIC_ID, 0))
  assert.deepEqual(await fillers(), { kind: 'start-offset', endOffset: 3_145_729 })
  await fixture.caughtUp(fixture.assign(second, { isClean: false }))
  fixture.assertExact()
  assert.equal(log.logStart, 3_145_729)
  assert.equal(await fillers(), undefined)
})

test('no filler is written to a topic that cannot delete it', async () => {
  const { fixture, log } = await mirrored('r', fixture => {
    fixture.startOffset = 10
    fixture.kafka.partition(0).cleanupPolicy = 'compact'
  })
  assert.match(fixture.failures.get(0) ?? '', /POLICY_VIOLATION.*cleanup.policy includes delete/)
  assert.equal(log.logEnd, 0)
})

test('a stop finishes although the log cannot be moved to its start offset, and says so', async () => {
  const { fixture, node, log } = await mirrored('r', fixture => {
    fixture.startOffset = 10
    fixture.kafka.partition(0).cleanupPolicy = 'compact'
  })
  const { endOffset, damage } = await fixture.result(node.appender.finish(TOPIC_ID, 0, { startOffset: 10 }))
  assert.match(damage ?? '', /refused to move the log to the source's start offset.*POLICY_VIOLATION/)
  assert.deepEqual([endOffset, log.logEnd], [0, 0])
})

test('a cleanup policy without delete fails a mirror only if it lasts', async () => {
  const { fixture, node, log, clock } = await mirrored('rrr')
  const mirror = await fixture.result(node.appender.open(TOPIC_ID, 0))
  log.cleanupPolicy = 'compact'
  await assert.rejects(
    fixture.result(mirror.raiseLogStart(1, { reason: 'source_log_start', sourceLogStart: 1 })),
    /POLICY_VIOLATION/,
  )
  assert.equal(fixture.failures.get(0), undefined)
  await clock.advance(30_000)
  await assert.rejects(
    fixture.result(mirror.raiseLogStart(1, { reason: 'source_log_start', sourceLogStart: 1 })),
    /POLICY_VIOLATION/,
  )
  assert.match(fixture.failures.get(0) ?? '', /cleanup.policy includes delete/)
})

test('if markers are denied, the mirror fails at its first gap, and empty transactions fill it', async () => {
  const { fixture, node, log } = await mirrored('rr--r', ({ kafka }) => {
    kafka.allowsMarkers = false
  })
  assert.match(fixture.failures.get(0) ?? '', /^at offset 2, .*CLUSTER_AUTHORIZATION_FAILED.*Alter permission/)
  assert.equal(log.logEnd, 2)
  fixture.failures.clear()
  fixture.policy = { gaps: 'transactions', tombstones: false }
  fixture.resume(node)
  await fixture.caughtUp(node)
  fixture.assertExact()
  assert.equal(countOf(fixture, 'EndTxn'), 2)
})

test('tombstones fill only the gaps before old records, and count as visible until they are compacted', async () => {
  const { fixture, node, log, clock } = await mirrored('o---o-', fixture => {
    fixture.policy = { gaps: 'markers', tombstones: true }
    fixture.kafka.partition(0).cleanupPolicy = 'compact,delete'
  })
  await clock.advance(1)
  fixture.produce('-r')
  await fixture.caughtUp(node)
  fixture.assertExact()
  const markers = log.batches.filter(({ header }) => isControl(header)).map(({ header }) => header.baseOffset)
  assert.deepEqual(markers, [5, 6])
  const fillers = () => fixture.result(node.appender.visibleFillers(TOPIC_ID, 0))
  assert.equal((await fillers())?.kind, 'tombstones')
  log.batches = log.batches.filter(({ header }) => header.baseOffset !== 1)
  assert.equal(await fillers(), undefined)
})

for (const [gaps, api] of [
  ['markers', 'WriteTxnMarkers'],
  ['transactions', 'EndTxn'],
] as const)
  test(`tombstones do not fill a gap that a delayed ${api} request can still reach`, async () => {
    const timestamp = new MirrorFixture().clock.nowMs() - 1
    const { fixture, node, clock } = await mirrored('r', fixture => {
      fixture.policy = { gaps, tombstones: true }
      fixture.kafka.partition(0).cleanupPolicy = 'compact,delete'
    })
    fixture.produce('--')
    await failNext(fixture, api, { kind: 'delay', ms: 2000 })
    fixture.source.push({ timestamp, key: 'a', value: 'b' })
    await fixture.caughtUp(node)
    await clock.advance(2 * REQUEST_TIMEOUT_MS)
    fixture.assertExact()
  })

test('compaction is suspended for records without a key', async () => {
  const { fixture, log, clock } = await mirrored('rnr', ({ kafka }) => {
    kafka.partition(0).cleanupPolicy = 'compact,delete'
  })
  fixture.assertExact()
  assert.equal(log.cleanupPolicy, 'delete')
  await clock.advance(35_000)
  assert.equal(log.cleanupPolicy, 'compact,delete')
})

test('a record without a key does not fail a mirror whose compaction was resumed since the last poll', async () => {
  const { fixture } = await mirrored('rnr', prepared => {
    prepared.kafka.partition(0).cleanupPolicy = 'compact,delete'
    prepared.stalePolicy = 'delete'
  })
  fixture.assertExact()
})

test('a record that cannot fit fails the mirror at its offset', async () => {
  const { fixture, log } = await mirrored('r', ({ source }) => {
    source.push({ timestamp: 1, key: 'a', value: 'b' }, { timestamp: 1, key: 'a', value: 'x'.repeat(300) })
  })
  assert.match(fixture.failures.get(0) ?? '', /^the record at offset 1 needs .* max.message.bytes is 200/)
  assert.equal(log.logEnd, 1)
})

for (const [what, kind, isCaughtUp, markers] of [
  ['a failover', 'r', false, 1],
  ['a failover with old records', 'o', false, 1],
  ['a promote with recent records', 'r', true, 0],
] as const)
  test(`after a crash, ${what} shuts out a late batch with ${markers} markers, and does not wait`, async () => {
    const { fixture, node, log, clock } = await mirrored(kind)
    fixture.produce(kind)
    await failNext(fixture, 'Produce', { kind: 'delay', ms: 20 * REQUEST_TIMEOUT_MS })
    fixture.kill(node)
    const owner = fixture.assign(undefined, { isClean: false })
    if (isCaughtUp) await fixture.caughtUp(owner)
    owner.mirroring.abort()
    const startMs = clock.monotonicMs()
    const { endOffset } = await fixture.result(owner.appender.finish(TOPIC_ID, 0, { startOffset: 0, isCaughtUp }))
    assert(clock.monotonicMs() - startMs < LEASE_MS + 300)
    assert.deepEqual([endOffset, log.logEnd], [isCaughtUp ? 2 : 1, endOffset + markers])
    fixture.writeForeign()
    log.expireProducers(clock.nowMs() - EXPIRATION_MS)
    await clock.advance(21 * REQUEST_TIMEOUT_MS)
    assert.equal(log.logEnd, endOffset + markers + 1)
  })

for (const hasMirrored of [true, false])
  test(`a promote after a crash takes no offset, and waits ${hasMirrored ? 'only for the lease' : 'if it was under way'}`, async () => {
    const { fixture, node, log, clock } = await mirrored('o-o')
    fixture.kill(node)
    const startMs = clock.monotonicMs()
    const owner = fixture.assign(undefined, { isClean: false })
    if (hasMirrored) await clock.advance(LEASE_MS + 200)
    owner.mirroring.abort()
    await fixture.result(owner.appender.finish(TOPIC_ID, 0, { startOffset: 0, isCaughtUp: true }))
    assert.deepEqual([log.logEnd, clock.monotonicMs() - startMs < REQUEST_TIMEOUT_MS], [3, hasMirrored])
  })

test('the next owner finds the marker of an interrupted stop, and adds none', async () => {
  const { fixture, node, log } = await mirrored('r-')
  const finish = (previous: typeof node) => {
    fixture.kill(previous)
    const owner = fixture.assign(undefined, { isClean: false })
    owner.mirroring.abort()
    return { owner, finished: owner.appender.finish(TOPIC_ID, 0, { startOffset: 0 }).catch(() => undefined) }
  }
  const { owner } = finish(node)
  await failNext(fixture, 'WriteTxnMarkers', { kind: 'lose-response' })
  assert.deepEqual([(await fixture.result(finish(owner).finished))?.endOffset, log.logEnd], [2, 3])
})

test('a stop writes no marker if the log has every batch whose response was lost', async () => {
  const { fixture, node, log } = await mirrored('r')
  fixture.produce('r')
  await failNext(fixture, 'Produce', { kind: 'drop' })
  await fixture.caughtUp(node)
  node.mirroring.abort()
  await fixture.result(node.appender.finish(TOPIC_ID, 0, { startOffset: 0 }))
  assert.equal(log.logEnd, 2)
})

test('records of another source replica wait for the markers that are in flight for their offsets', async () => {
  const { fixture, node, log, clock } = await mirrored('r-r')
  for (const offset of [3, 4]) fixture.compacted.add(offset)
  fixture.produce('rrr')
  await failNext(fixture, 'WriteTxnMarkers', { kind: 'delay', ms: 2000 })
  fixture.compacted.clear()
  await clock.advance(1900)
  assert.equal(log.logEnd, 3)
  for (const offset of [3, 4]) fixture.compacted.add(offset)
  await fixture.caughtUp(node)
  fixture.assertExact()
})

test('a topic that was recreated under the same name is not taken for a log that has lost its records', async () => {
  const { fixture, log, clock } = await mirrored('rr')
  fixture.topicId = ZERO_UUID
  Object.assign(log, { batches: [], logEnd: 0, highWatermark: 0 })
  await clock.advance(5000)
  fixture.produce('r')
  await clock.advance(500)
  assert.equal(log.logEnd, 0)
  assert.match(fixture.retries.at(-1) ?? '', /orders was deleted at the destination/)
})

test('without markers, finish waits for a delayed batch, and then no node writes again', async () => {
  const { fixture, node, log, clock } = await mirrored('r', ({ kafka }) => {
    kafka.allowsMarkers = false
  })
  fixture.produce('r')
  await failNext(fixture, 'Produce', { kind: 'delay', ms: 2500 })
  fixture.kill(node)
  const owner = fixture.assign(undefined, { isClean: false })
  owner.mirroring.abort()
  const other = fixture.addNode()
  const finish = ({ appender }: typeof node) => fixture.result(appender.finish(TOPIC_ID, 0, { startOffset: 0 }))
  await assert.rejects(finish(other), /another node mirrors partition 0/)
  assert.deepEqual(await finish(owner), { endOffset: 2, damage: undefined, uncomparedFrom: 0 })
  assert.equal((await finish(other)).endOffset, 2)
  fixture.produce('r')
  fixture.assign(other)
  await clock.advance(500)
  assert.equal(log.logEnd, 2)
})

test('finish reaches the start offset of a log that was never mirrored, and reports damage', async () => {
  const fixture = new MirrorFixture({ partitions: 2 })
  const node = fixture.assign()
  node.mirroring.abort()
  fixture.writeForeign(1)
  await fixture.clock.advance(50)
  const finish = (partition: number) => fixture.result(node.appender.finish(TOPIC_ID, partition, { startOffset: 70 }))
  assert.deepEqual(await finish(0), { endOffset: 70, damage: undefined, uncomparedFrom: undefined })
  assert.equal(fixture.kafka.partition(0).logStart, 70)
  assert.match((await finish(1)).damage ?? '', /another client has written offsets 0 to 0/)
  await fixture.result(node.appender.forget(TOPIC_ID, 2))
  assert.equal(fixture.stored.size, 0)
})
