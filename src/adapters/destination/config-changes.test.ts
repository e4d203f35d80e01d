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

/** Releases a mirror with these configs, and returns the requests. */
async function requestsFor(wanted: Record<string, string | null>, defaultPolicy = 'delete') {
  const requests: object[] = []
  const defaults = new Map(Object.entries({ 'cleanup.policy': defaultPolicy, 'retention.ms': '604800000' }))
  const target: ConfigTarget = {
    overrides: new Map(Object.entries({ 'cleanup.policy': 'compact,delete', 'retention.ms': '-1' })),
    defaultOf: key => defaults.get(key),
    validate: async () => accepted,
    async alter(changes) {
      requests.push(Object.fromEntries(changes))
      return accepted
    },
  }
  deepEqual(await changeConfigs(target, new Map(Object.entries(wanted))), [])
  return requests
}

test('a compacted topic loses the policy delete one request before its retention is limited', async () => {
  for (const [policy, defaultPolicy] of [
    ['compact', 'delete'],
    [null, 'compact'],
  ] as const)
    for (const retention of ['1000', null]) {
      const wanted = { 'cleanup.policy': policy, 'retention.ms': retention }
      deepEqual(await requestsFor(wanted, defaultPolicy), [{ 'cleanup.policy': policy }, wanted])
    }
})

test('one request suffices if the policy keeps delete, or the retention stays unlimited', async () => {
  for (const wanted of [
    { 'cleanup.policy': 'compact,delete', 'retention.ms': '1000' },
    { 'cleanup.policy': null, 'retention.ms': null },
    { 'cleanup.policy': 'compact', 'retention.ms': '-1' },
  ])
    deepEqual(await requestsFor(wanted), [wanted])
})
