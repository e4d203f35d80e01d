/** The dropped offsets of a tail that no in-sync Kafka broker can serve, and what the operator can do about them. */
import { keepsHistory, type LostRange } from '../../../core/vocabulary/lost-range.ts'
import type { TailedReplica } from './tailed-replica.ts'

export interface MissingRange extends LostRange {
  /** The Kafka replicas that may still have it, such as one that is down. */
  readonly holders: readonly number[]
}

/** Undefined until every Kafka replica has reported not to have the range. */
export const asLost = ({ holders, ...range }: MissingRange): LostRange | undefined =>
  holders.length > 0 ? undefined : range

/** Describes the range, with the remedy. */
export function missingText(missing: MissingRange, { name, log }: TailedReplica): string {
  const { from, to, holders } = missing
  const range = `offsets ${from} to ${to - 1} of ${name}`
  if (holders.length > 0)
    return `only broker ${holders.join(' or ')} may still have ${range}. Restart it with its disk, or else unregister it`
  const kept = keepsHistory(missing, log) ? `below offset ${from}` : `from offset ${to} on`
  return (
    `no replica has ${range} any more. A running mirror fetches them again if its source still has offset ${to}. ` +
    `Otherwise create the mirror again, or fail over to keep the records ${kept}`
  )
}
