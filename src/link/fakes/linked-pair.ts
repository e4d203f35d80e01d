/** Two secured clusters with the link of a plan for disaster recovery. The east is the first primary. */
import { deepEqual } from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { createAcls, hasAcl } from './acl-notation.ts'
import { batchAt, linkRequest } from './engine-fixture.ts'
import { type PeerCluster, PeerFixture } from './peer-clusters.ts'
import { PRIMARY_HALF, STANDBY_HALF } from './planned-halves.ts'
import { responded, runAction } from './reversed-peers.ts'

export const GRANTS = [
  'ALLOW ann READ TOPIC shop.a',
  'ALLOW ann READ GROUP billing',
  'ALLOW bob ALL TOPIC shop.b',
  'ALLOW cy READ TOPIC shop.*',
] as const
export const REVERSE = 'reverse-and-start-mirror'
export const ALL = { selection: { pattern: '.*' } }

export class Pair extends PeerFixture {
  sync = () => this.pass(12_000, 2000)
  /** At the east and at the west. */
  has = (acl: string) => [this.east, this.west].map(side => hasAcl(side, acl))
  states = (topic: string) => [this.east, this.west].map(side => side.status(topic))

  async act(...[side, action, options = ALL]: Parameters<typeof runAction>) {
    const rows = runAction(side, action, options)
    await responded(this, rows)
    deepEqual(new Set((await rows).map(({ errorMessage }) => errorMessage)), new Set([null]))
    await this.pass(20_000, 1000)
  }

  async warnings(side: PeerCluster, code: string) {
    const row = await responded(this, runAction(side, 'failover', { ...ALL, validateOnly: true }))
    return (row?.warnings ?? []).flatMap(warning => (warning.code === code ? warning.message : [])).join()
  }
}

export async function linked(
  t: TestContext,
  { eastHalf = PRIMARY_HALF, westHalf = STANDBY_HALF, isOneWay = false } = {},
): Promise<Pair> {
  const pair = new Pair()
  t.after(() => pair.stop())
  const { east, west } = pair
  for (const side of [east, west]) {
    side.showsAcls = true
    side.cluster.deniesWithoutAcl = true
    await side.start()
  }
  for (const topic of ['shop.a', 'shop.b']) {
    east.cluster.addTopic(topic, 2)
    east.write(topic, batchAt(0, 1000), 1)
  }
  createAcls(east, ...GRANTS)
  commit(east, 100)
  await pair.settle()
  if (isOneWay) await west.engine.createLink(linkRequest('twin', westHalf), { validateOnly: false, validateLink: true })
  else await west.link('twin', westHalf)
  await pair.pass(200)
  if (!isOneWay) await east.link('twin', eastHalf)
  await pair.sync()
  return pair
}

export const commit = ({ cluster }: PeerCluster, offset: number) =>
  cluster.commit('billing', [{ topic: 'shop.a', partition: 1, offset, metadata: '', leaderEpoch: 1 }])
