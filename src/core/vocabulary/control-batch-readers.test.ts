/** Which client ids show a consumer that delivers markers as messages. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { deliversMarkers } from './control-batch-readers.ts'

test('the default client ids of kafka-go and of kafka-python before 2.0.6 are recognized', () => {
  const affected = [
    'app@pod-1 (github.com/segmentio/kafka-go)',
    'kafka-python-1.4.7',
    'kafka-python-2.0.2',
    'kafka-python-2.0.3-dev',
  ]
  const others = [
    'kafka-python-2.0.6',
    'kafka-python-2.0.10',
    'kafka-python-2.1.0',
    'kafka-python-10.0.0',
    'rdkafka',
    'confluent-kafka-go',
    '',
  ]
  deepEqual([...affected, ...others].filter(deliversMarkers), affected)
})
