/** Tests which topic names count as repartition topics. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { isRepartitionTopic } from './repartition-topics.ts'

test('a repartition topic is told from a changelog and from a topic of a similar name', () => {
  const purged = [
    'word-count-words-repartition',
    'west.app-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition',
    'app-join-subscription-registration-topic',
    'app-join-subscription-response-topic',
    'app-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic',
    'app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic',
  ]
  const others = ['app-counts-changelog', 'repartition', 'orders-repartitioned', 'app-repartition-audit']
  deepEqual([...purged, ...others].filter(isRepartitionTopic), purged)
})
