/** The kill switch makes mirror topics writable through the Kafka brokers alone, when no Lockstep node is running. */

import { denyWrite, isFenceAcl } from '../../adapters/destination/joined/fence-values.ts'
import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { AclPermission, aclKey } from '../../broker/metadata/acl.ts'
import { mapBounded } from '../../core/async/bounded-work.ts'
import { messageOf } from '../../core/errors.ts'
import type { Acceptance } from '../../core/vocabulary/losses.ts'
import { LinkConfigs } from '../../link/config/link-configs.ts'
import { DesiredState } from '../../link/state/desired-state.ts'
import { keptDenyText, keptFenceAcls } from '../../link/tasks/acls/fence-acls.ts'
import { uncoveredGroupWarnings } from '../../link/tasks/recovery/uncovered-groups.ts'
import type { HostCluster, HostTopic } from '../host-cluster/host-cluster.ts'
import { fetchLinkState } from '../host-cluster/link-state.ts'
import { topicsWithoutRunningNodes } from '../host-cluster/running-nodes.ts'
import { type GroupReset, resetGroups } from './group-resets.ts'
import { dropLostRounds } from './lost-ends.ts'
import { describeProducers, type PartitionProducer } from './partition-producers.ts'
import { findCollisions, highestIssuedId, type ProducerCollision, skipProducerIds } from './producer-collisions.ts'
import { planRetention } from './retention-risk.ts'
import { type Rewind, rewindsOf } from './rewind-points.ts'
import { planTopic, type TopicPlan } from './topic-plan.ts'
import { awaitWritable, unfenceTopic } from './unfence-topic.ts'

export interface KillSwitchRequest extends Acceptance {
  /** If empty, all mirrors of `link`, or of every link. */
  readonly topics: readonly string[]
  readonly link: string | undefined
  readonly keepRetention: boolean
  readonly keepAllowAcl: boolean
}

/** A topic with neither a plan nor an error is already released. */
export interface TopicOutcome {
  readonly name: string
  readonly plan?: TopicPlan | undefined
  readonly error?: string
  /** True if a DENY WRITE for `User:*` stays, so that the topic is read-only. */
  readonly keepsDeny?: boolean
  /** An estimate. Undefined if it is unknown. */
  readonly retentionBytesAtRisk?: number | undefined
  /** The groups that return to the recovery point, or to the log end. */
  readonly resets?: readonly GroupReset[]
  readonly rewinds?: readonly Rewind[]
  /** The source's producers that the topic's partitions remember. */
  readonly producers: readonly PartitionProducer[]
}

export interface KillSwitchReport extends Acceptance {
  readonly state: DesiredState
  readonly topics: readonly TopicOutcome[]
  /** Undefined if the check failed. A warning then gives the reason. */
  readonly collisions: readonly ProducerCollision[] | undefined
  readonly warnings: readonly string[]
}

const TOPICS_IN_FLIGHT = 16

/** The dry run. Sends only read requests. */
export async function planKillSwitch(cluster: HostCluster, request: KillSwitchRequest): Promise<KillSwitchReport> {
  const all = await topicsWithoutRunningNodes(cluster, request.topics)
  const warnings: string[] = []
  const state = await fetchLinkState(cluster).catch(error => {
    const problem = `${stateTopicName} is unavailable: ${messageOf(error)}`
    if (request.topics.length === 0) throw new Error(`${problem}. Name the mirror topics instead.`)
    warnings.push(`${problem}. Source producers in former mirror topics may be listed as colliding.`)
    return new DesiredState()
  })
  const acls = await removableAcls(cluster, state, request)
  const byName = new Map(all.map(topic => [topic.name, topic]))
  const ofState = byName.get(stateTopicName)?.partitions[0]?.replicaNodes ?? []
  const firstRunning = ofState.findIndex(id => cluster.brokerIds.includes(id))
  const nodeIds = ofState.slice(0, Math.max(firstRunning, 0))
  const names = selectedTopics(state, all, request)
  await dropLostRounds(cluster, state, all)
  const allRewinds = rewindsOf(state)
  const topics = await mapBounded(names, TOPICS_IN_FLIGHT, async (name): Promise<TopicOutcome> => {
    try {
      const topic = byName.get(name)
      if (!topic) throw new Error('it does not exist, or the principal may not describe it')
      const records = [...state.mirrorsOfTopic(topic.topicId)]
      const mirror = records.find(record => record.state !== 'STOPPED') ?? records[0]
      const configs = await cluster.configs('any', 'topic', name)
      const link = mirror && state.link(mirror.linkId)
      const linkKeepsRetention = link && new LinkConfigs(link.configs).must('mirror.keep.retention.on.failover')
      const facts = {
        topic,
        mirror,
        configs,
        acls,
        keptAcls: mirror && keptFenceAcls(state, mirror),
        brokerIds: cluster.brokerIds,
        nodeIds,
        keepRetention: request.keepRetention || (mirror?.stopping?.keepsRetention ?? linkKeepsRetention ?? false),
      }
      const intended = planTopic(facts)
      // Once clients may have written, the groups may have run here.
      const ofLink = (mirror && intended?.holdsSourceProducers && allRewinds.get(mirror.linkId)) || []
      const rewinds = ofLink.filter(({ own }) => own.topic === name)
      const groups =
        intended && (await resetGroups(cluster, intended, { ...request, state, rewinds, validateOnly: true }))
      const retention = intended && (await planRetention(cluster, { plan: intended, state, rewinds }))
      const plan = retention?.mustKeep ? planTopic({ ...facts, keepRetention: true }) : intended
      warnings.push(...(groups?.warnings ?? []), ...(retention?.warnings ?? []))
      const describe = async () => describeProducers(cluster, await cluster.topics([name]))
      const deny = aclKey(denyWrite(name))
      return {
        name,
        plan,
        keepsDeny: acls.has(deny) && !plan?.acls.some(acl => aclKey(acl) === deny),
        retentionBytesAtRisk: retention?.bytesAtRisk,
        resets: groups?.resets ?? [],
        rewinds,
        producers: plan?.holdsSourceProducers ? await cluster.retrying(describe) : [],
      }
    } catch (error) {
      return { name, error: messageOf(error), producers: [] }
    }
  })
  const mirrored = topics.flatMap(({ producers }) => producers)
  const collisions = await cluster
    .retrying(() => findCollisions(cluster, state, mirrored))
    .catch(error => {
      warnings.push(`Producer ids were not checked: ${messageOf(error)}. Any existing producer may be at risk.`)
      return undefined
    })
  for (const { name, plan, keepsDeny } of topics)
    warnings.push(...(plan?.warnings ?? []), ...(keepsDeny ? [`${keptDenyText(`"${name}"`)}.`] : []))
  for (const link of state.links()) {
    // Without a node, no mirror advances, and a group's output may be released in another run.
    const running = state.mirrorsOf(link.linkId).filter(mirror => mirror.state !== 'STOPPED')
    const outputs = new Set(running.map(({ mirrorTopic }) => mirrorTopic))
    const named = new Set(topics.flatMap(({ name }) => (outputs.has(name) ? name : [])))
    const rewound = new Set(topics.flatMap(({ rewinds = [] }) => rewinds.map(({ own }) => own)))
    const isSkipped = (group: string, topic: string, partition: number): boolean =>
      state
        .groupOffsets(link.linkId, group)
        .some(own => own.topic === topic && own.partition === partition && rewound.has(own))
    warnings.push(...uncoveredGroupWarnings(state, link, { topics: named, outputs, isSkipped }).values())
  }
  return { state, topics, collisions, warnings, accept: request.accept }
}

/** Carries out a dry run's plans. A topic that fails does not stop the others. */
export async function runKillSwitch(cluster: HostCluster, planned: KillSwitchReport): Promise<KillSwitchReport> {
  // A node may have started while the operator was reading the plan.
  await topicsWithoutRunningNodes(
    cluster,
    planned.topics.map(({ name }) => name),
  )
  const mirrored = planned.topics.flatMap(({ producers }) => producers)
  const warnings = [...planned.warnings, ...(await skipProducerIds(cluster, highestIssuedId(mirrored)))]
  const unfenced = await mapBounded(planned.topics, TOPICS_IN_FLIGHT, async (topic): Promise<TopicOutcome> => {
    try {
      const { plan, rewinds = [] } = topic
      if (!plan) return topic
      const { resets, warnings: more } = await unfenceTopic(cluster, plan, { ...planned, rewinds, validateOnly: false })
      warnings.push(...more.filter(warning => !warnings.includes(warning)))
      return { ...topic, resets }
    } catch (error) {
      return { ...topic, error: `${messageOf(error)}. Run the command again to continue` }
    }
  })
  // All topics wait together, so that they share their requests and a lagging broker delays the set only once.
  const topics = await Promise.all(
    unfenced.map(async (topic): Promise<TopicOutcome> => {
      try {
        if (topic.plan && topic.error === undefined) await awaitWritable(cluster, topic.plan)
        return topic
      } catch (error) {
        return { ...topic, error: `${messageOf(error)}. Writes can fail until all brokers have caught up` }
      }
    }),
  )
  return { ...planned, topics, warnings }
}

function selectedTopics(state: DesiredState, all: readonly HostTopic[], { topics, link }: KillSwitchRequest): string[] {
  if (topics.length > 0) return [...new Set(topics)]
  const linkId = link === undefined ? undefined : state.linkByName(link)?.linkId
  if (link !== undefined && linkId === undefined) throw new Error(`cluster link "${link}" not found`)
  const mirrors = [...state.mirrors()].filter(mirror => mirror.state !== 'STOPPED' || mirror.retryWindow)
  // The topic of an unfinished creation is fenced too, if it exists.
  const creations = [...state.creations()].filter(({ mirrorTopic }) => all.some(({ name }) => name === mirrorTopic))
  const selected = [...mirrors, ...creations].filter(mirror => linkId === undefined || mirror.linkId === linkId)
  return [...new Set(selected.map(({ mirrorTopic }) => mirrorTopic))].sort()
}

/**
 * A fence includes ALLOW ALL only with `allow.everyone.if.no.acl.found=true`; otherwise such an ACL is the operator's.
 * Kafka reveals whether that property is set but not its value, hence `keepAllowAcl`.
 */
async function removableAcls(
  cluster: HostCluster,
  state: DesiredState,
  request: KillSwitchRequest,
): Promise<Set<string>> {
  const described = await cluster.kafka.describeAcls()
  const [broker] = cluster.brokerIds
  if (!described || broker === undefined) return new Set()
  const configs = await cluster.configs(broker, 'broker', String(broker))
  const removesAllow = configs.has('allow.everyone.if.no.acl.found') && !request.keepAllowAcl
  const synced = new Set([...state.links()].flatMap(({ linkId }) => state.ownedAcls(linkId).map(aclKey)))
  const removable = described
    .filter(isFenceAcl)
    .filter(acl => acl.permissionType === AclPermission.DENY || (removesAllow && !synced.has(aclKey(acl))))
  return new Set(removable.map(aclKey))
}
