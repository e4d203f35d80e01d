/** Upgrades a standalone node or two joined nodes, and compares the public surface with the release's. */
import { deepStrictEqual, doesNotMatch, ok } from 'node:assert/strict'
import { join } from 'node:path'
import { repositoryRoot } from '../cache.ts'
import { eventually } from '../eventually.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { partitionsAt } from '../scenarios/broker-view.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { createTopic, fill } from '../scenarios/peers-fixture.ts'
import { Deployment, RESOURCES } from './deployment.ts'
import { ForwardingLink } from './forwarding-link.ts'
import { assertCopy, peerOf } from './peers-upgrade.ts'
import { isBefore, isRolling, type Release, startUpgraded } from './previous-release.ts'
import { declaredSurface, missingFrom, servedSurface } from './public-surface.ts'
import { assertTailsReadable, assertUserKnown, exportTails, withUsersFile } from './stored-files.ts'

/** Client mode and produce forwarding came with 0.3.0. */
export const isBeforeFormat3 = (release: Release): boolean => isBefore(release, '0.3.0')

const WAIT = { intervalMs: 300 }

export async function assertSurfaceKept(root: string): Promise<void> {
  const released = await declaredSurface(root)
  const samples = [
    'mirror failover --link VALUE',
    'node-properties rest.listeners',
    'metrics lockstep_mirror_lag_records',
    'export MirrorData',
    'AdminClient createLink',
    'link-properties mirror.consistency.sets',
  ]
  deepStrictEqual(missingFrom(released, samples), [])
  deepStrictEqual(missingFrom(await declaredSurface(repositoryRoot), released), [])
}

export async function assertStandaloneUpgrade(opened: Opened, root: string): Promise<void> {
  const node = await opened.add(LockstepNode.start({ root, properties: await withUsersFile(opened, root) }))
  const deployment = await Deployment.start(opened, node.bootstrap)
  await deployment.populate(node)
  const configs = { 'metadata.max.age.ms': '1000' }
  const [own, other] = [
    await peerOf(node, deployment.sourceNode, configs),
    await peerOf(deployment.sourceNode, node, configs),
  ]
  await createTopic(own, 'restored', 2)
  await other.link.mirror('restored')
  await other.link.failOver(['restored'])
  const tails = await exportTails(own, 'restored')
  const released = await snapshot(deployment, [node])
  ok(released.some(item => /^openapi .*failover post responses 200 .* mirror_topic_name type string$/.test(item)))
  await node.kill()
  await startUpgraded(node)
  await deployment.assertRunning(node)
  await eventually(async () => deepStrictEqual(missingFrom(await snapshot(deployment, [node]), released), []), {
    intervalMs: 1000,
  })
  await deployment.assertOperable(node)
  await fill(other, 'restored', 'after the upgrade')
  await Promise.all([assertCopy(own, other, 'restored'), assertTailsReadable(root, tails), assertUserKnown(node)])
}

export async function assertJoinedUpgrade(opened: Opened, root: string, release: Release): Promise<void> {
  // The newest Kafka that every release can join.
  const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1' }))
  const first = await opened.add(startJoinedNode(cluster, { root }))
  const properties = { 'lockstep.secret.key.file': join(first.dataDirectory, 'lockstep-secret.key') }
  const second = await opened.add(startJoinedNode(cluster, { root, nodeId: 1002, properties }))
  const deployment = await Deployment.start(opened, cluster.bootstrap)
  // The releases refuse link requests while the state topic is reassigned.
  await eventually(
    async () => ok((await partitionsAt(first.bootstrap, '__lockstep_state'))[0]?.isr.includes(1002)),
    WAIT,
  )
  await deployment.populate(first)
  // Forwarded producers keep running only through a rolling upgrade.
  const forwarding = isRolling(release) ? await ForwardingLink.start(opened, cluster, first) : undefined
  await forwarding?.promote('promoted-before')
  const released = await eventually(() => snapshot(deployment, [first, second]), WAIT)

  if (forwarding) await upgradeBeside(first, second, { deployment, forwarding })
  await second.stop()
  if (!forwarding) {
    await first.stop()
    await startUpgraded(first)
  }
  await startUpgraded(second)
  await deployment.assertRunning(second)
  await eventually(
    async () => deepStrictEqual(missingFrom(await snapshot(deployment, [first, second]), released), []),
    WAIT,
  )
  await deployment.assertOperable(second)
  await forwarding?.cutOver()
}

/** Upgrades the first node, while the second one keeps its release. */
async function upgradeBeside(
  first: LockstepNode,
  second: LockstepNode,
  { deployment, forwarding }: { readonly deployment: Deployment; readonly forwarding: ForwardingLink },
): Promise<void> {
  await first.stop()
  await startUpgraded(first)
  await deployment.assertRunning(first)
  await forwarding.waitForStandbys()

  // The upgraded node coordinates and writes state, which the old node must read in order to mirror its partitions.
  await second.stop()
  await MirrorLink.of(first, 'main').must('pause', ['active'])
  await MirrorLink.of(first, 'main').must('resume', ['active'])
  await second.start()
  await deployment.assertRunning(second)
  await forwarding.waitForStandbys()
  await forwarding.promote('promoted-during')
  doesNotMatch(second.output, /state record cannot be read/)
}

/** All nodes together, because only the link coordinator exports some metrics. */
async function snapshot(deployment: Deployment, nodes: readonly LockstepNode[]): Promise<string[]> {
  const items: string[] = []
  for (const node of nodes)
    items.push(...(await servedSurface(node, RESOURCES)), ...(await deployment.storedFacts(node)))
  return items
}
