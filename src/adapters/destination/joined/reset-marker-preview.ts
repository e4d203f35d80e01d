/** Completes the preview of a handover in joined mode: which reset markers remain, and which consumers notice them. */

import type { Uuid } from '../../../core/uuid.ts'
import { CONTROL_BATCH_READERS } from '../../../core/vocabulary/control-batch-readers.ts'
import { coded, warned } from '../../../core/vocabulary/warnings.ts'
import type { ProducerState } from '../../../kafka/client/partition-requests.ts'
import type { HandOverPreviews } from '../../../link/ports/index.ts'
import type { ProducerIdBarrier } from './producer-id-barrier.ts'

export interface ResetMarkerPreviewOptions extends Pick<HandOverPreviews, 'previewLogs'> {
  readonly barrier: Pick<ProducerIdBarrier, 'mayBeInUse' | 'settled'>
  readonly producersAtLeader: (topicId: Uuid, partition: number) => Promise<readonly ProducerState[]>
}

const RESET_MARKER_WARNING =
  'The topic gets reset markers, because a producer of this cluster may have the id of a source producer. ' +
  `${CONTROL_BATCH_READERS} ` +
  'Move such consumers to another client, make them skip messages whose key is four zero bytes, ' +
  'or let them finish the topic at the source and reset their groups to the latest offset before producers start'

export function previewWithResetMarkers(options: ResetMarkerPreviewOptions): HandOverPreviews['previewLogs'] {
  const { previewLogs, barrier, producersAtLeader } = options
  return async (topicId, ...rest) => {
    let preview = await previewLogs(topicId, ...rest)
    const ids = preview.logs.flatMap(log => log.overlappingProducerIds)
    await barrier.settled(ids)
    if (!ids.every(id => barrier.mayBeInUse(id))) preview = await previewLogs(topicId, ...rest)
    const marked = preview.logs.filter(log => log.overlappingProducerIds.length > 0)
    // Consumers of a topic with transactions receive markers at the source too. An unknown state counts as none.
    const states = await Promise.allSettled(marked.map(({ partition }) => producersAtLeader(topicId, partition)))
    const hasMarkers = states.some(state => state.status === 'fulfilled' && state.value.some(hasEndedTransaction))
    if (marked.length === 0 || hasMarkers) return preview
    return warned({ ...preview, addsMarkers: true }, coded('CONTROL_BATCHES', RESET_MARKER_WARNING))
  }
}

const hasEndedTransaction = ({ coordinatorEpoch }: ProducerState): boolean => coordinatorEpoch >= 0
