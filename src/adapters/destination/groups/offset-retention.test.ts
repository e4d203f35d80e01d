/** The offset retention of a joined cluster is never assumed to be longer than any broker has confirmed. */

import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { javaBroker, joinedImage, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { FakeBrokers } from '../joined/fakes/fake-brokers.ts'
import { joinedView } from '../joined/joined-view.ts'
import { brokersOffsetRetention } from './offset-retention.ts'

test('it is the shortest of all brokers, and one minute while any of them is unknown', async () => {
  const brokers = new FakeBrokers()
  const clock = new ManualClock()
  const respond = (id: number, value: string, errorCode = 0) => {
    const configs = [{ name: 'offsets.retention.minutes', value, readOnly: true, isSensitive: false, synonyms: [] }]
    const result = { errorCode, errorMessage: null, resourceType: 4, resourceName: `${id}`, configs }
    brokers.responses.set(id, { DescribeConfigsRequest: () => ({ results: [result] }) })
  }
  const imageOf = (...ids: number[]) =>
    joinedImage({ brokers: [...ids.map(id => javaBroker(id)), lockstepBroker(1001)], topics: {} })
  let image = imageOf(1, 2)
  const retentionMs = brokersOffsetRetention({ cluster: joinedView(() => image), brokers, clock })
  const minutesNowAndLater = async () => [await setImmediate(retentionMs() / 60_000), retentionMs() / 60_000]
  respond(1, '10080')
  respond(2, '60')
  deepEqual(await minutesNowAndLater(), [1, 60])
  image = imageOf(1, 2, 3)
  respond(3, '5', 31)
  deepEqual(await minutesNowAndLater(), [1, 1])
  respond(3, '5')
  await clock.advance(60_000)
  deepEqual(await minutesNowAndLater(), [1, 5])
})
