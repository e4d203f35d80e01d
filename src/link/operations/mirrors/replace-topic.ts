/**
 * Replaces a fenced topic by a new mirror, for a restore that cannot truncate. The intent of the creation names the
 * topic to delete. While it exists, the topic's record cannot change, so that nothing makes the topic writable.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import { VALIDATION_TOPIC } from '../../../core/vocabulary/validation-topic.ts'
import { linkError } from '../../api/errors.ts'
import { copiedTopicConfigs } from '../../config/topic-rules.ts'
import { type CreateTopicOptions, DeletionRefused, type DestinationTopic } from '../../ports/index.ts'
import { linkQueue, type OperationContext, querySource, requireRunning } from '../../runtime/operation-context.ts'
import { takeoverOf } from '../../state/abilities.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { MirrorCreationRecord } from '../../state/records/mirror-creation-record.ts'
import { isDamaged } from '../../state/records/mirror-phase.ts'
import { keptOffsetsStateRecord, mirrorCreationStateRecord } from '../../state/records/record-codec.ts'
import { type KeepingRequest, planKeptOffsets } from '../restore/keep-offsets.ts'
import type { RestorePlan } from '../restore/plan-restore.ts'
import { planMirror } from './plan-mirror.ts'

type Context = Pick<
  OperationContext,
  | 'desired'
  | 'journal'
  | 'changes'
  | 'linkChanges'
  | 'operations'
  | 'destination'
  | 'admin'
  | 'topicConfigs'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'coordinates'
>

type Plan = Pick<RestorePlan, 'topic' | 'sourceTopic' | 'partitions'>

/** These name brokers, and only last for a reassignment. */
const isThrottle = (key: string): boolean => key.endsWith('.throttled.replicas')

/**
 * Resolves when the topic is deleted. The reconciler then creates the mirror. The caller holds the queues of the topic's
 * name and of the mirror.
 */
export async function replaceTopic(context: Context, id: MirrorId, plan: Plan, request: KeepingRequest): Promise<void> {
  const records = await planKeptOffsets(context, id, plan, request)
  await mapAll(records, kept => context.linkChanges.append(id.linkId, [keptOffsetsStateRecord(kept)]))
  await recordIntent(context, id, plan)
  await deleteReplaced(context, { linkId: id.linkId, mirrorTopic: id.mirrorTopic, topicId: plan.topic.topicId }, plan)
}

async function recordIntent(context: Context, id: MirrorId, plan: Plan): Promise<void> {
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

/**
 * A policy may refuse the name of the validation, so only a refusal of the replication factor counts. A policy has one
 * code for all its rules, so only its text names the factor.
 */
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
  if (result.ok || !result.isDenied) return
  const reason = `the cluster would refuse its new copy, because ${result.message}`
  throw linkError('MIRROR_CANNOT_RESTORE', { topic: mirrorTopic, reason })
}

/** A restore calls it before it fences the topic. Changes nothing. */
export async function assertReplaceable(
  context: Pick<Context, 'desired' | 'destination' | 'admin' | 'clock' | 'runtime'>,
  id: MirrorId,
  plan: Plan,
  request: KeepingRequest,
): Promise<void> {
  const refusal = await takeoverOf(context)
    .deletionRefusal(id.mirrorTopic)
    .catch(error => {
      throw cannotRestore(id, `it is unknown whether this cluster would delete it (${messageOf(error)}). Try again`)
    })
  if (refusal !== undefined) throw cannotDelete(id, refusal)
  await planKeptOffsets(context, id, plan, request)
}

const cannotRestore = ({ mirrorTopic: topic }: MirrorId, reason: string) =>
  linkError('MIRROR_CANNOT_RESTORE', { topic, reason })

const cannotDelete = (id: MirrorId, cause: string) =>
  cannotRestore(id, `it needs a new copy, and this cluster refuses to delete it: ${cause}`)

/** A rejection withdraws the intent, unless the deletion may have been sent. */
async function deleteReplaced(context: Context, id: Required<MirrorId>, plan: Plan): Promise<void> {
  const { destination, changes, journal, logger } = context
  const { term } = journal
  const recordedEnds = plan.partitions.map(({ endOffset }) => endOffset)
  let isSent = false
  try {
    await destination.refreshTopics()
    await assertAtSource(context, id, plan)
    const topic = destination.topicById(id.topicId)
    if (!topic) return
    const presentEnds = await endsOf(context, topic)
    if (String(presentEnds) !== String(recordedEnds))
      throw cannotRestore(id, 'it was written after its export. Stop its producers on this cluster, and try again')
    // The next link coordinator withdraws the intent, and lets clients write.
    if (!context.coordinates() || journal.term !== term) throw new Error('this node is no longer the link coordinator')
    isSent = true
    await takeoverOf(context).removeReplaced(topic, { reason: 'replaced', recordedEnds, presentEnds })
  } catch (error) {
    if (isSent && !(error instanceof DeletionRefused)) changes.expectLateDeletion(id.topicId)
    else await changes.withdrawReplacement(id)
    throw error instanceof DeletionRefused ? cannotDelete(id, error.message) : error
  }
  logger.warn('deleted a diverged topic, to mirror it again', { topic: id.mirrorTopic, endOffsets: recordedEnds })
}

/** The source becomes the only copy of the common records, and may have been lost since the comparison. */
async function assertAtSource(context: Context, id: MirrorId, { sourceTopic, partitions }: Plan): Promise<void> {
  const { source } = requireRunning(context, id.linkId)
  const { name, topicId } = sourceTopic
  const common = partitions.filter(({ offset, remote }) => Math.min(offset, remote.latest) > 0)
  const isIntact = await querySource(context.desired.link(id.linkId)?.name ?? id.linkId, source, async () => {
    const [present] = await source.describeTopics([name])
    if (present?.topicId !== topicId) return false
    const indexes = common.map(({ partition }) => partition)
    const ends = await source.listOffsets(name, indexes, { spec: 'latest', isolation: 'read_uncommitted' })
    return common.every(
      ({ partition, offset, remote }) => (ends.get(partition) ?? -1) >= Math.min(offset, remote.latest),
    )
  })
  if (!isIntact) throw cannotRestore(id, 'the remote topic was deleted or truncated after the comparison')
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
