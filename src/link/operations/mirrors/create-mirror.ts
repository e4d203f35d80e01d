/**
 * Creates a mirror topic in three steps: a durable intent that fences the name, the topic, and the mirror record that
 * replaces the intent. A crash therefore leaves nothing or a mirror, never a topic that clients could write.
 */

import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { CreateMirrorRequest } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { GROUP_SYNCS } from '../../api/task-rows.ts'
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import { progressTopicHint } from '../../config/recovery-configs.ts'
import {
  type CreateTopicFailure,
  type CreateTopicOptions,
  type DestinationTopic,
  type FenceAcl,
  type FenceKind,
  REFUSAL_REMEDY,
} from '../../ports/index.ts'
import { topicOrigins } from '../../remote/status/chain-rules.ts'
import type { DiscoveredTopic } from '../../remote/topics/auto-creation.ts'
import { autoCreateConditions, isBlocker, nameIsFree, requireMet } from '../../remote/topics/topic-conditions.ts'
import { linkFacts, nameOwner, ownMirror, topicFacts } from '../../remote/topics/topic-facts.ts'
import {
  linkQueue,
  type OperationContext,
  querySource,
  requireLink,
  requireRunning,
} from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorCreationRecord } from '../../state/records/mirror-creation-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { mirrorCreationStateRecord, tombstone } from '../../state/records/record-codec.ts'
import { mirrorCreationKey } from '../../state/records/state-key.ts'
import { entryState } from '../../state/transition.ts'
import { operatorAclsOf } from '../../tasks/acls/fence-acls.ts'
import { replaceWriteBlock } from '../restore/replace-write-block.ts'
import { cancelReplacement } from './cancel-replacement.ts'
import { outliveRequest, quotaWait } from './creation-throttle.ts'
import {
  type MirrorPlan,
  mirrorNameOf,
  planDiscovered,
  planMirror,
  previewMirror,
  withCurrentStarts,
} from './plan-mirror.ts'
import { deletionOfRecreated } from './replace-topic.ts'

export type CreationContext = Pick<
  OperationContext,
  | 'desired'
  | 'journal'
  | 'changes'
  | 'operations'
  | 'destination'
  | 'admin'
  | 'topicConfigs'
  | 'chains'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'reconcile'
  | 'coordinates'
  | 'throttledCreations'
  | 'undisturbed'
>

/** How long a request waits for the mutation quota. The admin client gives up after two minutes. */
const REQUEST_WAIT_MS = 90_000
const NO_LONGER_WANTED =
  'it waited for a quota, and the link is being deleted, is paused, has failed over or no longer selects the topic'

/** Resolves when the mirror exists and is being fetched. */
export async function createMirror(
  context: CreationContext,
  subject: { link: string; request: CreateMirrorRequest },
  options: { validateOnly: boolean },
): Promise<{ warnings: readonly Warning[] }> {
  const link = await pinnedLink(context, subject.link)
  if (link.deletingSinceMs !== undefined) throw linkError('LINK_BEING_DELETED', { link: link.name })
  const { runtime, source, status } = requireRunning(context, link.linkId)
  const mirrorTopic = mirrorNameOf(subject.request, runtime.configs)
  if (context.destination.topic(mirrorTopic)) await context.destination.refreshTopics()
  const outcome = await outliveRequest(context, { mirrorTopic, waitMs: REQUEST_WAIT_MS }, async () => {
    requireMet(nameIsFree(mirrorTopic, nameOwner(context, mirrorTopic)))
    const { configs } = runtime
    const plan = await planMirror(context, { link, configs, source, status, mirrorTopic }, subject.request)
    const previewed = await previewMirror(context, { link, source }, plan.creation, options)
    const hint = progressTopicHint(configs, subject.request.sourceTopicName)
    const found = [...previewed, ...plan.warnings, ...coded('PROGRESS_TOPIC', hint)]
    if (options.validateOnly)
      return [...found, ...coded('CONFIG_NOT_RESTORED', ...(await tryCreation(context, plan.creation)))]
    await createPlanned(context, plan)
    return found
  })
  if ('throttled' in outcome) throw stillTrying(mirrorTopic, outcome.throttled)
  // Reconcile outside the queue. A link that reconnects waits for its tasks, and a task may wait for this queue.
  if (!options.validateOnly) await context.reconcile()
  return { warnings: outcome.result }
}

/** A link created without validation may have no remote cluster id yet. This pins the cluster that responds now. */
async function pinnedLink(context: CreationContext, name: string): Promise<LinkRecord> {
  const link = requireLink(context, name)
  if (link.remoteClusterId !== undefined || link.deletingSinceMs !== undefined) return link
  const { runtime, source } = requireRunning(context, link.linkId)
  await querySource(name, source, async () => await runtime.acceptClusterId((await source.describeCluster()).clusterId))
  // The link reconnects, and from then on accepts only that cluster.
  await context.reconcile()
  return requireLink(context, name)
}

/** Records the intent and completes the creation. The caller holds the topic name's queue, and the name is free. */
async function createPlanned(context: CreationContext, { creation, chain }: MirrorPlan): Promise<void> {
  const { term } = context.journal
  await recordIntent(context, creation)
  // Another coordinator continues the intent. Withdrawing it would leave that node's topic fenced and without a mirror.
  await finishMirrorCreation(context, creation, () => context.journal.term !== term)
  const mirror = context.desired.mirror(creation.linkId, creation.mirrorTopic)
  if (mirror) context.chains.learn(mirror, chain)
}

/**
 * Continues a recorded creation. The caller holds the topic name's queue. If the creation can never succeed, this
 * withdraws the intent and throws. `mayBeOurs` returns true if another attempt may have created the topic.
 */
export async function finishMirrorCreation(
  context: CreationContext,
  creation: MirrorCreationRecord,
  mayBeOurs: () => boolean = () => true,
): Promise<void> {
  await context.journal.certain()
  if (context.desired.creationOf(creation.mirrorTopic) === undefined) return
  const link = context.desired.link(creation.linkId)
  if (!link) return withdraw(context, creation)
  if (creation.replaces && (await cancelReplacement(context, { ...creation, ...creation.replaces }))) return
  const present = context.destination.topic(creation.mirrorTopic)
  const vacate = present && creation.replaces && (await deletionOfRecreated(context, present))
  if (present && !vacate) {
    // The link's property may have changed since that attempt chose the fence.
    const fence = context.destination.fence?.forwarding ? 'changing' : 'standard'
    if (mayBeOurs() && !creation.replaces && (await isUntouched(context, present, creation)))
      return bind(context, present, { ...(await withCurrentStarts(context, creation)), fence })
    await withdraw(context, creation)
    throw linkError('TOPIC_EXISTS', { topic: creation.mirrorTopic })
  }
  // An earlier attempt may have created the fence's ACLs.
  const operatorAcls = mayBeOurs() ? [] : operatorAclsOf(context, creation.mirrorTopic)
  const fence = fenceOf(context, creation)
  const { topic, hasWaited } = await createTopic(context, creation, { mayBeOurs, vacate, operatorAcls, fence })
  await bind(context, topic, {
    ...(hasWaited || mayBeOurs() ? await withCurrentStarts(context, creation) : creation),
    operatorAcls,
    fence: fence === 'forwarding' && mayBeOurs() ? 'changing' : fence,
  })
  // The synced groups have lost their offsets with the old topic. One that started here now would skip the copy.
  for (const name of creation.replaces ? GROUP_SYNCS : []) context.runtime(link.linkId)?.task(name)?.start()
}

/** Moved producers may be waiting for the topic, and would not retry the error of the standard fence. */
const fenceOf = ({ destination, desired }: CreationContext, { linkId }: MirrorCreationRecord) =>
  destination.fence?.forwarding && forwardsProduce(desired.link(linkId)?.configs) ? 'forwarding' : 'standard'

const topicRequest = (creation: MirrorCreationRecord) => ({
  name: creation.mirrorTopic,
  partitions: creation.startOffsets.length,
  replicationFactor: creation.replicationFactor,
  configs: creation.configs,
})

/** Throws the error that the creation would fail with. Changes nothing. */
async function validateCreation(context: CreationContext, creation: MirrorCreationRecord): Promise<void> {
  const result = await context
    .admin()
    .createTopic({ ...topicRequest(creation), fence: fenceOf(context, creation) }, { validateOnly: true })
  if (!result.ok) throw creationError(creation.mirrorTopic, result)
}

/** As `validateCreation`, and resolves to a warning if the topic could not have the source's configs after a stop. */
export async function tryCreation(context: CreationContext, creation: MirrorCreationRecord): Promise<string[]> {
  await validateCreation(context, creation)
  const refusal = await context.admin().refusalWithoutFence(topicRequest(creation))
  if (refusal === undefined) return []
  return [
    `The destination refuses a config of the source topic "${creation.sourceTopic}" (${refusal}), so its mirror ` +
      `would stop with the nearest accepted value. ${REFUSAL_REMEDY}`,
  ]
}

/** Runs in the link's queue. Otherwise an intent could be recorded after the link's deletion. */
async function recordIntent(context: CreationContext, creation: MirrorCreationRecord): Promise<void> {
  await context.operations.runShared(linkQueue(creation.linkId), async () => {
    const link = context.desired.link(creation.linkId)
    if (!link || link.deletingSinceMs !== undefined)
      throw linkError('LINK_BEING_DELETED', { link: link?.name ?? creation.linkId })
    // Another node may have been the coordinator during the planning.
    requireMet(nameIsFree(creation.mirrorTopic, nameOwner(context, creation.mirrorTopic)))
    await context.journal.append([mirrorCreationStateRecord(creation)])
  })
}

/** The intent stays as long as the topic may exist, and the reconciler then completes the creation. */
async function createTopic(
  context: CreationContext,
  creation: MirrorCreationRecord,
  {
    mayBeOurs,
    vacate,
    ...fencing
  }: {
    mayBeOurs: () => boolean
    vacate: CreateTopicOptions['vacate']
    operatorAcls: readonly FenceAcl[]
    fence: 'standard' | 'forwarding'
  },
): Promise<{ topic: DestinationTopic; hasWaited: boolean }> {
  const { destination, admin } = context
  const topic = creation.mirrorTopic
  const wait = quotaWait(context, creation)
  const isReplacement = creation.replaces !== undefined
  let hasWaited = false
  let isWanted = true
  const onThrottled: typeof wait = async throttle => {
    hasWaited = true
    isWanted = await wait(throttle)
    return isWanted
  }
  const result = await admin()
    .createTopic({ ...topicRequest(creation), ...fencing }, { validateOnly: false, onThrottled, vacate, isReplacement })
    .finally(() => context.throttledCreations.end(topic))
    .catch(async error => {
      if (!destination.topic(topic)) await withdraw(context, creation)
      throw error
    })
  if (result.ok) return { topic: result.topic, hasWaited }
  if (
    (isReplacement && isWanted && result.reason !== 'invalid') ||
    result.reason === 'unknown' ||
    (result.reason === 'exists' && mayBeOurs())
  )
    throw stillTrying(topic, result.message)
  await withdraw(context, creation)
  throw creationError(topic, isWanted ? result : { ...result, message: NO_LONGER_WANTED })
}

/** True if an earlier attempt may have left this topic: it has the planned partition count, and is empty. */
async function isUntouched(
  context: CreationContext,
  topic: DestinationTopic,
  creation: MirrorCreationRecord,
): Promise<boolean> {
  if (topic.partitions !== creation.startOffsets.length) return false
  for (let partition = 0; partition < topic.partitions; partition++) {
    const log = await context.destination.openNodeLog(topic.topicId, partition)
    // Writes to a log are serial, so this waits for any append that was in flight when the name was fenced.
    const { logEndOffset } = await log.settle()
    if (logEndOffset > 0) return false
  }
  return true
}

/** Writes the mirror record and deletes the intent in one durable batch. */
async function bind(
  context: CreationContext,
  topic: DestinationTopic,
  {
    operatorAcls = [],
    fence,
    ...creation
  }: MirrorCreationRecord & { operatorAcls?: readonly FenceAcl[]; fence: FenceKind },
): Promise<void> {
  await replaceWriteBlock(context, creation.mirrorTopic)
  const timeMs = context.clock.nowMs()
  const reason = `created as a mirror of ${creation.sourceTopic}`
  const mirror: MirrorRecord = {
    linkId: creation.linkId,
    mirrorTopic: creation.mirrorTopic,
    topicId: topic.topicId,
    sourceTopic: creation.sourceTopic,
    sourceTopicId: creation.sourceTopicId,
    sourceClusterId: creation.sourceClusterId,
    createdTimeMs: timeMs,
    startOffsets: creation.startOffsets,
    ...entryState('create', { reason, timeMs }),
    trueConfigs: context.topicConfigs.kept(creation.configs, fence),
    ...(!context.topicConfigs.syncsRetention(creation) && { copiedRetention: new Map() }),
    ...(fence !== 'standard' && { fence }),
    ...(operatorAcls.length > 0 && { operatorAcls }),
  }
  await context.changes.create(mirror, [intentTombstone(creation)])
  context.logger.info('mirror topic created', { topic: creation.mirrorTopic, partitions: creation.startOffsets.length })
}

async function withdraw(context: CreationContext, creation: MirrorCreationRecord): Promise<void> {
  if (context.desired.creationOf(creation.mirrorTopic) === undefined) return
  await context.journal.append([intentTombstone(creation)])
  context.logger.warn('the creation of a mirror topic was rolled back', { topic: creation.mirrorTopic })
}

const intentTombstone = ({ linkId, mirrorTopic }: MirrorCreationRecord) =>
  tombstone(mirrorCreationKey(linkId, mirrorTopic))

const stillTrying = (topic: string, reason: string): Error =>
  linkError('TOPIC_CREATION_FAILED', { topic, reason: `${reason} (the node keeps trying)` })

function creationError(topic: string, result: { reason: CreateTopicFailure; message: string }): Error {
  if (result.reason === 'exists') return linkError('TOPIC_EXISTS', { topic })
  const code = result.reason === 'invalid' ? 'TOPIC_CREATION_REFUSED' : 'TOPIC_CREATION_FAILED'
  return linkError(code, { topic, reason: messageOf(result.message) })
}

/**
 * Creates a mirror for auto-create, unless the filters, the link or this cluster have changed so that the topic no
 * longer qualifies. Waits neither for the mutation quota nor for fetching to begin.
 */
export async function createDiscoveredMirror(
  context: CreationContext,
  subject: { readonly linkId: Uuid; readonly discovered: DiscoveredTopic },
  signal: AbortSignal,
): Promise<void> {
  const { linkId, discovered } = subject
  const { runtime, source } = requireRunning(context, linkId)
  const { name } = discovered.topic
  const mirrorTopic = `${runtime.configs.must('cluster.link.prefix')}${name}`
  await outliveRequest(context, { mirrorTopic, waitMs: 0 }, async () => {
    const link = context.desired.link(linkId)
    if (!link || link.deletingSinceMs !== undefined || context.desired.problemOf(linkId) !== undefined) return
    const { configs } = runtime
    const origins = topicOrigins(discovered.view, { link, clusterId: context.destination.clusterId })
    const atSource = { kind: 'found', topic: discovered.topic } as const
    const facts = topicFacts(context, linkFacts(link, configs, runtime.health, discovered.shared), {
      name,
      atSource,
      origins,
    })
    if (signal.aborted || ownMirror(context, linkId, mirrorTopic) || autoCreateConditions(facts).some(isBlocker)) return
    const plan = await planDiscovered(context, { link, configs, source, mirrorTopic, signal }, discovered)
    // Auto-create retries a refused topic. Without validation, each attempt would write an intent and withdraw it.
    // The first attempt is not validated, because the destination charges that to its mutation quota too.
    if (runtime.autoCreation.attempts.has(name)) await validateCreation(context, plan.creation)
    for (const warning of await previewMirror(context, { link, source }, plan.creation, { validateOnly: false }))
      context.logger.warn(warning.message, { link: link.name, topic: mirrorTopic })
    await createPlanned(context, { ...plan, creation: { ...plan.creation, isAutomatic: true } })
  })
}
