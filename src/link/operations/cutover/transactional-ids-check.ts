/**
 * The readiness check of the transactional ids that write to the source topics. A cutover moves no state of the
 * transaction coordinator, which matters to an application that has stored a producer id.
 */

import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { TransactionalWriters } from '../../ports/index.ts'
import { grantHint } from '../../remote/topics/grant-hint.ts'
import type { CutoverLink } from './cutover-link.ts'

export const TRANSACTIONAL_ID_CONSEQUENCE: string =
  'A transactional id gets a new producer id at the destination, so a transaction of the source cannot be resumed ' +
  'there. A Flink job with an exactly-once sink cannot restore its savepoint (InvalidPidMappingException) until ' +
  'the sink has a new uid: see "Flink" in the migration runbook.'
/** More ids than this that differ only in their trailing numbers are shown as one pattern. */
const SIMILAR_MAX = 3

/** The findings are INFO, because most transactional producers continue after a restart. */
export async function checkTransactionalIds({ source, mirrors, signal }: CutoverLink): Promise<Finding[]> {
  const byTopic = mirrors.map(async ({ mirrorTopic: topic, sourceTopic }) => {
    const writers = await source
      .transactionalWriters(sourceTopic, signal)
      .catch((error: unknown) => ({ transactionalIds: [], unnamed: 0, error }))
    return textsOf(writers).map(text => ({ topic, text }))
  })
  const found = (await Promise.all(byTopic)).flat()
  const findings = [...Map.groupBy(found, ({ text }) => text)].map(([text, same]) =>
    finding('INFO', listed(same.map(({ topic }) => topic)), text),
  )
  return findings.length === 0 ? [] : [finding('INFO', 'transactional ids', TRANSACTIONAL_ID_CONSEQUENCE), ...findings]
}

function textsOf({ transactionalIds, unnamed, error }: TransactionalWriters): string[] {
  const texts: string[] = []
  if (transactionalIds.length > 0)
    texts.push(`Written by the transactional ids ${listed(patternsOf(transactionalIds))}.`)
  if (error !== undefined)
    texts.push(`Which transactional ids write here is unknown, or incomplete: ${messageOf(error)}`)
  else if (unnamed > 0)
    texts.push(
      `The transactional ids of ${unnamed} producer(s) are unknown. They have expired, or the link may not see them. ` +
        grantHint('DESCRIBE on the transactional ids'),
    )
  return texts
}

/** Flink appends the subtask and the checkpoint to its prefix, so one job can have thousands of ids. */
function patternsOf(transactionalIds: readonly string[]): string[] {
  const byPrefix = Map.groupBy(transactionalIds.toSorted(), id => {
    const words = id.split('-')
    return words.slice(0, Math.max(1, words.findLastIndex(word => !/^\d+$/.test(word)) + 1)).join('-')
  })
  return [...byPrefix].flatMap(([prefix, ids]) =>
    ids.length > SIMILAR_MAX ? `"${prefix}-*" (${ids.length} ids)` : ids.map(id => `"${id}"`),
  )
}
