// Rolls a joined node that keeps only tails back to a release that would take a tail for the whole log.
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '../eventually.ts'
import type { Opened } from '../opened.ts'
import { assertEqualTopics, waitUntilInSync } from '../scenarios/equality.ts'
import { startJoinedFixture } from '../scenarios/joined-fixture.ts'
import { dumpLog, tailStartOf } from '../scenarios/logs.ts'
import { startUpgraded } from './previous-release.ts'

export async function assertTailRollback(opened: Opened, olderRoots: readonly string[]): Promise<void> {
  const properties = { 'broker.session.timeout.ms': '4000' }
  const fixture = await opened.add(startJoinedFixture({ brokers: 1, properties }))
  const { there, here, copies } = fixture
  const node = await fixture.join({ properties: { 'lockstep.log.local.max.bytes': '65536' } })
  const write = (seed: number) =>
    there.produce('orders', { generate: { count: 200, valueBytes: 1000, random: true, seed }, batch: 10 })
  await there.createTopic('orders')
  await write(1)
  const link = await eventually(() => fixture.link(node))
  await link.mirror('orders')
  await waitUntilInSync({ source: there, mirror: here }, 'orders')
  await eventually(async () => ok((await tailStartOf(node, 'orders-0')) > 0))
  await node.stop()

  const file = join(node.dataDirectory, '..', 'server.properties')
  await writeFile(file, (await readFile(file, 'utf8')).replace(/^lockstep\.log\.local\.max\.bytes=.*\n/m, ''))
  for (const root of olderRoots) {
    node.root = root
    await rejects(node.start(), /is not a complete meta\.properties of version 1/)
  }

  // One start without the limit restores the full copy.
  await startUpgraded(node)
  strictEqual(await tailStartOf(node, 'orders-0'), 0)
  await eventually(async () => deepStrictEqual(await dumpLog(copies(node), 'orders'), await dumpLog(there, 'orders')))
  await node.stop()
  node.root = olderRoots.at(-1) ?? ''
  await node.start()
  await write(2)
  await assertEqualTopics({ source: there, mirror: here, replicas: [copies(node)] }, 'orders')
}
