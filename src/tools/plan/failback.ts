/**
 * The second direction of a plan for disaster recovery: nodes in client mode at the source, and their half of a
 * bidirectional link. A script may use only the one-way link, so these grants and problems stay apart from the plan's own.
 */
import { join } from 'node:path'
import { AclResource } from '../../broker/metadata/authorizer.ts'
import { messageOf } from '../../core/errors.ts'
import type { Grant } from '../../core/grant-options.ts'
import { listed } from '../../core/listed.ts'
import { type Finding, finding } from '../../core/vocabulary/findings.ts'
import { coversName } from '../../link/ports/acl-names.ts'
import { isLoopback } from '../../node/own-properties.ts'
import { checkFiles } from './checks/check-files.ts'
import type { Side } from './files/grant-script.ts'
import { hasLoopbackRest, kafkaAddressOf, restUrlOf } from './files/node-properties.ts'
import { openPlace } from './files/plan-place.ts'
import type { CheckedPlan, Failback, Plan, PlanDraft } from './plan.ts'
import { destinationGrants, sourceGrants, transactionGrants, withCanaryGrant } from './scan/missing-grants.ts'
import type { SourceScan } from './scan/source-scan.ts'

export const FAILBACK_DIRECTORY = 'failback'
const PORTS_PER_NODE = 100

/** Resolves to a sentence instead if no node can run at the source. */
export async function planFailback(plan: CheckedPlan): Promise<Failback | string> {
  try {
    const draft = await swapped(plan)
    const check = await checkFiles(draft)
    if (check.problems.length > 0)
      return `Checked as a destination, the source has problems. ${check.problems.join(' ')}`
    const grants = {
      source: without(draft.grants.destination, plan.grants.source),
      destination: without(draft.grants.source, plan.grants.destination),
    }
    return { swapped: { ...draft, check }, grants }
  } catch (error) {
    return `The source could not be checked for nodes: ${messageOf(error)}.`
  }
}

/** The plan whose destination is the source, and whose source has the mirrors. */
async function swapped(plan: PlanDraft): Promise<PlanDraft> {
  const { request, source, destination } = plan
  const standby: SourceScan = { ...source, ...(destination ?? standaloneFacts(plan)) }
  const directory = join(request.directory, FAILBACK_DIRECTORY)
  const nodes =
    request.sourceNodes.length > 0 ? request.sourceNodes : [{ host: '127.0.0.1', restPort: nextRestPort(plan) }]
  // The default node listens on loopback, for which the operator has no certificate.
  const restTls = request.sourceNodes.length > 0 ? request.restTls : undefined
  // Before nodes in client mode make a topic a mirror again, they look for open transactions.
  const needsTransactions = destination !== undefined && plan.choice.mode === 'client'
  const [ofNodes, ofTransactions, ofLink] = await Promise.all([
    destinationGrants(source, source),
    transactionGrants(source),
    destination ? sourceGrants(standby, false, needsTransactions) : [],
  ])
  return {
    ...plan,
    request: { ...request, directory, nodes: request.sourceNodes, restTls },
    place: await openPlace(directory),
    source: standby,
    destination: source,
    choice: { mode: 'client', reason: 'It adds no broker to the source.' },
    nodes,
    // A synced ACL could be the first one of a resource, and lock out the clients of a source that needs none.
    syncsAcls: plan.syncsAcls && !(plan.sourceAllowsEveryone ?? !isClosed(source, ofNodes)) && !source.lacksAclChanges,
    grants: { source: ofLink, destination: [...withCanaryGrant(ofNodes), ...ofTransactions] },
  }
}

/**
 * An ACL on all topics hides the cluster's default. The denial of another resource that no ACL covers still shows it,
 * and the default does not matter if all groups and transactional ids have an ACL too.
 */
export function isClosed(
  { acls }: Pick<SourceScan, 'acls'>,
  denied: readonly Pick<Grant, 'resource' | 'name'>[],
): boolean {
  if (!Array.isArray(acls)) return false
  const isCovered = (resource: Grant['resource'], name: string): boolean =>
    acls.some(acl => acl.resourceType === AclResource[resource] && coversName(acl, name))
  return (
    denied.some(({ resource, name }) => !isCovered(resource, name)) ||
    (['TOPIC', 'GROUP', 'TRANSACTIONAL_ID'] as const).every(resource => isCovered(resource, '*'))
  )
}

/** A standalone node has no cluster id before its first start, and a plan leaves its listener open. */
const standaloneFacts = ({ source, nodes: [node] }: PlanDraft): Pick<SourceScan, 'access' | 'clusterId'> => ({
  clusterId: '',
  access: {
    ...source.access,
    bootstrapServers: node ? kafkaAddressOf(node) : '',
    security: new Map(),
    file: undefined,
  },
})

/** The plan with the grants that either direction lacks. */
export function withBothGrants(plan: Plan): Plan {
  const ofBoth = (side: Side): Grant[] => [...plan.grants[side], ...(plan.failback?.grants[side] ?? [])]
  return { ...plan, grants: { source: ofBoth('source'), destination: ofBoth('destination') } }
}

/**
 * Without TLS, a single node serves its REST API only on loopback, so that no password crosses the network. A
 * switchover and a failback must reach the nodes of both clusters from one machine.
 */
export function unreachableNodes(plan: PlanDraft, swapped: PlanDraft): Finding[] {
  const isHidden = (of: PlanDraft): boolean =>
    hasLoopbackRest(of) && of.request.nodes.some(({ host }) => !isLoopback(host))
  const hosts = [...new Set([plan, swapped].filter(isHidden).flatMap(of => of.nodes.map(({ host }) => host)))]
  const [peer] = swapped.nodes
  if (hosts.length === 0 || !peer) return []
  const message = `Without TLS, the REST API on ${listed(hosts)} listens only on 127.0.0.1, but the commands must reach the nodes of both clusters.`
  const warning = (alternative: string): Finding[] => [
    finding('WARNING', 'REST', message, `Plan again with --rest-keystore. ${alternative}`),
  ]
  const { host, restPort: port } = peer
  if (plan.nodes.some(node => restUrlOf(plan, node) === restUrlOf(swapped, peer)))
    return warning(
      `To use an SSH tunnel instead, give the source's node its own port: --source-node ${host}:${nextRestPort(plan)}`,
    )
  const place = isHidden(plan) ? `on ${hosts[0]}` : "at the destination's site"
  const needsTunnel = isHidden(swapped) && !(isHidden(plan) && hosts.length === 1)
  const tunnel = needsTunnel ? `, and keep this tunnel open there: ssh -N -L ${port}:127.0.0.1:${port} ${host}` : '.'
  return warning(`Otherwise run the commands ${place}${tunnel}`)
}

const nextRestPort = ({ nodes }: PlanDraft): number => Math.max(...nodes.map(node => node.restPort)) + PORTS_PER_NODE

/** Each script revokes what it has granted, so no grant may be in both. */
function without(grants: readonly Grant[], others: readonly Grant[]): Grant[] {
  const keyOf = ({ resource, patternType, name }: Grant): string => `${resource} ${patternType} ${name}`
  const granted = new Set(others.flatMap(grant => grant.operations.map(operation => `${operation} ${keyOf(grant)}`)))
  return grants
    .map(grant => ({ ...grant, operations: grant.operations.filter(each => !granted.has(`${each} ${keyOf(grant)}`)) }))
    .filter(({ operations }) => operations.length > 0)
}
