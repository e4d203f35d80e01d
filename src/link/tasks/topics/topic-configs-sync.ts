/** TopicConfigsSync: keeps the configs that a link owns equal to the source's, and reverts local changes to them. */

import { RETENTION_KEYS } from '../../../core/vocabulary/retention-limits.ts'
import type { TaskError } from '../../api/statuses.ts'
import { sourceKeysOf, translateTopicConfigs, withoutWriteFence } from '../../config/translate-topic-configs.ts'
import type { Destination, SourceCluster, SourceTopicConfig } from '../../ports/index.ts'
import type { MirrorTopicConfigs } from '../../state/mirror-topic-configs.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { queryTopics } from '../query-topics.ts'
import { withSameSource } from '../same-source.ts'
import { taskErrorOf, topicError } from '../sync-task.ts'

export interface TopicConfigsSyncParts {
  readonly source: SourceCluster
  readonly destination: Pick<Destination, 'topicById' | 'defaultTopicConfig'>
  readonly topicConfigs: Pick<
    MirrorTopicConfigs,
    | 'unknownReason'
    | 'alter'
    | 'changesTowards'
    | 'followed'
    | 'readForStop'
    | 'recordCopiedRetention'
    | 'unfollow'
    | 'updateFence'
  >
  /** The keys that the link owns on its mirrors now. A late response must not overwrite one that it has given up. */
  readonly owned: () => ReadonlySet<string>
  readonly signal: AbortSignal
  /** Checked after the source responds. A late response must not overwrite the configs of a mirror that has stopped. */
  readonly isMirrored: (mirror: MirrorRecord) => boolean
  /**
   * The intended values of the configs that a write fence overrides at the source. Other configs apply as described.
   */
  readonly trueConfigs: (mirror: MirrorRecord) => TopicConfigs | undefined
  /** Outlasts the round. It has the text of the configs that were last known to be those of each mirror's source. */
  readonly confirmed: WeakMap<MirrorRecord, string>
  /** Called with the configs that were changed on a mirror. */
  readonly changed: (record: MirrorRecord, changes: ReadonlyMap<string, string | null>) => void
}

type TopicConfigs = ReadonlyMap<string, SourceTopicConfig>

/** One round over these mirrors. One bad topic does not stop the rest. */
export async function syncTopicConfigs(
  parts: TopicConfigsSyncParts,
  mirrors: readonly MirrorRecord[],
): Promise<readonly TaskError[]> {
  const { source, destination, signal, isMirrored, trueConfigs } = parts
  const names = [...new Set(mirrors.map(mirror => mirror.sourceTopic))]
  const requested = parts.owned()
  const keys = sourceKeysOf(new Set([...requested, ...RETENTION_KEYS]))
  const { found, errors } = await queryTopics(names, some => source.describeTopicConfigs(some, signal, keys), signal)
  const bySource = new Map(found)
  const ofSameTopic = await withConfirmedConfigs(parts, mirrors, bySource)
  errors.push(...ofSameTopic.errors)
  const owned = new Set([...parts.owned()].filter(key => requested.has(key)))
  const isKnown = (key: string): boolean => destination.defaultTopicConfig(key) !== undefined
  const unsynced = new Set(RETENTION_KEYS.filter(key => !owned.has(key)))
  const translations = new Map<TopicConfigs, ReturnType<typeof translateTopicConfigs>>()
  await Promise.all(
    ofSameTopic.mirrors.map(async record => {
      const described = bySource.get(record.sourceTopic)
      // The mirror has stopped, or one of the topics was deleted. Other components report that.
      if (!described || !destination.topicById(record.topicId) || !isMirrored(record)) return
      const configs = withoutWriteFence(described, trueConfigs(record))
      const translation = translations.get(configs) ?? translateTopicConfigs(configs, owned, isKnown)
      translations.set(configs, translation)
      const { values, warnings } = translation
      for (const warning of warnings) errors.push(topicError('INVALID_REQUEST_ERROR', record.mirrorTopic, warning))
      try {
        await follow(parts, record, values)
        if (unsynced.size > 0)
          parts.topicConfigs.readForStop(record.topicId, translateTopicConfigs(configs, unsynced, isKnown).values)
        if (!record.copiedRetention) await parts.topicConfigs.recordCopiedRetention(record)
      } catch (error) {
        errors.push(taskErrorOf(error, { topic: record.mirrorTopic }))
      }
    }),
  )
  return errors
}

/**
 * DescribeConfigs goes by name, so it also describes a topic that was deleted and created again. Those configs could
 * make the mirror delete the only copy of the records. The topic id is therefore read whenever the configs have changed.
 */
async function withConfirmedConfigs(
  { source, signal, confirmed }: TopicConfigsSyncParts,
  mirrors: readonly MirrorRecord[],
  bySource: ReadonlyMap<string, TopicConfigs>,
): Promise<{ mirrors: MirrorRecord[]; errors: TaskError[] }> {
  const texts = new Map([...new Set(bySource.values())].map(configs => [configs, JSON.stringify([...configs])]))
  const textOf = ({ sourceTopic }: MirrorRecord): string | undefined => {
    const configs = bySource.get(sourceTopic)
    return configs && texts.get(configs)
  }
  const changed = mirrors.filter(record => bySource.has(record.sourceTopic) && textOf(record) !== confirmed.get(record))
  const [first] = changed
  if (!first) return { mirrors: [...mirrors], errors: [] }
  const { same, errors } = await withSameSource(source, changed, signal).catch(error => {
    signal.throwIfAborted()
    // It rejects only if all of these mirrors have the same source topic.
    return { same: [], errors: [taskErrorOf(error, { topic: first.sourceTopic })] }
  })
  for (const record of same) confirmed.set(record, textOf(record) ?? '')
  return { mirrors: mirrors.filter(record => textOf(record) === confirmed.get(record)), errors }
}

async function follow(
  { topicConfigs, changed }: TopicConfigsSyncParts,
  record: MirrorRecord,
  wanted: ReadonlyMap<string, string>,
): Promise<void> {
  const { topicId } = record
  const changes = topicConfigs.changesTowards(topicId, wanted)
  const unknown = topicConfigs.unknownReason(topicId)
  if (changes.size > 0) {
    topicConfigs.unfollow(topicId)
    await topicConfigs.alter(topicId, changes)
    changed(record, changes)
  }
  topicConfigs.followed(topicId, wanted)
  // The record has an intended value even if the cluster refused the fence's value for it, so `changes` cannot show
  // that refusal again. A promote must not wait for the fence's values, because its release replaces them.
  if (record.state !== 'PENDING_STOPPED') await topicConfigs.updateFence(topicId)
  // `changes` had only the configs that the record keeps, so a promote must wait.
  if (unknown) throw new Error(unknown)
}
