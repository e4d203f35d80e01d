/** Deletes a cluster link. A link that still has mirrors requires `force`, which fails them over first. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { Phases } from '../../../core/async/phases.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { coded, distinct, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { DeleteLinkReport } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { setsOf } from '../../config/consistency-configs.ts'
import { aclText } from '../../ports/acl-names.ts'
import type { StateRecord } from '../../ports/index.ts'
import { linkQueue, type OperationContext, requireLink, topicNameQueue } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import { isInProgress } from '../../state/records/cutover-record.ts'
import type { FailoverRecord } from '../../state/records/failover-record.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { hasSourceOffsets, isStopping } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { tombstone } from '../../state/records/record-codec.ts'
import {
  commonAclKey,
  cutKey,
  groupOffsetsKey,
  keptAclKey,
  keptOffsetsKey,
  linkKey,
  mirrorKey,
  ownedAclKey,
  recoveryKey,
} from '../../state/records/state-key.ts'
import { previewRelease } from '../../tasks/promotion/hand-over-preview.ts'
import type { Unreleased } from '../../tasks/schemas/link-schemas.ts'
import { isInRetryWindow } from '../../views/retry-window-view.ts'
import { finalReports, previewReports } from '../failover/failover.ts'
import { syncOffsetsForFailover } from '../failover/plan/final-offset-sync.ts'
import { groupsGuard } from '../failover/plan/groups-guard.ts'
import { planFailoverOfLink } from '../failover/plan/plan-failover.ts'
import { assertNoLossOfSets } from '../failover/plan/plan-sets.ts'
import { storedReport } from '../failover/report/stored-report.ts'
import {
  assertStoppable,
  type FailoverOptions,
  type FailoverOutcome,
  failOverMirror,
} from '../failover/run/run-failover.ts'
import { finishMirrorCreation } from '../mirrors/create-mirror.ts'
import { returnOffsets, topicsWithKeptOffsets } from '../restore/return-offsets.ts'
import type { ActionResult } from '../stop/mirror-positions.ts'
import { abandonedHoldWarnings, advanceRetentionHold, isRetentionHeld } from '../stop/retention-hold.ts'
import { deletionWarnings, endRetryWindows } from '../stop/retry-window.ts'
import type { StopContext } from '../stop/stop-mirror.ts'
import { keepsRetention, neededHold, readSourceRetention, retentionAtRisk } from '../stop/stop-retention.ts'

type Context = StopContext &
  Pick<
    OperationContext,
    | 'journal'
    | 'operations'
    | 'incidents'
    | 'chains'
    | 'reconcile'
    | 'linkDeletions'
    | 'coordinates'
    | 'throttledCreations'
  >

export async function deleteLink(
  context: Context,
  name: string,
  options: { force: boolean; validateOnly: boolean } & Acceptance,
): Promise<DeleteLinkReport> {
  await context.journal.certain()
  const link = requireLink(context, name)
  if (link.deletingSinceMs === undefined) checkWriteBlock(context, link, options)
  const open = openTopics(context, link)
  if (open.length > 0 && !options.force && link.deletingSinceMs === undefined)
    throw linkError('LINK_HAS_MIRRORS', { link: name, topics: open })
  if (link.deletingSinceMs === undefined)
    await mapAll(context.desired.mirrorsOf(link.linkId), mirror => assertStoppable(context, mirror))
  if (link.deletingSinceMs === undefined && open.length > 0 && setsOf(link.configs).length > 0) {
    const { mirrors } = await planFailoverOfLink(context, link, { topics: open, previews: new Map() })
    await assertNoLossOfSets(context, link.linkId, mirrors)
  }
  // This read runs beside the others, so that a source that does not respond is not awaited once more.
  const topics = link.deletingSinceMs === undefined ? open : []
  const guard = groupsGuard(context, link.linkId, { ...options, topics, hasFinalSync: !options.validateOnly })
  const assertNoGroupSkips = async (): Promise<void> => {
    const refuse = await guard
    for (const mirror of context.desired.mirrorsOf(link.linkId)) refuse?.(mirror)
  }
  const kept = context.desired.mirrorsOf(link.linkId).length
  const acls = context.desired.ownedAcls(link.linkId).length
  const warnings = [
    ...coded(
      'LINK_STATE_DELETED',
      kept > 0 && `The history of ${kept} mirror topic(s) of link '${name}' is deleted. The topics are kept.`,
    ),
    ...coded('WRITE_BLOCK', ...writeBlockWarnings(context, link)),
    ...coded('LINK_STATE_DELETED', acls > 0 && `${acls} ACL(s) that the link created are kept and no longer synced.`),
  ]
  const stranded = context.desired
    .mirrorsOf(link.linkId)
    .filter(mirror => context.runtime(link.linkId)?.stranded.of(mirror)?.records)
    .map(({ mirrorTopic }) => mirrorTopic)
  if (stranded.length > 0)
    warnings.push(
      ...coded(
        'RECORDS_STRANDED',
        `Records of ${listed(stranded)} are stranded at the source. Without the link, nothing reports them.`,
      ),
    )
  if (!keepsRetention(context, link, {}))
    warnings.push(...coded('RETENTION_DELETES', ...(await retentionWarnings(context, link, open))))
  if (options.validateOnly) {
    await assertNoGroupSkips()
    const retried = context.desired
      .mirrorsOf(link.linkId)
      .filter(mirror => isInRetryWindow(mirror) || mirror.fence === 'forwarding')
    const refusals = await failOverAll(context, link.linkId, { isPreview: true })
    warnings.push(...abandonedHoldWarnings(await withPlannedHolds(context, link)))
    return {
      failedOver: open,
      warnings: [...warnings, ...refusals, ...deletionWarnings(retried.map(of => of.mirrorTopic))],
    }
  }
  if (link.deletingSinceMs === undefined) assertAccepted(options, await returnKeptOffsets(context, link.linkId))
  if (open.length > 0 && link.deletingSinceMs === undefined) {
    await syncOffsetsForFailover(context, link, open)
    await assertNoGroupSkips()
    await recordIntent(context, link)
  }
  const schemas = context.runtime(link.linkId)?.schemas
  const mayLeaveLocks = options.force || link.deletingSinceMs !== undefined
  try {
    warnings.push(...(await finishLinkDeletion(context, link.linkId, { mayLeaveLocks, accept: options.accept })))
  } catch (error) {
    schemas?.keep()
    throw error
  }
  if (schemas?.unreleased) warnings.push(...coded('SCHEMAS', lockedWarning(schemas.unreleased)))
  await context.reconcile()
  return { failedOver: open, warnings }
}

/**
 * Only the link can lift the write block of its unfinished cutover. The exception is a lost source, where the rollback
 * would never end: once none of the topics is a mirror, the operator can force the deletion, and gets a warning.
 */
function checkWriteBlock(context: Context, link: LinkRecord, { force }: { force: boolean }): void {
  const { cutover, linkId } = link
  if (!cutover?.blocksWrites || !isInProgress(cutover)) return
  const open = new Set(openTopics(context, link))
  const isSourceLost = context.runtime(linkId)?.health.failure !== undefined
  if (!force || !isSourceLost || cutover.topics.some(({ mirrorTopic }) => open.has(mirrorTopic)))
    throw linkError('LINK_HAS_WRITE_BLOCK', { link: link.name, state: cutover.state })
}

function writeBlockWarnings({ clock }: Context, { cutover }: LinkRecord): string[] {
  const blocked = cutover?.blocks.filter(({ isMissing }) => !isMissing).map(({ sourceTopic }) => sourceTopic) ?? []
  const remedy = 'Without the link, only kafka-acls can remove it.'
  return [
    ...(blocked.length > 0 ? [`The write block on ${listed(blocked)} stays at the source. ${remedy}`] : []),
    ...(cutover && clock.nowMs() < cutover.lateAclsUntilMs
      ? [`A CreateAcls request of a recent cutover had no response, and may still create its DENY. ${remedy}`]
      : []),
  ]
}

const lockedWarning = ({ subjects, reason }: Unreleased): string =>
  `The subjects ${listed(subjects)} stay in IMPORT mode at the destination. ` +
  `Set each to READWRITE with PUT /mode/SUBJECT. They could not be released: ${reason}`

/** The link's mirrors, with the retention holds that their failover would begin. */
const withPlannedHolds = (context: Context, link: LinkRecord): Promise<MirrorRecord[]> =>
  mapAll(context.desired.mirrorsOf(link.linkId), async mirror => {
    const mayHold = hasSourceOffsets(mirror) && !keepsRetention(context, link, {})
    const retentionHold = mayHold ? await neededHold(context, mirror) : undefined
    return retentionHold ? { ...mirror, retentionHold } : mirror
  })

async function retentionWarnings(context: Context, link: LinkRecord, topics: readonly string[]): Promise<string[]> {
  await readSourceRetention(context, link, topics)
  const mirrors = topics.flatMap(topic => context.desired.mirror(link.linkId, topic) ?? []).filter(hasSourceOffsets)
  const risks = await mapAll(
    mirrors,
    async mirror => (await retentionAtRisk(context, mirror, await neededHold(context, mirror))).retentionBytesAtRisk,
  )
  const bytes = risks.reduce((sum: number, one) => sum + (one ?? 0), 0)
  const unknown = mirrors.filter((_, index) => risks[index] === undefined).map(({ mirrorTopic }) => mirrorTopic)
  return [
    ...(bytes > 0 ? [`Retention deletes ${bytes} bytes of old data soon after the failover.`] : []),
    ...(unknown.length > 0 ? [`The data that retention deletes from ${listed(unknown)} is unknown.`] : []),
  ]
}

interface DeletionOptions extends Acceptance {
  readonly mayLeaveLocks: boolean
}

/**
 * Runs the steps after the durable intent, and resolves to warnings. The reconciler repeats them after a crash until
 * the link is deleted.
 */
export function finishLinkDeletion(
  context: Context,
  linkId: LinkRecord['linkId'],
  options: DeletionOptions = { mayLeaveLocks: true },
): Promise<Warning[]> {
  const running = context.linkDeletions
  const attempt = (): Promise<Warning[]> => runDeletion(context, linkId, options)
  const shared = running.get(linkId)
  if (shared) return shared.catch(attempt)
  const own = attempt().finally(() => running.delete(linkId))
  running.set(linkId, own)
  return own
}

async function runDeletion(
  context: Context,
  linkId: LinkRecord['linkId'],
  options: DeletionOptions,
): Promise<Warning[]> {
  await context.journal.certain()
  for (const creation of context.desired
    .creations()
    .filter(creation => creation.linkId === linkId)
    .toArray())
    await context.operations.run(topicNameQueue(creation.mirrorTopic), () => finishMirrorCreation(context, creation))
  // The mirrors' records go with the link, so nothing else would name a refused config or a marker.
  const ofStops = (await failOverAll(context, linkId, { isPreview: false })).filter(
    ({ code }) => code !== 'RETENTION_HELD',
  )
  // The failover may have deferred a rewind. The reconciler accepts no loss, so it keeps trying.
  const unreturned = await returnKeptOffsets(context, linkId)
  assertAccepted(options, unreturned)
  ofStops.push(...unreturned)
  const ofWindows = await endRetryWindows(context, linkId)
  // A hold that cannot be checked is reported like one that is still needed.
  const held = context.desired.mirrorsOf(linkId).filter(isRetentionHeld)
  await mapAll(held, record => advanceRetentionHold(context, record).catch(() => {}))
  ofStops.push(...abandonedHoldWarnings(context.desired.mirrorsOf(linkId)))
  const warnings = [...ofStops, ...ofWindows]
  await context.operations.run(linkQueue(linkId), async () => {
    const link = context.desired.link(linkId)
    if (!link) return
    const left = await context.runtime(linkId)?.schemas.releaseAll()
    if (left && !options.mayLeaveLocks) throw linkError('LINK_HAS_LOCKED_SUBJECTS', { link: link.name, ...left })
    if (left) context.logger.warn(lockedWarning(left), { link: link.name })
    await context.linkChanges.remove(linkId, () => {
      // The peer's reverse can make a topic a mirror of this link at any moment.
      const open = openTopics(context, link)
      if (open.length > 0) throw linkError('LINK_HAS_MIRRORS', { link: link.name, topics: open })
      // The report goes with the link, and no request waits for a deletion that the reconciler finishes.
      for (const { code, message } of ofStops) context.logger.warn(message, { link: link.name, code })
      return deletionRecords(context, link)
    })
    context.logger.info('link deleted', { link: link.name })
  })
  return warnings
}

/** The offsets that a restore or a stop has kept go with the link. Resolves to a warning for each topic that needs them. */
async function returnKeptOffsets(context: Context, linkId: LinkRecord['linkId']): Promise<Warning[]> {
  const problems = await mapAll(topicsWithKeptOffsets(context, linkId), async id => {
    const cause = await returnOffsets(context, id).then(() => membersText(context, id), messageOf)
    return (
      cause !== undefined &&
      `Only the link has the offsets to which groups of "${id.mirrorTopic}" must return: ${cause}. The nodes keep trying.`
    )
  })
  return coded('GROUP_OFFSETS_DELETED', ...problems)
}

/** Names the groups that `returnOffsets` has just been unable to lower. It does not try while the mirror is stopping. */
function membersText({ desired }: Context, { linkId, mirrorTopic }: MirrorId): string | undefined {
  const left = desired.keptOffsets(linkId).filter(({ topic, isTruncated }) => isTruncated && topic === mirrorTopic)
  if (left.length === 0 || isStopping(desired.mirror(linkId, mirrorTopic))) return undefined
  return `the groups ${listed(left.map(({ group }) => group))} have members`
}

const NO_RESULT: ActionResult = { partitions: [], openTransactions: 0 }

/** Fails over the mirrors that have not stopped, and resolves to the warnings of the report. */
async function failOverAll(
  context: Context,
  linkId: LinkRecord['linkId'],
  { isPreview }: { readonly isPreview: boolean },
): Promise<Warning[]> {
  const link = context.desired.link(linkId)
  if (!link) return []
  const running = context.desired.mirrorsOf(linkId).filter(mirror => mirror.state !== 'STOPPED')
  const topics = running.map(({ mirrorTopic }) => mirrorTopic)
  const plan = await planFailoverOfLink(context, link, { topics, previews: isPreview ? new Map() : undefined })
  const phases = new Phases(context.clock)
  const preview = async (mirror: MirrorRecord): Promise<[string, ActionResult]> => {
    const { blocker, warnings } = await previewRelease(context.destination, mirror)
    return [
      mirror.mirrorTopic,
      { ...NO_RESULT, warnings: blocker === undefined ? warnings : coded('WRITES_REFUSED', blocker) },
    ]
  }
  const stop = async ([mirrorTopic, own]: [string, FailoverRecord]): Promise<[string, FailoverOutcome]> => [
    mirrorTopic,
    await ensureStopped(context, { linkId, mirrorTopic }, { alone: true, phases, plan: own }),
  ]
  // An earlier attempt of the deletion has stopped these.
  const stopped = context.desired
    .mirrorsOf(linkId)
    .filter(
      ({ state, failover }) => state === 'STOPPED' && failover && failover.timeMs >= (link.deletingSinceMs ?? Infinity),
    )
    .filter(({ mirrorTopic }) => !topics.includes(mirrorTopic))
  const reports = isPreview
    ? await previewReports(context, { linkId, plan, stops: new Map(await mapAll(running, preview)) })
    : finalReports(context, new Map(await mapAll([...plan.mirrors], stop)))
  return await warningsByTopic([...stopped, ...running], async mirror => {
    const report = reports.get(mirror.mirrorTopic) ?? storedReport(context, mirror)
    return [...(report.warnings ?? []), ...coded('SPLIT_TRANSACTIONS', ...splitWarning(report))]
  })
}

function splitWarning({
  splitTransactions: { producers } = { producers: [], isComplete: true },
}: ActionResult): string[] {
  const named = producers.map(({ producerId, transactionalId, partition, firstOffset, lastOffset, abortedOffset }) => {
    const name = transactionalId === null ? '' : `${JSON.stringify(transactionalId)}, `
    const first = firstOffset === null ? '' : `first offset ${firstOffset}, `
    const aborted = abortedOffset === null ? '' : `, aborted from ${abortedOffset}`
    return `${producerId} (${name}partition ${partition}, ${first}last offset ${lastOffset ?? 'unknown'}${aborted})`
  })
  return named.length > 0 ? [`Transactions of these producers may be split: ${listed(named, 100)}.`] : []
}

/** Also succeeds if another request has stopped the mirror, or its topic was deleted. */
async function ensureStopped(context: Context, id: MirrorId, options: FailoverOptions): Promise<FailoverOutcome> {
  try {
    return await failOverMirror(context, id, options)
  } catch (error) {
    const record = context.desired.mirror(id.linkId, id.mirrorTopic)
    if (record !== undefined && record.state !== 'STOPPED') throw error
    return record?.failover ? { kind: 'stopped', record } : { kind: 'cancelled', result: NO_RESULT }
  }
}

/** Each text appears once, with the topics that have it. */
async function warningsByTopic(
  mirrors: readonly MirrorRecord[],
  warningsOf: (mirror: MirrorRecord) => Promise<readonly Warning[]>,
): Promise<Warning[]> {
  const found = await mapAll(mirrors, async mirror =>
    (await warningsOf(mirror)).map(warning => ({ ...warning, topic: mirror.mirrorTopic })),
  )
  const topics = Map.groupBy(found.flat(), ({ message }) => message)
  return distinct(found.flat()).map(({ code, message }) => ({
    code,
    message: `${listed(topics.get(message)?.map(({ topic }) => topic) ?? [])}: ${message}`,
  }))
}

/** The names of the mirrors that are not stopped, and of those that are being created. */
function openTopics(context: Context, { linkId }: LinkRecord): string[] {
  const mirrors = context.desired.mirrorsOf(linkId).filter(mirror => mirror.state !== 'STOPPED')
  const creations = context.desired.creations().filter(creation => creation.linkId === linkId)
  return [...mirrors.map(mirror => mirror.mirrorTopic), ...creations.map(creation => creation.mirrorTopic)].sort()
}

async function recordIntent(context: Context, link: LinkRecord): Promise<void> {
  await context.operations.run(linkQueue(link.linkId), async () => {
    const deletingSinceMs = context.clock.nowMs()
    const updated = await context.linkChanges.update(link.linkId, current => {
      // A cutover may have begun during the final offset sync.
      checkWriteBlock(context, current, { force: true })
      return { ...current, deletingSinceMs }
    })
    if (!updated) throw linkError('LINK_NOT_FOUND', { link: link.name })
  })
}

/** Source epochs are kept with their topics, because another link that mirrors these topics needs them. */
function deletionRecords(context: Context, { linkId }: LinkRecord): StateRecord[] {
  const mirrors = context.desired.mirrorsOf(linkId).map(({ mirrorTopic }) => tombstone(mirrorKey(linkId, mirrorTopic)))
  const groups = context.desired.groupsWrittenBy(linkId).map(group => tombstone(groupOffsetsKey(linkId, group)))
  const acls = context.desired.ownedAcls(linkId).map(acl => tombstone(ownedAclKey(linkId, aclText(acl))))
  const common = context.desired.commonAcls(linkId).map(acl => tombstone(commonAclKey(linkId, aclText(acl))))
  const recovery = context.desired.recovery(linkId) ? [tombstone(recoveryKey(linkId))] : []
  const cuts = context.desired.cutsOf(linkId).map(({ set }) => tombstone(cutKey(linkId, set)))
  return [
    ...mirrors,
    ...groups,
    ...acls,
    ...common,
    ...context.desired.keptAcls(linkId).map(({ acl }) => tombstone(keptAclKey(linkId, aclText(acl)))),
    ...context.desired.groupDetailKeysOf(linkId).map(tombstone),
    ...context.desired.keptOffsets(linkId).map(kept => tombstone(keptOffsetsKey(kept))),
    ...recovery,
    ...cuts,
    tombstone(linkKey(linkId)),
  ]
}
