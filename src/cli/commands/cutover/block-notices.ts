/** What `lockstep cutover` reports about the write block of a cutover that has ended. */
import type { CutoverData } from '../../../rest/schemas/cutover.ts'
import { PartlyFailed } from '../../failure.ts'
import { counted, dateText } from '../../words.ts'

export const replayText = ({ start_time_ms: startMs }: CutoverData): string =>
  `Nothing was changed. This is the result of the cutover that started at ${dateText(startMs)} UTC.`

export function assertStillBlocked({ topics, blocked_topics: blocked }: CutoverData): void {
  const names = new Set(blocked)
  const open = topics.filter(topic => !names.has(topic.mirror_topic_name))
  if (open.length > 0)
    throw new PartlyFailed(
      `The source has no write block on ${counted(open.length, 'promoted topic')}, so both clusters accept writes. ` +
        'Stop the producers at the source, or deny their writes with kafka-acls.',
    )
}

/** `--unblock` removes only what this link's cutovers created. */
export function unblockHint({ state, blocked_topics: blocked, denied_topics: denied = [] }: CutoverData): string {
  const own = blocked.length - denied.length
  return own > 0 && state !== 'PROMOTING'
    ? ` The source still blocks ${counted(own, 'topic')}: see lockstep cutover --unblock.`
    : ''
}
