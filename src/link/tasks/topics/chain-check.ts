/**
 * ChainCheck: derives each mirror's upstream topics from the source's status, and reports loops that formed after the
 * mirror's creation (decision 8).
 */
import { messageOf } from '../../../core/errors.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { Destination } from '../../ports/index.ts'
import { type KnownChains, sourceHop } from '../../remote/status/known-chains.ts'
import {
  chainOf,
  chainText,
  type MirrorChain,
  mirrorChain,
  type SourceStatusView,
} from '../../remote/status/source-chain.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { followsSource, isOrdinaryLog } from '../../state/records/mirror-topic-state.ts'
import { taskErrorOf } from '../sync-task.ts'

/** A chain of n clusters is known to all of them after n periods. */
export const chainCheckPeriodMs = 10_000

export interface ChainCheckParts {
  readonly destination: Pick<Destination, 'clusterId'>
  readonly chains: KnownChains
}

/** One round over the mirrors of a link, the paused ones included. */
export function checkChains(
  { destination, chains }: ChainCheckParts,
  view: SourceStatusView,
  mirrors: readonly MirrorRecord[],
): readonly TaskError[] {
  const errors: TaskError[] = []
  for (const mirror of mirrors) {
    if (isReversing(mirror)) continue
    const topic = { name: mirror.sourceTopic, topicId: mirror.sourceTopicId }
    const behind = chainOf(view, topic)
    // Keep the known chain while the status cannot be read. Replace it if the source no longer publishes a status.
    if (behind.kind !== 'unknown' || behind.why === 'absent') {
      const place = { clusterId: destination.clusterId, topic: mirror.mirrorTopic, topicId: mirror.topicId }
      chains.learn(mirror, mirrorChain(place, sourceHop(mirror), behind))
    }
    const chain = chains.of(mirror)
    if (chain.isLoop) errors.push({ code: 'POLICY_VIOLATION_ERROR', message: loopMessage(mirror.mirrorTopic, chain) })
  }
  return [...errors, ...readingErrors(view)]
}

/** Both ends of a reverse are mirrors of each other until one of them has taken over. */
const isReversing = ({ state, reversal }: MirrorRecord): boolean =>
  reversal !== undefined && (isOrdinaryLog(state) || (followsSource(state) && state !== 'ACTIVE'))

export const loopMessage = (mirrorTopic: string, { hops }: MirrorChain): string =>
  `${mirrorTopic} is in a mirror loop with no writable topic: its source is ${chainText(hops)}; fail one of them over`

function readingErrors(view: SourceStatusView): TaskError[] {
  if (view.kind === 'failed')
    return [{ ...taskErrorOf(view.error), message: `__lockstep_status of the source: ${messageOf(view.error)}` }]
  if (view.kind !== 'read') return []
  return view.contents.problems.map(problem => ({
    code: 'INVALID_REQUEST_ERROR',
    message: `__lockstep_status of the source: ${problem}`,
  }))
}
