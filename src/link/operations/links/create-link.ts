/** Creates a cluster link: runs the checks, then appends one durable record. */

import { sleep } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { randomUuid } from '../../../core/uuid.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { CreateLinkRequest } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { linkNameQueue, type OperationContext } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { linkStateRecord } from '../../state/records/record-codec.ts'
import { previewAutoCreation } from './auto-create-preview.ts'
import { assertFree, checkRemote, planLink } from './check-link.ts'
import type { PlannedLinkContext } from './planned-link.ts'

type Context = PlannedLinkContext & Pick<OperationContext, 'secrets' | 'published' | 'openSchemaSync' | 'nodes'>

/** How long the creation of a bidirectional link waits for the link to appear in the status topic. */
const publishedWithinMs = 10_000

export interface CreateLinkOptions {
  readonly validateOnly: boolean
  /** Run the checks against the remote cluster before the link is created. */
  readonly validateLink: boolean
}

export async function createLink(
  context: Context,
  request: CreateLinkRequest,
  options: CreateLinkOptions,
): Promise<{ linkId: LinkRecord['linkId']; warnings: Warning[] }> {
  const { name } = request
  return context.operations.run(linkNameQueue(name), async () => {
    await context.journal.certain()
    const planned = planLink(context, request)
    const { configs } = planned
    const warnings = [...planned.warnings]
    let remoteClusterId = planned.expectedClusterId
    let linkId = planned.expectedLinkId
    if (options.validateLink) {
      const found = await checkRemote(context, name, planned)
      if (found.checks.refusal) throw found.checks.refusal
      warnings.push(...coded('LINK_CHECK', ...found.checks.warnings))
      remoteClusterId = found.remoteClusterId
      linkId ??= found.peerLinkId
      if (options.validateOnly) warnings.push(...(await previewAutoCreation(context, { name, configs })))
    } else warnings.push(...coded('SOURCE_NOT_CHECKED', 'The remote cluster was not contacted (validate_link=false).'))
    const link: LinkRecord = {
      linkId: linkId ?? randomUuid(),
      name,
      mode: configs.must('link.mode'),
      remoteClusterId,
      createdTimeMs: context.clock.nowMs(),
      deletingSinceMs: undefined,
      configs: configs.overrides,
    }
    // Another link may have taken the prefix during the remote checks.
    assertFree(context, name, configs)
    const same = linkId && context.desired.link(linkId)
    if (same) throw linkError('LINK_ID_TAKEN', { linkId: same.linkId, link: same.name })
    if (!options.validateOnly) {
      await context.journal.append([linkStateRecord(link)])
      context.logger.info('link created', { link: name, remoteClusterId })
      await context.reconcile()
      if (options.validateLink) await context.runtime(link.linkId)?.tunnel.started
      if (link.mode === 'BIDIRECTIONAL')
        warnings.push(...coded('LINK_NOT_PUBLISHED', ...(await publishWarnings(context))))
    }
    return { linkId: link.linkId, warnings }
  })
}

/**
 * Waits until the link is in the status topic, where the peer reads its id. Returns a warning if it is not, because a
 * link created at the peer meanwhile would get a different id.
 */
async function publishWarnings({ clock, published }: Context): Promise<string[]> {
  const over = new AbortController()
  const late = sleep(clock, publishedWithinMs, over.signal).then(() => 'timed out')
  const reason = await Promise.race([published().then(() => undefined, messageOf), late])
  over.abort()
  if (reason === undefined) return []
  return [`This link is not visible to the remote cluster yet (${reason}). Wait before you create the link there.`]
}
