/** Reads both clusters and decides on a plan. It changes neither of them. */

import { hostname } from 'node:os'
import { messageOf } from '../core/errors.ts'
import { applicationsOf } from './applications.ts'
import { chooseMode, type ModeChoice } from './choose-mode.ts'
import { estimate, fillOf } from './estimates.ts'
import { kafkaAddressOf } from './files/node-properties.ts'
import { chooseNodeIds, joinedNodes, type NodeIds } from './node-ids.ts'
import type { Plan } from './plan.ts'
import { planFindings } from './plan-findings.ts'
import type { NodeAddress, PlanRequest } from './plan-request.ts'
import { type ClusterScan, hasTopicWildcard, scanCluster } from './scan/cluster-scan.ts'
import { deniesAnyTopic, destinationGrants, sourceGrants } from './scan/missing-grants.ts'
import { type SourceScan, scanSource } from './scan/source-scan.ts'
import { HIDDEN_TOPIC } from './scan/topic-inventory.ts'
import { usedIds } from './scan/used-ids.ts'

const REST_PORT = 8090

/** Rejects if a cluster cannot be reached, or the requested mode is impossible. */
export async function makePlan(request: PlanRequest): Promise<Plan> {
  const { progress, purpose } = request
  if (request.destination) progress('Checking the destination')
  const destination =
    request.destination &&
    (await scanCluster(request.destination).catch(cause => {
      throw new Error(`the destination cannot be used: ${messageOf(cause)}`, { cause })
    }))
  const source = await scanSource(request, destination?.clusterId ?? '')
  const brokers = destination?.brokers.length ?? 1
  const choice = chooseMode(request, { source, destination, fillMs: fillOf(source, brokers).startMs })
  const hasAuthorizer = (scan: ClusterScan | undefined): boolean =>
    scan !== undefined && scan.acls !== 'no authorizer' && !scan.usesIam
  const blocksWrites = purpose === 'migration' && hasAuthorizer(source)
  progress('Checking permissions')
  const [ofSource, ofDestination, deniesOthers, destinationAllowsEveryone] = await Promise.all([
    sourceGrants(source, blocksWrites),
    destination && choice.mode === 'client' ? destinationGrants(destination, source) : [],
    deniesAnyTopic(source),
    destination && deniesAnyTopic(destination).then(denies => allowsEveryone(destination, denies)),
  ])
  const sourceAllowsEveryone = request.sourceAllowsEveryone ?? allowsEveryone(source, deniesOthers)
  // Without its ACLs, a source that allows access to other topics does not reveal those that it denies.
  const hidesTopics =
    ofSource.some(({ resource, name }) => resource === 'TOPIC' && name !== '__lockstep_status') ||
    (source.acls === undefined && sourceAllowsEveryone !== false && !deniesOthers)
  const whole = { ...source, selected: hidesTopics ? [...source.selected, HIDDEN_TOPIC] : source.selected }
  const basis = { mode: choice.mode, fill: fillOf(whole, brokers), lineBytesPerSecond: request.bytesPerSecond }
  const nodes = request.nodes.length > 0 ? request.nodes : [{ host: ownHost(choice, destination), restPort: REST_PORT }]
  const facts = {
    hidesTopics,
    request,
    source,
    destination,
    applications: applicationsOf(source),
    choice,
    estimates: estimate(whole, basis),
    nodes,
    ...(await nodeIdsAt(choice.mode === 'joined' ? destination : undefined, nodes, request)),
    grants: { source: ofSource, destination: ofDestination },
    syncsAcls: hasAuthorizer(source) && hasAuthorizer(destination),
    blocksWrites,
    sourceAllowsEveryone,
    destinationAllowsEveryone,
    replicationFactor: replicationFactorOf(source, destination),
  }
  return { ...facts, findings: planFindings(facts) }
}

async function nodeIdsAt(
  joined: ClusterScan | undefined,
  nodes: readonly NodeAddress[],
  { earlierNodes }: PlanRequest,
): Promise<NodeIds> {
  const addresses = nodes.map(node => kafkaAddressOf(node))
  if (!joined) return chooseNodeIds(addresses, [], [])
  return chooseNodeIds(addresses, joinedNodes(joined, earlierNodes), await usedIds(joined))
}

/**
 * Brokers hide the value, so it can only be known to be false: a broker lists its authorizer but not this property, or
 * it denies a topic that provably has no ACL. With `false`, a cutover creates a first ACL that keeps no reader's access.
 */
export function allowsEveryone(source: ClusterScan, deniesOthers: boolean): false | undefined {
  const { brokerConfig, acls, manager } = source
  const isUnset =
    brokerConfig?.get('authorizer.class.name')?.value && !brokerConfig.has('allow.everyone.if.no.acl.found')
  if (isUnset && !manager) return false
  return deniesOthers && Array.isArray(acls) && !hasTopicWildcard(source) ? false : undefined
}

/** Brokers on loopback run on this machine. Only Kafka brokers and clients need to reach a single node. */
function ownHost({ mode }: ModeChoice, destination: ClusterScan | undefined): string {
  const host = destination?.brokers[0]?.host ?? ''
  if (mode === 'client') return '127.0.0.1'
  return /^(localhost|127\.[\d.]+|::1)$/.test(host) ? host : hostname()
}

function replicationFactorOf({ selected }: SourceScan, destination: ClusterScan | undefined): number | undefined {
  const wanted = selected.reduce((most, topic) => Math.max(most, topic.replicationFactor), 0)
  const factor = Math.min(wanted, destination?.brokers.length ?? 0)
  // A service that hides its default may refuse a factor below 3.
  return factor > Number(destination?.brokerConfig?.get('default.replication.factor')?.value ?? 2) ? factor : undefined
}
