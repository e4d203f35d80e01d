/**
 * The second direction of a plan for disaster recovery: nodes in client mode at the source, and their half of a
 * bidirectional link. These grants stay apart from the plan's own, because each cluster's uninstall.sh revokes its own.
 */
import { join } from 'node:path'
import { AclResource } from '../../broker/metadata/authorizer.ts'
import { messageOf } from '../../core/errors.ts'
import type { Grant } from '../../core/grant-options.ts'
import { coversName } from '../../link/ports/acl-names.ts'
import { checkFiles } from './checks/check-files.ts'
import { nodeTls } from './files/generated-certificate.ts'
import type { Side } from './files/grant-script.ts'
import { kafkaAddressOf } from './files/node-properties.ts'
import { openPlace } from './files/plan-place.ts'
import { adminSecurity, isSecuredStandalone } from './files/standalone-security.ts'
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
  const given = request.sourceNodes.length > 0 && !request.restTls?.isGenerated ? request.restTls : undefined
  const wish = { ...request, directory, mode: 'client', nodes: request.sourceNodes, restTls: given } as const
  const place = await openPlace(directory)
  // Before nodes in client mode make a topic a mirror again, they look for open transactions.
  const needsTransactions = destination !== undefined && plan.choice.mode === 'client'
  const [ofNodes, ofTransactions, ofLink] = await Promise.all([
    destinationGrants(source, source),
    transactionGrants(source),
    destination ? sourceGrants(standby, false, needsTransactions) : [],
  ])
  return {
    ...plan,
    request: { ...wish, restTls: await nodeTls(wish, place) },
    place,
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

/** A standalone node has no cluster id before its first start. */
function standaloneFacts(plan: PlanDraft): Pick<SourceScan, 'access' | 'clusterId'> {
  const [node] = plan.nodes
  return {
    clusterId: '',
    access: {
      ...plan.source.access,
      bootstrapServers: node ? kafkaAddressOf(node) : '',
      security: isSecuredStandalone(plan) ? adminSecurity(plan) : new Map(),
      file: undefined,
    },
  }
}

/** The plan with the grants that either direction lacks. */
export function withBothGrants(plan: Plan): Plan {
  const ofBoth = (side: Side): Grant[] => [...plan.grants[side], ...(plan.failback?.grants[side] ?? [])]
  return { ...plan, grants: { source: ofBoth('source'), destination: ofBoth('destination') } }
}

const nextRestPort = ({ nodes }: PlanDraft): number => Math.max(...nodes.map(node => node.restPort)) + PORTS_PER_NODE

/** Each direction has its own uninstall.sh, so no grant may be in both. */
function without(grants: readonly Grant[], others: readonly Grant[]): Grant[] {
  const keyOf = ({ resource, patternType, name }: Grant): string => `${resource} ${patternType} ${name}`
  const granted = new Set(others.flatMap(grant => grant.operations.map(operation => `${operation} ${keyOf(grant)}`)))
  return grants
    .map(grant => ({ ...grant, operations: grant.operations.filter(each => !granted.has(`${each} ${keyOf(grant)}`)) }))
    .filter(({ operations }) => operations.length > 0)
}
