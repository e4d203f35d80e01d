/** Removes what the nodes of joined mode or client mode keep in a Kafka cluster, once the last node has stopped. */

import { changeTopicsWithinQuota } from '../../adapters/destination/client/cache/controller-requests.ts'
import { isProbe } from '../../adapters/destination/client/fence/default-access.ts'
import { storedGrants } from '../../adapters/destination/client/fence/kept-access.ts'
import { clientStateTopicName, nodesGroupId } from '../../adapters/destination/client/members/names.ts'
import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { aclKey } from '../../broker/metadata/acl.ts'
import { listed } from '../../core/listed.ts'
import { randomUuid, ZERO_UUID } from '../../core/uuid.ts'
import { checkRemoval, coveredBy } from '../../core/vocabulary/evidence.ts'
import { membersText } from '../../core/vocabulary/group-members.ts'
import { deleteAcls } from '../../kafka/client/acl-requests.ts'
import { unregisterBroker } from '../../kafka/client/cluster-requests.ts'
import { deleteGroup } from '../../kafka/client/group-changes.ts'
import { requestMetadata } from '../../kafka/client/metadata-request.ts'
import { deleteTopics } from '../../kafka/client/topic-requests.ts'
import type { Acl } from '../../kafka/protocol/admin-entries.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { DesiredState } from '../../link/state/desired-state.ts'
import { recordKinds } from '../../link/state/records/state-key.ts'
import { checkCall, checkResult, type HostCluster, type HostTopic } from '../host-cluster/host-cluster.ts'
import { fetchLinkState } from '../host-cluster/link-state.ts'
import { topicsWithoutRunningNodes } from '../host-cluster/running-nodes.ts'
import { clientModeState } from './link-states.ts'

export interface Traces {
  /** The broker ids of joined nodes. */
  readonly nodes: readonly number[]
  readonly groups: readonly string[]
  /** Those that the nodes have created for themselves. */
  readonly acls: readonly Acl[]
  readonly topics: readonly string[]
  /** An operator's ACLs on Lockstep's resources. They stay. */
  readonly otherAcls: readonly Acl[]
  /** The topics and groups with Lockstep's prefix whose names no node gives. They stay. */
  readonly otherNames: readonly string[]
}

const OWN_PREFIX = '__lockstep_'
/** The names that nodes give. A check that was killed leaves those with a random part. */
const OWN_TOPICS = {
  reason: 'reserved_name',
  pattern: /^__lockstep_((client_)?(state|inbox)|(.+_)?status|check_[0-9a-f]{12}_[a-z]+)$/,
} as const
const OWN_GROUPS = { reason: 'reserved_name', pattern: /^__lockstep_(nodes|check_[0-9a-f]{12})$/ } as const
const STOP_THEM = 'Stop all Lockstep nodes first.'

/**
 * Changes nothing. Rejects if a node runs, a link exists, or either is unknown. `nodeIds` are the broker ids that the
 * operator has named as those of nodes.
 */
export async function findTraces(cluster: HostCluster, nodeIds: readonly number[] = []): Promise<Traces> {
  await requireAllTopicsVisible(cluster)
  const all = await cluster.topics()
  const names = all.map(({ name }) => name)
  const topics = coveredBy(names, OWN_TOPICS)
  const nodes = topics.includes(stateTopicName) ? await joinedNodes(cluster, nodeIds) : []
  const grants = topics.includes(clientStateTopicName) ? await clientGrants(cluster) : []
  const groupIds = await cluster.retrying(() => cluster.groups())
  const groups = coveredBy(groupIds, OWN_GROUPS)
  const acls = (await cluster.kafka.describeAcls()) ?? []
  const granted = new Set(grants.map(aclKey))
  const isOurs = (acl: Acl): boolean => granted.has(aclKey(acl)) || isProbe(acl)
  return {
    nodes,
    groups,
    acls: acls.filter(isOurs),
    topics: topics.sort(),
    otherAcls: acls.filter(acl => !isOurs(acl) && acl.resourceName.startsWith('__lockstep')),
    otherNames: [
      ...names.filter(name => !topics.includes(name)),
      ...groupIds.filter(id => !groups.includes(id)),
    ].filter(name => name.startsWith(OWN_PREFIX)),
  }
}

/** Kafka leaves the topics that a principal may not describe out of a list, but refuses a request that names one. */
async function requireAllTopicsVisible(cluster: HostCluster): Promise<void> {
  const topics = [stateTopicName, clientStateTopicName, `any-${randomUuid()}`]
  const response = await cluster.send('any', to => requestMetadata(to, topics))
  if (response.topics.some(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED))
    throw new Error("cannot list all topics. Use a super user in --command-config, or grant Describe on the topic '*'.")
}

/** Clients cannot see which registration is a node's. Without links, a node has replicas only of its own topics. */
async function joinedNodes(cluster: HostCluster, nodeIds: readonly number[]): Promise<number[]> {
  const all = await topicsWithoutRunningNodes(cluster, [], STOP_THEM)
  requireNoLinks(await cluster.retrying(() => fetchLinkState(cluster)))
  const replicasOf = ({ partitions }: HostTopic): number[] => partitions.flatMap(({ replicaNodes }) => replicaNodes)
  const { own = [], others = [] } = Object.groupBy(all, ({ name }) =>
    OWN_TOPICS.pattern.test(name) ? 'own' : 'others',
  )
  const stopped = [...new Set(own.flatMap(replicasOf))].filter(id => !cluster.brokerIds.includes(id))
  for (const id of stopped) {
    const held = others.filter(topic => replicasOf(topic).includes(id)).map(({ name }) => name)
    if (held.length > 0)
      throw new Error(
        `broker ${id} is not running, and has replicas of ${listed(held)}. ` +
          'Start it if it is a Kafka broker. If it is a Lockstep node, reassign those partitions.',
      )
  }
  // ACLs can hide the other topics of a Kafka broker. Only the first replica of the state topic is sure to be a node.
  const [node] = own.filter(({ name }) => name === stateTopicName).flatMap(replicasOf)
  const broker = stopped.find(id => id !== node && !nodeIds.includes(id))
  if (broker !== undefined)
    throw new Error(
      `broker ${broker} is not running. Start it if it is a Kafka broker. ` +
        'If it is a Lockstep node, name it in --node-ids.',
    )
  return stopped
}

async function clientGrants(cluster: HostCluster): Promise<Acl[]> {
  const { hasMembers, members } = await cluster.retrying(() => cluster.members(nodesGroupId))
  if (hasMembers) throw new Error(`a node in client mode is running${membersText(members)}. ${STOP_THEM}`)
  const { state, stored } = await clientModeState(cluster)
  requireNoLinks(state)
  return storedGrants(stored)
}

/** Only a link's deletion releases its mirrors and subjects. */
export function requireNoLinks(state: DesiredState): void {
  // The zero id is the scope of the records that belong to no link, and of those with an unreadable key.
  const problem =
    state.unreadable().find(({ key }) => key.kind === recordKinds.link)?.reason ?? state.problemOf(ZERO_UUID)
  if (problem !== undefined)
    throw new Error(
      `cannot check whether the cluster has a link: ${problem}. ` +
        'Run this command with the Lockstep version that wrote the record, or a newer one. ' +
        `If the record is damaged, check that no topic is still a mirror, and delete the ${OWN_PREFIX} topics with Kafka's tools.`,
    )
  const names = [...state.links()].map(({ name }) => name)
  if (names.length > 0)
    throw new Error(`the cluster has these links: ${listed(names)}. Start a node, and run \`lockstep link delete\`.`)
}

/** The state topics go last, so that a repeated run finds whatever is left. */
export async function removeTraces(cluster: HostCluster, confirmed: Traces): Promise<void> {
  // A node may have started, and a link may have been created, while the operator was reading the list.
  const found = await findTraces(cluster, confirmed.nodes)
  const { groups, topics } = confirmed
  const nodes = confirmed.nodes.filter(id => found.nodes.includes(id))
  const ownAcls = { reason: 'ownership_record', recorded: found.acls } as const
  const acls = coveredBy(confirmed.acls, ownAcls)
  checkRemoval('group', groups, OWN_GROUPS)
  const isState = (name: string): boolean => name === stateTopicName || name === clientStateTopicName
  const step = <T extends { errorCode: number }>(action: string, absent: number, send: () => Promise<readonly T[]>) =>
    cluster.retrying(async () => {
      for (const result of await send()) if (result.errorCode !== absent) checkResult(result, action)
    })
  for (const brokerId of nodes)
    await step(`unregister node ${brokerId}`, ErrorCode.BROKER_ID_NOT_REGISTERED, async () => [
      await cluster.send('any', to => unregisterBroker(to, brokerId)),
    ])
  for (const id of groups)
    await step(`delete group ${id}`, ErrorCode.GROUP_ID_NOT_FOUND, async () => [
      await cluster.send(await cluster.coordinatorOf(id), to => deleteGroup(to, id)),
    ])
  if (acls.length > 0)
    await step("delete the nodes' ACLs", ErrorCode.NONE, () => cluster.send('any', to => deleteAcls(to, acls)))
  for (const names of [topics.filter(name => !isState(name)), topics.filter(isState)])
    if (names.length > 0)
      await step(`delete ${listed(names)}`, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, () =>
        checkCall(
          changeTopicsWithinQuota(cluster.kafka, (to, signal) => deleteTopics(to, names, OWN_TOPICS, { signal })),
          'delete topics',
        ),
      )
}
