/** Tests the steps in which topic configs are changed. */
import { deepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { ConfigChanges } from './accepted-configs.ts'
import { type ConfigTarget, changeConfigs } from './config-changes.ts'

const KEY = 'max.message.bytes'
const accepted = { errorCode: ErrorCode.NONE, errorMessage: null }

function cappedTopic(cap: number, { validates = true, limits = new Map<string, number>() } = {}) {
  const topic = { limit: '78', requests: 0 }
  const validate = async (changes: ConfigChanges) => {
    topic.requests++
    return Number(changes.get(KEY)) > cap ? { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage: 'cap' } : accepted
  }
  const target: ConfigTarget = {
    overrides: new Map([[KEY, topic.limit]]),
    defaultOf: () => '1048588',
    limits,
    validate: validates ? validate : async () => accepted,
    async alter(changes) {
      const result = await validate(changes)
      if (result === accepted) topic.limit = changes.get(KEY) ?? '1048588'
      return result
    },
  }
  return { topic, change: () => changeConfigs(target, new Map([[KEY, '2147483647']])) }
}

test('the cap is found exactly, also if validateOnly ignores it, and whatever an earlier cap was', async () => {
  const limits = new Map<string, number>()
  for (const validates of [true, false])
    for (const cap of [8_388_608, 79, 2_147_483_646, 1_000_000, 1_000_001, 999_999]) {
      const { topic, change } = cappedTopic(cap, { validates, limits })
      deepEqual([(await change()).map(({ kept }) => kept), topic.limit], [[String(cap)], String(cap)])
      ok(topic.requests < 70, `${topic.requests} requests`)
    }
})

test('a known cap needs no search', async () => {
  const { topic, change } = cappedTopic(8_388_608, { limits: new Map([[KEY, 8_388_608]]) })
  await change()
  deepEqual(topic, { limit: '8388608', requests: 6 })
})
