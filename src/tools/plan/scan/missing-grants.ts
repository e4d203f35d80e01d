/**
 * Finds the permissions that the link and the nodes lack. With `allow.everyone.if.no.acl.found=true`, the first ACL on
 * a resource locks out its other clients. A grant therefore names only a pattern on which access was denied: every
 * resource of that pattern has an ACL already, or the cluster is closed.
 */

import { deniedOperations } from '../../../adapters/destination/client/cache/topic-permissions.ts'
import { AclPattern } from '../../../broker/metadata/acl.ts'
import { AclOperation, type AclOperationName, AclResource } from '../../../broker/metadata/authorizer.ts'
import { isRefusal } from '../../../broker/metadata/missing-permission.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { NamePattern } from '../../../core/filter-edits.ts'
import type { Grant } from '../../../core/grant-options.ts'
import { probeName, validProbeName } from '../../../core/probe-names.ts'
import { CANARY_PREFIX } from '../../../core/vocabulary/canary-names.ts'
import { checkGrant } from '../../../core/vocabulary/evidence.ts'
import { describeGroupConfigs } from '../../../kafka/client/group-config-requests.ts'
import { describeClassicGroups } from '../../../kafka/client/group-members.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { over } from '../../../kafka/client/transaction-requests.ts'
import { describeTransactions } from '../../../kafka/client/unfinished-transactions.ts'
import { DescribeGroupsApi } from '../../../kafka/protocol/messages/15-describe-groups.ts'
import { DescribeTransactionsApi } from '../../../kafka/protocol/messages/65-describe-transactions.ts'
import { isSelected, matches, type NameFilter } from '../../../link/config/name-filters.ts'
import { isNeverMirrored } from '../../../link/config/topic-rules.ts'
import { missingOnGroup, missingOnTransactionalId } from '../../../node/client/check/missing-permissions.ts'
import { type ClusterScan, describeTopics, knownAcls } from './cluster-scan.ts'
import type { SourceScan } from './source-scan.ts'

/** The denied operations of each name, in order. */
type Denials = (names: readonly string[]) => Promise<(readonly AclOperationName[])[]>

const OWN: NamePattern = { name: '__lockstep', patternType: 'PREFIXED' }
const ALL: NamePattern = { name: '*', patternType: 'LITERAL' }
const MIRROR_TOPIC = ['CREATE', 'READ', 'WRITE', 'DELETE', 'ALTER', 'ALTER_CONFIGS'] as const

/** Without access, a link cannot tell that the source lacks this topic, and warns of possible loops. */
const STATUS_TOPIC = '__lockstep_status'
/** Its leaders show whether a list of groups is complete. */
const OFFSETS_TOPIC = '__consumer_offsets'
/** The transactional ids on which a cutover records its write block. */
const BLOCK_MARKERS = 'lockstep-cutover:'

const literal = (name: string): NamePattern => ({ name, patternType: 'LITERAL' })
const isWide = ({ name, patternType }: NamePattern): boolean => name === '*' || patternType === 'PREFIXED'

/** True if the grant shows that the principal may not see a selected topic. */
export const hidesTopic = ({ resource, name }: Grant): boolean =>
  resource === 'TOPIC' && name !== STATUS_TOPIC && name !== OFFSETS_TOPIC

/** What the link and its readiness report need. */
export async function sourceGrants(
  source: SourceScan,
  blocksWrites: boolean,
  needsTransactions = false,
): Promise<Grant[]> {
  const { kafka } = source.access.cluster
  const topics = [
    ...patternsOf(source, 'TOPIC', source.topicFilters),
    ...[...source.selected.map(({ name }) => name), STATUS_TOPIC].map(literal),
  ]
  const [onTopics, onOffsets, onGroups] = await Promise.all([
    grantsOn(source, 'TOPIC', topics, topicDenials(kafka, ['READ', 'DESCRIBE_CONFIGS'])),
    grantsOn(source, 'TOPIC', [literal(OFFSETS_TOPIC)], topicDenials(kafka, ['DESCRIBE'])),
    grantsOn(
      source,
      'GROUP',
      patternsOf(source, 'GROUP', source.groupFilters),
      withGroupConfigs(kafka, 'DESCRIBE_CONFIGS', groupDenials(kafka)),
    ),
  ])
  const mayHaveTransactions =
    needsTransactions || onTopics.some(hidesTopic) || source.selected.some(topic => topic.isTransactional !== false)
  return [
    ...onTopics,
    ...(onTopics.some(({ name, operations }) => name === '*' && operations.includes('READ')) ? [] : onOffsets),
    ...onGroups,
    ...(await otherGroupGrants(source)),
    ...(mayHaveTransactions ? await transactionGrants(source) : []),
    ...clusterGrants(source, blocksWrites ? ['DESCRIBE', 'ALTER'] : ['DESCRIBE']),
  ]
}

/** A cutover or switchover is refused unless the link can find the unselected groups that read mirrored topics. */
async function otherGroupGrants(source: SourceScan): Promise<Grant[]> {
  if (source.groupFilters.some(({ name, patternType }) => name === ALL.name && patternType === 'LITERAL')) return []
  return await grantsOn(source, 'GROUP', [ALL], groupDenials(source.access.cluster.kafka))
}

/** Adds READ on `__consumer_offsets`, in which a consistency set finds its groups' commits. */
export function withOffsetsGrant(grants: readonly Grant[], { streams }: Pick<SourceScan, 'streams'>): Grant[] {
  const isGranted = grants.some(
    ({ resource, name, operations }) => resource === 'TOPIC' && name === ALL.name && operations.includes('READ'),
  )
  if (!streams?.deniesOffsets || isGranted) return [...grants]
  // READ implies DESCRIBE.
  const others = grants.filter(({ resource, name }) => resource !== 'TOPIC' || name !== OFFSETS_TOPIC)
  return [...others, grantOf('TOPIC', literal(OFFSETS_TOPIC), { deniedOperations: ['READ'] })]
}

/** DESCRIBE on all transactional ids. */
export function transactionGrants(scan: ClusterScan): Promise<Grant[]> {
  const ids = [ALL, ...aclPatterns(scan, 'TRANSACTIONAL_ID').filter(({ name }) => !name.startsWith(BLOCK_MARKERS))]
  return grantsOn(scan, 'TRANSACTIONAL_ID', ids, transactionDenials(scan.access.cluster.kafka))
}

/** Lets nodes in client mode delete the groups of a drill's canary, if a denial has shown that those are closed. */
export function withCanaryGrant(grants: readonly Grant[]): Grant[] {
  const closed = grants.find(({ resource, name }) => resource === 'GROUP' && (name === ALL.name || name === OWN.name))
  if (!closed) return [...grants]
  return [...grants, { resource: 'GROUP', name: CANARY_PREFIX, patternType: 'PREFIXED', operations: ['DELETE'] }]
}

/** For nodes in client mode. */
export async function destinationGrants(destination: ClusterScan, source: SourceScan): Promise<Grant[]> {
  const { kafka } = destination.access.cluster
  const mayCreateAny = ((destination.operations ?? 0) & (1 << AclOperation.CREATE)) !== 0
  const onTopics = MIRROR_TOPIC.filter(operation => operation !== 'CREATE' || !mayCreateAny)
  const topics = [
    ...patternsOf(destination, 'TOPIC', source.topicFilters),
    OWN,
    ...source.selected.map(({ name }) => literal(name)),
  ]
  const found = await Promise.all([
    grantsOn(destination, 'TOPIC', topics, topicDenials(kafka, onTopics)),
    groupGrants(destination, source),
    grantsOn(destination, 'TRANSACTIONAL_ID', [OWN], each(kafka, missingOnTransactionalId)),
  ])
  return [...found.flat(), ...clusterGrants(destination, ['ALTER'])]
}

/** For nodes in client mode. */
export async function groupGrants(destination: ClusterScan, source: SourceScan): Promise<Grant[]> {
  const { kafka } = destination.access.cluster
  const groups = [...patternsOf(destination, 'GROUP', source.groupFilters), OWN]
  const grants = await grantsOn(
    destination,
    'GROUP',
    groups,
    withGroupConfigs(kafka, 'ALTER_CONFIGS', each(kafka, missingOnGroup)),
  )
  // The sync works without DELETE, so that alone is never reported as missing.
  return grants.map(grant =>
    grant.name !== OWN.name && grant.operations.includes('READ')
      ? { ...grant, operations: [...grant.operations, 'DELETE'] }
      : grant,
  )
}

const each =
  (kafka: KafkaClient, find: typeof missingOnGroup): Denials =>
  names =>
    mapAll(names, async name => (await find(kafka, name)).map(({ operation }) => operation))

/** True if the cluster denies an operation on a topic that no ACL names, except for a wildcard. */
export async function deniesAnyTopic(scan: ClusterScan): Promise<boolean> {
  const [denied = []] = await deniedOn(scan, [ALL], topicDenials(scan.access.cluster.kafka, MIRROR_TOPIC))
  return denied.some(operation => operation !== 'CREATE')
}

/** The selected patterns, and those of the cluster's ACLs, which can hide a selected resource from the principal. */
function patternsOf(scan: ClusterScan, resource: 'TOPIC' | 'GROUP', filters: readonly NameFilter[]): NamePattern[] {
  const included = filters.flatMap(({ name, patternType, filterType }): NamePattern[] =>
    filterType === 'INCLUDE' && patternType !== 'REGEX' ? [{ name, patternType }] : [],
  )
  const ofAcls = aclPatterns(scan, resource).filter(({ name }) => isSelected(filters, name) && !isNeverMirrored(name))
  return [...included, ...ofAcls]
}

const aclPatterns = (scan: ClusterScan, resource: Grant['resource']): NamePattern[] =>
  knownAcls(scan)
    .filter(({ resourceType }) => resourceType === AclResource[resource])
    .filter(({ resourceName: name }) => name !== '*' && !name.startsWith(OWN.name))
    .map(acl => ({
      name: acl.resourceName,
      patternType: acl.patternType === AclPattern.PREFIXED ? 'PREFIXED' : 'LITERAL',
    }))

/**
 * The operations that are denied on the whole of each pattern. A denial on just any name of a prefix could come from an
 * ACL with a longer prefix, and the other names could be open.
 */
async function deniedOn(
  scan: ClusterScan,
  patterns: readonly NamePattern[],
  denials: Denials,
): Promise<AclOperationName[][]> {
  const acls = knownAcls(scan)
  const probes = patterns.map(pattern => {
    const prefix = pattern.name === '*' ? '' : pattern.name
    return isWide(pattern) ? [probeName(prefix, acls), validProbeName(prefix, acls)] : [pattern.name]
  })
  const names = [...new Set(probes.flat())]
  const denied = new Map((await denials(names)).map((operations, index) => [names[index], operations]))
  return probes.map(([first, ...others]) =>
    (denied.get(first) ?? []).filter(operation => others.every(name => denied.get(name)?.includes(operation))),
  )
}

async function grantsOn(
  scan: ClusterScan,
  resource: Grant['resource'],
  all: readonly NamePattern[],
  denials: Denials,
): Promise<Grant[]> {
  const distinct = [...new Map(all.map(pattern => [`${pattern.patternType} ${pattern.name}`, pattern])).values()]
  const width = (pattern: NamePattern): number =>
    pattern.name === '*' ? 0 : isWide(pattern) ? pattern.name.length : Infinity
  const patterns = distinct.sort((a, b) => Math.sign(width(a) - width(b)) || 0)
  const denied = await deniedOn(scan, patterns, denials)
  const grants: Grant[] = []
  const wide: Grant[] = []
  for (const [index, pattern] of patterns.entries()) {
    const covering = wide.filter(grant => matches({ ...grant, filterType: 'INCLUDE', topicTypes: [] }, pattern.name))
    const operations = (denied[index] ?? []).filter(
      operation => !covering.some(grant => grant.operations.includes(operation)),
    )
    if (operations.length === 0) continue
    const grant = grantOf(resource, pattern, { deniedOperations: operations })
    grants.push(grant)
    if (isWide(pattern)) wide.push(grant)
  }
  return grants
}

/** A plan grants only what the cluster has denied. */
function grantOf(
  resource: Grant['resource'],
  pattern: NamePattern,
  evidence: { readonly deniedOperations: readonly AclOperationName[] },
): Grant {
  checkGrant(pattern.name, evidence)
  return { resource, ...pattern, operations: evidence.deniedOperations }
}

const topicDenials =
  (kafka: KafkaClient, operations: readonly AclOperationName[]): Denials =>
  async names => {
    const described = new Map((await describeTopics(kafka, names)).map(topic => [topic.name, topic]))
    return names.map(name => (described.has(name) ? deniedOperations(described.get(name), operations) : []))
  }

/** A broker authorizes the request before it checks that it is the coordinator. */
const groupDenials =
  ({ pool }: KafkaClient): Denials =>
  async groups => {
    const results = await pool.sendToAny(async to =>
      to.versionFor(DescribeGroupsApi.key) === undefined ? [] : (await describeClassicGroups(over(to), groups)).groups,
    )
    const refused = new Set(results.flatMap(({ groupId, errorCode }) => (isRefusal(errorCode) ? groupId : [])))
    return groups.map(name => (refused.has(name) ? ['DESCRIBE'] : []))
  }

/** As for groups. FindCoordinator would show the same, but it creates `__transaction_state`. */
const transactionDenials =
  ({ pool }: KafkaClient): Denials =>
  async transactionalIds => {
    const results = await pool.sendToAny(async to =>
      to.versionFor(DescribeTransactionsApi.key) === undefined ? [] : describeTransactions(to, transactionalIds),
    )
    const refused = new Set(results.flatMap(one => (isRefusal(one.errorCode) ? one.transactionalId : [])))
    return transactionalIds.map(name => (refused.has(name) ? ['DESCRIBE'] : []))
  }

/**
 * ALTER_CONFIGS implies DESCRIBE_CONFIGS, so a refused description shows that both are denied. A principal that also
 * serves a link may describe the configs already. If it may not read the group, it gets ALTER_CONFIGS too.
 */
const withGroupConfigs =
  ({ pool }: KafkaClient, operation: AclOperationName, others: Denials): Denials =>
  async groups => {
    const synced = groups.filter(name => !name.startsWith(OWN.name))
    const [denied, configs] = await Promise.all([
      others(groups),
      pool.sendToAny(to => describeGroupConfigs(to, synced)),
    ])
    return groups.map((name, index) => {
      const [kind, lacking] = [configs.get(name)?.kind, denied[index] ?? []]
      return kind === 'denied' || (kind === 'configs' && lacking.includes('READ')) ? [...lacking, operation] : lacking
    })
  }

/** Before Kafka 2.8, only the refusal of DescribeAcls shows that the cluster is closed to the principal. */
function clusterGrants({ operations: bits, deniesAcls }: ClusterScan, needed: readonly AclOperationName[]): Grant[] {
  const operations = needed.filter(name => (bits === undefined ? deniesAcls : (bits & (1 << AclOperation[name])) === 0))
  return operations.length === 0 ? [] : [grantOf('CLUSTER', literal('kafka-cluster'), { deniedOperations: operations })]
}
