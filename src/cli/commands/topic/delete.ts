/** `lockstep topic delete`; deleting a mirror topic ends its mirror. */

import { topicPath } from '../../../admin/resource-paths.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import type { PartitionDataList } from '../../../rest/schemas/topics.ts'
import type { CommandAction } from '../../command-row.ts'
import { type CommandContext, confirm } from '../../context.ts'
import { printReport } from '../../output.ts'
import { counted } from '../../words.ts'

export const deleteTopic: CommandAction<{ force?: boolean } & Acceptance> = async (context, [name = ''], options) => {
  let { accept } = options
  await confirm(context, options.force, async () => {
    const { warnings, loss_code: code } = await context.admin.deleteTopic(name, { validateOnly: true, accept })
    // A yes accepts the loss that the question has named. `--force` accepts none.
    if (code !== undefined) accept = [code]
    return await question(context, name, warnings)
  })
  const { warnings } = await context.admin.deleteTopic(name, { accept })
  printReport(context, { lines: [`Deleted topic "${name}".`], data: { topic_name: name, deleted: true }, warnings })
}

/** Names what goes, in numbers. */
async function question(context: CommandContext, name: string, warnings: readonly string[]): Promise<string> {
  const { data: partitions } = await context.rest.get<PartitionDataList>(`${topicPath(name)}/partitions`)
  const what = [
    ...warnings,
    `Are you sure you want to delete topic "${name}" and all its data in ${counted(partitions.length, 'partition')}?`,
  ].join(' ')
  const mirror = await mirrorOf(context, name)
  if (!mirror) return what
  const offsets = mirror.mirror_lags.reduce(
    (sum, lag) => sum + Math.max(0, (lag.log_end_offset ?? 0) - (lag.log_start_offset ?? 0)),
    0,
  )
  return (
    `It is a mirror topic of link "${mirror.link_name}" (${mirror.mirror_status}) with ` +
    `${counted(offsets, 'offset')} of data. Mirroring will stop. ${what}`
  )
}

/** Whoever may delete a topic may not be allowed to see links. */
async function mirrorOf(context: CommandContext, name: string): Promise<MirrorData | undefined> {
  try {
    const data = await context.admin.listMirrors()
    return data.find(mirror => mirror.mirror_topic_name === name && mirror.mirror_status !== 'STOPPED')
  } catch {
    return undefined
  }
}
