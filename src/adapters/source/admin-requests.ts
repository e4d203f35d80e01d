/** The requests of a cutover: ACL changes, each broker's view of ACLs, log end offsets, producers, users and quotas. */

import { createAcls, deleteAcls, describeAcls } from '../../kafka/client/acl-requests.ts'
import type { BrokerClient } from '../../kafka/client/broker-client.ts'
import { clusterOperations, featureLevel, requestCluster } from '../../kafka/client/cluster-requests.ts'
import { describeClassicGroups } from '../../kafka/client/group-members.ts'
import type { KafkaClient } from '../../kafka/client/kafka-client.ts'
import { DEBUGGING_REPLICA, describeProducers, LATEST } from '../../kafka/client/partition-requests.ts'
import { partitionSizes } from '../../kafka/client/partition-sizes.ts'
import type { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import { perBroker } from '../../kafka/client/shared-requests.ts'
import { sourceErrorForCode, sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { over } from '../../kafka/client/transaction-requests.ts'
import {
  findTransactions,
  type UnfinishedTransaction,
  unfinishedTransactions,
} from '../../kafka/client/unfinished-transactions.ts'
import { describeClientQuotas, describeScramUsers } from '../../kafka/client/user-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { DescribeGroupsApi } from '../../kafka/protocol/messages/15-describe-groups.ts'
import { DescribeClusterApi } from '../../kafka/protocol/messages/60-describe-cluster.ts'
import { ListTransactionsApi } from '../../kafka/protocol/messages/66-list-transactions.ts'
import { type AclBinding, type ClientQuota, type SourceAdmin, SourceError } from '../../link/ports/index.ts'
import { onNewConnection } from './topic-requests.ts'

const ALTER = 7
const DESCRIBE = 8
/** A KRaft controller accepts at most 10,000 records per operation. */
const ACLS_PER_REQUEST = 2000

export function sourceAdmin({ pool, brokers: client, connections, timeout }: KafkaClient): SourceAdmin {
  const sizeOf = perBroker(connections, partitionSizes)
  const inPortions = (change: typeof createPortion) => async (acls: readonly AclBinding[], signal: AbortSignal) => {
    for (let from = 0; from < acls.length; from += ACLS_PER_REQUEST)
      await timeout.run(stop => change(pool, acls.slice(from, from + ACLS_PER_REQUEST), stop), signal)
  }
  return {
    mayAlterAcls: signal => timeout.run(stop => mayAlterAcls(pool, stop), signal),
    hiddenGroups: groupIds => timeout.run(stop => hiddenGroups(pool, groupIds, stop)),
    createAcls: inPortions(createPortion),
    deleteAcls: inPortions(deletePortion),
    aclsByBroker: (principal, signal) => timeout.run(stop => aclsByBroker(pool, principal, stop), signal),
    logEndOffsets: (topics, signal) => timeout.run(stop => logEndOffsets({ pool, client }, topics, stop), signal),
    partitionSize: led => timeout.run(stop => sizeOf(led.leader, led, stop)),
    lastTimestamps: (topics, signal) => timeout.run(stop => lastTimestamps(pool, topics, stop), signal),
    unfinishedTransactions: signal => timeout.run(stop => ofAllCoordinators(pool, stop), signal),
    version2TransactionalIds: signal => timeout.run(stop => version2TransactionalIds(pool, stop), signal),
    ownUserNames: () => pool.userNames(),
    scramUsers: signal => timeout.run(stop => pool.sendToAny(to => describeScramUsers(to, stop), stop), signal),
    clientQuotas: signal => timeout.run(stop => clientQuotas(pool, stop), signal),
  }
}

async function ofAllCoordinators(pool: BrokerPool, signal: AbortSignal): Promise<UnfinishedTransaction[]> {
  const listings = pool.brokers.map(async ({ id }) => unfinishedTransactions(await pool.sharedTo(id, signal), signal))
  return (await Promise.allSettled(listings)).flatMap(listing => (listing.status === 'fulfilled' ? listing.value : []))
}

async function version2TransactionalIds(pool: BrokerPool, signal: AbortSignal): Promise<string[]> {
  // A broker without ListTransactions may also lack the version of ApiVersions that has the features.
  const level = await pool.sendToAny(
    async to => (to.versionFor(ListTransactionsApi.key) === undefined ? 0 : featureLevel(to, 'transaction.version')),
    signal,
  )
  if ((level ?? 0) < 2) return []
  const listings = pool.brokers.map(async ({ id }) => {
    const response = await findTransactions(await pool.sharedTo(id, signal), {}, signal)
    check(response, 'listing transactions')
    return response.transactionStates.map(({ transactionalId }) => transactionalId)
  })
  return (await Promise.all(listings)).flat()
}

function mayAlterAcls(pool: BrokerPool, signal: AbortSignal): Promise<boolean | undefined> {
  return pool.sendToAny(async broker => {
    if (broker.versionFor(DescribeClusterApi.key) === undefined) return undefined
    const response = await requestCluster(broker, { withPermissions: true }, signal)
    check(response, 'describing the cluster')
    const operations = response.clusterAuthorizedOperations
    // Kafka omits the operations as a negative number, and returns none to a principal without Describe.
    return operations > 0 ? (operations & (1 << ALTER)) !== 0 : undefined
  }, signal)
}

/** Any broker authorizes DescribeGroups. FindCoordinator would do that too, but it creates `__consumer_offsets`. */
function hiddenGroups(pool: BrokerPool, groupIds: readonly string[], signal: AbortSignal): Promise<string[]> {
  return pool.sendToAny(async broker => {
    if (broker.versionFor(DescribeGroupsApi.key) === undefined) return []
    const { groups } = await describeClassicGroups(over(broker, signal), groupIds)
    const refused = groups.filter(({ errorCode }) => errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED)
    // Kafka lists every group to a principal that has Describe on the cluster.
    if (refused.length === 0 || ((await clusterOperations(broker)) ?? 0) & (1 << DESCRIBE)) return []
    return refused.map(({ groupId }) => groupId)
  }, signal)
}

async function createPortion(pool: BrokerPool, acls: readonly AclBinding[], signal: AbortSignal): Promise<void> {
  let attempts = 0
  const results = await pool.sendToAny(broker => {
    attempts++
    return createAcls(broker, acls, signal)
  }, signal)
  // The caller must know that the first broker may still create the ACLs, even after they have been deleted.
  if (attempts > 1) throw new SourceError('retriable', 'creating ACLs: a source broker did not respond')
  for (const result of results) checkAclChange(result, 'creating ACLs')
}

async function deletePortion(pool: BrokerPool, acls: readonly AclBinding[], signal: AbortSignal): Promise<void> {
  const results = await pool.sendToAny(broker => deleteAcls(broker, acls, signal), signal)
  for (const result of results) checkAclChange(result, 'deleting ACLs')
}

function checkAclChange(result: { errorCode: number; errorMessage: string | null }, action: string): void {
  if (result.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    throw new SourceError('authorization', `${action}: the link's principal needs Alter on the source cluster`)
  if (result.errorCode === ErrorCode.POLICY_VIOLATION || result.errorCode === ErrorCode.INVALID_REQUEST)
    throw new SourceError('authorization', `${action}: ${result.errorMessage ?? 'the source refused the request'}`)
  check(result, action)
}

function check({ errorCode }: { errorCode: number }, action: string): void {
  if (errorCode !== ErrorCode.NONE) throw sourceErrorForCode(errorCode, action)
}

/** A broker responds from its own authorizer. A fenced broker is not listed, and catches up before it leads. */
async function aclsByBroker(
  pool: BrokerPool,
  principal: string,
  signal: AbortSignal,
): Promise<Map<number, AclBinding[]>> {
  const { brokers } = await pool.metadata([], { signal })
  const views = brokers.map(async ({ id }) => {
    const action = `describing the ACLs of broker ${id}`
    const acls = await describeAcls(await pool.sharedTo(id, signal), { principal, signal }, action)
    if (!acls) throw sourceErrorForCode(ErrorCode.SECURITY_DISABLED, action)
    return [id, acls] as const
  })
  return new Map(await Promise.all(views))
}

async function logEndOffsets(
  { pool, client }: { readonly pool: BrokerPool; readonly client: BrokerClient },
  names: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, number[]>> {
  const metadata = await pool.metadata(names, { signal })
  const ends = new Map(names.map((name): [string, number[]] => [name, []]))
  const all = names.flatMap(name => {
    const found = metadata.topics.get(name) ?? { kind: 'missing' }
    if (found.kind === 'present') return found.topic.partitions.map(partition => ({ name, ...partition }))
    const failure = found.kind === 'unauthorized' ? 'authorization' : 'unknown-topic'
    throw new SourceError(failure, `describing source topic ${name}: ${found.kind}`)
  })
  const lookups = all.map(async ({ name: topic, partition, leader, leaderEpoch }) => {
    if (leader < 0) throw new SourceError('retriable', `a partition of source topic ${topic} has no leader`)
    const lookup = { topic, partition, leaderEpoch, timestamp: LATEST, replicaId: DEBUGGING_REPLICA }
    const offsets = ends.get(topic) ?? []
    offsets[partition] = await client.listOffset(leader, lookup, signal)
  })
  await Promise.all(lookups)
  return ends
}

async function lastTimestamps(
  pool: BrokerPool,
  names: readonly string[],
  signal: AbortSignal,
): Promise<Map<bigint, number>> {
  const describe = perBroker({ to: id => pool.sharedTo(id, signal) }, describeProducers)
  const { topics } = await pool.metadata(names, { signal })
  const timestamps = new Map<bigint, number>()
  const lookups = [...topics].flatMap(([topic, found]) =>
    (found.kind === 'present' ? found.topic.partitions : []).map(async ({ partition, leader }) => {
      for (const { producerId, lastTimestamp } of await describe(leader, { topic, partition }, signal))
        timestamps.set(producerId, Math.max(Number(lastTimestamp), timestamps.get(producerId) ?? -1))
    }),
  )
  try {
    await Promise.all(lookups)
  } catch (error) {
    const { failure } = sourceErrorOf(error)
    if (failure === 'unsupported-version' || failure === 'authorization') return new Map()
    throw error
  }
  return timestamps
}

/**
 * The relay of a source-initiated link from before this request closes the connection. On a shared connection, that
 * would fail other requests too.
 */
async function clientQuotas(pool: BrokerPool, signal: AbortSignal): Promise<ClientQuota[]> {
  return await onNewConnection(pool, to => describeClientQuotas(to, signal), signal)
}
