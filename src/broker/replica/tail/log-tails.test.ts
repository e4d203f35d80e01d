/** Two nodes that keep only a tail, and two brokers with full copies, mirror one partition. */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { offsets, query, target } from '../fakes/fetches.ts'
import { ALL, assertLikeFullCopy, BROKERS, dated, LIMIT, Mirror, NODES } from '../fakes/tailed-mirror.ts'
import { fetchFromLog } from '../fetch-from-log.ts'
import type { FollowedPartition } from '../following/followed-partition.ts'
import { MirrorWriter } from '../mirror-writer.ts'
import { bytesFrom, estimatedBytesAtRisk, expiredEnd } from './tail-retention.ts'

for (const seed of [1, 3, 5])
  test(`after kills, new disks and truncations, a tail reads like a full copy (seed ${seed})`, async () => {
    const mirror = await Mirror.start(seed)
    const { cluster, random } = mirror
    for (let round = 0; round < 8; round++) {
      const victim = ALL[Math.floor(random() * ALL.length)] ?? 0
      await cluster.kill(victim, random() < 0.5 ? 'machine' : 'process')
      if (random() < 0.6) cluster.replaceDisk(victim)
      await mirror.append(Math.floor(random() * 60))
      await assertLikeFullCopy(mirror)
      for (const id of NODES) ok(mirror.replica(id).log.sizeBytes <= LIMIT)
      if (random() < 0.6) continue
      await cluster.elect(NODES[round % 2] ?? 0)
      await mirror.awaitLeader()
      const offset = Math.floor(mirror.leader.log.logEndOffset * (0.5 + random() / 2))
      await mirror.done(
        new MirrorWriter(mirror.leader, mirror.replicas).truncate(offset, {
          reason: 'restore',
          recordedOffset: offset,
        }),
      )
      await mirror.append(1)
      await assertLikeFullCopy(mirror)
    }
    ok(mirror.leader.log.tail.isPartial)
    await cluster.close()
  })

test('an empty node starts at the high watermark, and knows the epochs and transactions when it leads', async () => {
  const mirror = await Mirror.start()
  for (const leader of [1002, 1001, 1002]) {
    await mirror.append(30)
    await mirror.settle()
    await mirror.cluster.elect(leader)
  }
  await mirror.replaceDisk(1001)
  await assertLikeFullCopy(mirror)
  const { log } = mirror.leader
  deepStrictEqual([log.sizeBytes, log.tail.dropped.length, log.openTransactions().length > 0], [0, 1, true])
  for (let offset = 0; offset < log.logEndOffset; offset++)
    strictEqual(log.epochAt(offset), mirror.replica(1).log.epochAt(offset))
  await mirror.cluster.close()
})

test('a node that is full of hidden records does not blame the brokers', async () => {
  const mirror = await Mirror.start(1)
  await mirror.append(1, dated)
  mirror.leader.holdBack('present')
  await rejects(mirror.append(100, dated), /node 1001 has reached .*: a consistency set hides them/)
  await mirror.cluster.close()
})

test('a node drops nothing that fewer than min.insync.replicas brokers have, and stops at its limit', async () => {
  const mirror = await Mirror.start(1, { 'min.insync.replicas': '2' })
  await mirror.cluster.kill(2, 'process')
  const cause =
    /node 1001 has reached .* orders-0 is on 1 of the 2 in-sync Kafka brokers that it needs\. Bring back broker 2/
  await rejects(mirror.append(100, dated), cause)
  match(mirror.leader.tails?.limit.problem ?? '', cause)
  for (const id of NODES)
    deepStrictEqual(
      [mirror.replica(id).log.tail.isPartial, mirror.replica(id).log.sizeBytes <= 0.8 * LIMIT],
      [false, true],
    )
  await mirror.settle()
  await mirror.append(100, dated)
  strictEqual(mirror.leader.tails?.limit.problem, undefined)
  await mirror.cluster.close()
})

test('an empty node starts at the tail although a broker is down', async () => {
  const mirror = await Mirror.start(1, { 'min.insync.replicas': '2' })
  await mirror.append(1500, dated)
  await mirror.settle()
  await mirror.cluster.kill(2, 'process')
  await mirror.replaceDisk(1002)
  await mirror.clock.advance(20_000)
  deepStrictEqual([mirror.replica(1002).log.sizeBytes, mirror.cluster.partition.isr.includes(1002)], [0, true])
  await assertLikeFullCopy(mirror)
  await mirror.cluster.close()
})

test('a read that no broker serves is an error that followers retry, and never an offset gap', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.cluster.kill(2, 'process')
  mirror.cluster.unreachable.add(1)
  strictEqual((await mirror.fetch(0)).errorCode, ErrorCode.REPLICA_NOT_AVAILABLE)
  // A consumer would retry at once, so its fetch waits as it does for records.
  const startMs = mirror.clock.monotonicMs()
  const consumed = query([target(mirror.leader, { fetchOffset: 0 })], { maxWaitMs: 500 })
  const [refused] = await mirror.done(fetchFromLog(mirror.replicas, consumed, mirror.clock))
  deepStrictEqual(
    [refused?.errorCode, mirror.clock.monotonicMs() - startMs >= 500],
    [ErrorCode.REPLICA_NOT_AVAILABLE, true],
  )
  await rejects(mirror.leader.whole.offsetForTimestamp(0n), { errorCode: ErrorCode.REPLICA_NOT_AVAILABLE })
  strictEqual(mirror.leader.lostRange, undefined)
  mirror.cluster.unreachable.clear()
  await mirror.clock.advance(2000)
  // The fetch does not wait for the broker.
  deepStrictEqual([offsets(await mirror.fetch(0, 0)), offsets(await mirror.fetch(0, 0))[0]], [[], 0])
  await mirror.cluster.close()
})

// Kafka followers apply retention themselves once the fence is gone, while a node leads for a retry window.
test('the log start offset follows once all in-sync brokers have deleted dropped records', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.settle()
  const { leader } = mirror
  const read = () => mirror.done(leader.whole.read({ offset: 0, maxOffset: 100, maxBytes: 1, minOneBatch: true }))
  await mirror.replica(1).log.raiseLogStartOffset(30)
  strictEqual((await read()).kind, 'batches')
  await mirror.clock.advance(2000)
  strictEqual(leader.log.logStartOffset, 0)
  await mirror.replica(2).log.raiseLogStartOffset(20)
  await rejects(read(), /OFFSET_OUT_OF_RANGE/)
  await mirror.clock.advance(2000)
  deepStrictEqual([leader.log.logStartOffset, (await read()).kind], [20, 'offset-out-of-range'])
  await mirror.cluster.close()
})

test('a range is lost only once every broker has reported that it lacks it', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.cluster.kill(2, 'process')
  await mirror.replaceDisk(1)
  await mirror.clock.advance(3000)
  strictEqual(mirror.leader.lostRange, undefined)
  match(
    mirror.leader.loss ?? '',
    /^only broker 2 may still have offsets 0 to \d+ of orders-0\. .* with its disk, or else unregister it$/,
  )
  mirror.cluster.replaceDisk(2)
  await mirror.cluster.start(2)
  await mirror.clock.advance(3000)
  deepStrictEqual(mirror.leader.lostRange, {
    from: 0,
    to: mirror.leader.log.tail.startOffset,
    brokerEnds: BROKERS.map(id => [id, 0]),
  })
  deepStrictEqual(
    BROKERS.map(id => mirror.replica(id).log.logEndOffset),
    [0, 0],
  )
  match(mirror.leader.commitBlocker ?? '', /^no replica has offsets 0 to \d+ of orders-0 any more/)
  await mirror.cluster.close()
})

// Its last response may have had truncated records, whose open transactions it would report to the node.
test("after a truncation, a broker's log end counts only once it has fetched again", async () => {
  const mirror = await Mirror.start()
  await mirror.append(20, dated)
  await mirror.settle()
  const { leader } = mirror
  const { logEndOffset } = leader.log
  leader.truncated()
  deepStrictEqual([leader.followerEnd(1), leader.endSinceTruncation(1)], [logEndOffset, -1])
  await mirror.clock.advance(2000)
  strictEqual(leader.endSinceTruncation(1), logEndOffset)
  await mirror.cluster.close()
})

test('a standby that is elected before it has applied a truncation resigns, and then applies it', async () => {
  const mirror = await Mirror.start()
  const { cluster } = mirror
  // Unlike a Kafka broker, the fake would compare its log with the node's, unless a leader has admitted it to the ISR.
  await cluster.kill(1, 'process')
  await mirror.append(100, dated)
  await mirror.settle()
  // Only the brokers hear of the truncation.
  const truncating = BROKERS.map(id => mirror.replica(id) as FollowedPartition)
  await cluster.kill(1001, 'process')
  await mirror.awaitLeader()
  for (const replica of truncating)
    await replica.truncate(10, { reason: 'leader_log_end', leaderLogEnd: 10 }, replica.position)
  await mirror.clock.advance(10_000)
  deepStrictEqual(
    [1, 2, 1002].map(id => mirror.replica(id).log.logEndOffset),
    [10, 10, 10],
  )
  await assertLikeFullCopy(mirror)
  await cluster.close()
})

test('a search skips a broker that ends below the tail, also before the end of its log is known', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.settle()
  const short = mirror.replica(1) as FollowedPartition
  await short.truncate(10, { reason: 'leader_log_end', leaderLogEnd: 10 }, short.position)
  // A follower knows the ends of the brokers as little as a new leader does.
  const { whole, log } = mirror.replica(1002)
  ok(log.tail.startOffset > 20)
  strictEqual((await mirror.done(whole.offsetForTimestamp(20n)))?.offset, 20)
  await mirror.cluster.close()
})

// Kafka starts its replica fetchers before it registers, and so while its previous process is still in the ISR.
test('a broker that restarts with a shorter log does not make the leader resign and lose its tail', async () => {
  for (const isRegistered of [false, true]) {
    const mirror = await Mirror.start(1, {}, [1001, 1])
    await mirror.append(100, dated)
    await mirror.settle()
    const { cluster, clock, leader } = mirror
    const { leaderEpoch } = cluster.partition
    // The process is gone, and the leader's metadata does not show that yet.
    cluster.delays.set(1001, { metadataMs: 1800 })
    await cluster.kill(1, 'machine')
    leader.followerFetched({ replicaId: 1, brokerEpoch: isRegistered ? 1_000_000 : -1, fetchOffset: 10 })
    await clock.advance(5000)
    deepStrictEqual([cluster.partition.leader, cluster.partition.leaderEpoch], [1001, leaderEpoch])
    await cluster.close()
  }
})

test('a search by time does not ask a broker that has restarted without some dropped records', async () => {
  const mirror = await Mirror.start(1, {}, [1001, 1])
  await mirror.append(100, dated)
  await mirror.settle()
  const { cluster, clock, leader } = mirror
  cluster.delays.set(1001, { metadataMs: 60_000 })
  cluster.delays.set(1, { fetchMs: 60_000 })
  await clock.advance(600)
  const broker = mirror.replica(1) as FollowedPartition
  await broker.truncate(10, { reason: 'leader_log_end', leaderLogEnd: 10 }, broker.position)
  leader.followerFetched({ replicaId: 1, brokerEpoch: -1, fetchOffset: 10 })
  await rejects(mirror.done(leader.whole.offsetForTimestamp(20n)), /broker 1: its log ends at offset 10/)
  await cluster.close()
})

test('a follower that diverged below the log start offset keeps no transaction of its old records open', async () => {
  const mirror = await Mirror.start(1, {}, [1001, 1002, 1])
  const { cluster } = mirror
  const records = [{ timestamp: 0n, key: null, value: null }]
  await mirror.append(5, dated)
  await mirror.append(5, baseOffset =>
    buildBatch({
      baseOffset,
      records,
      producerId: 7n,
      producerEpoch: 0,
      baseSequence: baseOffset - 5,
      transactional: true,
    }),
  )
  await mirror.settle()
  await cluster.kill(1002, 'process')
  await cluster.elect(1001)
  await mirror.clock.advance(3000)
  await mirror.done(
    new MirrorWriter(mirror.leader, mirror.replicas).truncate(5, { reason: 'restore', recordedOffset: 5 }),
  )
  await mirror.append(5, dated)
  await mirror.clock.advance(3000)
  await mirror.done(
    new MirrorWriter(mirror.leader, mirror.replicas).raiseLogStart(8, {
      reason: 'source_log_start',
      sourceLogStart: 8,
    }),
  )
  await mirror.settle()
  const { log } = mirror.replica(1002)
  deepStrictEqual([log.logStartOffset, log.logEndOffset, log.openTransactions()], [8, 10, []])
  await cluster.close()
})

test('a restarted broker leaves the ISR before its session ends, unless it has every committed record', async () => {
  const mirror = await Mirror.start(1, {}, [1001, 1])
  await mirror.append(100, dated)
  await mirror.settle()
  const { cluster, clock, leader } = mirror
  cluster.delays.set(1, { fetchMs: 60_000 })
  await clock.advance(600)
  const after = async (fetchOffset: number) => {
    leader.followerFetched({ replicaId: 1, brokerEpoch: -1, fetchOffset })
    await clock.advance(200)
    return [cluster.partition.isr.toSorted(), leader.lostRange?.from]
  }
  deepStrictEqual(await after(100), [[1, 1001], undefined])
  deepStrictEqual(await after(10), [[1001], 10])
  await cluster.close()
})

test("a mirror's own retention, and the data at risk, include the dropped records", async () => {
  const mirror = await Mirror.start(1, { 'log.roll.ms': '20' })
  await mirror.append(100, dated)
  await mirror.settle()
  const { leader } = mirror
  const from = (retentionMs: number, retentionBytes: number) => expiredEnd(leader, { retentionMs, retentionBytes }, 100)
  deepStrictEqual(
    [await from(90, -1), await from(-1, 60_000), await from(0, -1), await from(500, 1e6)],
    [10, 40, 100, 0],
  )
  const atRisk = (retentionMs: number) => estimatedBytesAtRisk(leader, { retentionMs, retentionBytes: -1 }, 100)
  deepStrictEqual([await atRisk(90), await atRisk(30), await atRisk(0)], [0, 50_000, 100_000])
  await mirror.cluster.close()
})

test('the sizes of dropped segments do not outlast a time in which the topic is compacted', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.settle()
  const bySize = () => expiredEnd(mirror.leader, { retentionMs: -1, retentionBytes: 60_000 }, 100)
  strictEqual(await bySize(), 40)
  const nodes = [1001, 1002].map(id => mirror.replica(id))
  for (const compacts of [true, false]) {
    for (const replica of nodes) await replica.applySettings({ ...replica.settings, compacts })
    await mirror.clock.advance(2000)
  }
  for (const { log } of nodes) strictEqual(log.tail.dropped.length, 1)
  await mirror.cluster.kill(1001, 'machine')
  await mirror.settle()
  strictEqual(await bySize(), 0)
  await assertLikeFullCopy(mirror)
  await mirror.cluster.close()
})

test('the second check counts only the bytes that a broker still has', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.settle()
  const { log, whole, settings } = mirror.leader
  // A cleaner has removed the dropped records from offset 50 on.
  const read: typeof whole.read = request =>
    whole.read({ ...request, maxBytes: 1, offset: request.offset < 50 ? request.offset : log.tail.startOffset })
  const localBytes = (100 - log.tail.startOffset) * 1000
  strictEqual(await bytesFrom({ log, settings, whole: { read } }, 40), 10_000 + localBytes)
  // The next decision uses these sizes.
  const endOffset = await expiredEnd(mirror.leader, { retentionMs: -1, retentionBytes: 60_000 }, 100)
  strictEqual((50 - endOffset) * 1000 + localBytes, 60_000)
  await mirror.cluster.close()
})

// Kafka returns no offset if the first segment that is new enough was emptied by compaction, or lies below the log
// start offset. Release 0.4.0 concluded that every dropped record was older, and deleted them all.
test('a search that a broker responds to without an offset deletes nothing, and skips nothing', async () => {
  const mirror = await Mirror.start()
  await mirror.append(300, dated)
  await mirror.settle()
  const { leader, cluster } = mirror
  ok(leader.log.tail.startOffset > 250)
  for (const findsNothing of [() => true, (time: bigint) => time >= 0n, (time: bigint) => time > 5n && time <= 150n]) {
    cluster.findsNothing = findsNothing
    const from = (retentionMs: number) => expiredEnd(leader, { retentionMs, retentionBytes: -1 }, 300)
    deepStrictEqual([await from(604_800_000), await from(290), await from(150), await from(0)], [0, 10, 150, 300])
    const offsetAt = async (time: bigint) => (await leader.whole.offsetForTimestamp(time))?.offset
    deepStrictEqual(await Promise.all([0n, 10n, 150n, 299n, 300n].map(offsetAt)), [0, 10, 150, 299, undefined])
  }
  await cluster.close()
})

// The second check reads the tail, and would refuse the deletion with an incident.
test('retention stops at an unexpired record of the tail that the brokers have compacted', async () => {
  const mirror = await Mirror.start()
  await mirror.append(300, dated)
  await mirror.settle()
  const { leader, cluster } = mirror
  const { startOffset } = leader.log.tail
  ok(startOffset < 299)
  cluster.compactedBefore = 299n
  strictEqual(await expiredEnd(leader, { retentionMs: 300 - startOffset, retentionBytes: -1 }, 300), startOffset)
  await cluster.close()
})
