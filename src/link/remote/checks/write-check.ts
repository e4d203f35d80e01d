/** Checks that the principal of a link that forwards may write to its source topics. */
import type { CheckList } from '../../api/check-list.ts'
import { isNeverMirrored } from '../../config/topic-rules.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { denialHints, grantHint } from '../topics/grant-hint.ts'
import { some } from './some-names.ts'

/** `unwritable` is undefined if the source does not report permissions. */
export async function checkWrites(
  checks: CheckList,
  unwritable: readonly string[] | undefined,
  { source, signal }: { readonly source: SourceCluster | undefined; readonly signal?: AbortSignal },
): Promise<void> {
  const denied = unwritable?.filter(name => !isNeverMirrored(name))
  if (!denied || !source)
    checks.warn(
      'WRITE_TOPICS',
      'Could not check whether the link may write to the source, as forwarding needs.',
      grantHint('WRITE on the source topics'),
    )
  else if (denied.length > 0)
    checks.warn(
      'WRITE_TOPICS',
      `The link cannot forward records to ${denied.length} topic(s), because it lacks WRITE on them: ${some(denied)}.`,
      (await denialHints(source, 'WRITE', signal))(denied),
    )
  else checks.passed('WRITE_TOPICS', 'The remote cluster reports no missing WRITE permissions.')
}
