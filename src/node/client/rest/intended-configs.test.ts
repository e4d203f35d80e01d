/** REST shows the configs that a mirror gets when it stops. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { ConfigView } from '../../../rest/cluster-ports.ts'
import { asIntended } from './intended-configs.ts'

const ofFence = { name: 'compression.type', value: 'producer', source: 'DYNAMIC_TOPIC_CONFIG' } as const
const ofBroker = { name: 'compression.type', value: 'gzip', source: 'STATIC_BROKER_CONFIG' } as const
const flags = { isDefault: false, isReadOnly: false, isSensitive: false }
const described: ConfigView = { ...ofFence, ...flags, synonyms: [ofFence, ofBroker] }

const shown = (overrides: Record<string, string | null>): ConfigView =>
  asIntended(described, { overrides: new Map(Object.entries(overrides)), defaultOf: () => 'gzip' })

test('the value of the fence gives way to the intended override, or to the default', () => {
  const intended = { ...ofFence, value: 'zstd' }
  deepEqual(shown({ 'compression.type': 'zstd' }), { ...intended, ...flags, synonyms: [intended, ofBroker] })
  deepEqual(shown({ 'compression.type': null }), { ...ofBroker, ...flags, synonyms: [ofBroker] })
  deepEqual(shown({ 'retention.ms': '5' }), described)
})
