/** The preflight check of the side of a link that opens a tunnel. */

import type { CheckList } from '../../api/check-list.ts'
import { type OutboundSettings, SourceError, type Tunnels } from '../../ports/index.ts'
import { checkClusterId, type ReachSubject, sentence, stepOf, validationFailed } from './reach-checks.ts'

/** Returns the id of the destination cluster, if it was reached. */
export async function checkTunnel(
  checks: CheckList,
  tunnels: Tunnels,
  subject: Pick<ReachSubject, 'expectedClusterId' | 'ownClusterId'> & { readonly settings: OutboundSettings },
): Promise<string | undefined> {
  try {
    const clusterId = await tunnels.check(subject.settings)
    checks.passed('TCP', 'The source cluster and every Lockstep node of the destination accept connections.')
    checks.passed('PEER_LINK', 'The destination has an INBOUND link of this name.')
    checkClusterId(checks, clusterId, subject)
    return clusterId
  } catch (error) {
    if (!(error instanceof SourceError)) throw error
    const { failure, message: reason } = error
    const refusal = validationFailed({ link: subject.settings.linkName }, { failure, reason, cause: error })
    const step = stepOf[failure] === 'API_VERSIONS' ? 'PEER_LINK' : stepOf[failure]
    checks.failed(step, refusal, { message: sentence(reason) })
    return undefined
  }
}
