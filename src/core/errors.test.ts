/** The text of thrown errors. */
import { strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { fetchFailureOf, messageOf } from './errors.ts'

const refused = new AggregateError([
  new Error('connect ECONNREFUSED ::1:8090'),
  new Error('connect ECONNREFUSED 127.0.0.1:8090'),
])

test('a failed connection to a host with several addresses names the error of each', () => {
  const text = 'connect ECONNREFUSED ::1:8090, connect ECONNREFUSED 127.0.0.1:8090'
  strictEqual(messageOf(refused), text)
  strictEqual(fetchFailureOf(new TypeError('fetch failed', { cause: refused })), text)
})

test('an AggregateError keeps its own message', () => {
  strictEqual(messageOf(new AggregateError([refused], 'the node did not stop')), 'the node did not stop')
})
