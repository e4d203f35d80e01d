/**
 * A standby can have a shorter retention of its own. If the link in the other direction syncs retention, a switch would
 * copy that limit to the old primary, and delete the records that only the old primary has kept. Pure.
 */
import { keepsLess, RETENTION_KEYS } from '../../../core/vocabulary/retention-limits.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'

type ConfigOf = (key: string) => string | null | undefined

export interface SwitchedRetention {
  readonly topic: string
  readonly oldPrimary: ConfigOf
  readonly newPrimary: ConfigOf
}

/** The loss of a switch whose old primary syncs retention. */
export function shorterRetention({ topic, oldPrimary, newPrimary }: SwitchedRetention): Warning[] {
  if (newPrimary('cleanup.policy')?.includes('delete') === false) return []
  const [shorter] = RETENTION_KEYS.flatMap(key => {
    const [before, after] = [oldPrimary(key), newPrimary(key)]
    return before != null && after != null && keepsLess(after, before) ? `${key}=${after} instead of ${before}` : []
  })
  return coded(
    'RECORDS_DELETED',
    shorter &&
      `The old primary would get the new primary's ${shorter}, and delete old records of topic '${topic}' that only ` +
        "it has. To keep them, remove retention.ms and retention.bytes from topic.config.sync.include of the old primary's link.",
  )
}
