/** `lockstep group move` */
import { pause } from '../../../admin/pause.ts'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import { listed } from '../../../core/listed.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import type { MoveGroupResponse } from '../../../rest/schemas/groups.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { Interrupted } from '../../failure.ts'
import { lengthOfTime } from '../../number-option.ts'
import { printReport } from '../../output.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { counted } from '../../words.ts'

interface Options extends Acceptance {
  readonly link: string
  readonly timeout?: string
}

const POLL_MS = 1000

export const moveGroup: CommandAction<Options> = async (context, [group = ''], { link, timeout = '2m', accept }) => {
  const deadlineMs = performance.now() + lengthOfTime('--timeout', timeout)
  const moved = await context.terminal.interruptible(signal =>
    whenReady(context, { link, group, accept, deadlineMs, signal }),
  )
  const { destination_group_id: name, other_topics: others } = moved
  printReport(context, {
    lines: [
      moved.was_excluded
        ? `Group "${group}" is already excluded from the offset sync. Nothing was changed.`
        : `Synced ${counted(moved.synced_offsets, 'offset')} of group "${group}", and excluded it from the sync. ` +
          `Start its members against this cluster${name === group ? '' : `, with the group id "${name}"`}.`,
    ],
    data: { link_name: link, ...moved },
    warnings: [
      ...(others.length === 0 ? [] : [`The group also reads ${listed(others)}, which this link does not mirror.`]),
      ...(moved.config_warning === undefined ? [] : [moved.config_warning]),
    ],
  })
}

async function whenReady(
  { admin, terminal }: CommandContext,
  { link, group, accept, deadlineMs, signal }: Options & { group: string; deadlineMs: number; signal: AbortSignal },
): Promise<MoveGroupResponse> {
  const progress = new ProgressLines(terminal)
  const showWaiting = ({ message }: Error): void => progress.show([{ name: 'Waiting', text: message }])
  for (let attempt = 0; ; attempt++) {
    try {
      const options = { deadlineMs, signal, mustBeReachable: attempt === 0, onUnavailable: showWaiting }
      return await retryWhileAway(() => admin.moveGroup(link, group, { accept }), options)
    } catch (error) {
      if (!(error instanceof RestFailure && error.status === 409) || performance.now() > deadlineMs) throw error
      showWaiting(error)
    }
    await pause(POLL_MS, signal)
    if (signal.aborted) throw new Interrupted('\nStopped waiting. The group is still synced.')
  }
}
