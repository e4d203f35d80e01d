/** What a mirror's handover would encounter now, including the configs that the destination would refuse. */

import { messageOf } from '../../../core/errors.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import {
  blockerText,
  type Destination,
  type HandOverAction,
  type HandOverPreview,
  refusalWarnings,
} from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { isReleased, RELEASED_WARNING } from '../../state/fenced-mirror.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { keptDenyWarnings } from '../acls/fence-acls.ts'

interface ReleasePreview {
  /** Why the topic cannot become writable. */
  readonly blocker: string | undefined
  readonly warnings: readonly Warning[]
}

/** A promote checks its mirrors several times a second, and a cutover has blocked the source by then. */
const MAX_AGE_MS = 2000

/** `unblocked` has the partitions whose brokers return to the ISR through the stop itself. */
export async function previewHandOver(
  {
    desired,
    destination,
  }: { readonly desired: DesiredState; readonly destination: Pick<Destination, 'fence' | 'handOver'> },
  record: MirrorRecord,
  action: HandOverAction,
  unblocked: readonly number[] = [],
): Promise<HandOverPreview> {
  const [{ blockers, warnings }, release] = await Promise.all([
    destination.handOver.preview(record.topicId, action),
    previewRelease(destination, record),
  ])
  const { blocker } = release
  const ofRelease =
    blocker === undefined ? [] : record.startOffsets.map((_, partition) => [partition, blocker] as const)
  const denied = coded('WRITES_REFUSED', ...keptDenyWarnings(desired, destination.fence, record))
  const ofLogs = [...blockers].filter(([partition]) => !unblocked.includes(partition))
  return { blockers: new Map([...ofRelease, ...ofLogs]), warnings: [...release.warnings, ...denied, ...warnings] }
}

/** Never rejects. A controller that does not respond is a blocker, because only it can remove the fence. */
export async function previewRelease(
  { fence }: Pick<Destination, 'fence'>,
  record: MirrorRecord,
): Promise<ReleasePreview> {
  if (isReleased(fence, record)) return { blocker: undefined, warnings: coded('ALREADY_RELEASED', RELEASED_WARNING) }
  const { topicId, mirrorTopic, trueConfigs } = record
  try {
    const { refused = [], blocker } = (await fence?.releases.check(topicId, trueConfigs, MAX_AGE_MS)) ?? {}
    if (blocker) return { blocker: blockerText(blocker), warnings: [] }
    return { blocker: undefined, warnings: refusalWarnings(mirrorTopic, refused, 'would keep') }
  } catch (error) {
    return { blocker: `the topic's configs cannot be restored now: ${messageOf(error)}`, warnings: [] }
  }
}
