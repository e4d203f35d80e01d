/**
 * What this node tells a cluster that it joins, what stands in the way of that, and the registration itself
 * (BrokerRegistration, key 62).
 */

import { offsetFromWire } from '../../../core/offset.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import {
  BrokerRegistrationApi,
  type BrokerRegistrationRequest,
} from '../../../kafka/protocol/messages/62-broker-registration.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import { isLockstepNode } from '../../metadata/lockstep-nodes.ts'
import type { BrokerImage, EndpointImage, FeatureRange, MetadataImage } from '../../metadata/metadata-image.ts'
import { missingPermission } from '../../metadata/missing-permission.ts'
import { METADATA_VERSION_JOINED_MAX, METADATA_VERSION_MIN } from '../../metadata/record-versions.ts'
import { supportedFeatures } from '../local/bootstrap.ts'
import type { ControllerRequests } from './controller-requests.ts'
import { REPEATABLE } from './controller-requests.ts'
import { joinedError } from './joined-errors.ts'

/** This node as a broker. */
export interface JoiningBroker {
  readonly nodeId: number
  readonly clusterId: string
  readonly incarnationId: Uuid
  /** −1 unless the last life ended cleanly. */
  readonly previousEpoch: number
  /** Exactly one: then the cluster assigns it by itself. */
  readonly directoryId: Uuid
  /** As others reach them. */
  readonly listeners: readonly EndpointImage[]
  /** From the configuration; null = that of the other brokers. */
  readonly rack: string | null
}

/** The feature levels of Kafka 4.4. At share.version 2, a node does not write to dead-letter queues (KIP-1191). */
const joinedFeatures: ReadonlyMap<string, FeatureRange> = new Map([
  ...supportedFeatures,
  ['metadata.version', { min: METADATA_VERSION_MIN, max: METADATA_VERSION_JOINED_MAX }],
  ['share.version', { min: 0, max: 2 }],
])

const UNKNOWN_FEATURE: FeatureRange = { min: 0, max: 0 }

/** The other brokers of the cluster. */
const othersThan = (image: MetadataImage, nodeId: number): BrokerImage[] =>
  [...image.brokers.values()].filter(({ id }) => id !== nodeId)

/**
 * The configured rack, or one of the other brokers. A rack of our own would draw replicas of every topic, even while we
 * are fenced.
 */
export function rackFor(image: MetadataImage, { nodeId, rack }: Pick<JoiningBroker, 'nodeId' | 'rack'>): string | null {
  if (rack !== null) return rack
  const racks = othersThan(image, nodeId).flatMap(broker => broker.rack ?? [])
  return racks.sort()[0] ?? null
}

/**
 * A sentence for each thing that must change first; empty = the cluster should take us. Nothing is asked of anybody.
 * `nodeIdProblem` decides whether the id may be a node's at all.
 */
export function joiningProblems(
  image: MetadataImage,
  node: Pick<JoiningBroker, 'nodeId' | 'incarnationId' | 'listeners' | 'rack'>,
): string[] {
  return [
    ...featureProblems(image),
    ...identityProblems(image, node),
    ...placeProblems(image, node),
    ...statusTopicProblems(image),
  ]
}

/** Nodes in client mode leave the status topic alone once `__lockstep_state` exists, so only the first join is refused. */
function statusTopicProblems({ topicIds }: MetadataImage): string[] {
  const isTaken = topicIds.has('__lockstep_client_state') && topicIds.has('__lockstep_status')
  if (!isTaken || topicIds.has('__lockstep_state')) return []
  return [
    'nodes in client mode own __lockstep_status: restart them with ' +
      'lockstep.client.status.topic=__lockstep_client_status, then delete __lockstep_status',
  ]
}

function featureProblems(image: MetadataImage): string[] {
  return [...image.features].flatMap(([name, level]) => {
    const { min, max } = joinedFeatures.get(name) ?? UNKNOWN_FEATURE
    if (level >= min && level <= max) return []
    return (
      `the cluster has ${name} at level ${level}, but this version of Lockstep supports ${min} to ${max}: ` +
      'use a Lockstep version that supports this Kafka version'
    )
  })
}

function identityProblems(
  image: MetadataImage,
  { nodeId, incarnationId }: Pick<JoiningBroker, 'nodeId' | 'incarnationId'>,
): string[] {
  const present = image.brokers.get(nodeId)
  if (!present || present.fenced || present.incarnationId === incarnationId || !isLockstepNode(image, nodeId)) return []
  return [
    `node.id ${nodeId} is registered by another running process: choose a unique id or, ` +
      'if this node just restarted, wait for its old session to expire',
  ]
}

function placeProblems(
  image: MetadataImage,
  { nodeId, listeners, rack }: Pick<JoiningBroker, 'nodeId' | 'listeners' | 'rack'>,
): string[] {
  const others = othersThan(image, nodeId)
  if (others.length === 0) return []
  const problems: string[] = []
  const racks = new Set(others.map(broker => broker.rack))
  if (rack !== null && !racks.has(rack))
    problems.push(
      `no other broker has broker.rack ${rack}, so Kafka would place replicas of all topics on this node. ` +
        `Use ${[...racks].map(name => name ?? '(none)').join(' or ')}`,
    )
  const shared = [...(others[0]?.listeners.keys() ?? [])].filter(name =>
    others.every(broker => broker.listeners.has(name)),
  )
  const names = listeners.map(({ name }) => name)
  if (!shared.some(name => names.includes(name)))
    problems.push(
      `the other brokers have the listeners ${shared.join(', ')}, but this node has ${names.join(', ')}: ` +
        'add the listener named by their inter.broker.listener.name',
    )
  return problems
}

export function registrationRequest(
  image: MetadataImage,
  node: JoiningBroker,
): Input<typeof BrokerRegistrationRequest> {
  return {
    brokerId: node.nodeId,
    clusterId: node.clusterId,
    incarnationId: node.incarnationId,
    listeners: [...node.listeners],
    features: [...joinedFeatures].map(([name, { min, max }]) => ({
      name,
      minSupportedVersion: min,
      maxSupportedVersion: max,
    })),
    rack: rackFor(image, node),
    isMigratingZkBroker: false,
    logDirs: [node.directoryId],
    previousBrokerEpoch: BigInt(node.previousEpoch),
  }
}

/** Errors that pass: our own last session has to end first, or the controller is not ready. */
const PASSING: ReadonlySet<number> = new Set([ErrorCode.DUPLICATE_BROKER_REGISTRATION, ErrorCode.REQUEST_TIMED_OUT])

/**
 * Registers once. Resolves to the broker epoch, or undefined if it may be tried again in a moment; rejects with
 * REGISTRATION_REFUSED, or as `ControllerRequests.ask`.
 */
export async function registerOnce(
  controllerRequests: ControllerRequests,
  request: Input<typeof BrokerRegistrationRequest>,
): Promise<number | undefined> {
  const { response } = await controllerRequests.send(BrokerRegistrationApi, request, REPEATABLE)
  if (response.errorCode === ErrorCode.NONE) return offsetFromWire(response.brokerEpoch)
  if (PASSING.has(response.errorCode)) return undefined
  throw joinedError('REGISTRATION_REFUSED', {
    error: errorName(response.errorCode),
    why: REASONS[response.errorCode] ?? 'the controller returned no reason',
  })
}

const REASONS: Readonly<Record<number, string>> = {
  [ErrorCode.INCONSISTENT_CLUSTER_ID]: 'the cluster id does not match',
  [ErrorCode.UNSUPPORTED_VERSION]:
    'this version of Lockstep does not support a feature at the level that the cluster has finalized',
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]: missingPermission({ operation: 'CLUSTER_ACTION', resource: 'CLUSTER' }),
  [ErrorCode.INVALID_REGISTRATION]: 'the directory id belongs to another broker, or the registration is incomplete',
}
