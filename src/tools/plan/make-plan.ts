/** Reads both clusters and decides on a plan whose files pass their checks. It changes neither cluster. */

import { hostname } from 'node:os'
import { messageOf } from '../../core/errors.ts'
import { finding, worstFirst } from '../../core/vocabulary/findings.ts'
import { applicationsOf } from './applications.ts'
import { checkFiles } from './checks/check-files.ts'
import { chooseMode, type ModeChoice, modeInUse, workingMode } from './choose-mode.ts'
import { proposeSets } from './consistency-sets.ts'
import { type Estimates, estimate, fillOf } from './estimates.ts'
import { planFailback } from './failback.ts'
import { nodeTls } from './files/generated-certificate.ts'
import { kafkaAddressOf } from './files/node-properties.ts'
import { createAdminPassword, openPlace } from './files/plan-place.ts'
import { isSecuredStandalone } from './files/standalone-security.ts'
import { chooseNodeIds, joinedNodes } from './node-ids.ts'
import type { Plan, PlanDraft } from './plan.ts'
import { planFindings } from './plan-findings.ts'
import type { NodeAddress, PlanRequest } from './plan-request.ts'
import { type ClusterScan, hasTopicWildcard, scanCluster } from './scan/cluster-scan.ts'
import {
  deniesAnyTopic,
  destinationGrants,
  hidesTopic,
  sourceGrants,
  withCanaryGrant,
  withOffsetsGrant,
} from './scan/missing-grants.ts'
import { type SourceScan, scanSource } from './scan/source-scan.ts'
import { HIDDEN_TOPIC } from './scan/topic-inventory.ts'
import { usedIds } from './scan/used-ids.ts'

const REST_PORT = 8090
const PORTS_PER_NODE = 100

type OfMode = 'choice' | 'estimates' | 'nodes' | 'idBlock' | 'nodeIds' | 'knowsControllerIds'

/** Rejects if a cluster cannot be reached, or the requested mode is impossible. */
export async function makePlan(given: PlanRequest): Promise<Plan> {
  const { progress } = given
  if (given.destination) progress('Checking the destination')
  const destination =
    given.destination &&
    (await scanCluster(given.destination).catch(cause => {
      throw new Error(`the destination cannot be used: ${messageOf(cause)}`, { cause })
    }))
  const source = await scanSource(given, destination?.clusterId ?? '')
  const inUse = modeInUse(given, destination)
  const wish = { ...given, mode: inUse ?? given.mode }
  const chosen = chooseMode(wish, { source, destination, fill: fillOf(source, destination?.brokers.length ?? 1) })
  const preferred = inUse ? { ...chosen, reason: 'The destination already has the link state of this mode.' } : chosen
  progress('Checking permissions')
  const place = await openPlace(given.directory)
  const request = { ...given, restTls: await nodeTls(given, place) }
  if (request.mode === 'standalone') await createAdminPassword(place)
  const facts = {
    request,
    source,
    destination,
    place,
    applications: applicationsOf(source),
    ...(await accessOf(request, source, destination)),
  }
  progress('Checking the files')
  const checked = await workingMode(wish, { preferred, destination }, async choice => {
    const draft = await draftOf(facts, choice)
    return { ...draft, check: await checkFiles(draft) }
  })
  const findings = planFindings(checked)
  if (request.purpose === 'migration') return { ...checked, findings, failback: undefined }
  progress('Checking the way back')
  const failback = await planFailback(checked)
  if (typeof failback !== 'string') return { ...checked, findings, failback }
  const warning = finding('WARNING', 'failback', `The way back after a failover is a full copy. ${failback}`)
  return { ...checked, findings: [warning, ...findings].sort(worstFirst), failback: undefined }
}

async function accessOf(request: PlanRequest, source: SourceScan, destination: ClusterScan | undefined) {
  const listsAcls = (scan: ClusterScan): boolean =>
    scan.acls !== 'no authorizer' && !scan.usesIam && !scan.lacksDescribeAcls
  const createsAcls = (scan: ClusterScan | undefined): boolean =>
    scan !== undefined && listsAcls(scan) && !scan.lacksAclChanges
  const blocksWrites = request.purpose === 'migration' && createsAcls(source)
  const [ofSource, deniesOthers, destinationAllowsEveryone] = await Promise.all([
    sourceGrants(source, blocksWrites),
    deniesAnyTopic(source),
    destination && deniesAnyTopic(destination).then(denies => allowsEveryone(destination, denies)),
  ])
  const sourceAllowsEveryone = request.sourceAllowsEveryone ?? allowsEveryone(source, deniesOthers)
  // Without its ACLs, a source that allows access to other topics does not reveal those that it denies.
  const mayDenySome = source.acls === undefined && !source.lacksDescribeAcls && sourceAllowsEveryone !== false
  return {
    grants: { source: ofSource, destination: [] },
    hidesTopics: ofSource.some(hidesTopic) || (mayDenySome && !deniesOthers),
    syncsAcls: listsAcls(source) && (createsAcls(destination) || isSecuredStandalone({ request })),
    blocksWrites,
    sourceAllowsEveryone,
    destinationAllowsEveryone,
  }
}

async function draftOf(facts: Omit<PlanDraft, OfMode>, choice: ModeChoice): Promise<PlanDraft> {
  const { request, source, destination, hidesTopics } = facts
  const { mode } = choice
  const whole = { ...source, selected: hidesTopics ? [...source.selected, HIDDEN_TOPIC] : source.selected }
  const fill = fillOf(whole, destination?.brokers.length ?? 1)
  const setTopics = proposeSets({ ...facts, choice }).sets.flatMap(({ topics }) => topics)
  const estimates = estimate(whole, { mode, fill, setTopics, lineBytesPerSecond: request.bytesPerSecond })
  const nodes = request.nodes.length > 0 ? request.nodes : ownNodes(facts, choice, estimates)
  const joined = mode === 'joined' ? destination : undefined
  const used = joined && (await usedIds(joined))
  const earlier = joined ? joinedNodes(joined, request.earlierNodes) : []
  const addresses = nodes.map(node => kafkaAddressOf(node))
  const ofDestination = destination && mode === 'client' ? await destinationGrants(destination, source) : []
  return {
    ...facts,
    choice,
    estimates,
    nodes,
    ...chooseNodeIds(addresses, earlier, used?.ids ?? []),
    knowsControllerIds: used?.hasControllers ?? true,
    grants: {
      source: setTopics.length > 0 ? withOffsetsGrant(facts.grants.source, source) : facts.grants.source,
      destination: request.purpose === 'migration' ? ofDestination : withCanaryGrant(ofDestination),
    },
  }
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

/** The nodes on this machine. A migration can wait for a node to restart, so it needs no spare. */
function ownNodes(
  { request, destination }: Pick<PlanDraft, 'request' | 'destination'>,
  choice: ModeChoice,
  { nodes }: Estimates,
): NodeAddress[] {
  const length = request.purpose === 'migration' ? Math.max(1, nodes - 1) : nodes
  const host = ownHost(choice, destination)
  return Array.from({ length }, (_, index) => ({ host, restPort: REST_PORT + index * PORTS_PER_NODE }))
}

/** Only joined nodes must be reachable, by the brokers and their clients. Brokers on loopback run on this machine. */
function ownHost({ mode }: ModeChoice, destination: ClusterScan | undefined): string {
  const host = destination?.brokers[0]?.host ?? ''
  if (mode !== 'joined') return '127.0.0.1'
  return /^(localhost|127\.[\d.]+|::1)$/.test(host) ? host : hostname()
}
