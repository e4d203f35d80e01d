/** Two linked clusters with mirrors that are reversed, and words about them; for tests of reverses. */
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, mirrorRequest } from './engine-fixture.ts'
import { type PeerCluster, PeerFixture } from './peer-clusters.ts'

type Options = Partial<Parameters<PeerCluster['engine']['alterMirrors']>[2]>

export const runAction = (side: PeerCluster, action: MirrorAction, options: Options = {}) =>
  side.engine.alterMirrors('twin', action, { selection: { names: ['orders'] }, validateOnly: false, ...options })

/** Both sides go on while the answer is waited for. */
export async function responded(
  fixture: PeerFixture,
  response: Promise<AlterMirrorRow[]>,
): Promise<AlterMirrorRow | undefined> {
  let isThere = false
  const settled = response.finally(() => {
    isThere = true
  })
  settled.catch(() => {})
  for (let round = 0; round < 60 && !isThere; round++) await fixture.pass(250, 250)
  const [row] = await settled
  return row
}

/** West mirrors these topics of east. Each has three records in partition 0, and five in partition 1. */
export async function mirroredPeers(topics: readonly string[] = ['orders']): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  await fixture.start()
  for (const topic of topics) {
    fixture.east.cluster.addTopic(topic, 2)
    fixture.east.write(topic, batchAt(0, 3))
    fixture.east.write(topic, batchAt(0, 5), 1)
    await fixture.west.engine.createMirror('twin', mirrorRequest(topic))
  }
  await fixture.pass(1000)
  return fixture
}

/** Of west and east. */
export const states = ({ west, east }: PeerFixture, topic = 'orders') => [west.status(topic), east.status(topic)]
export const writable = ({ west, east }: PeerFixture, topic = 'orders') => [
  west.isWritable(topic),
  east.isWritable(topic),
]

/** A transaction that nobody ends. */
export const openTransaction = (fixture: PeerFixture) =>
  fixture.east.write('orders', batchAt(3, 1, { producerId: 7n, transactional: true }))
