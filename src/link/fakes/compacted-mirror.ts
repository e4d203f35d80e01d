/** A compacted mirror and the batches of its source, for the tests of offset gaps. */
import { ok } from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { type BatchInput, buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { recordsOf } from '../../kafka/protocol/batches/records-of.ts'
import { markerOf } from '../mirror/partition/batch-reader.ts'
import { EngineFixture, linkRequest, mirrorRequest } from './engine-fixture.ts'
import { FakeSourcePartition } from './fake-source-partition.ts'

const timestamp = BigInt(new ManualClock().nowMs())

/** One word per offset: `a=1` is a record, `a=` a tombstone, and `_` an offset that the cleaner has emptied. */
export function data(baseOffset: number, text: string, more: Partial<BatchInput> = {}): Buffer {
  const words = text.split(' ')
  const records = words.flatMap((word, offsetDelta) => {
    const [key = '', value] = word.split('=')
    if (value === undefined) return []
    return { offsetDelta, timestamp, key: Buffer.from(key), value: value === '' ? null : Buffer.from(value) }
  })
  return buildBatch({ baseOffset, leaderEpoch: 0, lastOffsetDelta: words.length - 1, records, ...more })
}

export const by = (id: number, producerEpoch = 0) => ({
  producerId: BigInt(id),
  producerEpoch,
  baseSequence: 0,
  transactional: true,
})

export const marker = (offset: number, type: 'abort' | 'commit', id: number) =>
  buildEndMarker({ ...by(id), type, offset, coordinatorEpoch: 0, timestamp, leaderEpoch: 0 })

/** A compacted mirror that has fetched `mirrored` and is paused. */
export async function paused(
  t: TestContext,
  mirrored: readonly Buffer[],
  { link = {}, deleteRetentionMs = 10_000 } = {},
) {
  const fixture = new EngineFixture({ canTruncate: true })
  fixture.cluster.defaultConfigs.set('delete.retention.ms', '86400000')
  const topic = fixture.source.addTopic('orders', 1)
  topic.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  topic.configs.set('delete.retention.ms', { value: String(deleteRetentionMs), overridden: true })
  const [source] = topic.partitions
  ok(source)
  await fixture.start()
  t.after(() => fixture.engine.stop())
  await fixture.engine.createLink(linkRequest('west', link), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  source.append(...mirrored)
  await fixture.mirrorAll()
  const log = fixture.cluster.topicNamed('orders')?.logs[0]
  ok(log)
  log.flushedOffset = log.logEndOffset
  const alter = (action: 'pause' | 'resume') =>
    fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly: false })
  const [pause] = await alter('pause')
  const resume = async (left: readonly Buffer[], logStartOffset = 0) => {
    Object.assign(source, { batches: [], logStartOffset })
    source.append(...left)
    await alter('resume')
    await fixture.settle()
  }
  const contents = () =>
    log.batches
      .flatMap(({ header, bytes: buffer }) => {
        const type = markerOf({ header, buffer })
        if (type) return `${header.baseOffset}:${type}(${header.producerId})`
        return recordsOf(buffer, header).map(({ offset, key, value }) => `${offset}:${key}=${value ?? ''}`)
      })
      .join(' ')
  const incidents = () =>
    fixture.engine
      .describeHistory('west', 'orders')
      .filter(({ event }) => event.startsWith('lost_'))
      .map(({ reason }) => reason)
      .join('\n')
  return { fixture, source, log, pause, resume, contents, incidents }
}

export const replicaWith = (...batches: Buffer[]) => Object.assign(new FakeSourcePartition(), { batches })

/** Records the offsets at which the source is read. Each read returns one batch. */
export function watchReads(source: FakeSourcePartition): number[] {
  const offsets: number[] = []
  source.from = offset => {
    offsets.push(offset)
    return source.batches.find(batch => batch.readBigInt64BE() >= offset) ?? Buffer.alloc(0)
  }
  return offsets
}
