/** The load that the check puts on the standby. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { WayBackCheck } from './way-back-check.ts'

test('between two rounds, only one denied topic is described, and its grant starts the next round', async () => {
  const names = Array.from({ length: 1000 }, (_, index) => `topic-${index}`)
  const mirrors = names.map(topic => ({ mirrorTopic: topic, state: 'ACTIVE', chain: [{ topic }] }))
  let [mayRead, described] = [false, 0]
  const describeTopics = async (some: string[]) => {
    described += some.length
    return some.map(name => ({ name, mayRead }))
  }
  const source = { describeTopics, admin: { ownUserNames: async () => ['link'] } }
  const check = new WayBackCheck({ monotonicMs: () => 0 } as never)
  const run = async () => {
    described = 0
    const errors = await check.errors(source as never, mirrors as never, new AbortController().signal)
    return errors.map(({ code }) => code)
  }
  deepEqual([await run(), described], [['AUTHORIZATION_ERROR'], 1000])
  deepEqual([await run(), described], [['AUTHORIZATION_ERROR'], 1])
  mayRead = true
  deepEqual([await run(), described], [[], 1001])
  await run()
  equal(described, 0)
})
