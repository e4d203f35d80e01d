/** What a promote reports of the link's schemas. */

import { withDeadline } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded, warned } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../../api/engine-api.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { RowReport } from '../stop/mirror-positions.ts'

type Context = Pick<OperationContext, 'desired' | 'runtime' | 'clock'>

/** After this long, a dry run reports the previous round. */
const PREVIEW_MS = 5000

const withNotes = (row: AlterMirrorRow, ...texts: string[]): AlterMirrorRow => warned(row, coded('SCHEMAS', ...texts))

/** A dry run first runs the periodic round, which changes no mirror. */
export async function schemasAtPromote(
  { desired, runtime, clock }: Context,
  { linkId }: { readonly linkId: Uuid },
  { validateOnly, isPoll }: { readonly validateOnly: boolean; readonly isPoll?: boolean },
): Promise<RowReport> {
  const link = runtime(linkId)
  if (!link?.schemas.isEnabled) return row => row
  const round = async () => await link.task('SchemaSync')?.runNow()
  const isLate =
    validateOnly &&
    !isPoll &&
    (await withDeadline(clock, PREVIEW_MS, round).then(
      () => false,
      () => true,
    ))
  const { status } = link.schemas
  return row => {
    const mirror = desired.mirror(linkId, row.mirrorTopicName)
    if (!mirror || row.errorCode !== null) return row
    const blocker = status.blockerOf(mirror.sourceTopic)?.message
    if (blocker === undefined)
      return isLate
        ? withNotes(row, `A round of schema sync takes over ${PREVIEW_MS / 1000} s. A promote waits for one.`)
        : row
    const partitions = row.partitions.map(one => ({ ...one, waitingFor: one.waitingFor ?? 'schema sync' }))
    return { ...withNotes(row, `The promote waits for schema sync: ${blocker}`), partitions }
  }
}
