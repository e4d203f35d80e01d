/** The destination adapter of client mode, which reaches the cluster only through its client port. */

import { missingPermission } from '../../../broker/metadata/missing-permission.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import type { DeletionLog } from '../../../core/deletion-log.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { partitionOf } from '../../../core/vocabulary/cluster-metadata.ts'
import { condition } from '../../../core/vocabulary/health-reasons.ts'
import { isRepartitionTopic } from '../../../core/vocabulary/repartition-topics.ts'
import { SourceError } from '../../../core/vocabulary/source-error.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { describeClientQuotas, describeScramUsers } from '../../../kafka/client/user-requests.ts'
import {
  type AccessFacts,
  type DestinationAdapter,
  MirrorLogConflict,
  type NodeLog,
  type PlannedMirror,
  unread,
} from '../../../link/ports/index.ts'
import {
  type AppenderOptions,
  FILL_OFFSETS_PER_SECOND,
  MARKERS_PER_SECOND,
  openAppender,
} from './append/open-appender.ts'
import type { ClientAppender, FillPolicy, WriterTopics } from './append/writer-ports.ts'
import { sendToAny } from './cache/admin-requests.ts'
import { ClusterCache } from './cache/cluster-cache.ts'
import { controllerCheck } from './cache/controller-check.ts'
import { StateBrokers } from './cache/state-brokers.ts'
import { type TopicPermissions, topicPermissions } from './cache/topic-permissions.ts'
import { ChangesInFlight, type SendChange } from './changes-in-flight.ts'
import { clientGroups } from './client-groups.ts'
import { ClientTakeover } from './client-takeover.ts'
import { ClientFence } from './fence/client-fence.ts'
import type { Members, Membership } from './members/members.ts'
import { clientStateTopicName } from './members/names.ts'
import { missingAccess, missingAsStandby, missingToDelete } from './missing-access.ts'
import { FillerWatch } from './preview/filler-watch.ts'
import { previewCopy } from './preview/mirror-preview.ts'
import { SearchWatch } from './preview/search-watch.ts'
import { sampleSource } from './preview/source-sample.ts'
import { clientReplicaRules } from './replica-rules.ts'
import { type ClientHandOverOptions, clientHandOver } from './stop/client-hand-over.ts'
import { FinishCalls, type FinishCallsOptions } from './stop/finish-calls.ts'
import { retentionRisks } from './stop/retention-risk.ts'
import { TopicAdmin } from './topic-admin.ts'

export interface ClientDestinationOptions {
  /** Pinned to the destination's cluster id. */
  readonly client: KafkaClient
  /** Their state topic exists, and the store is loaded. */
  readonly members: Pick<Members, 'store'> & {
    readonly membership: Membership
    readonly stateLog: { readonly leadership: Pick<Members['stateLog']['leadership'], 'term'> }
  }
  /** An existing topic, from which the brokers' topic defaults are read. Default: the state topic. */
  readonly referenceTopic?: string
  /** Calls `finishCalls.serve` on another node. */
  readonly finishAt: FinishCallsOptions['send']
  /** The link's principal, such as `User:lockstep`, if its credentials do not reveal it. */
  readonly principal?: string | undefined
  /** The brokers' `allow.everyone.if.no.acl.found`. If it is undefined, the nodes probe for it. */
  readonly allowsIfNoAcl?: boolean | undefined
  /** False for mirrors that no ACL of the nodes protects. Default: true. */
  readonly hasAclFence?: boolean | undefined
  readonly appender: Pick<AppenderOptions, 'fillOffsetsPerSecond' | 'markersPerSecond' | 'producerIdExpirationMs'> & {
    readonly fillPolicy: FillPolicy
  }
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export interface ClientDestination extends DestinationAdapter {
  readonly deletions: DeletionLog
  readonly finishCalls: Pick<FinishCalls, 'serve'>
  /** Reads the topics, configs and ACLs now, as it does every few seconds. */
  poll(): Promise<void>
  /** Call this after the membership has closed, because that drains the appender. */
  close(): Promise<void>
}

interface Parts extends ClientDestinationOptions {
  readonly cache: ClusterCache
  readonly fence: ClientFence
  readonly missingOn: TopicPermissions
}

const NOT_REMOVABLE = 'the write fence cannot be removed, because'

/** Resolves when the cluster's topics, configs and ACLs are in memory. */
export async function openClientDestination(options: ClientDestinationOptions): Promise<ClientDestination> {
  const { client, members, clock, random, logger, principal, allowsIfNoAcl, hasAclFence = true } = options
  const { membership, store } = members
  const { clusterId } = await client.pool.metadata([])
  const likelyPrincipals = await likelyPrincipalsOf(client)
  const [changes, commits] = [new ChangesInFlight(clock), new ChangesInFlight(clock)]
  // A node that was frozen must not fence a topic that another node has released in the meantime.
  const underLease: SendChange = send => {
    if (!membership.hasLease()) throw new Error('this node has no lease in the group of nodes at the moment')
    return changes.track(send)
  }
  const cache = await ClusterCache.open({
    client,
    store,
    underLease,
    referenceTopic: options.referenceTopic ?? clientStateTopicName,
    clock,
    logger,
  })
  const term = (): number | undefined => members.stateLog.leadership.term
  const fence = new ClientFence({
    cache,
    store,
    changes,
    term,
    principal,
    likelyPrincipals,
    client,
    clock,
    hasAclFence,
    allowsIfNoAcl,
  })
  const parts = { ...options, cache, fence, missingOn: topicPermissions(client) }
  const topics = writerTopics(parts)
  const fillPolicy = (topicId: Uuid): FillPolicy =>
    isRepartitionTopic(cache.topicById(topicId)?.name ?? '')
      ? { ...options.appender.fillPolicy, acceptsFillers: true }
      : options.appender.fillPolicy
  const appender = openAppender({ ...options.appender, client, membership, store, topics, fillPolicy, clock, logger })
  // The owner of a partition changes the cleanup policy for records without a key, which must not follow the release.
  const finish: ClientAppender['finish'] = (...request) =>
    appender.finish(...request).finally(() => changes.outlastLost())
  const calls = new FinishCalls({ appender: { finish }, membership, send: options.finishAt, clock })
  const coordinates = (): boolean => term() !== undefined
  const admin = new TopicAdmin(client, cache, fence, term)
  const { missingOnGroups, ...groups } = clientGroups({ client, mayWrite: coordinates, commits, clock, random })
  const hasOtherNodes = (): boolean => membership.liveNodes().length > 1
  const needsState = (): boolean => coordinates() || !membership.hasLease()
  const stateBrokers = new StateBrokers({ client, topics: cache.topics, needsState, hasOtherNodes, clock })
  const openLog = logOpener(parts, appender, topics)
  const fillers = new FillerWatch({
    store,
    clock,
    isClean: async (topicId, partition, endOffset) =>
      (await appender.openForReading(topicId, partition)).state().logEndOffset >= endOffset &&
      (await appender.visibleFillers(topicId, partition)) === undefined,
  })
  const searches = new SearchWatch(appender, clock)
  const takeover = new ClientTakeover({
    client,
    cache,
    fence,
    appender,
    missingAccess: (topic, replacesDeny) => missingAccess(parts, topic, replacesDeny),
    missingToDelete: topic => missingToDelete(parts, topic),
    clock,
  })

  const listeners = new Set<() => void>()
  const onTopicsChanged = (): void => {
    for (const listener of listeners) listener()
  }
  const subscriptions = [
    membership.onChanged(onTopicsChanged),
    membership.onDrain(() => appender.drain()),
    membership.onDrain(() => changes.drain()),
    membership.onDrain(() => commits.drain()),
  ]
  cache.start({
    onTopicsChanged,
    onDisturbed: topicIds => fence.disturbed(topicIds),
    async onDeleted(topic) {
      searches.forget(topic.topicId)
      membership.forget(topic.topicId)
      fence.configs.releases.end(topic.topicId)
      if (!coordinates()) return false
      await Promise.all([appender.forget(topic.topicId, topic.partitions), fence.configs.forget(topic)])
      return true
    },
  })

  return {
    ...groups,
    get shareGroups() {
      return cache.facts.hasShareGroups ? groups.shareGroups : undefined
    },
    clusterId,
    topic(name) {
      const found = cache.topics.byName(name)
      return found && cache.topicById(found.topicId)
    },
    topicNames: () => cache.topics.all().map(({ name }) => name),
    topicById: topicId => cache.topicById(topicId),
    defaultTopicConfig: key => cache.defaultConfig(key),
    topicConfig: (topicId, key) => cache.config(topicId, key),
    // A release must not depend on a default that has changed since the last sync.
    needsOverride: (key, value) => fence.overriddenConfigs.has(key) || !cache.isDefault(key, value),
    onTopicsChanged(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    leads: (topicId, partition) => membership.owns(topicId, partition),
    openNodeLog: openLog,
    openLog,
    lacksFlush: true,
    appender,
    deletions: appender.deletions,
    handOver: clientHandOver({ cache, appender, calls, fence, releaseFault: releaseCheck(parts) }),
    fence,
    takeover,
    reverseLimits: () => takeover.reverseLimits(),
    missingPermissions: names => missingAsStandby({ ...parts, missingOnGroups }, names),
    // A cluster that does not respond shows in `conditions`.
    refreshTopics: () =>
      cache.topics.poll([]).then(
        () => true,
        () => false,
      ),
    async refreshTopicConfigs(topicId) {
      const topic = cache.topicById(topicId)
      const unreadable = topic && (await cache.configs.loadOrReason(topic))
      if (unreadable) throw new Error(unreadable)
    },
    conditions(mirror) {
      const ofCluster = [
        ...condition('STALE_METADATA', cache.staleReason()),
        ...condition('LINK_STATE_BLOCKED', stateBrokers.blocker()),
      ]
      if (!mirror) return ofCluster
      const { topicId, name, isStopped } = mirror
      const partitions = cache.topicById(topicId)?.partitions ?? 0
      return [
        ...ofCluster,
        ...condition('CONFIGS_UNREADABLE', !isStopped && cache.configs.unreadableReason(mirror)),
        ...condition('TIME_SEARCH_FAILS', searches.warning(topicId, partitions)),
        ...condition('VISIBLE_FILLERS', !isStopped && fillers.warning(topicId, partitions)),
        ...condition('FENCE_NOT_REMOVABLE', !isStopped && releaseBlocker(parts, name)),
      ]
    },
    previewMirror: mirror => previewMirror(parts, mirror),
    replicaRules: clientReplicaRules(options, cache.topics),
    fillers: {
      needConsent: !options.appender.fillPolicy.acceptsFillers,
      async accept(topicId) {
        if (this.needConsent) await appender.acceptFillers(topicId, cache.requireTopic(topicId).partitions)
      },
    },
    acls: () => fence.acls.intended(),
    refreshAcls: () => fence.acls.refresh(),
    hasLogin: user => cache.facts.scramUsers.has(user),
    describeAccess: () => describeAccess(parts),
    createTopic: (request, how) => admin.create(request, how),
    refusalWithoutFence: async () => undefined,
    createPartitions: (topicId, count) => admin.grow(topicId, count),
    alterTopicConfigs: async (topicId, changes) => await cache.configs.alter(cache.requireTopic(topicId), changes),
    createAcls: acls => fence.acls.create(acls),
    deleteAcls: acls => fence.acls.deleteAcls(acls),
    forgetAcls: acls => fence.acls.deleteAcls(acls, { areGone: true }),
    finishCalls: calls,
    poll: () => cache.poll(),
    async close() {
      for (const unsubscribe of subscriptions) unsubscribe()
      cache.close()
      stateBrokers.close()
      calls.close()
      await appender.close()
    },
  }
}

async function describeAccess({ client, fence }: Parts): Promise<AccessFacts> {
  const [acls, scramUsers, quotas] = await Promise.all([
    fence.acls.describe(),
    sendToAny(client, describeScramUsers).catch(unread),
    sendToAny(client, describeClientQuotas).catch(unread),
  ])
  return { ...acls, scramUsers, quotas }
}

async function likelyPrincipalsOf(client: KafkaClient): Promise<string[]> {
  const names = await client.pool.userNames()
  const usesSasl = client.options.settings.security['security.protocol']?.toUpperCase().startsWith('SASL')
  return (names.length > 0 || usesSasl ? names : ['ANONYMOUS']).map(name => `User:${name}`)
}

function writerTopics({ cache, fence, members: { membership } }: Parts): WriterTopics {
  return {
    routeOf(topicId, partition) {
      const topic = cache.topics.byId(topicId)
      const found = topic && partitionOf(topic, partition)
      return found && { topic: topic.name, leader: found.leader, leaderEpoch: found.leaderEpoch }
    },
    isDeleted: topicId => cache.topics.isDeleted(topicId),
    refresh: topicId => cache.refresh(topicId),
    idAt: (brokerId, topic) => cache.topics.idAt(brokerId, topic),
    config: (topicId, key) => cache.config(topicId, key)?.value,
    configsVersion: () => cache.configsVersion,
    denialOf: topicId => fence.acls.denialOf(cache.topicById(topicId)?.name ?? ''),
    reloadConfigs: async topicId => await cache.configs.loadOrReason(cache.requireTopic(topicId)),
    async suspendCompaction(topicId, partition) {
      const topic = cache.requireTopic(topicId)
      const mayAlter = () => membership.owns(topicId, partition) && fence.acls.isFenced(topic.name)
      await fence.configs.suspendCompaction(topic, partition, mayAlter)
    },
    resumeCompaction: (topicId, partition) => fence.configs.resumeCompaction(topicId, partition),
  }
}

function logOpener(
  { client, clock }: Parts,
  appender: ClientAppender,
  topics: WriterTopics,
): (topicId: Uuid, partition: number) => Promise<NodeLog> {
  const riskOf = retentionRisks(client, clock)
  return async (topicId, partition) => {
    const log = await appender.openForReading(topicId, partition).catch(error => {
      // The engine would take a SourceError for a fault of the link's source.
      throw error instanceof SourceError ? new MirrorLogConflict(error.message) : error
    })
    const retentionBytesAtRisk: NodeLog['retentionBytesAtRisk'] = async limits => {
      const route = topics.routeOf(topicId, partition)
      if (!route) throw new Error(`topic ${topicId} does not exist on this cluster`)
      return await riskOf({ ...route, partition }, log, limits)
    }
    return Object.assign(log, { retentionBytesAtRisk })
  }
}

/** Only the controller can remove a fence, and only for a principal that may change its configs and ACLs. */
function releaseCheck(parts: Parts): ClientHandOverOptions['releaseFault'] {
  const { client, clock, cache, missingOn } = parts
  const controllerFault = controllerCheck(client, clock)
  return async (topicId, action) => {
    const fault = await controllerFault()
    if (fault !== undefined) return fault
    const { name } = cache.requireTopic(topicId)
    // A failover finishes with the fence's configs.
    const [missing] = action === 'promote' ? await missingOn(name, ['ALTER_CONFIGS']).catch(() => []) : []
    return missing === undefined ? releaseBlocker(parts, name) : `${NOT_REMOVABLE} ${missing}`
  }
}

function releaseBlocker({ fence }: Parts, topic: string): string | undefined {
  if (fence.isRemovable(topic)) return undefined
  return `${NOT_REMOVABLE} ${missingPermission({ operation: 'ALTER', resource: 'CLUSTER' })}`
}

async function previewMirror(parts: Parts, mirror: PlannedMirror): Promise<Warning[]> {
  const { client, cache, fence, appender } = parts
  const { topic, configs, source } = mirror
  await fence.acls.prepare()
  const unfenced = fence.weakness(topic)
  const missing = await missingAccess(parts, topic)
  const stalls = missing.map(cause => `Mirroring "${topic}" can stall, because ${cause}`)
  const warnings = coded('MIRROR_PREVIEW', ...stalls, unfenced)
  if (!source) return warnings
  const copy = {
    topic,
    isBrief: mirror.isBrief === true,
    startOffsets: source.startOffsets,
    sample: await sampleSource(source),
    isCompacted: configs.get('cleanup.policy')?.includes('compact') === true,
    usesLogAppendTime: configs.get('message.timestamp.type') === 'LogAppendTime',
  }
  const statement = previewCopy(copy, {
    policy: appender.fillPolicy,
    mayWriteMarkers: cache.facts.mayWriteMarkers,
    brokers: Math.max(1, client.pool.brokers.length),
    roundTripMs: await client.timeout.run(signal => client.pool.sendToAny(async to => to.roundTripMs, signal)),
    fillOffsetsPerSecond: appender.fillOffsetsPerSecond ?? FILL_OFFSETS_PER_SECOND,
    markersPerSecond: appender.markersPerSecond ?? MARKERS_PER_SECOND,
  })
  return [...statement, ...warnings]
}
