/** Configs of other Kafka versions and other servers translate to the Kafka 4 configs with the same meaning. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { translateTopicConfigs } from './translate-topic-configs.ts'

const UNLIMITED = '9223372036854775807'
const DIFFERENCE = 'message.timestamp.difference.max.ms'
const BEFORE = 'message.timestamp.before.max.ms'
const AFTER = 'message.timestamp.after.max.ms'

function translate(configs: Record<string, string>) {
  const described = new Map(Object.entries(configs).map(([key, value]) => [key, { value, overridden: true }]))
  return translateTopicConfigs(described, new Set([...described.keys(), BEFORE, AFTER]), key => key !== DIFFERENCE)
}

const timestampCases: readonly (readonly [string, Record<string, string>, readonly string[]])[] = [
  ['a default topic of Kafka 2.8', { [DIFFERENCE]: UNLIMITED }, [UNLIMITED, UNLIMITED]],
  ['a limit on Kafka 2.8', { [DIFFERENCE]: '0' }, ['0', '0']],
  ['the old limit on Kafka 3.9', { [DIFFERENCE]: '5', [BEFORE]: UNLIMITED, [AFTER]: UNLIMITED }, ['5', '5']],
  ['an old and a new limit on Kafka 3.9', { [DIFFERENCE]: '5', [BEFORE]: UNLIMITED, [AFTER]: '9' }, ['5', '9']],
  ['a default topic of Kafka 4', { [BEFORE]: UNLIMITED, [AFTER]: '3600000' }, [UNLIMITED, '3600000']],
  ['a server without timestamp limits', { 'cleanup.policy': 'delete' }, [UNLIMITED, UNLIMITED]],
]

for (const [name, configs, limits] of timestampCases)
  test(`timestamp limits are kept for ${name}`, () => {
    const { values, warnings } = translate(configs)
    deepEqual([values.get(BEFORE), values.get(AFTER)], limits)
    deepEqual(warnings, [])
  })

const valueCases = [
  ['delete.retention.ms', '-1', '31536000000000'],
  ['segment.ms', '-1', UNLIMITED],
  ['min.cleanable.dirty.ratio', '-1', '0'],
  ['min.cleanable.dirty.ratio', '4.9E-324', '4.9E-324'],
  ['max.message.bytes', '4294967295', '2147483647'],
  ['retention.bytes', '18446744073709551615', UNLIMITED],
  ['retention.bytes', '-9223372036854775808', '-9223372036854775808'],
  ['retention.ms', '9223372036854775806', '9223372036854775806'],
  ['cleanup.policy', 'none', ''],
  ['cleanup.policy', '', ''],
  ['cleanup.policy', 'Delete, compact,delete', 'delete,compact'],
] as const

for (const [key, value, expected] of valueCases)
  test(`${key}="${value}" translates to "${expected}"`, () => {
    const { values, warnings } = translate({ [key]: value })
    deepEqual([values.get(key), warnings], [expected, []])
  })

test('a value below the minimum of Kafka 4 is raised with a warning', () => {
  const { values, warnings } = translate({ 'segment.bytes': '14' })
  equal(values.get('segment.bytes'), '1048576')
  match(warnings.join(), /'segment.bytes' is 14 at the source. The mirror uses 1048576/)
})

test('nothing is inferred from a response without configs', () => {
  equal(translate({}).values.size, 0)
})
