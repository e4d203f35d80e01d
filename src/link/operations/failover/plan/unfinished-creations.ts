/**
 * The selected topics of a failover whose mirrors are still being created. They have no records to fail over, and a
 * mirror that appears later would refuse the producers that have moved.
 */

import { within } from '../../../../core/async/time-limit.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { AlterMirrorRow, MirrorSelection } from '../../../api/engine-api.ts'
import { linkError } from '../../../api/errors.ts'
import { type OperationContext, topicNameQueue } from '../../../runtime/operation-context.ts'
import type { MirrorCreationRecord } from '../../../state/records/mirror-creation-record.ts'
import { matcherOf } from '../../mirrors/topics-left-behind.ts'

type Context = Pick<OperationContext, 'desired' | 'operations' | 'clock' | 'throttledCreations'>

/** A waiting creation notices its cancellation within a second. */
const CANCELLATION_MS = 3000

const CONTINUES = 'Its creation continues. Fail it over once "lockstep mirror list" shows it.'
const WOULD_CANCEL = 'A failover cancels its creation, which waits for a quota.'
const CANCELLED =
  'The failover has cancelled its creation, which waited for a quota. Create the topic if clients need it.'
const MAY_RETURN = ' While the source responds, auto-creation mirrors the topic again unless a filter excludes it.'

export function selectedCreations(
  { desired }: Context,
  linkId: Uuid,
  selection: MirrorSelection,
): MirrorCreationRecord[] {
  const isSelected = matcherOf(selection)
  // A topic that a recopy replaces keeps its mirror record, whose failover cancels the recopy or waits for it.
  return [...desired.creations()].filter(
    creation => creation.linkId === linkId && !creation.replaces && isSelected(creation.mirrorTopic),
  )
}

/** Cancels the creations that wait for a quota. Resolves to a refused row for every unfinished one, and never rejects. */
export function cancelCreations(
  context: Context,
  linkId: Uuid,
  { selection, validateOnly }: { readonly selection: MirrorSelection; readonly validateOnly: boolean },
): Promise<AlterMirrorRow[]> {
  return Promise.all(
    selectedCreations(context, linkId, selection).map(async creation => {
      const { mirrorTopic: topic } = creation
      const error = linkError('MIRROR_NOT_CREATED', { topic, outcome: await cancel(context, creation, validateOnly) })
      const refusal = { errorCode: error.row.restCode, errorName: error.code, errorMessage: error.message }
      return { mirrorTopicName: topic, ...refusal, lags: [], partitions: [], openTransactions: 0 }
    }),
  )
}

async function cancel(
  { desired, operations, clock, throttledCreations }: Context,
  { linkId, mirrorTopic, isAutomatic }: MirrorCreationRecord,
  validateOnly: boolean,
): Promise<string> {
  if (throttledCreations.reasonOf(mirrorTopic) === undefined) return CONTINUES
  const caveat = isAutomatic ? MAY_RETURN : ''
  if (validateOnly) return WOULD_CANCEL + caveat
  throttledCreations.cancel(mirrorTopic)
  // The quota may admit a request that is in flight, and the withdrawal of the intent may fail.
  const isWithdrawn = operations.run(
    topicNameQueue(mirrorTopic),
    async () =>
      !desired.creationOf(mirrorTopic) && (desired.mirror(linkId, mirrorTopic)?.state ?? 'STOPPED') === 'STOPPED',
  )
  return (await within(isWithdrawn, clock, CANCELLATION_MS).catch(() => false)) ? CANCELLED + caveat : CONTINUES
}

/** Adds the rows of `cancelCreations`, except those of mirrors that were created in time for the failover. */
export function withCreations(rows: readonly AlterMirrorRow[], creations: readonly AlterMirrorRow[]): AlterMirrorRow[] {
  const accepted = new Set(rows.flatMap(row => (row.errorCode === null ? row.mirrorTopicName : [])))
  const added = creations.filter(row => !accepted.has(row.mirrorTopicName))
  const names = new Set(added.map(row => row.mirrorTopicName))
  return [...rows.filter(row => !names.has(row.mirrorTopicName)), ...added]
}
