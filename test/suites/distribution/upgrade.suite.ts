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
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { Deployment, RESOURCES } from '../../support/upgrade/deployment.ts'
import { previousRelease, RELEASES, type Release, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'
import { declaredSurface, missingFrom, servedSurface } from '../../support/upgrade/public-surface.ts'
import { assertRegexRollback, regexFilters } from '../../support/upgrade/regex-rollback.ts'

const skip = skipWithoutHistory()

/** All nodes together, because only the link coordinator exports some metrics. */
async function snapshot(deployment: Deployment, nodes: readonly LockstepNode[]): Promise<string[]> {
  const items: string[] = []
  for (const node of nodes)
    items.push(...(await servedSurface(node, RESOURCES)), ...(await deployment.storedFacts(node)))
  return items
}

async function startUpgraded(node: LockstepNode): Promise<void> {
  node.root = repositoryRoot
  await node.start()
}

for (const release of Object.keys(RELEASES) as Release[]) {
  test(`every command, flag, property, metric and error of ${release} still exists`, { skip }, async () => {
    const released = await declaredSurface(await previousRelease(release))
    const samples = [
      'mirror failover --link VALUE',
      'node-properties rest.listeners',
      'metrics lockstep_mirror_lag_records',
    ]
    deepStrictEqual(missingFrom(released, samples), [])
    deepStrictEqual(missingFrom(await declaredSurface(repositoryRoot), released), [])
  })

  test(`a standalone node is upgraded from ${release} after kill -9`, { skip }, async t => {
    const opened = new Opened()
    t.after(() => opened.close())
    const node = await opened.add(LockstepNode.start({ root: await previousRelease(release) }))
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
  })

  test(`after a rollback, ${release} stops only the links that have a REGEX filter`, { skip }, async t => {
    const opened = new Opened()
    t.after(() => opened.close())
    await assertRegexRollback(opened, await previousRelease(release))
  })

  test(`two joined nodes are upgraded from ${release} one after the other`, {
    skip: skip || skipWithout('java'),
  }, async t => {
    const opened = new Opened()
    t.after(() => opened.close())
    const root = await previousRelease(release)
    // The newest Kafka that the release can join.
    const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1' }))
    const first = await opened.add(startJoinedNode(cluster, { root }))
    const properties = { 'lockstep.secret.key.file': join(first.dataDirectory, 'lockstep-secret.key') }
    const second = await opened.add(startJoinedNode(cluster, { root, nodeId: 1002, properties }))
    const deployment = await Deployment.start(opened, cluster.bootstrap)
    await deployment.populate(first)
    const released = await eventually(() => snapshot(deployment, [first, second]))

    await first.stop()
    await startUpgraded(first)
    await deployment.assertRunning(first)

    // The upgraded node coordinates and writes state, which the old node must read in order to mirror its partitions.
    await second.stop()
    await eventually(() => MirrorLink.of(first, 'main').must('pause', ['active']))
    await eventually(() => MirrorLink.of(first, 'main').must('resume', ['active']))
    await second.start()
    await deployment.assertRunning(second)
    // Whichever node coordinates now refuses the filter.
    const regex = regexFilters('topicFilters', 'no-such-topic')
    await eventually(() =>
      rejects(
        MirrorLink.of(first, 'main').alter({ 'auto.create.mirror.topics.filters': regex }),
        /node 1002 runs a release before 0\.3\.0|must be LITERAL or PREFIXED/,
      ),
    )
    doesNotMatch(second.output, /state record cannot be read/)

    await second.stop()
    await startUpgraded(second)
    await deployment.assertRunning(second)
    await eventually(async () =>
      deepStrictEqual(missingFrom(await snapshot(deployment, [first, second]), released), []),
    )
    await deployment.assertOperable(second)
  })
}
