/** Kafka forgets a DeleteRecords if all replicas crash before their next checkpoint of the log start offsets. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { NEWEST_KAFKA as version } from '../../support/kafka/jars.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const WAIT = { timeoutMs: 90_000, intervalMs: 200 }

test('fillers that return after a crash of the broker are deleted again', { skip: skipWithout('java') }, async t => {
  const opened = new Opened()
  t.after(() => opened.close())
  const properties = {
    'log.flush.start.offset.checkpoint.interval.ms': '3600000',
    'log.initial.task.delay.ms': '3600000',
  }
  const [source, destination, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
    KafkaCluster.start({ version }),
    KafkaCluster.start({ version, properties }),
    JavaDriver.start({ version }),
  ])
  const sideOf = (one: KafkaCluster) =>
    new TopicSide(driver, { bootstrap: one.bootstrap, dataDirectory: one.node(1).dataDirectory })
  const [there, here] = [sideOf(source), sideOf(destination)]
  const node = await opened.add(
    LockstepNode.start({
      clusterId: destination.clusterId,
      properties: {
        'destination.bootstrap.servers': destination.bootstrap,
        'lockstep.secret.key.file': await writeSecretKey(opened),
      },
    }),
  )
  // The source keeps its earlier records, so its log start offset does not move the mirror's.
  const configs = { 'mirror.start.offset.spec': 'latest' }
  const link = await MirrorLink.create(node, 'west', {
    bootstrap: source.bootstrap,
    clusterId: source.clusterId,
    configs,
  })
  const assertHolds = (offsets: number[]) =>
    eventually(async () => {
      strictEqual((await link.describe('orders')).health, 'HEALTHY')
      const partition = (await here.consume('orders'))[0]
      deepStrictEqual(
        partition?.records.map(([offset]) => offset),
        offsets,
      )
    }, WAIT)

  await there.createTopic('orders')
  await there.produce('orders', { generate: { count: 100 } })
  await link.mirror('orders')
  await there.produce('orders', { generate: { count: 1 } })
  await assertHolds([100])

  await destination.node(1).kill()
  await destination.node(1).start()
  await there.produce('orders', { generate: { count: 1 } })
  await assertHolds([100, 101])
})
