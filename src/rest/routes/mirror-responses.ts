/** Mirrors and the results of their actions as REST responses. */
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow, MirrorHealth, MirrorLagView, MirrorView } from '../../link/api/engine-api.ts'
import { fromView, resource } from '../from-view.ts'
import { AlterMirrorsData, type AlterRow, MirrorData } from '../schemas/mirrors.ts'

const lagsOf = (lags: readonly MirrorLagView[]) => lags.map(lag => ({ ...lag, partitionState: lag.state }))

const healthOf = (health: MirrorHealth) => ({
  health: health.level,
  healthReasons: health.reasons.map(reason => ({ ...reason, health: reason.level })),
})

export function mirrorData(mirror: MirrorView, view: { base: string; withErrors: boolean }): MirrorData {
  const errors = view.withErrors ? mirror.stateTransitionErrors : undefined
  return fromView(MirrorData, {
    ...mirror,
    ...resource('KafkaMirrorData', `${view.base}/links/${mirror.linkName}/mirrors/${mirror.mirrorTopicName}`),
    ...healthOf(mirror.health),
    // The route adds the estimate, which comes from the lag history.
    catchUp: null,
    mirrorLags: lagsOf(mirror.lags),
    mirrorStatus: mirror.status,
    mirrorTopicError: mirror.error,
    mirrorStateTransitionErrors: errors?.map(error => ({
      ...error,
      errorCode: error.code,
      errorMessage: error.message,
    })),
    maxLag: mirror.lagMax,
    totalLag: mirror.lagTotal,
    isTopicDeleted: mirror.isTopicDeleted || undefined,
    writeFenceWarning: mirror.fenceWarning,
    produceTraffic: mirror.traffic ?? undefined,
    stranded: mirror.stranded && { ...mirror.stranded, mayBeRetried: mirror.stranded.mayBeRetried || undefined },
  })
}

export function alterData(
  row: AlterMirrorRow,
  { self, withPartitions }: { readonly self: string; readonly withPartitions: boolean },
): AlterRow {
  const { groupsBehind = [], groupsInUse = [], groupOffsets = [], overlappingProducerIds = [], warnings = [] } = row
  const truncation = withPartitions ? (row.truncation ?? []) : []
  return fromView(AlterMirrorsData, {
    ...row,
    ...resource('AlterMirrorsData', `${self}/${row.mirrorTopicName}`),
    health: undefined,
    ...(row.health && healthOf(row.health)),
    mirrorLags: lagsOf(row.lags),
    partitionLevelTruncationData: truncation.map(part => ({ ...part, partitionId: part.partition })),
    groupsBehind,
    groupsInUse,
    groupOffsets: groupOffsets.map(offsets => ({
      repeatedRecords: null,
      estimatedRepeats: null,
      ...offsets,
      groupId: offsets.group,
    })),
    messagesTruncated: row.messagesTruncated,
    partitions: row.partitions.map(part => ({ deletedAtSource: null, ...part })),
    recopy: row.recopy,
    recoveryPoint: row.recovery,
    offsetSyncMs: row.offsetSyncMs,
    sourceLastWriteAgeMs: row.sourceLastWriteAgeMs,
    retentionBytesAtRisk: row.retentionBytesAtRisk,
    overlappingProducerIds,
    warnings: textsOf(warnings),
    warningCodes: warnings.map(({ code }) => code),
  })
}
