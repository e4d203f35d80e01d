/** How concurrent commands are merged into controller requests. */
import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { messageOf } from '../../core/errors.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { configAlterations } from './controller-batches.ts'

/** The controller responds in reverse order, rejects topic "bad" and disconnects at topic "lost". */
async function alter(topics: readonly string[], keys = 1): Promise<{ requests: number[]; results: unknown[] }> {
  const requests: number[] = []
  const command = configAlterations({
    incrementalAlterConfigs: async alterations => {
      requests.push(alterations.length)
      if (alterations.some(({ resource }) => resource.name === 'lost')) throw new Error('disconnected')
      return alterations.toReversed().map(({ resource }) => ({
        resource,
        errorCode: resource.name === 'bad' ? ErrorCode.POLICY_VIOLATION : ErrorCode.NONE,
        errorMessage: null,
      }))
    },
  })
  const values = new Map(Array.from({ length: keys }, (_, index) => [`key${index}`, '1']))
  return { requests, results: await Promise.all(topics.map(topic => command(topic, values).catch(messageOf))) }
}

test('a rejected topic fails alone', async () => {
  const results = ['key0 could not be set: POLICY_VIOLATION', undefined, undefined]
  deepStrictEqual(await alter(['bad', 'a', 'b']), { requests: [3], results })
})

test('a request names a topic only once', async () => {
  deepStrictEqual((await alter(['a', 'b', 'a'])).requests, [2, 1])
})

test('requests stay below the record limit of the controller, and a failed one does not fail earlier ones', async () => {
  deepStrictEqual(await alter(['a', 'b', 'lost'], 4000), {
    requests: [2, 1],
    results: [undefined, undefined, 'disconnected'],
  })
})
