/** This version opens what each release stored, works beside it, and keeps its public surface. */
import { deepStrictEqual, doesNotMatch, ok, rejects } from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '../../support/cache.ts'
import { eventually } from '../../support/eventually.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout, type Tool } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { assertClientModeUpgrade } from '../../support/upgrade/client-mode-upgrade.ts'
import { Deployment, RESOURCES } from '../../support/upgrade/deployment.ts'
import { ForwardingLink } from '../../support/upgrade/forwarding-link.ts'
import { assertPeersUpgrade } from '../../support/upgrade/peers-upgrade.ts'
import {
  previousRelease,
  RELEASES,
  type Release,
  skipWithoutHistory,
  startUpgraded,
} from '../../support/upgrade/previous-release.ts'
import { declaredSurface, missingFrom, servedSurface } from '../../support/upgrade/public-surface.ts'
import { assertRegexRollback, regexFilters } from '../../support/upgrade/regex-rollback.ts'
import { assertTailRollback } from '../../support/upgrade/tail-rollback.ts'

/** Client mode, produce forwarding and REGEX filters came with 0.3.0. */
const isBeforeFormat3 = (release: Release): boolean => release === '0.1.0' || release === '0.2.0'

for (const release of (Object.keys(RELEASES) as Release[]).reverse()) {
  const scenario = (name: string, run: (opened: Opened, root: string) => Promise<void>, ...tools: Tool[]) =>
    test(name, { skip: skipWithoutHistory() || skipWithout(...tools) }, async t => {
      const opened = new Opened()
      t.after(() => opened.close())
      await run(opened, await previousRelease(release))
    })

  scenario(
    `two joined nodes are upgraded from ${release} one after the other`,
    (opened, root) => assertJoinedUpgrade(opened, root, release),
    'java',
  )
  if (isBeforeFormat3(release)) {
    scenario(`after a rollback, ${release} stops only the links that have a REGEX filter`, assertRegexRollback)
  } else if (release === '0.3.0') {
    scenario(
      `two nodes in client mode are upgraded from ${release} one after the other`,
      assertClientModeUpgrade,
      'java',
    )
    scenario(`peers are upgraded from ${release}, with forwarded producers, users and a tail`, assertPeersUpgrade)
  }
  scenario(`a standalone node is upgraded from ${release} after kill -9`, assertStandaloneUpgrade)
  scenario(`every command, flag, property, metric, error and export of ${release} still exists`, (_, root) =>
    assertSurfaceKept(root, release),
  )
}

test('every release before 0.4.0 refuses a data directory with tails, until the node has copied its logs in full', {
  skip: skipWithoutHistory() || skipWithout('java'),
}, async t => {
  const opened = new Opened()
  t.after(() => opened.close())
  await assertTailRollback(opened, await Promise.all((['0.1.0', '0.2.0', '0.3.0'] as const).map(previousRelease)))
})

async function assertSurfaceKept(root: string, release: Release): Promise<void> {
  const released = await declaredSurface(root)
  const samples = [
    'mirror failover --link VALUE',
    'node-properties rest.listeners',
    'metrics lockstep_mirror_lag_records',
    ...(release === '0.1.0' ? [] : ['export MirrorData', 'export RestFailure', 'AdminClient createLink']),
  ]
  deepStrictEqual(missingFrom(released, samples), [])
  deepStrictEqual(missingFrom(await declaredSurface(repositoryRoot), released), [])
}

async function assertStandaloneUpgrade(opened: Opened, root: string): Promise<void> {
  const node = await opened.add(LockstepNode.start({ root }))
  const deployment = await Deployment.start(opened, node.bootstrap)
  await deployment.populate(node)
  const released = await snapshot(deployment, [node])
  ok(released.some(item => /^openapi .*failover post responses 200 .* mirror_topic_name type string$/.test(item)))
  await node.kill()
  await startUpgraded(node)
  await deployment.assertRunning(node)
  await eventually(async () => deepStrictEqual(missingFrom(await snapshot(deployment, [node]), released), []), {
    intervalMs: 1000,
  })
  await deployment.assertOperable(node)
}

async function assertJoinedUpgrade(opened: Opened, root: string, release: Release): Promise<void> {
  // The newest Kafka that every release can join.
  const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1' }))
  const first = await opened.add(startJoinedNode(cluster, { root }))
  const properties = { 'lockstep.secret.key.file': join(first.dataDirectory, 'lockstep-secret.key') }
  const second = await opened.add(startJoinedNode(cluster, { root, nodeId: 1002, properties }))
  const deployment = await Deployment.start(opened, cluster.bootstrap)
  await deployment.populate(first)
  const forwarding = isBeforeFormat3(release) ? undefined : await ForwardingLink.start(opened, cluster, first)
  await forwarding?.promote('promoted-before')
  const released = await eventually(() => snapshot(deployment, [first, second]))

  await first.stop()
  await startUpgraded(first)
  await deployment.assertRunning(first)
  await forwarding?.waitForStandbys()

  // The upgraded node coordinates and writes state, which the old node must read in order to mirror its partitions.
  await second.stop()
  await eventually(() => MirrorLink.of(first, 'main').must('pause', ['active']))
  await eventually(() => MirrorLink.of(first, 'main').must('resume', ['active']))
  await second.start()
  await deployment.assertRunning(second)
  if (isBeforeFormat3(release)) await assertRegexRefused(first)
  await forwarding?.waitForStandbys()
  await forwarding?.promote('promoted-during')
  doesNotMatch(second.output, /state record cannot be read/)

  await second.stop()
  await startUpgraded(second)
  await deployment.assertRunning(second)
  await eventually(async () => deepStrictEqual(missingFrom(await snapshot(deployment, [first, second]), released), []))
  await deployment.assertOperable(second)
  await forwarding?.cutOver()
}

/** All nodes together, because only the link coordinator exports some metrics. */
async function snapshot(deployment: Deployment, nodes: readonly LockstepNode[]): Promise<string[]> {
  const items: string[] = []
  for (const node of nodes)
    items.push(...(await servedSurface(node, RESOURCES)), ...(await deployment.storedFacts(node)))
  return items
}

/** Whichever node coordinates refuses the filter, because node 1002 could not read it. */
async function assertRegexRefused(node: LockstepNode): Promise<void> {
  const regex = regexFilters('topicFilters', 'no-such-topic')
  await eventually(() =>
    rejects(
      MirrorLink.of(node, 'main').alter({ 'auto.create.mirror.topics.filters': regex }),
      /node 1002 runs a release before 0\.3\.0|must be LITERAL or PREFIXED/,
    ),
  )
}
