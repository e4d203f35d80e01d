/**
 * Whether a cluster, its version and our rights in it allow this node to join, asked without registering anything;
 * `lockstep server --check` tells it.
 */

import { type Finding, finding, findingsOf } from '../../../core/vocabulary/findings.ts'
import { FIRST_ACL_WARNING } from '../../../core/vocabulary/first-acl-warning.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { DescribeClusterApi } from '../../../kafka/protocol/messages/60-describe-cluster.ts'
import { AclOperation, type AclOperationName } from '../../metadata/authorizer.ts'
import { hasKafka3Broker } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import { missingPermission } from '../../metadata/missing-permission.ts'
import { missingInternalTopics } from '../../metadata/placement/missing-internal-topics.ts'
import { type JoiningBroker, joiningProblems, rackFor } from './broker-registration.ts'
import type { ControllerRequests } from './controller-requests.ts'
import { REPEATABLE } from './controller-requests.ts'
import { type NodeIdClaim, nodeIdProblem, voterProblem } from './node-id.ts'
import { placementToolFindings } from './placement-tools.ts'

/** DescribeCluster of the controllers, from version 1 on (KIP-919). */
const CONTROLLERS = 2

/** Without these nothing works. */
const NEEDED: readonly AclOperationName[] = ['CLUSTER_ACTION', 'ALTER']
/** On the cluster, or on the single topics, groups and so on. */
const USEFUL: readonly AclOperationName[] = ['CREATE', 'DESCRIBE', 'ALTER_CONFIGS', 'DESCRIBE_CONFIGS']

/** Levels of metadata.version. */
const DIRECTORIES_LEVEL = 17
const TRIED_LEVEL = 21
const CORDON_LEVEL = 30

export const OLD_MESSAGE_FORMATS =
  'the brokers of Kafka 3 convert records for clients of the message formats v0 and v1 (Fetch versions 0 to 3, and ' +
  'Produce versions 0 to 2), but a node does not. Such a client cannot use a mirror until its promote or failover. ' +
  'Upgrade it, or configure it for Kafka 0.11 or later. To find such clients, look for these versions in the ' +
  "brokers' metric kafka.network:type=RequestMetrics,name=RequestsPerSec"

/** The image is that of the cluster. `clusterId` is undefined if the controllers do not report it. Rejects as `ControllerRequests.ask`. */
export async function checkJoining(
  controllerRequests: ControllerRequests,
  image: MetadataImage,
  node: Pick<JoiningBroker, 'nodeId' | 'incarnationId' | 'listeners' | 'rack'> & NodeIdClaim,
): Promise<{ findings: Finding[]; clusterId: string | undefined }> {
  const permissions = await permissionsIn(controllerRequests)
  const idProblem = nodeIdProblem(image, node) ?? (await voterProblem(controllerRequests, node.nodeId)) ?? []
  const level = image.features.get('metadata.version') ?? 0
  const brokers = [...image.brokers.values()].filter(({ id }) => id !== node.nodeId)
  const facts = [
    `the active controller is ${image.controllerId}, the metadata was read up to offset ${image.offset}`,
    `the cluster has ${brokers.length} broker${brokers.length === 1 ? '' : 's'} (${brokers
      .map(({ id }) => id)
      .sort((a, b) => a - b)
      .join(', ')}) and ${image.topics.size} topics, at metadata.version ${level}`,
    `this node would register as broker ${node.nodeId} in rack ${rackFor(image, node) ?? '(none)'}`,
  ]
  const findings = [
    ...findingsOf('INFO', 'cluster', facts),
    ...permissions.findings,
    ...findingsOf('WARNING', 'cluster', [...versionWarnings(level), ...placementWarnings(image)]),
    ...findingsOf('WARNING', 'old clients', hasKafka3Broker(image) ? [OLD_MESSAGE_FORMATS] : []),
    ...placementToolFindings([...image.topicIds.keys()]),
    ...findingsOf('FAILED', 'cluster', [versionProblems(level), idProblem, joiningProblems(image, node)].flat()),
  ]
  return { findings, clusterId: permissions.clusterId }
}

async function permissionsIn(
  controllerRequests: ControllerRequests,
): Promise<{ clusterId: string | undefined; findings: Finding[] }> {
  const { response } = await controllerRequests.send(
    DescribeClusterApi,
    { includeClusterAuthorizedOperations: true, endpointType: CONTROLLERS },
    REPEATABLE,
  )
  const { errorCode, clusterId, clusterAuthorizedOperations: bits } = response
  if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    return {
      clusterId: undefined,
      findings: [finding('FAILED', 'permissions', missingPermission({ operation: 'ALTER', resource: 'CLUSTER' }))],
    }
  if (errorCode !== ErrorCode.NONE)
    return {
      clusterId: undefined,
      findings: [finding('WARNING', 'permissions', `could not check permissions: ${errorName(errorCode)}`)],
    }
  // No bit at all: our rights could not be told, which needs DESCRIBE.
  const reported = bits > 0
  const lacks = (operation: AclOperationName) => reported && (bits & (1 << AclOperation[operation])) === 0
  const problems = NEEDED.filter(lacks).map(operation => missingPermission({ operation, resource: 'CLUSTER' }))
  const warnings = [
    ...(reported ? [] : ['DESCRIBE on the cluster is missing, so other permissions could not be checked']),
    ...USEFUL.filter(lacks).map(
      operation => `without ${operation} on the cluster, links need ACLs on the individual topics and groups`,
    ),
    ...(USEFUL.some(lacks) ? [FIRST_ACL_WARNING] : []),
  ]
  const findings = [...findingsOf('FAILED', 'permissions', problems), ...findingsOf('WARNING', 'permissions', warnings)]
  return { clusterId, findings }
}

function versionProblems(level: number): string[] {
  if (level >= DIRECTORIES_LEVEL) return []
  return [`metadata.version ${level} is too old: Lockstep joins clusters of Kafka 3.9.1 and later`]
}

const versionWarnings = (level: number): string[] =>
  level >= DIRECTORIES_LEVEL && level < TRIED_LEVEL
    ? [`metadata.version ${level} is below ${TRIED_LEVEL} (Kafka 3.9), the oldest tested version`]
    : []

function placementWarnings(image: MetadataImage): string[] {
  const missing = missingInternalTopics(image)
  if (missing.length === 0) return []
  return [
    `below metadata.version ${CORDON_LEVEL} (Kafka 4.3), Kafka also places new replicas on this node until ` +
      `Lockstep moves them; the node asks the brokers to create ${missing.join(', ')} before it joins`,
  ]
}
