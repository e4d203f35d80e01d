/**
 * Carries out the kill switch's plan for one topic. Every step can be repeated. The size limit is removed last, so a
 * run that is interrupted leaves a fenced topic, which the next run completes.
 */

import { type ConfigChanges, isConfigRefusal } from '../../adapters/destination/accepted-configs.ts'
import { type ConfigTarget, changeConfigs } from '../../adapters/destination/config-changes.ts'
import { allowAll, denyWrite } from '../../adapters/destination/joined/fence-values.ts'
import { type AclEntry, AclPermission } from '../../broker/metadata/acl.ts'
import type { ApiError } from '../../broker/metadata/api-error.ts'
import { isRefusal } from '../../broker/metadata/missing-permission.ts'
import { blocksHandOver } from '../../broker/metadata/placement/reassignment.ts'
import { checkRemoval, type RemovalEvidence } from '../../core/vocabulary/evidence.ts'
import { deleteAcls } from '../../kafka/client/acl-requests.ts'
import { alterConfigs } from '../../kafka/client/config-requests.ts'
import { listReassignments, reassignPartitions } from '../../kafka/client/topic-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { checkCall, checkResult, type HostCluster, transientError } from '../host-cluster/host-cluster.ts'
import { type GroupReset, type ResetRequest, resetGroups } from './group-resets.ts'
import { describeProducers, hasOpenTransaction } from './partition-producers.ts'
import { hasFenceLimit, type TopicPlan } from './topic-plan.ts'

const FENCE_KEY = 'max.message.bytes'

const isDeny = ({ permissionType }: AclEntry): boolean => permissionType === AclPermission.DENY

/** Resolves once the controller has removed the fence. */
export async function unfenceTopic(
  cluster: HostCluster,
  plan: TopicPlan,
  groups: ResetRequest,
): Promise<{ resets: GroupReset[]; warnings: string[] }> {
  const { name } = plan.topic
  await cluster.retrying(() => cancelCopies(cluster, plan))
  // A reassignment to in-sync replicas completes at once. One that names a lagging replica would wait for it.
  await cluster.retrying(() => reassign(cluster, name, plan.inSync))
  await cluster.retrying(() => requireAssignment(cluster, plan))
  if (plan.holdsSourceProducers) await cluster.retrying(() => abortTransactions(cluster, name))
  // The lagging replicas return even after a refusal, because the next run would not know them.
  const { resets, warnings } = await resetGroups(cluster, plan, groups).finally(async () => {
    if (String(plan.replicas) !== String(plan.inSync))
      await cluster.retrying(() => reassign(cluster, name, plan.replicas))
  })
  const ofFence = {
    reason: 'ownership_record',
    recorded: [denyWrite(name), ...(plan.mirror ? [allowAll(name)] : [])],
  } as const
  // The ACLs go first. A later run or a node takes those of a topic without the size limit for its users'.
  for (const acl of plan.acls) await cluster.retrying(() => deleteAcl(cluster, acl, ofFence))
  return { resets, warnings: [...warnings, ...(await cluster.retrying(() => restoreConfigs(cluster, plan)))] }
}

/**
 * Resolves once every broker has applied the removal. Until then, it rejects writes with errors that clients do not
 * retry.
 */
export function awaitWritable(cluster: HostCluster, { topic: { name }, acls }: TopicPlan): Promise<void> {
  const hasFence = async (broker: number): Promise<boolean> => {
    const limit = await checkCall(cluster.client.topicConfig(broker, name, FENCE_KEY), 'describe configs')
    if (hasFenceLimit(new Map([[FENCE_KEY, limit]]))) return true
    return acls.some(isDeny) && (await checkCall(cluster.client.deniesWrites(broker, name), 'describe ACLs'))
  }
  return cluster.retrying(async () => {
    for (const broker of cluster.brokerIds)
      if (await hasFence(broker))
        throw transientError(`broker ${broker} is behind on metadata and has not removed the write fence`)
  })
}

/** A reassignment that only removes replicas inherits the adding replicas of a pending one, and would wait for them. */
async function cancelCopies(cluster: HostCluster, { topic: { name }, inSync }: TopicPlan): Promise<void> {
  const pending = await cluster.send('any', to => listReassignments(to, name, [...inSync.keys()]))
  checkResult(pending, 'list the pending reassignments')
  const partitions = pending.topics
    .flatMap(topic => topic.partitions)
    .filter(({ partitionIndex, addingReplicas }) => blocksHandOver(addingReplicas, inSync[partitionIndex] ?? []))
    .map(({ partitionIndex }) => ({ partitionIndex, replicas: null }))
  if (partitions.length === 0) return
  for (const result of await cluster.send('any', to => reassignPartitions(to, name, partitions)))
    if (result.errorCode !== ErrorCode.NO_REASSIGNMENT_IN_PROGRESS) checkResult(result, 'cancel a pending reassignment')
}

async function reassign(cluster: HostCluster, name: string, assignment: TopicPlan['replicas']): Promise<void> {
  const partitions = assignment.map((replicas, partitionIndex) => ({ partitionIndex, replicas: [...replicas] }))
  for (const result of await cluster.send('any', to => reassignPartitions(to, name, partitions))) {
    // Since 4.3.2, Kafka rejects every assignment that names a cordoned broker, even one that already has the replica.
    const isCordoned = /cordon/i.test(result.errorMessage ?? '')
    checkResult(result, `reassign the partitions${isCordoned ? " until you clear the broker's cordoned.log.dirs" : ''}`)
  }
}

async function requireAssignment(cluster: HostCluster, { topic, inSync }: TopicPlan): Promise<void> {
  for (const broker of cluster.brokerIds) {
    const [seen] = await cluster.topics([topic.name], broker)
    if (!seen?.partitions.every(({ replicaNodes }, partition) => String(replicaNodes) === String(inSync[partition])))
      throw transientError(`broker ${broker} has not applied the reassignment`)
  }
}

async function abortTransactions(cluster: HostCluster, name: string): Promise<void> {
  const topics = await cluster.topics([name])
  if (topics.some(({ partitions }) => partitions.some(({ leaderId }) => leaderId < 0)))
    throw transientError('a partition has no leader')
  for (const producer of (await describeProducers(cluster, topics)).filter(hasOpenTransaction)) {
    const { leader, partition, producerId } = producer
    const call = cluster.client.abortTransaction(leader, { topic: name, partition, producer })
    await checkCall(call, `abort the transaction of producer ${producerId} in partition ${partition}`)
  }
}

async function deleteAcl(cluster: HostCluster, acl: AclEntry, evidence: RemovalEvidence<AclEntry>): Promise<void> {
  checkRemoval('ACL', [acl], evidence)
  for (const result of await cluster.send('any', to => deleteAcls(to, [acl])))
    checkResult(result, 'delete an ACL of the write fence')
}

/** Resolves to warnings. The brokers' defaults are unknown here, so only an override has a nearest value. */
async function restoreConfigs(cluster: HostCluster, plan: TopicPlan): Promise<string[]> {
  const { name } = plan.topic
  const send = async (changes: ConfigChanges, validateOnly: boolean): Promise<ApiError> => {
    const [result] = await cluster.send('any', to => alterConfigs(to, 'topic', [{ name, changes }], { validateOnly }))
    if (!result) throw transientError('the controller returned no result')
    if (!isConfigRefusal(result.errorCode) || isRefusal(result.errorCode))
      checkResult(result, 'restore the topic configs')
    return result
  }
  const target: ConfigTarget = {
    overrides: new Map([...plan.fencedConfigs].map(([key, value]) => [key, value ?? ''])),
    defaultOf: () => undefined,
    validate: changes => send(changes, true),
    alter: changes => send(changes, false),
  }
  const refused = await changeConfigs(target, plan.configs)
  const blocker = refused.find(({ key, kept }) => hasFenceLimit(new Map([[key, kept]])))
  if (blocker) throw new Error(`cannot restore the topic configs: ${blocker.reason}`)
  return refused.map(
    ({ key, wanted, kept, reason }) =>
      `"${name}" has ${key}=${kept}, because the cluster refuses ${wanted || 'its default'} (${reason}). ` +
      'Change it with kafka-configs.sh.',
  )
}
