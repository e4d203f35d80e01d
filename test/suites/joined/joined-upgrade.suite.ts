/** A joined cluster is upgraded from Kafka 4.3.2 to 4.4.0 while its node mirrors a source under load. */

import { ok, rejects, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { randomUuid } from '../../../src/core/uuid.ts'
import { ControllerRegistrationApi } from '../../../src/kafka/protocol/messages/70-controller-registration.ts'
import { UnregisterControllerApi } from '../../../src/kafka/protocol/messages/94-unregister-controller.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { JoinedMirrors } from '../../support/scenarios/joined-mirrors.ts'
import { Load } from '../../support/scenarios/load.ts'
import type { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('java')
const NODE_ID = 1001
const TOPIC = 'orders'

let fixture: JoinedFixture
let mirrors: JoinedMirrors
let node: LockstepNode
let link: MirrorLink

before(async () => {
  if (skip !== false) return
  // Unstable versions give the controller a metadata.version that is newer than the node supports.
  const properties = { 'default.replication.factor': '2', 'unstable.feature.versions.enable': 'true' }
  fixture = await startJoinedFixture({ version: '4.3.2', format: ['-r', '4.3-IV0'], properties })
  mirrors = new JoinedMirrors(fixture)
  node = await fixture.join({ nodeId: NODE_ID })
  await fixture.there.createTopic(TOPIC, { partitions: 2 })
  link = await fixture.link(node)
  await link.mirror(TOPIC)
})
after(() => fixture?.close())

const upgradeFeatures = (...levels: string[]): Promise<string> =>
  mirrors.runTool('org.apache.kafka.tools.FeatureCommand', 'upgrade', ...levels.flatMap(level => ['--feature', level]))

/** Waits until every replica is in sync and more records are committed. */
async function makesProgress(): Promise<void> {
  await eventually(() => mirrors.areLedBy(TOPIC, NODE_ID), { intervalMs: 250 })
  const committed = async (): Promise<number> =>
    (await fixture.here.describe(TOPIC)).partitions.reduce((sum, { highWatermark }) => sum + highWatermark, 0)
  const earlier = await eventually(committed)
  await eventually(async () => ok((await committed()) > earlier))
}

test('every replica equals the source after a rolling upgrade of binaries and features', { skip }, async () => {
  const load = new Load(fixture.there, { topics: [TOPIC], partitions: 2, random: seededRandom(chosenSeed()) })
  try {
    for (const server of fixture.cluster.nodes) {
      await server.install('4.4.0')
      await server.stop()
      await server.start()
      await makesProgress()
    }
    await eventually(() => upgradeFeatures('metadata.version=33', 'share.version=2'))
    await makesProgress()
  } finally {
    await load.stop()
  }
  await mirrors.areEqualEverywhere(TOPIC, node)
})

test('the controller refuses a metadata.version that the node does not support', { skip }, async () => {
  await rejects(upgradeFeatures('metadata.version=34'), /Broker 1001 only supports versions 7-33/)
})

test('the node forwards the unregistration of a controller, replays it and creates further mirrors', {
  skip,
}, async () => {
  const controllerId = 200
  await withBroker(fixture.cluster.controllerAddresses, async connection => {
    const request = { controllerId, incarnationId: randomUuid(), zkMigrationReady: false, listeners: [], features: [] }
    strictEqual((await connection.send(ControllerRegistrationApi, request)).response.errorCode, 0)
  })
  // The first request can fail on the node's old connection to the restarted controller.
  await eventually(() =>
    withBroker(node.bootstrap, async connection => {
      const { response } = await connection.send(UnregisterControllerApi, { controllerId })
      strictEqual(response.errorCode, 0, response.errorMessage ?? '')
    }),
  )
  await fixture.there.createTopic('later')
  await fixture.there.produce('later', { generate: { count: 10 } })
  await link.mirror('later')
  await mirrors.areEqualEverywhere('later', node)
})
