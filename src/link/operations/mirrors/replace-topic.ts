/**
 * Replaces a fenced topic by a new mirror, for a restore that cannot truncate. The intent of the creation names the
 * topic to delete. From then on the topic's record cannot change, so no failover can make the topic writable again.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { VALIDATION_TOPIC } from '../../../core/vocabulary/validation-topic.ts'
import { linkError } from '../../api/errors.ts'
import { copiedTopicConfigs } from '../../config/topic-rules.ts'
import type { CreateTopicOptions, DestinationTopic } from '../../ports/index.ts'
import { linkQueue, type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import { takeoverOf } from '../../state/abilities.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { MirrorCreationRecord } from '../../state/records/mirror-creation-record.ts'
import { isDamaged } from '../../state/records/mirror-phase.ts'
import { mirrorCreationStateRecord } from '../../state/records/record-codec.ts'
import type { RestorePlan } from '../restore/plan-restore.ts'
import { planMirror } from './plan-mirror.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'changes' | 'operations' | 'destination' | 'admin' | 'topicConfigs' | 'clock' | 'logger' | 'runtime'
>

/** These name brokers, and only last for a reassignment. */
const isThrottle = (key: string): boolean => key.endsWith('.throttled.replicas')

/** Resolves when the intent is durable. The reconciler then deletes the topic and creates the mirror. */
export async function recordReplacement(
  context: Context,
  id: MirrorId,
  plan: Pick<RestorePlan, 'topic' | 'sourceTopic' | 'partitions'>,
): Promise<void> {
  const { desired, changes, operations, topicConfigs } = context
  const { linkId, mirrorTopic } = id
  const { topicId } = plan.topic
  const link = desired.link(linkId)
  if (!link) throw linkError('LINK_NOT_FOUND', { link: linkId })
  const { runtime, source, status } = requireRunning(context, linkId)
  // The new mirror keeps the configs that the link does not sync, such as min.insync.replicas.
  const synced = copiedTopicConfigs(runtime.configs)
  const configs = new Map<string, string>()
  for (const key of [...takeoverOf(context).configKeysOf(topicId), ...changes.current(id).trueConfigs.keys()]) {
    const { overridden, value = null } = topicConfigs.of(topicId, key) ?? {}
    if (overridden && value !== null && !synced.has(key) && !isThrottle(key)) configs.set(key, value)
  }
  const request = {
    sourceTopicName: plan.sourceTopic.name,
    mirrorTopicName: undefined,
    replicationFactor: undefined,
    configs,
  }
  const { creation } = await planMirror(
    context,
    { link, configs: runtime.configs, source, status, mirrorTopic },
    request,
  )
  if (creation.sourceTopicId !== plan.sourceTopic.topicId)
    throw linkError('SOURCE_TOPIC_NOT_FOUND', { topic: mirrorTopic, link: link.name })
  await assertReplicable(context, creation)
  await assertPermitted(context, creation)
  const intent: MirrorCreationRecord = {
    ...creation,
    // The link's start offset could leave out history that the deleted topic had.
    startOffsets: creation.startOffsets.map((_, partition) => plan.partitions[partition]?.remote.earliest ?? 0),
    replaces: { topicId, endOffsets: plan.partitions.map(({ endOffset }) => endOffset) },
  }
  const isWanted = (): boolean => {
    const record = changes.current({ ...id, topicId })
    const { state, restore, reversal } = record
    const isCancelled = (restore?.givenUp ?? reversal?.givenUp) !== undefined
    const isFenced = state === 'PENDING_SETUP_FOR_RESTORE' || isDamaged(record)
    return isFenced && !isCancelled && desired.link(linkId)?.deletingSinceMs === undefined
  }
  const isRecorded = await operations.runShared(linkQueue(linkId), () =>
    changes.accept(id, mirrorCreationStateRecord(intent), isWanted),
  )
  if (!isRecorded) throw linkError('MIRROR_CANNOT_RESTORE', { topic: mirrorTopic, reason: 'the restore was cancelled' })
}

/** A policy may refuse the name of the validation, so only a refusal of the replication factor counts. */
async function assertReplicable(
  { admin }: Context,
  { mirrorTopic, replicationFactor }: MirrorCreationRecord,
): Promise<void> {
  const request = { name: VALIDATION_TOPIC, partitions: 1, replicationFactor, configs: new Map() }
  const result = await admin().createTopic(request, { validateOnly: true })
  if (result.ok || !/replication.factor/i.test(result.message)) return
  const reason = `the cluster would refuse its new copy (${result.message}). Start its brokers, or change mirror.replication.factor`
  throw linkError('MIRROR_CANNOT_RESTORE', { topic: mirrorTopic, reason })
}

/** Kafka checks the permission for a name before it finds that the topic exists. */
async function assertPermitted(
  { admin }: Context,
  { mirrorTopic, replicationFactor }: MirrorCreationRecord,
): Promise<void> {
  const request = { name: mirrorTopic, partitions: 1, replicationFactor, configs: new Map() }
  const result = await admin().createTopic(request, { validateOnly: true })
  if (result.ok || !result.message.includes('lacks CREATE')) return
  const reason = `the cluster would refuse its new copy, because ${result.message}`
  throw linkError('MIRROR_CANNOT_RESTORE', { topic: mirrorTopic, reason })
}

/** Resolves to false, and deletes nothing, if the topic has changed since its records were exported. */
export async function deleteReplaced(
  context: Pick<Context, 'destination' | 'admin' | 'logger'>,
  creation: MirrorCreationRecord,
): Promise<boolean> {
  const { destination, logger } = context
  if (!creation.replaces) return true
  await destination.refreshTopics()
  const { topicId, endOffsets: recordedEnds } = creation.replaces
  const topic = destination.topicById(topicId)
  if (!topic) return true
  const presentEnds = await endsOf(context, topic)
  if (String(presentEnds) !== String(recordedEnds)) return false
  await takeoverOf(context).removeReplaced(topic, { reason: 'replaced', recordedEnds, presentEnds })
  logger.warn('deleted a diverged topic, to mirror it again', { topic: topic.name, endOffsets: recordedEnds })
  return true
}

const endsOf = (
  { destination }: Pick<Context, 'destination'>,
  { topicId, partitions }: DestinationTopic,
): Promise<number[]> =>
  mapAll([...Array(partitions).keys()], async partition => {
    const log = await destination.openLog(topicId, partition)
    return (await log.refresh()).logEndOffset
  })

/**
 * With `auto.create.topics.enable`, a running consumer creates the deleted topic again, with the brokers' defaults.
 * Resolves to the deletion of that topic, or to undefined if it has ever had a record.
 */
export async function deletionOfRecreated(
  context: Pick<Context, 'destination' | 'admin' | 'logger'>,
  topic: DestinationTopic,
): Promise<CreateTopicOptions['vacate']> {
  const recordedEnds = await endsOf(context, topic)
  if (recordedEnds.some(end => end > 0)) return undefined
  return async () => {
    if (!context.destination.topicById(topic.topicId)) return { deleted: Promise.resolve() }
    const presentEnds = await endsOf(context, topic)
    context.logger.warn('deleting an empty topic that has the name of a replaced one', { topic: topic.name })
    return { deleted: takeoverOf(context).removeReplaced(topic, { reason: 'replaced', recordedEnds, presentEnds }) }
  }
}
