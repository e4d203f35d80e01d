/**
 * The protocol of the nodes' group. Its leader distributes only the list of nodes and the link coordinator. Owners
 * follow from rendezvous hashing, so a new topic needs no rebalance, and a node that joins or leaves moves only its own
 * partitions. The roster lists the exceptions that the balancer has made.
 */
import { releaseProblem, UNNAMED_RELEASE } from '../../../../core/oldest-release.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { version } from '../../../../core/version.ts'
import type { ProposalSignatures } from '../../internal-topics/proposal-codec.ts'

export const protocolType = 'lockstep'
/** Names the messages and the hash function. Nodes that differ in either must not share a group. */
export const protocolName = 'rendezvous-1'

export interface GroupNode {
  readonly nodeId: number
  readonly restUrl: string
  /** Random. It changes when the process restarts, or gives up a lease while requests are in flight. */
  readonly incarnation: string
  /** See `OWN_RELEASE`. */
  readonly release?: string | undefined
  readonly signsState?: true | undefined
  readonly readsExceptions?: true | undefined
}

/**
 * How a node states its release. Release 0.6.0 sends only the two flags, and no earlier one sends both. It also needs
 * them from the other nodes, or it would accept unsigned state and drop the roster's exceptions. As the group's
 * leader, it drops `release` from the assignment.
 */
export const OWN_RELEASE = { release: version, signsState: true, readsExceptions: true } as const

/** Why this node must not work beside that member. `who` names the member. */
export const memberProblem = (who: string, { release, readsExceptions }: GroupNode): string | undefined =>
  releaseProblem(who, release ?? (readsExceptions ? '0.6.0' : UNNAMED_RELEASE))

const isSupported = (node: GroupNode): boolean => memberProblem('', node) === undefined

/** What a node sends in JoinGroup. */
export interface Subscription extends GroupNode {
  /** The generation of its last assignment, or -1. */
  readonly generation: number
  /** Set if that assignment made it the link coordinator. */
  readonly term?: number | undefined
}

export interface Assignment {
  readonly generation: number
  /** Random, because generations repeat after Kafka has deleted an empty group. */
  readonly id: string
  readonly nodes: readonly GroupNode[]
  readonly coordinatorId: number
  /** The generation since which that node has been the link coordinator. */
  readonly term: number
}

/**
 * The link coordinator keeps its role. Of two nodes with the same id, the one that was a member stays. The same holds
 * for releases that cannot work together: an older newcomer is left out, and a newer one leaves when it sees the others.
 */
export function assign(subscriptions: readonly Subscription[], generation: number, id: string): Assignment {
  const bySeniority = subscriptions.toSorted((a, b) => b.generation - a.generation || a.nodeId - b.nodeId)
  const admitted = bySeniority[0] && isSupported(bySeniority[0]) ? bySeniority.filter(isSupported) : bySeniority
  const members = admitted.filter(one => one === admitted.find(({ nodeId }) => nodeId === one.nodeId))
  const coordinator = members.find(({ term }) => term !== undefined) ?? members[0]
  const keptTerm = coordinator?.generation === generation - 1 ? coordinator.term : undefined
  const nodes = members
    .map(({ generation: _generation, term: _term, ...node }) => node)
    .sort((a, b) => a.nodeId - b.nodeId)
  return { generation, id, nodes, coordinatorId: coordinator?.nodeId ?? -1, term: keptTerm ?? generation }
}

/** The owners that replace those of the hash function, by `partitionKey`. */
export type Exceptions = Readonly<Record<string, number>>

export const partitionKey = (topicId: Uuid, partition: number): string => `${topicId}-${partition}`
export const topicIdIn = (key: string): Uuid => key.slice(0, key.lastIndexOf('-')) as Uuid

/** An exception applies only while its node is a member, so a node that restarts gets the same partitions back. */
export function ownerAmong(
  nodes: readonly GroupNode[],
  topicId: Uuid,
  partition: number,
  exceptions?: Exceptions,
): number | undefined {
  if (nodes.length === 1) return nodes[0]?.nodeId
  const key = partitionKey(topicId, partition)
  const chosen = exceptions?.[key]
  if (chosen !== undefined && nodes.some(({ nodeId }) => nodeId === chosen)) return chosen
  const subject = hashOf(key)
  let owner: number | undefined
  let highest = -1
  for (const { nodeId } of nodes) {
    const weight = mixed(subject ^ mixed(nodeId))
    if (weight > highest) [owner, highest] = [nodeId, weight]
  }
  return owner
}

/** A six-digit node id for a text that identifies the node. */
export const nodeIdOf = (identity: string): number => 100_000 + (mixed(hashOf(identity)) % 900_000)

/** FNV-1a. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let index = 0; index < text.length; index++) hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193)
  return hash
}

/** The finalizer of MurmurHash3. It is a bijection, so no two nodes have the same weight. */
function mixed(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return (second ^ (second >>> 16)) >>> 0
}

/** What the link coordinator states about a batch of the state topic. */
export interface StateSignature {
  /** Of the other records of the batch. */
  readonly digest: string
  /** It had replayed the log below this offset. */
  readonly position: number
  /** Below this offset, the last record of each key is a node's, unless this batch has that key. */
  readonly vouchedBelow: number
  /** False only in stored state whose group had a node of 0.3.0, which wrote without a signature. */
  readonly isEnforced: boolean
}

interface Messages {
  readonly state: StateSignature
  readonly subscription: Subscription
  readonly assignment: Assignment
}

const SIGNATURE_BYTES = 32

/**
 * Layout: signature, JSON. Without the signature, any client with READ permission on the group could become the link
 * coordinator, and would receive forwarded REST requests with their passwords.
 */
export function encodeSigned<Kind extends keyof Messages>(
  kind: Kind,
  value: Messages[Kind],
  signatures: ProposalSignatures,
): Buffer {
  const body = Buffer.from(JSON.stringify({ [kind]: value }))
  return Buffer.concat([signatures.sign(body), body])
}

/** Undefined unless a node with one of this node's keys signed the message. */
export function decodeSigned<Kind extends keyof Messages>(
  kind: Kind,
  bytes: Buffer,
  signatures: ProposalSignatures,
): Messages[Kind] | undefined {
  const body = bytes.subarray(SIGNATURE_BYTES)
  // Proposals are signed with the same keys, and are not JSON.
  if (!body.toString().startsWith(`{"${kind}":`)) return undefined
  if (!signatures.isGenuine(body, bytes.subarray(0, SIGNATURE_BYTES))) return undefined
  return (JSON.parse(body.toString()) as Messages)[kind]
}
