/**
 * Changes the retention of a mirror whose link does not sync it. Where the write fence overrides retention,
 * only the mirror's record holds these values until the topic is released. REST's routes of topic configs call it.
 */
import { messageOf } from '../../../core/errors.ts'
import { RETENTION_KEYS } from '../../../core/vocabulary/retention-limits.ts'
import type { AlterLinkOptions } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { copiedTopicConfigsOf } from '../../config/topic-rules.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { isReleased } from '../../state/fenced-mirror.ts'
import { withConfigs } from '../../state/mirror-topic-configs.ts'
import { isSettled } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { withHistory } from '../../state/transition.ts'
import { acceptOwnRetention } from './accept-log-starts.ts'
import { assertDeletionsAccepted, deletionWarnings, type RetentionChangeContext } from './retention-change.ts'

type Context = RetentionChangeContext & Pick<OperationContext, 'changes' | 'logger'>

const LONG_MAX = 2n ** 63n - 1n

function settledMirror({ desired, destination }: Context, topic: string): MirrorRecord | undefined {
  const found = destination.topic(topic)
  const record = found && [...desired.mirrorsOfTopic(found.topicId)].find(isSettled)
  return record && !isReleased(destination.fence, record) ? record : undefined
}

/** Behind a fence, it includes the keys that the link syncs. Only the link coordinator knows whether it still does. */
export function ownRetentionKeys(context: Context, topic: string): string[] {
  const record = settledMirror(context, topic)
  const link = record && context.desired.link(record.linkId)
  if (!link) return []
  return RETENTION_KEYS.filter(
    key => context.destination.fence?.overriddenConfigs.has(key) ?? !copiedTopicConfigsOf(link.configs).has(key),
  )
}

/** Null resets a key. */
export async function alterOwnRetention(
  context: Context,
  topic: string,
  changes: ReadonlyMap<string, string | null>,
  options: AlterLinkOptions,
): Promise<void> {
  const requireOwn = (): MirrorRecord => {
    const record = settledMirror(context, topic)
    const link = record && context.desired.link(record.linkId)
    if (!record || !link)
      throw linkError('RETENTION_NOT_CHANGED', { topic, reason: 'the mirror is changing its state' })
    const key = [...changes.keys()].find(each => copiedTopicConfigsOf(link.configs).has(each))
    if (key !== undefined) throw linkError('TOPIC_CONFIG_SYNCED', { key, link: link.name })
    return record
  }
  const record = requireOwn()
  for (const [key, value] of changes)
    if (value !== null && !(/^(-1|\d+)$/.test(value) && BigInt(value) <= LONG_MAX))
      throw linkError('RETENTION_INVALID', { key, value, reason: 'it must be a whole number, or -1 for no limit' })
  await requireAccepted(context, record, changes)
  if (options.validateOnly) return
  assertDeletionsAccepted(options, await deletionWarnings(context, record, { configs: changes }))
  const reason = [...changes].map(([key, value]) => `${key}=${value ?? '(default)'}`).join(', ')
  const { topicConfigs, destination } = context
  const endsLimit =
    !topicConfigs.retentionOf(record).keepsSourceRecords &&
    topicConfigs.retentionOf(record, { configs: changes }).keepsSourceRecords
  if (!destination.fence) await topicConfigs.alter(record.topicId, changes)
  await context.changes.update(record, now => {
    requireOwn()
    const copiedRetention = topicConfigs.copiedRetention(now, { configs: changes })
    const changed = { ...withConfigs(now, destination.fence ? [...changes] : []), copiedRetention }
    return withHistory(changed, {
      event: 'retention-changed',
      retentionKeys: [...changes.keys()],
      reason,
      timeMs: context.clock.nowMs(),
    })
  })
  if (endsLimit) await acceptOwnRetention(context, [record])
}

/** The destination's policy sees these values only at the release, and would then leave the topic with others. */
async function requireAccepted(
  { destination }: Context,
  record: MirrorRecord,
  changes: ReadonlyMap<string, string | null>,
): Promise<void> {
  const check = async ({ topicId, trueConfigs }: MirrorRecord) =>
    (await destination.fence?.releases.check(topicId, trueConfigs))?.refused ?? []
  const refused = await check(withConfigs(record, [...changes])).catch(error => {
    throw linkError('RETENTION_NOT_CHANGED', { topic: record.mirrorTopic, reason: messageOf(error) })
  })
  // The mirror's health shows the result of the last check.
  await check(record).catch(() => {})
  const first = refused.find(({ key }) => changes.has(key))
  if (!first) return
  const reason = `the destination refuses it (${first.reason})`
  throw linkError('RETENTION_INVALID', { key: first.key, value: first.wanted, reason })
}
