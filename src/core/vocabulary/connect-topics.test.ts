/** Which names are taken for Kafka Connect's status topic. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { isConnectStatus } from './connect-topics.ts'

test('only a whole word marks the status topic, and MSK manages its own', () => {
  const ofConnect = ['connect-status', 'my_connect_statuses', 'kafkaconnect.status']
  const all = [...ofConnect, 'shop.resource-status', 'connection-status', '__amazon_msk_connect_status_1']
  deepEqual(
    all.filter(name => isConnectStatus(name, [name.replace(/status(es)?/, 'offsets')])),
    ofConnect,
  )
})
