/** The remedies must lead to the repair without a wrong step. */
import { doesNotMatch, match } from 'node:assert/strict'
import { test } from 'node:test'
import { remedyOf } from './remedies.ts'

function taskRemedy(task: string, ...codes: string[]): string {
  const link = { link_name: 'dr', tasks: [{ task_name: task, errors: codes.map(code => ({ error_code: code })) }] }
  return remedyOf('TASK_FAILING', link as never) ?? ''
}

test('the remedy of a denied task names both the grant and a DENY ACL', () => {
  match(taskRemedy('ConsumerOffsetSync', 'AUTHORIZATION_ERROR'), /^Grant .* DENY ACL .* link task list dr$/)
  match(taskRemedy('ConsumerOffsetSync', 'TIMEOUT_ERROR', 'AUTHORIZATION_ERROR'), /^Grant/)
})

test('no grant is suggested for another error, or for the way back, whose message names its own', () => {
  doesNotMatch(taskRemedy('ConsumerOffsetSync', 'TIMEOUT_ERROR'), /Grant/)
  match(taskRemedy('PeerCheck', 'AUTHORIZATION_ERROR'), /^Look for a DENY ACL first, [^.]*\. For all errors/)
})

test('a refused password leads to the client file, and an outage to the failover', () => {
  match(
    remedyOf('LINK_FAILED', { link_error: 'AUTHENTICATION_ERROR' } as never) ?? '',
    /put the current one into .* client file/,
  )
  match(remedyOf('SOURCE_UNAVAILABLE', {} as never) ?? '', /run: lockstep failover$/)
})
