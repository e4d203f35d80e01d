/** The retention that a topic has once its mirror stops, and the data that it then deletes. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import { keepsLess, RETENTION_KEYS, retentionLimits } from '../../../core/vocabulary/retention-limits.ts'
import { coded, type Warning, warned } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../../api/engine-api.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { SOURCE_TIMEOUT_KEY } from '../../config/recovery-configs.ts'
import { translateTopicConfigs, withoutWriteFence } from '../../config/translate-topic-configs.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { mayHaveUnpublishedFence, mayHoldRetention, trueConfigs } from '../../remote/status/source-chain.ts'
import type { SourceStatus } from '../../remote/status/source-status.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { isReleased } from '../../state/fenced-mirror.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { hasSourceOffsets } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord, RetentionHold } from '../../state/records/mirror-record.ts'
import { withSameSource } from '../../tasks/same-source.ts'
import type { ActionResult } from './mirror-positions.ts'
import { type HoldContext, type HoldQuery, holdWarnings, planRetentionHold } from './retention-hold.ts'

type Context = HoldContext & Pick<OperationContext, 'logger'>

/**
 * Reads the source's retention before a failover. It may have grown since the last sync, which skips paused mirrors. It
 * never fails the failover, which then relies on the synced values.
 */
export async function readSourceRetention(
  context: Pick<OperationContext, 'desired' | 'topicConfigs' | 'runtime' | 'clock' | 'logger'>,
  { linkId }: LinkRecord,
  topics: readonly string[],
): Promise<void> {
  const { source, status, health, configs: ofLink } = context.runtime(linkId) ?? {}
  const mirrors = topics.flatMap(topic => context.desired.mirror(linkId, topic) ?? []).filter(hasSourceOffsets)
  if (
    !source ||
    !status ||
    !ofLink ||
    health?.state === 'FAILED' ||
    health?.state === 'UNAVAILABLE' ||
    mirrors.length === 0
  )
    return
  const { topicConfigs, clock, logger } = context
  await withDeadline(clock, ofLink.must(SOURCE_TIMEOUT_KEY), async signal => {
    // Configs are described by name, so new values may be those of a topic that was deleted and created again. A longer
    // retention deletes nothing and applies at once. A shorter one applies only if the topic still has its id.
    const doubted = new Map<MirrorRecord, ReadonlyMap<string, string>>()
    for (const [mirror, values] of await describeRetention({ source, status }, mirrors, signal)) {
      const safe = topicConfigs.hasRead(mirror.topicId, values) ? values : keepingAsMuch(topicConfigs, mirror, values)
      topicConfigs.readForStop(mirror.topicId, safe)
      if (safe.size < values.size) doubted.set(mirror, values)
    }
    if (doubted.size === 0) return
    const same = new Set((await withSameSource(source, [...doubted.keys()], signal)).same)
    for (const [mirror, values] of doubted) if (same.has(mirror)) topicConfigs.readForStop(mirror.topicId, values)
  }).catch(error => logger.info('a failover relies on the last synced retention', { error: messageOf(error) }))
}

/** The values that keep at least as much as the topic would if its mirror stopped now. */
function keepingAsMuch(
  topicConfigs: Context['topicConfigs'],
  mirror: MirrorRecord,
  values: ReadonlyMap<string, string>,
): Map<string, string> {
  const overrides = topicConfigs.retentionOverrides(mirror)
  const afterStop = (key: string): string => overrides.get(key) ?? topicConfigs.of(mirror.topicId, key)?.value ?? '-1'
  return new Map([...values].filter(([key, value]) => !keepsLess(value, afterStop(key))))
}

/** Omits the mirrors whose source topic may have a write fence with unpublished true values. */
async function describeRetention(
  { source, status }: { readonly source: SourceCluster; readonly status: SourceStatus },
  mirrors: readonly MirrorRecord[],
  signal: AbortSignal,
): Promise<[MirrorRecord, ReadonlyMap<string, string>][]> {
  const names = mirrors.map(({ sourceTopic }) => sourceTopic)
  const [described, view] = await Promise.all([
    source.describeTopicConfigs(names, signal, RETENTION_KEYS),
    status.recent(),
  ])
  return mirrors
    .filter(mirror => !mayHaveUnpublishedFence(view, mirror))
    .map(mirror => {
      const { sourceTopic: name, sourceTopicId: topicId } = mirror
      const configs = withoutWriteFence(described.get(name) ?? new Map(), trueConfigs(view, { name, topicId }))
      return [mirror, translateTopicConfigs(configs, new Set(RETENTION_KEYS), () => true).values]
    })
}

/** Must run before the fence is removed. Otherwise retention could delete data under the old limits first. */
export async function protectRetention({ destination, topicConfigs }: Context, record: MirrorRecord): Promise<void> {
  const keeps = record.stopping?.keepsRetention
  // A remembered -1 would skip the override, although another administrator may have set a limit since.
  const isUnknown =
    keeps &&
    (await destination.refreshTopicConfigs(record.topicId).then(
      () => false,
      () => true,
    ))
  const overrides = topicConfigs.retentionOverrides(record)
  for (const key of keeps ? RETENTION_KEYS : []) {
    const config = topicConfigs.of(record.topicId, key)
    const isUnlimited = config?.value === '-1' && (config.overridden || !destination.needsOverride(key, '-1'))
    if (isUnknown || (config && !isUnlimited)) overrides.set(key, '-1')
  }
  if (overrides.size > 0) await topicConfigs.raiseRetention(record, overrides)
}

/**
 * Follows `protectRetention`, and also runs before the fence is removed. The hold is recorded first, because only the
 * record has the limits afterwards.
 */
export async function holdRetention(
  context: Context & Pick<OperationContext, 'changes' | 'runtime'>,
  record: MirrorRecord,
): Promise<Warning[]> {
  const { action, keepsRetention: keeps, recovery } = record.stopping ?? {}
  if (action === 'promote' && record.reversal && !record.retentionHold && !reverseMayHold(context, record)) return []
  if (keeps) return await dropHold(context, record).then(() => [])
  const retentionHold =
    record.retentionHold ?? (await neededHold(context, record, recovery?.rewinds ? recovery.pointMs : undefined))
  if (!retentionHold) return []
  await context.changes.update(record, now => ({ ...now, retentionHold }))
  await context.topicConfigs.alter(record.topicId, new Map(retentionHold.limits.keys().map(key => [key, '-1'])))
  return holdWarnings(record.mirrorTopic, retentionHold)
}

/** A reverse only takes over the hold of its source. Any other source has applied the same limits until now. */
export const reverseMayHold = ({ runtime }: Pick<OperationContext, 'runtime'>, record: MirrorRecord): boolean =>
  mayHoldRetention(runtime(record.linkId)?.status?.latest, record)

/** A repeated request can ask to keep the retention unlimited for good. */
async function dropHold({ changes }: Pick<OperationContext, 'changes'>, record: MirrorRecord): Promise<void> {
  if (record.retentionHold) await changes.update(record, ({ retentionHold: _dropped, ...now }) => now)
}

export async function neededHold(
  context: Context,
  record: MirrorRecord,
  pointMs?: number,
): Promise<RetentionHold | undefined> {
  if (isReleased(context.destination.fence, record)) return undefined
  return await planRetentionHold(context, record, { limitOf: limitsAfterStop(context, record), pointMs })
}

function limitsAfterStop({ topicConfigs }: Context, record: MirrorRecord): HoldQuery['limitOf'] {
  const overrides = topicConfigs.retentionOverrides(record)
  return key => overrides.get(key) ?? topicConfigs.of(record.topicId, key)?.value
}

/** For a stop that continues after its handover was recorded. Resolves to the bytes at risk. */
export async function recheckRetention(
  context: Context & Pick<OperationContext, 'changes'>,
  record: MirrorRecord,
): Promise<number | undefined> {
  const keeps = record.stopping?.keepsRetention
  // A repeated request may have asked for this only after the preparation.
  if (keeps) await protectRetention(context, record)
  if (keeps) await dropHold(context, record)
  const before = record.stopResult?.retentionBytesAtRisk
  const { retentionBytesAtRisk: now = before } = await retentionAtRisk(context, context.changes.current(record))
  // If an earlier attempt has released the topic, retention may have deleted the data already.
  return keeps || now === undefined ? now : Math.max(now, before ?? 0)
}

/** For a repeated stop. If an earlier attempt has released the topic, the fence no longer changes its configs. */
export function unprotectedWarnings({ destination }: Context, { topicId, mirrorTopic }: MirrorRecord): Warning[] {
  const limited = RETENTION_KEYS.filter(key => (destination.topicConfig(topicId, key)?.value ?? '-1') !== '-1')
  return coded(
    'RETENTION_DELETES',
    limited.length > 0 &&
      `--keep-retention has not changed the retention of "${mirrorTopic}". ` +
        `To keep its records, set ${limited.map(key => `${key}=-1`).join(' and ')} on the topic.`,
  )
}

/**
 * The bytes that the topic's own retention deletes once the mirror has stopped. After a long outage of the source, that
 * can be the whole topic, unless it has a hold. Absent if a log or the configs are unavailable, which must not fail a failover.
 */
export async function retentionAtRisk(
  context: Context,
  record: MirrorRecord,
  hold: RetentionHold | undefined = record.retentionHold,
): Promise<Pick<AlterMirrorRow, 'retentionBytesAtRisk'>> {
  const { destination, topicConfigs, logger } = context
  if (isReleased(destination.fence, record)) return { retentionBytesAtRisk: 0 }
  const { topicId, mirrorTopic, startOffsets } = record
  if (!topicConfigs.of(topicId, 'retention.ms')) return {}
  const limitOf = limitsAfterStop(context, record)
  const limits = retentionLimits(key => (hold?.limits.has(key) ? '-1' : limitOf(key)))
  // A log cannot apply the topic's policy if the fence overrides it.
  const neverDeletes = topicConfigs.intendedOf(topicId)?.get('cleanup.policy')?.includes('delete') === false
  if (neverDeletes || (limits.retentionMs < 0 && limits.retentionBytes < 0)) return { retentionBytesAtRisk: 0 }
  try {
    const bytes = await mapAll([...startOffsets.keys()], async partition => {
      const log = await destination.openNodeLog(topicId, partition)
      return await log.retentionBytesAtRisk(limits)
    })
    return { retentionBytesAtRisk: bytes.reduce((sum, one) => sum + one, 0) }
  } catch (error) {
    logger.warn('could not measure the data that retention will delete', {
      topic: mirrorTopic,
      error: messageOf(error),
    })
    return {}
  }
}

/** Adds the hold and the bytes at risk to the result of a dry run, or a warning that they are unknown. */
export async function withRetentionAtRisk(
  context: Context,
  record: MirrorRecord,
  result: ActionResult,
  { holds = true, pointMs }: { readonly holds?: boolean; readonly pointMs?: number | undefined } = {},
): Promise<ActionResult> {
  const unknown = (cause: string, known = result): ActionResult =>
    warned(
      known,
      coded(
        'RETENTION_DELETES',
        `The data that retention will delete from "${record.mirrorTopic}" is unknown, because ${cause}.`,
      ),
    )
  try {
    await context.destination.refreshTopicConfigs(record.topicId)
  } catch (error) {
    return unknown(`its configs could not be read: ${messageOf(error)}`)
  }
  const hold = holds ? (record.retentionHold ?? (await neededHold(context, record, pointMs))) : undefined
  const risk = await retentionAtRisk(context, record, hold)
  const held = hold ? warned(result, holdWarnings(record.mirrorTopic, hold)) : result
  if (risk.retentionBytesAtRisk !== undefined) return { ...held, ...risk }
  return unknown('no available Lockstep node leads one of its partitions, or can read all of it', held)
}

export const keepsRetention = (
  { desired }: Pick<OperationContext, 'desired'>,
  { linkId }: Pick<MirrorId, 'linkId'>,
  { keepRetention }: MirrorActionOptions<'failover'>,
): boolean => {
  const link = desired.link(linkId)
  return keepRetention ?? (link ? new LinkConfigs(link.configs).must('mirror.keep.retention.on.failover') : false)
}
