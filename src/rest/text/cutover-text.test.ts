/** The sentences about a cutover that the CLI and the web UI share. */
import { doesNotMatch, match } from 'node:assert/strict'
import { test } from 'node:test'
import { writableText } from './cutover-text.ts'

test('the result of a cutover does not call a read-only topic writable', () => {
  match(writableText({}), /are writable/)
  doesNotMatch(writableText({ read_only_topics: ['orders'] }), /writable/)
})
