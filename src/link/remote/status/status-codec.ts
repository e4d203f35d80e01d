/**
 * Encodes and decodes status records. A value is a version (int16) and a flexible body. Add information as tagged
 * fields or new record kinds, which older readers skip. Raise the version only if older readers must stop reading.
 */

import { keptCopy } from '../../../core/kept-copy.ts'
import { array, bool, int32, list, string, struct, uuid } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { StateRecord } from '../../ports/index.ts'
import { decodeKeyed, type Undecoded, versioned } from '../../state/records/keyed-record.ts'
import { encodeStateKey, type StateKey } from '../../state/records/state-key.ts'
import { long, longs, optionalInt32, optionalLong, optionalString } from '../../state/records/stored-fields.ts'
import {
  clusterStatusKey,
  linkStatusKey,
  mirrorStatusKey,
  reversalStatusKey,
  statusKinds,
  stopPointStatusKey,
} from './status-key.ts'
import type { ClusterStatus, LinkStatus, MirrorStatus, ReversalStatus, StopPointStatus } from './status-records.ts'

/** One record of the topic. */
export type StatusChange =
  | { readonly kind: 'cluster'; readonly key: StateKey; readonly record: ClusterStatus }
  | { readonly kind: 'link'; readonly key: StateKey; readonly record: LinkStatus }
  | { readonly kind: 'mirror'; readonly key: StateKey; readonly record: MirrorStatus }
  | { readonly kind: 'stop-point'; readonly key: StateKey; readonly record: StopPointStatus }
  | { readonly kind: 'reversal'; readonly key: StateKey; readonly record: ReversalStatus }
  /** A kind that a later version publishes. */
  | { readonly kind: 'other'; readonly key: StateKey }
  | Undecoded

/** Newest version of every kind that is written and understood. */
const version = 0

const clusterTable = message({
  name: 'LockstepClusterStatusValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    clusterId: string(),
    takesReverses: bool({ tag: 0 }),
    rebatches: bool({ tag: 1 }),
    reverseBlocker: optionalString({ tag: 2 }),
    fenceWeakness: optionalString({ tag: 3 }),
    release: optionalString({ tag: 4 }),
  },
})

const linkTable = message({
  name: 'LockstepLinkStatusValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    name: string(),
    mode: string(),
    remoteClusterId: optionalString(),
    createdTimeMs: long(),
    groupFilters: optionalString({ tag: 0 }),
    isPaused: bool({ tag: 1 }),
    problem: optionalString({ tag: 2 }),
    topicFilters: optionalString({ tag: 3 }),
    aclFilters: optionalString({ tag: 4 }),
    keepsRetention: bool({ tag: 5 }),
    users: list(string, { tag: 6 }),
    sitePrincipals: list(string, { tag: 7 }),
    nodePrincipals: list(string, { tag: 8 }),
  },
})

const mirrorTable = message({
  name: 'LockstepMirrorStatusValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    topicId: uuid(),
    linkName: string(),
    state: string(),
    stateEpoch: int32(),
    stateTimeMs: long(),
    partitions: int32(),
    chain: array(struct({ clusterId: string(), topic: string(), topicId: uuid() })),
    chainEnd: string(),
    configs: array(struct({ name: string(), value: string({ nullable: '0+' }), overridden: bool() })),
    deniedWriters: list(string, { tag: 0 }),
    heldLimits: array(struct({ name: string(), value: string() }), { tag: 1 }),
  },
})

const stopPointTable = message({
  name: 'LockstepStopPointStatusValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    topicId: uuid(),
    sourceClusterId: string(),
    sourceTopicId: uuid(),
    stopOffset: long(),
    lastSourceEpoch: optionalInt32(),
    timeMs: long(),
    sourceEpochs: array(struct({ epoch: int32(), firstOffset: long() })),
    ofSource: bool({ tag: 0 }),
    abortedFrom: optionalLong({ tag: 1 }),
    logStartOffset: optionalLong({ tag: 2 }),
  },
})

const reversalTable = message({
  name: 'LockstepReversalStatusValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    topicId: uuid(),
    stateEpoch: int32(),
    request: int32(),
    paused: bool(),
    sealedOffsets: longs(),
    withdrawn: bool(),
    abortedTransactions: int32(),
    windowMs: optionalLong(),
    reason: string(),
    admitsWriters: bool({ tag: 0 }),
    isHurried: bool({ tag: 1 }),
    isUnfenced: bool({ tag: 2 }),
  },
})

const published = (key: StateKey, body: Buffer): StateRecord => ({
  key: keptCopy(encodeStateKey(key)),
  value: keptCopy(versioned(version, body)),
})

export const clusterStatusRecord = (cluster: ClusterStatus): StateRecord =>
  published(clusterStatusKey, clusterTable.encode(cluster, version))

export const linkStatusRecord = (link: LinkStatus): StateRecord =>
  published(linkStatusKey(link.linkId), linkTable.encode(link, version))

export const mirrorStatusRecord = (mirror: MirrorStatus): StateRecord =>
  published(mirrorStatusKey(mirror.linkId, mirror.mirrorTopic), mirrorTable.encode(mirror, version))

export const stopPointStatusRecord = (point: StopPointStatus): StateRecord =>
  published(stopPointStatusKey(point.linkId, point.mirrorTopic, point.partition), stopPointTable.encode(point, version))

export const reversalStatusRecord = (reversal: ReversalStatus): StateRecord =>
  published(reversalStatusKey(reversal.linkId, reversal.mirrorTopic), reversalTable.encode(reversal, version))

/** Never throws: an unreadable record is returned as such, with its key. */
export const decodeStatusRecord = (record: StateRecord): StatusChange => decodeKeyed(record, 'record', decodeValue)

function decodeValue(key: StateKey, value: Buffer): StatusChange {
  const decode = decoders[key.kind]
  if (!decode) return { kind: 'other', key }
  const found = value.readInt16BE(0)
  if (found === version) return decode(key, value.subarray(2))
  const reason = `its record has version ${found}, but this version of Lockstep supports up to ${version}`
  return { kind: 'unreadable', key, reason }
}

const mirrorOf = ({ scope, name }: StateKey) => ({ linkId: scope, mirrorTopic: name })

const decoders: Readonly<Record<number, (key: StateKey, body: Buffer) => StatusChange>> = {
  [statusKinds.cluster]: (key, body) => ({ kind: 'cluster', key, record: clusterTable.decode(body, version) }),
  [statusKinds.link]: (key, body) => {
    const { users, sitePrincipals, nodePrincipals, ...link } = linkTable.decode(body, version)
    const lists = {
      ...(users.length > 0 && { users }),
      ...(sitePrincipals.length > 0 && { sitePrincipals }),
      ...(nodePrincipals.length > 0 && { nodePrincipals }),
    }
    return { kind: 'link', key, record: { linkId: key.scope, ...link, ...lists } }
  },
  [statusKinds.mirror]: (key, body) => {
    const { deniedWriters, heldLimits, ...mirror } = mirrorTable.decode(body, version)
    const lists = { ...(deniedWriters.length > 0 && { deniedWriters }), ...(heldLimits.length > 0 && { heldLimits }) }
    const record = { ...mirrorOf(key), ...mirror, ...lists }
    return { kind: 'mirror', key, record }
  },
  [statusKinds.reversal]: (key, body) => {
    return { kind: 'reversal', key, record: { ...mirrorOf(key), ...reversalTable.decode(body, version) } }
  },
  [statusKinds.stopPoint]: (key, body) => {
    const { abortedFrom, logStartOffset, ...point } = stopPointTable.decode(body, version)
    const record = {
      ...mirrorOf(key),
      partition: key.partition,
      ...point,
      ...(abortedFrom !== undefined && { abortedFrom }),
      ...(logStartOffset !== undefined && { logStartOffset }),
    }
    return { kind: 'stop-point', key, record }
  },
}
