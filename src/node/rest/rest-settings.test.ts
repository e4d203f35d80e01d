/** The URL that a node advertises by default. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { listenerUrl } from './rest-settings.ts'

test('a listener keeps its host name, and gets the port that it was bound to', () => {
  equal(listenerUrl('node1.example.com', 'https://10.0.0.7:41234'), 'https://node1.example.com:41234')
  equal(listenerUrl('::1', 'http://[::1]:8090'), 'http://[::1]:8090')
  equal(listenerUrl('0.0.0.0', 'http://127.0.0.1:8090'), 'http://127.0.0.1:8090')
})
