/** Makes the first record of a cutover: which ACLs it creates, and whose producers it waits for. */

import { accepts } from '../../../core/vocabulary/losses.ts'
import type { CutoverRecord, CutoverRequest } from '../../api/cutover-api.ts'
import { linkError } from '../../api/errors.ts'
import { querySource } from '../../runtime/operation-context.ts'
import { lateBlocksOf } from '../../state/records/late-blocks.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { pendingLossesOf } from '../../tasks/promotion/pending-losses.ts'
import { checkWriteBlock } from './access-checks.ts'
import { unboundTopics } from './block-reach.ts'
import { type CutoverLink, QUIET_PERIOD_MS, TIMEOUT_MS } from './cutover-link.ts'
import { planBlock, withoutLateEntries } from './write-block.ts'

/** `blocksByDefault` applies if the request neither asks for a write block nor declines it. */
export async function planCutover(
  { name, linkId, cutover: last }: LinkRecord,
  link: CutoverLink,
  { blocksByDefault, ...request }: CutoverRequest & { readonly blocksByDefault: boolean },
): Promise<CutoverRecord> {
  const { source, mirrors, clock, signal, forwarding } = link
  const atSource =
    (request.blockWrites ?? blocksByDefault)
      ? await querySource(name, source, () => source.describeAcls(signal))
      : undefined
  const late = lateBlocksOf(last, clock.nowMs())
  const acls = atSource?.kind === 'acls' ? withoutLateEntries(atSource.acls, late, linkId) : undefined
  // The ACLs may differ from those that the checks have read.
  const refusal =
    acls && checkWriteBlock(link, { kind: 'acls', acls }, request).find(({ status }) => status === 'FAILED')
  if (refusal) throw linkError('CUTOVER_NOT_READY', { link: name, problem: `${refusal.subject}: ${refusal.message}` })
  // An operator who asks for the block has stopped the super users. A block by default must not shorten the wait for them.
  const awaited = acls && request.blockWrites ? unboundTopics(link, acls, request) : mirrors
  return {
    state: acls || forwarding ? 'PREPARING' : 'DRAINING',
    pattern: 'pattern' in request.selection ? request.selection.pattern : null,
    topics: planBlock(mirrors, acls, { allowsEveryone: request.sourceAllowsEveryone, earlier: last?.blocks ?? [] }),
    blocksWrites: acls !== undefined,
    blocks: [],
    hadSteadyWriters: false,
    awaitedTopics: accepts(request, 'SOURCE_WRITES') ? [] : awaited.map(({ mirrorTopic }) => mirrorTopic),
    acceptedLosses: pendingLossesOf(request),
    isOfPromote: false,
    isAborted: false,
    lateAclsUntilMs: late.length > 0 ? (last?.lateAclsUntilMs ?? -1) : -1,
    lateTopics: late,
    quietPeriodMs: request.quietPeriodMs ?? QUIET_PERIOD_MS,
    mayShortenQuietPeriod: request.quietPeriodMs === undefined,
    startTimeMs: clock.nowMs(),
    deadlineMs: clock.nowMs() + (request.timeoutMs ?? TIMEOUT_MS),
    writesEndedMs: -1,
    liftedMs: -1,
    writableMs: -1,
    strandedRecords: -1,
    rollbackReason: null,
    warnings: [],
  }
}
