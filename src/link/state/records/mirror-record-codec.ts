/** Encodes and decodes mirror records for the record codec. */

import type { Uuid } from '../../../core/uuid.ts'
import { array, bool, float64, int32, int64, list, string, struct, uuid } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { MirrorState } from '../../api/engine-api.ts'
import { cutEndingFields } from './cut-record.ts'
import { failoverFields, recoveryChoiceFields, splitWriterFields } from './failover-record.ts'
import { failoverReportFields } from './failover-report-record.ts'
import { milestoneFields, milestonesIn } from './mirror-history.ts'
import type { MirrorRecord, ReversalRecord } from './mirror-record.ts'
import { mirrorTopicTable } from './mirror-topic-state.ts'
import {
  known,
  long,
  longs,
  optional,
  optionalInt32,
  optionalLong,
  optionalString,
  storedWarnings,
  stringMap,
} from './stored-fields.ts'

/** Newest version that is written and understood. */
export const mirrorRecordVersion = 6

const table = message({
  name: 'LockstepMirrorValue',
  versions: '0-6',
  flexibleFrom: 0,
  fields: {
    topicId: uuid(),
    sourceTopic: string(),
    sourceTopicId: uuid(),
    sourceClusterId: string(),
    createdTimeMs: long(),
    state: string(),
    stateEpoch: int32(),
    stateTimeMs: long(),
    reason: optionalString(),
    held: bool(),
    failedFrom: optionalString(),
    failures: array(struct({ partition: int32(), error: string(), reason: string(), timeMs: long() })),
    transientErrors: array(struct({ kind: string(), sinceMs: long() })),
    stoppingAction: optionalString(),
    stoppingSinceMs: long(),
    startOffsets: longs(),
    stopPoints: array(
      struct({
        partition: int32(),
        stopOffset: long(),
        lastSourceEpoch: optionalInt32(),
        timeMs: long(),
        lastSourceFetchOffset: long(),
        lag: optionalLong(),
        openTransactions: int32(),
        overlappingProducerIds: list(int64, { versions: '2+' }),
        ofSource: bool({ tag: 0 }),
        splitWriters: array(splitWriterFields, { tag: 1 }),
        hasUnknownWriters: bool({ tag: 2 }),
        abortedFrom: optionalLong({ tag: 3 }),
        logStartOffset: optionalLong({ tag: 4 }),
      }),
    ),
    history: array(struct({ state: string(), event: string(), reason: string(), timeMs: long() })),
    together: list(string, { versions: '1+' }),
    stoppingKeepsRetention: bool({ versions: '2+' }),
    handOver: optional(struct({ plan: string(), endOffsets: longs(), warnings: list(string) }), { versions: '3+' }),
    trueConfigs: stringMap({ versions: '3+' }),
    restore: optional(
      struct({
        paused: bool(),
        exportsTail: bool(),
        sinceMs: long(),
        truncations: array(
          struct({
            partition: int32(),
            offset: long(),
            endOffset: long(),
            messages: long(),
            sourceEpoch: optionalInt32(),
          }),
        ),
        plan: string({ versions: '5+' }),
        givenUp: optionalString({ versions: '5+' }),
        awaitsExport: bool({ tag: 0 }),
      }),
      { versions: '4+' },
    ),
    reversal: optional(
      struct({
        paused: bool(),
        sinceMs: long(),
        request: int32(),
        together: list(string),
        closed: bool(),
        sealedOffsets: longs(),
        abortedTransactions: int32(),
        withdrawn: bool(),
        windowMs: optionalLong(),
        writers: string({ versions: '6+', default: 'refused' }),
        hurried: bool({ versions: '6+' }),
        plan: string({ versions: '6+' }),
        givenUp: optionalString({ versions: '6+' }),
        isUnfenced: bool({ tag: 0 }),
      }),
      { versions: '5+' },
    ),
    fence: string({ tag: 0 }),
    operatorAcls: list(string, { tag: 1 }),
    promoteHold: optional(struct({ isHeld: bool(), sinceMs: float64() }), { tag: 2 }),
    retryWindow: optional(struct({ plan: string(), sinceMs: float64() }), { tag: 3 }),
    convertedMs: list(int64, { tag: 4 }),
    recovery: optional(recoveryChoiceFields, { tag: 5 }),
    failoverReport: optional(failoverReportFields, { tag: 6 }),
    rebatchedEnds: list(float64, { tag: 7 }),
    serial: optionalLong({ tag: 8 }),
    cutEnding: optional(cutEndingFields, { tag: 9 }),
    copiedRetention: optional(struct({ configs: array(struct({ key: string(), value: string() })) }), { tag: 10 }),
    stopResult: optional(
      struct({ endOffsets: longs(), warnings: storedWarnings(), retentionBytesAtRisk: optionalLong() }),
      { tag: 11 },
    ),
    failover: optional(failoverFields, { tag: 12 }),
    milestones: optional(milestoneFields, { tag: 13 }),
    historyEnds: list(float64, { tag: 14 }),
    acceptedLosses: list(string, { tag: 15 }),
    retentionHold: optional(
      struct({ limits: stringMap(), groups: array(struct({ group: string(), isShare: bool() })) }),
      { tag: 16 },
    ),
  },
})

export function encodeMirrorRecord({ stopping, convertedMs, ...record }: MirrorRecord): Buffer {
  const value = {
    ...record,
    stoppingAction: stopping?.action,
    stoppingSinceMs: stopping?.sinceMs ?? -1,
    stoppingKeepsRetention: stopping?.keepsRetention,
    handOver: stopping?.handOver,
    recovery: stopping?.recovery,
    copiedRetention: record.copiedRetention && {
      configs: [...record.copiedRetention].map(([key, value]) => ({ key, value })),
    },
    convertedMs: convertedMs === undefined ? [] : [BigInt(convertedMs)],
  }
  return table.encode(value, mirrorRecordVersion)
}

/** Throws DecodeError, or RangeError for a state or action of a newer version. */
export function decodeMirrorRecord(
  body: Buffer,
  key: { linkId: Uuid; mirrorTopic: string },
  version: number,
): MirrorRecord {
  const { stoppingAction, stoppingSinceMs, stoppingKeepsRetention, handOver, recovery, ...others } = table.decode(
    body,
    version,
  )
  const {
    fence,
    operatorAcls,
    promoteHold,
    acceptedLosses,
    retryWindow,
    retentionHold,
    convertedMs,
    copiedRetention,
    reversal,
    failoverReport,
    failover,
    stopResult,
    rebatchedEnds,
    historyEnds,
    serial,
    cutEnding,
    ...value
  } = others
  const knownAcls = operatorAcls.filter(name => name === 'allow' || name === 'deny')
  const history = value.history.map(change => ({ ...change, state: storedState(change.state) }))
  const stopping = {
    sinceMs: stoppingSinceMs,
    keepsRetention: stoppingKeepsRetention,
    handOver,
    ...(recovery && { recovery }),
  }
  return {
    ...key,
    ...value,
    state: storedState(value.state),
    failedFrom: value.failedFrom === undefined ? undefined : storedState(value.failedFrom),
    stopping:
      stoppingAction === undefined
        ? undefined
        : { action: known('stop action', ['failover', 'promote'], stoppingAction), ...stopping },
    reversal: reversal && storedReversal(reversal),
    stopPoints: value.stopPoints.map(({ splitWriters, hasUnknownWriters, abortedFrom, logStartOffset, ...point }) => ({
      ...point,
      ...(logStartOffset !== undefined && { logStartOffset }),
      ...(abortedFrom !== undefined && { abortedFrom }),
      ...(splitWriters.length > 0 && { splitWriters }),
      ...(hasUnknownWriters && { hasUnknownWriters }),
    })),
    history,
    milestones: value.milestones ?? milestonesIn(history, stoppingAction === undefined ? undefined : stoppingSinceMs),
    ...(fence !== '' && { fence: known('write fence', ['changing', 'forwarding'], fence) }),
    ...(knownAcls.length > 0 && { operatorAcls: knownAcls }),
    ...(promoteHold && { promoteHold }),
    ...(acceptedLosses.length > 0 && { acceptedLosses }),
    ...(retryWindow && { retryWindow }),
    ...(retentionHold && { retentionHold }),
    ...(failover && { failover }),
    ...(stopResult && { stopResult }),
    ...(failoverReport && { failoverReport }),
    ...(rebatchedEnds.length > 0 && { rebatchedEnds }),
    ...(historyEnds.length > 0 && { historyEnds }),
    ...(cutEnding && { cutEnding }),
    ...(copiedRetention && {
      copiedRetention: new Map(copiedRetention.configs.map(({ key, value }) => [key, value])),
    }),
    ...(serial !== undefined && { serial }),
    ...(convertedMs.length > 0 && { convertedMs: Number(convertedMs[0]) }),
  }
}

type StoredReversal = NonNullable<ReturnType<typeof table.decode>['reversal']>

const storedReversal = ({ writers, isUnfenced, ...reversal }: StoredReversal): ReversalRecord => ({
  ...reversal,
  writers: known('state of writers', ['admitted', 'leaving', 'refused'], writers),
  ...(isUnfenced && { isUnfenced }),
})

function storedState(text: string): MirrorState {
  if (!Object.hasOwn(mirrorTopicTable, text) || text === 'none') throw new RangeError(`unknown mirror state ${text}`)
  return text as MirrorState
}
