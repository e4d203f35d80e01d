/** The cached topic configs of a node that is a broker. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { emptyImage } from '../../broker/metadata/metadata-image.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { ClusterDestination } from './cluster-destination.ts'

test("a topic inherits the Kafka brokers' new default with the next image, although no config record has changed", () => {
  const file = new Map([['log.retention.ms', '-1']])
  const controller = { image: { ...emptyImage('cluster'), topics: new Map([[ZERO_UUID, { name: 'orders' }]]) } }
  const destination = Reflect.construct(ClusterDestination, [{ brokerId: 1, file, controller, replicas: {} }])
  equal(destination.topicConfig(ZERO_UUID, 'retention.ms').value, '-1')
  file.set('log.retention.ms', '3600000')
  controller.image = { ...controller.image }
  equal(destination.topicConfig(ZERO_UUID, 'retention.ms').value, '3600000')
})
