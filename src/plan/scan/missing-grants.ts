/**
 * Finds the permissions that the link and the nodes lack. With `allow.everyone.if.no.acl.found=true`, the first ACL on
 * a resource locks out its other clients. A grant therefore names only a pattern on which access was denied: every
 * resource of that pattern has an ACL already, or the cluster is closed.
 */
import { describeGroupConfigs } from '../../client/group-config-requests.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { mapAll } from '../../core/bounded-work.ts'
import { checkGrant } from '../../core/evidence.ts'
import type { NamePattern } from '../../core/filter-edits.ts'
import type { Grant } from '../../core/grant-options.ts'
import { deniedOperations } from '../../destination/client/cache/topic-permissions.ts'
import { isSelected, matches, type NameFilter } from '../../link/config/name-filters.ts'
import { isNeverMirrored } from '../../link/config/topic-rules.ts'
import { AclPattern } from '../../metadata/acl.ts'
import { AclOperation, type AclOperationName, AclResource } from '../../metadata/authorizer.ts'
import { isRefusal } from '../../metadata/missing-permission.ts'
import { probeName, validProbeName } from '../../metadata/probe-names.ts'
import { missingOnGroup, missingOnTransactionalId } from '../../node/client/check/missing-permissions.ts'
import { DescribeGroupsApi } from '../../protocol/messages/15-describe-groups.ts'
import { type ClusterScan, describeTopics, knownAcls } from './cluster-scan.ts'
import type { SourceScan } from './source-scan.ts'

/** The denied operations of each name, in order. */
type Denials = (names: readonly string[]) => Promise<(readonly AclOperationName[])[]>

const OWN: NamePattern = { name: '__lockstep', patternType: 'PREFIXED' }
const ALL: NamePattern = { name: '*', patternType: 'LITERAL' }
const MIRROR_TOPIC = ['CREATE', 'READ', 'WRITE', 'DELETE', 'ALTER', 'ALTER_CONFIGS'] as const

const literal = (name: string): NamePattern => ({ name, patternType: 'LITERAL' })
const isWide = ({ name, patternType }: NamePattern): boolean => name === '*' || patternType === 'PREFIXED'

export async function sourceGrants(source: SourceScan, blocksWrites: boolean): Promise<Grant[]> {
  const { kafka } = source.access.cluster
  const topics = [
    ...patternsOf(source, 'TOPIC', source.topicFilters),
    ...source.selected.map(({ name }) => literal(name)),
  ]
  // Without access, a link cannot tell that the source lacks this topic, and warns of possible loops.
  const status = literal('__lockstep_status')
  const found = await Promise.all([
    grantsOn(source, 'TOPIC', [...topics, status], topicDenials(kafka, ['READ', 'DESCRIBE_CONFIGS'])),
    grantsOn(
      source,
      'GROUP',
      patternsOf(source, 'GROUP', source.groupFilters),
      withGroupConfigs(kafka, 'DESCRIBE_CONFIGS', groupDenials(kafka)),
    ),
  ])
  return [...found.flat(), ...clusterGrants(source, blocksWrites ? ['DESCRIBE', 'ALTER'] : ['DESCRIBE'])]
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
  const each =
    (find: typeof missingOnGroup): Denials =>
    names =>
      mapAll(names, async name => (await find(kafka, name)).map(({ operation }) => operation))
  const found = await Promise.all([
    grantsOn(destination, 'TOPIC', topics, topicDenials(kafka, onTopics)),
    grantsOn(
      destination,
      'GROUP',
      [...patternsOf(destination, 'GROUP', source.groupFilters), OWN],
      withGroupConfigs(kafka, 'ALTER_CONFIGS', each(missingOnGroup)),
    ),
    grantsOn(destination, 'TRANSACTIONAL_ID', [OWN], each(missingOnTransactionalId)),
  ])
  return [...found.flat(), ...clusterGrants(destination, ['ALTER'])]
}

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
  const ofAcls = knownAcls(scan)
    .filter(acl => acl.resourceType === AclResource[resource] && acl.resourceName !== '*')
    .filter(
      ({ resourceName: name }) => isSelected(filters, name) && !isNeverMirrored(name) && !name.startsWith(OWN.name),
    )
    .map(
      (acl): NamePattern => ({
        name: acl.resourceName,
        patternType: acl.patternType === AclPattern.PREFIXED ? 'PREFIXED' : 'LITERAL',
      }),
    )
  return [...included, ...ofAcls]
}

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
    const { response } = await pool.sendToAny(to => to.send(DescribeGroupsApi, { groups }))
    const refused = new Set(response.groups.flatMap(({ groupId, errorCode }) => (isRefusal(errorCode) ? groupId : [])))
    return groups.map(name => (refused.has(name) ? ['DESCRIBE'] : []))
  }

/** ALTER_CONFIGS implies DESCRIBE_CONFIGS, so a refused description shows that both are denied. */
const withGroupConfigs =
  ({ pool }: KafkaClient, operation: AclOperationName, others: Denials): Denials =>
  async groups => {
    const synced = groups.filter(name => !name.startsWith(OWN.name))
    const [denied, configs] = await Promise.all([
      others(groups),
      pool.sendToAny(to => describeGroupConfigs(to, synced)),
    ])
    return groups.map((name, index) => [
      ...(denied[index] ?? []),
      ...(configs.get(name)?.kind === 'denied' ? [operation] : []),
    ])
  }

/** Before Kafka 2.8, only the refusal of DescribeAcls shows that the cluster is closed to the principal. */
function clusterGrants({ operations: bits, deniesAcls }: ClusterScan, needed: readonly AclOperationName[]): Grant[] {
  const operations = needed.filter(name => (bits === undefined ? deniesAcls : (bits & (1 << AclOperation[name])) === 0))
  return operations.length === 0 ? [] : [grantOf('CLUSTER', literal('kafka-cluster'), { deniedOperations: operations })]
}
