/** The kill switch's text report. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { TopicData } from '../tools/kill-switch/report-data.ts'
import { headline } from './kill-switch-command.ts'

test('a topic whose DENY stays is never called writable', () => {
  const of = (status: TopicData['status'], denied: boolean): string =>
    headline({ topic_name: 'a', status, write_denied: denied })
  equal(of('RELEASED', false), 'Topic "a" is now writable.')
  equal(of('RELEASED', true), 'Topic "a" is released, but a DENY WRITE for User:* keeps it read-only.')
  equal(of('PLANNED', true), 'Topic "a" would be released, but a DENY WRITE for User:* keeps it read-only.')
  equal(of('ALREADY_WRITABLE', true), 'Topic "a" is already released, but a DENY WRITE for User:* keeps it read-only.')
})
