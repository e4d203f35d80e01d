/** Two linked clusters whose copies of a topic have diverged after a failover, for tests of recopies. */
import { ok } from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { ZERO_UUID } from '../../core/uuid.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, mirrorRequest } from './engine-fixture.ts'
import { PeerFixture } from './peer-clusters.ts'
import { responded, runAction } from './reversed-peers.ts'

/**
 * East cannot truncate, and west has been failed over. In partition 0, west has mirrored three records and has two of its
 * own. Partition 1 has five common records, and half as many stranded ones.
 */
export async function failedOver(t?: TestContext, stranded = 4): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  t?.after(() => fixture.stop())
  const { east, west } = fixture
  east.cluster.canTruncate = false
  east.cluster.defaultConfigs.set('retention.ms', '-1')
  await fixture.start()
  east.cluster.defaultConfigs.set('min.insync.replicas', '1')
  east.cluster.addTopic('orders', 2)
  east.cluster.alterConfigs(
    east.cluster.topicNamed('orders')?.topicId ?? ZERO_UUID,
    new Map([['min.insync.replicas', '2']]),
  )
  east.write('orders', batchAt(0, 3))
  east.write('orders', batchAt(0, 5), 1)
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  await runAction(west, 'failover')
  await fixture.pass(500)
  if (stranded > 0) east.write('orders', batchAt(3, stranded, { timeMs: 2000 }))
  if (stranded > 0) east.write('orders', batchAt(5, stranded / 2, { timeMs: 2000 }), 1)
  west.write('orders', batchAt(3, 2, { timeMs: 3000 }))
  return fixture
}

export const restore = (fixture: PeerFixture, options: Parameters<typeof runAction>[2] = {}) =>
  responded(fixture, runAction(fixture.east, 'truncate-and-restore', options))

export const exportOf = (row: AlterMirrorRow | undefined) => {
  ok(row?.recopy, row?.errorMessage ?? 'no recopy')
  const { topicId, ranges } = row.recopy
  return ranges.map(({ kind: _, ...range }) => ({ topicId, ...range }))
}
export const idOf = ({ east }: PeerFixture) => east.cluster.topicNamed('orders')?.topicId
