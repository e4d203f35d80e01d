/** The request that the options of the cutover dialog make. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { cutoverBody, draftProblem, EMPTY_DRAFT } from './cutover-draft.ts'

test('empty fields leave the defaults to the node, and seconds become milliseconds', () => {
  deepEqual(cutoverBody({ ...EMPTY_DRAFT, allowsEveryone: 'true' }, ''), { strict: false })
  deepEqual(cutoverBody({ ...EMPTY_DRAFT, declinesBlock: true }, ''), { block_writes: false, strict: false })
  const draft = {
    blockWrites: true,
    declinesBlock: false,
    accept: ['SOURCE_WRITES'],
    strict: true,
    allowLockout: true,
    allowsEveryone: 'false',
    timeout: ' 30 ',
    quietPeriod: '0.5',
  }
  equal(draftProblem(draft), undefined)
  deepEqual(cutoverBody(draft, 'o.*'), {
    block_writes: true,
    accept: ['SOURCE_WRITES'],
    strict: true,
    allow_lockout: true,
    mirror_topic_name_pattern: 'o.*',
    source_allows_everyone: false,
    timeout_ms: 30_000,
    quiet_period_ms: 500,
  })
})

test('a time that is not a positive number, or a timeout within the quiet period, is rejected', () => {
  for (const timeout of ['2m', '0', '-1', 'Infinity'])
    match(draftProblem({ ...EMPTY_DRAFT, timeout }) ?? '', /positive/)
  match(draftProblem({ ...EMPTY_DRAFT, timeout: '5', quietPeriod: '5' }) ?? '', /longer than/)
})
