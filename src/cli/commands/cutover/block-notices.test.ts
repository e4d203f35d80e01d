/** The notices and exit code of a repeated cutover, and when --unblock is recommended. */
import { doesNotThrow, equal, match, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { CutoverData } from '../../../rest/schemas/cutover.ts'
import { assertStillBlocked, replayText, unblockHint } from './block-notices.ts'

const topics = ['orders', 'payments'].map(name => ({ mirror_topic_name: name, end_offsets: [1] }))
const cutover = (fields: Partial<CutoverData>) =>
  ({ state: 'COMPLETED', start_time_ms: 0, topics, ...fields }) as CutoverData

test('a repeated result says so, and fails unless every topic is still blocked', () => {
  match(replayText(cutover({})), /^Nothing was changed.*started at 1970-/)
  doesNotThrow(() => assertStillBlocked(cutover({ blocked_topics: ['orders', 'payments'] })))
  throws(() => assertStillBlocked(cutover({ blocked_topics: ['orders'] })), /no write block on 1 promoted topic,/)
  throws(() => assertStillBlocked(cutover({ blocked_topics: [] })), /no write block on 2 promoted topics/)
})

test("--unblock is recommended only for the link's own blocks", () => {
  equal(unblockHint(cutover({ blocked_topics: ['orders'], denied_topics: ['orders'] })), '')
  match(
    unblockHint(cutover({ blocked_topics: ['orders', 'payments'], denied_topics: ['orders'] })),
    /1 topic: .*--unblock/,
  )
})
