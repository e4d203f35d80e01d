/** A stop in client mode, with owners that are slow or lost, and with fillers. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../../../core/async/clock.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { ZERO_UUID } from '../../../../core/uuid.ts'
import { SourceError } from '../../../../core/vocabulary/source-error.ts'
import { ProduceApi } from '../../../../kafka/protocol/messages/00-produce.ts'
import { ListOffsetsApi } from '../../../../kafka/protocol/messages/02-list-offsets.ts'
import { batchAt } from '../../../../link/fakes/engine-fixture.ts'
import { MirrorLogConflict } from '../../../../link/ports/index.ts'
import type { FinishedLog, VisibleFillers } from '../append/writer-ports.ts'
import { ClientBench, createMirror } from '../fakes/client-bench.ts'
import { clientHandOver } from './client-hand-over.ts'
import { FinishCalls } from './finish-calls.ts'

const request = { topicId: ZERO_UUID, partition: 0, startOffset: 0 }
const finished: FinishedLog = { endOffset: 5, damage: undefined, uncomparedFrom: undefined }
const unused = (): Promise<never> => Promise.reject(new Error('node 2 is not responding'))

/** Node 2 owns the partition and is lost. Node 1 takes over after 3 s, and needs `finishMs`. */
function afterCrash(finishMs: number, error?: Error) {
  const clock = new ManualClock()
  const liveNodes = () => (clock.monotonicMs() - beganMs < 3000 ? [1, 2] : [1])
  const beganMs = clock.monotonicMs()
  const counts = { finish: 0 }
  const finish = async () => {
    counts.finish++
    await sleep(clock, finishMs)
    if (error) throw error
    return finished
  }
  const membership = { nodeId: 1, leaseMs: 2000, liveNodes, ownerOf: () => liveNodes().at(-1) }
  const calls = new FinishCalls({ appender: { finish }, membership, send: unused, clock })
  const timed = async <T>(work: Promise<T>): Promise<[T, number]> => {
    let isSettled = false
    void Promise.allSettled([work]).then(() => (isSettled = true))
    while (!isSettled) await clock.advance(200)
    return [await work, Math.floor((clock.monotonicMs() - beganMs) / 1000)]
  }
  return { calls, counts, timed }
}

test('a stop follows a partition to its next owner, and waits until that has finished it', async () => {
  const { calls, counts, timed } = afterCrash(5000)
  deepEqual([await timed(calls.finish(request)), counts.finish], [[finished, 8], 1])
})

test('a stop reports what it waits for, and the work continues', async () => {
  const { calls, counts, timed } = afterCrash(20_000)
  await rejects(timed(calls.finish(request)), /partition 0: .* waits until no request of a lost node/)
  deepEqual([await timed(calls.finish(request)), counts.finish], [[finished, 23], 1])
})

test('a stop names the error of an attempt, also while the next one is running', async () => {
  const { calls, timed } = afterCrash(10_000, new Error('destination broker 3 cannot be reached'))
  await rejects(timed(calls.finish(request)), /partition 0: .*destination broker 3 cannot be reached/)
})

test('a node that does not respond is waited for until it has left the group', async () => {
  const { calls, timed } = afterCrash(0)
  equal((await timed(calls.awaitSilentNodes()))[1], 3)
})

test('an interruption ends a fill up to the start offset, and the next node completes it', async t => {
  const bench = await ClientBench.start(t)
  const fillPolicy = { gaps: 'markers', tombstones: false } as const
  const slow = await bench.open({ appender: { fillPolicy, fillOffsetsPerSecond: 10 } })
  const fill = { topicId: await createMirror(slow, 'orders'), partition: 0, startOffset: 1000 }
  const filling = Promise.withResolvers<void>()
  bench.interceptions.set(ProduceApi.key, () => filling.resolve())
  const results = slow.finishCalls.serve([fill])
  await filling.promise
  slow.handOver.interrupt()
  deepEqual(await results, [{ kind: 'unfinished', reason: 'this node is stopping' }])
  const [next] = await (await bench.open()).finishCalls.serve([fill])
  equal(next?.kind === 'finished' ? next.log.endOffset : next?.reason, 1000)
})

test('all fillers block a promote, tombstones refuse a failover, and a fill ends at its start offset', async () => {
  const fillers: (VisibleFillers | undefined)[] = [undefined, { kind: 'start-offset', endOffset: 9 }, undefined]
  const handOver = clientHandOver({
    cache: { requireTopic: topicId => ({ name: 'orders', topicId, partitions: 3 }) },
    appender: {
      openForReading: async () => ({}) as never,
      visibleFillers: async (_topicId, partition) => fillers[partition],
      hasMarkers: (_topicId, partition) => partition === 0,
      needsSeal: (_topicId, partition) => partition === 2,
    },
    calls: { finish: unused, awaitSilentNodes: unused, close: () => {} },
    fence: { release: unused },
    releaseFault: async () => undefined,
  })
  equal(await handOver.refusal(ZERO_UUID), undefined)
  fillers[2] = { kind: 'tombstones', endOffset: 7 }
  match((await handOver.refusal(ZERO_UUID)) ?? '', /filler tombstones.* in partition 2\. Wait until compaction/)
  deepEqual([...(await handOver.preview(ZERO_UUID, 'promote')).blockers.keys()], [1, 2])
  const { logs, warnings } = await handOver.previewLogs(ZERO_UUID, [0, 1, 2])
  match(warnings[0]?.message ?? '', /offset gaps in partition 0\. .*kafka-go.* earlier offset than at the source/)
  match(warnings[1]?.message ?? '', /^partition 2 would end a failover with a marker.*kafka-go/)
  deepEqual(
    logs.map(({ mirroredEnd }) => mirroredEnd),
    [undefined, 9, undefined],
  )
})

test('the bytes at risk are those that are older or larger than the limits', async t => {
  const destination = await (await ClientBench.start(t)).open()
  const topicId = await createMirror(destination, 'orders')
  await (await destination.appender.open(topicId, 0)).append(batchAt(0, 4), { expectedEndOffset: 0 })
  const log = await destination.openNodeLog(topicId, 0)
  const size = (await log.readBatches({ offset: 0, maxBytes: 1 })).length
  const risk = (retentionMs: number, retentionBytes: number) =>
    log.retentionBytesAtRisk({ retentionMs, retentionBytes })
  deepEqual([await risk(1, -1), await risk(Date.now() - 1, -1), await risk(-1, 10)], [size, 0, size - 10])
})

test('a leader that cannot be reached is not reported as a fault of the source', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  bench.interceptions.set(ListOffsetsApi.key, () => Promise.reject(new SourceError('timeout', 'no response')))
  await rejects(destination.openNodeLog(topicId, 0), MirrorLogConflict)
})
