/**
 * The handover of client mode. A mirror has none of the source's producers or transactions, so none must be ended.
 * What matters is that no batch of a node can be appended among the records of the clients.
 */

import { mapAll } from '../../../../core/async/bounded-work.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { CONTROL_BATCH_READERS, LAST_OFFSET_READERS } from '../../../../core/vocabulary/control-batch-readers.ts'
import { coded, type Warning } from '../../../../core/vocabulary/warnings.ts'
import type {
  FinalLog,
  HandOver,
  HandOverAction,
  HandOverPreviews,
  HandOverRequest,
} from '../../../../link/ports/index.ts'
import type { ClientAppender, FinishedLog, VisibleFillers } from '../append/writer-ports.ts'
import type { ClusterCache } from '../cache/cluster-cache.ts'
import type { ClientFence } from '../fence/client-fence.ts'
import { MARKER_EFFECTS } from '../preview/marker-effects.ts'
import type { FinishCalls } from './finish-calls.ts'

export interface ClientHandOverOptions {
  readonly cache: Pick<ClusterCache, 'requireTopic'>
  readonly appender: Pick<ClientAppender, 'openForReading' | 'visibleFillers' | 'hasMarkers' | 'needsSeal'>
  readonly calls: Pick<FinishCalls, 'finish' | 'awaitSilentNodes' | 'close'>
  readonly fence: Pick<ClientFence, 'release'>
  /** Why the topic's fence cannot be removed now. */
  readonly releaseFault: (topicId: Uuid, action: HandOverAction) => Promise<string | undefined>
}

const REMOVE_TOMBSTONES =
  'Wait until compaction has removed them, which skips the active segment, or delete the topic and mirror it again'

const fillerText = ({ kind, endOffset }: VisibleFillers): string =>
  kind === 'tombstones'
    ? `consumers can read filler tombstones below offset ${endOffset}. ${REMOVE_TOMBSTONES}`
    : `the log is being filled up to its start offset ${endOffset}`

export function clientHandOver(options: ClientHandOverOptions): HandOver & HandOverPreviews {
  return {
    async preview(topicId, action) {
      const [fillers, fault] = await Promise.all([fillersOf(options, topicId), options.releaseFault(topicId, action)])
      const blockers = new Map(fillers.map(([partition, found]) => [partition, fillerText(found)]))
      if (fault !== undefined) for (const partition of partitionsOf(options, topicId)) blockers.set(partition, fault)
      return { blockers, warnings: [] }
    },
    refusal: topicId => tombstonesOf(options, topicId).then(text => text && `${text}. ${REMOVE_TOMBSTONES}`),
    async previewLogs(topicId, partitions) {
      const [logs, fillers] = await Promise.all([finalLogs(options, topicId, partitions), fillersOf(options, topicId)])
      // A stop completes the fill up to a start offset.
      const fills = new Map(fillers.filter(([, { kind }]) => kind === 'start-offset'))
      return {
        logs: logs.map(log => ({ ...log, mirroredEnd: fills.get(log.partition)?.endOffset })),
        warnings: markerWarnings(options, topicId, partitions),
        addsMarkers: partitions.some(partition => options.appender.hasMarkers(topicId, partition)),
      }
    },
    deposeOtherNodes: () => options.calls.awaitSilentNodes(),
    dropHidden: () => Promise.reject(new Error('a client of the destination holds no records back')),
    prepare: request => prepare(options, request),
    retriedPartitions: async () => [],
    interrupt: () => options.calls.close(),
    plan: () => '',
    complete: request => options.fence.release(request),
  }
}

async function prepare(options: ClientHandOverOptions, request: HandOverRequest): ReturnType<HandOver['prepare']> {
  const { topic, topicId, partitions, startOffsets, phase } = request
  request.assertCoordinator()
  const isCaughtUp = request.action === 'promote'
  const finished = await mapAll(partitions, partition =>
    options.calls.finish({ topicId, partition, startOffset: startOffsets[partition] ?? 0, isCaughtUp }),
  )
  const warnings = finished.flatMap((log, index) => warningsOf(`${topic}-${partitions[index]}`, log))
  await phase.barrier()
  // A stop is refused while there are tombstones, but a node may have written the first one since that check.
  const [logs, tombstones] = await Promise.all([
    finalLogs(options, topicId, partitions),
    tombstonesOf(options, topicId),
  ])
  await request.recordStopPoints(logs.map((log, index) => ({ ...log, mirroredEnd: finished[index]?.endOffset })))
  const sealed = logs.flatMap(({ partition, log }, index) =>
    log.state().logEndOffset > (finished[index]?.endOffset ?? Number.POSITIVE_INFINITY) ? partition : [],
  )
  return {
    endOffsets: new Map(logs.map(({ partition, log }) => [partition, log.state().logEndOffset])),
    warnings: [...warnings, ...coded('FILLERS', tombstones), ...sealWarnings('ends', sealed)],
  }
}

function markerWarnings({ appender }: ClientHandOverOptions, topicId: Uuid, partitions: readonly number[]): Warning[] {
  const marked = partitions.filter(partition => appender.hasMarkers(topicId, partition))
  const unsealed = partitions.filter(partition => appender.needsSeal(topicId, partition))
  return [
    ...coded(
      'CONTROL_BATCHES',
      marked.length > 0 && `markers have filled offset gaps in partition ${listed(marked)}. ${MARKER_EFFECTS}`,
    ),
    ...sealWarnings('would end a failover', unsealed),
    ...coded('ENDS_WITH_MARKER', unsealed.length > 0 && `after such a failover, ${LAST_OFFSET_READERS}`),
  ]
}

const sealWarnings = (ends: string, partitions: readonly number[]): Warning[] =>
  coded(
    'CONTROL_BATCHES',
    partitions.length > 0 &&
      `partition ${listed(partitions)} ${ends} with a marker, which shuts out a late write of a node. ` +
        CONTROL_BATCH_READERS,
  )

function warningsOf(name: string, { damage, uncomparedFrom }: FinishedLog): Warning[] {
  if (damage !== undefined) return coded('COPY_DAMAGED', `${name} is not an exact copy: ${damage}`)
  if (uncomparedFrom === undefined) return []
  return coded(
    'COPY_UNCHECKED',
    `${name} was not compared with its source from offset ${uncomparedFrom} on, after a takeover or a lost response`,
  )
}

const finalLogs = ({ appender }: ClientHandOverOptions, topicId: Uuid, partitions: readonly number[]) =>
  mapAll(partitions, async (partition): Promise<FinalLog> => {
    return { partition, log: await appender.openForReading(topicId, partition), overlappingProducerIds: [], markers: 0 }
  })

const partitionsOf = ({ cache }: ClientHandOverOptions, topicId: Uuid): number[] => [
  ...Array(cache.requireTopic(topicId).partitions).keys(),
]

async function fillersOf(
  options: ClientHandOverOptions,
  topicId: Uuid,
): Promise<(readonly [partition: number, VisibleFillers])[]> {
  const found = await mapAll(partitionsOf(options, topicId), partition =>
    options.appender.visibleFillers(topicId, partition),
  )
  return found.flatMap((fillers, partition) => (fillers ? [[partition, fillers] as const] : []))
}

/** Fillers before a start offset do not count, because a stop deletes them. */
async function tombstonesOf(options: ClientHandOverOptions, topicId: Uuid): Promise<string | undefined> {
  const fillers = await fillersOf(options, topicId)
  const partitions = fillers.flatMap(([partition, { kind }]) => (kind === 'tombstones' ? partition : []))
  if (partitions.length === 0) return undefined
  return `consumers can read filler tombstones, which look like deletions, in partition ${listed(partitions)}`
}
