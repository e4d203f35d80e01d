import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { createWithAccepted } from './accepted-configs.ts'

// Kafka checks the configs first. The search took the lack of brokers for an outage, so no smaller factor was tried.
test('the creation of an internal topic reports a lack of brokers that a refused config has hidden', async () => {
  const optional = new Map(Object.entries({ 'min.insync.replicas': '2', 'compression.type': 'zstd' }))
  const { errorCode, refused } = await createWithAccepted(optional, async configs => ({
    errorCode: configs.has('compression.type') ? ErrorCode.INVALID_CONFIG : ErrorCode.INVALID_REPLICATION_FACTOR,
    errorMessage: null,
  }))
  deepEqual([errorCode, refused.map(({ key }) => key)], [ErrorCode.INVALID_REPLICATION_FACTOR, ['compression.type']])
})
