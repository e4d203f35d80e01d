/** Checks that the principal of a link that forwards may write to its source topics. */
import type { CheckList } from '../../api/check-list.ts'
import { isNeverMirrored } from '../../config/topic-rules.ts'
import { grantHint } from '../topics/grant-hint.ts'
import { some } from './some-names.ts'

/** `unwritable` is undefined if the source does not report permissions. */
export function checkWrites(checks: CheckList, unwritable: readonly string[] | undefined): void {
  const hint = grantHint('WRITE on the source topics')
  const denied = unwritable?.filter(name => !isNeverMirrored(name))
  if (!denied)
    checks.warn('WRITE_TOPICS', 'Could not check whether the link may write to the source, as forwarding needs.', hint)
  else if (denied.length > 0)
    checks.warn(
      'WRITE_TOPICS',
      `The link cannot forward records to ${denied.length} topic(s), because it lacks WRITE on them: ${some(denied)}.`,
      hint,
    )
  else checks.passed('WRITE_TOPICS', 'The remote cluster reports no missing WRITE permissions.')
}
