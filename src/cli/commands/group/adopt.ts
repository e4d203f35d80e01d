/** `lockstep group adopt` */

import { linkPath } from '../../../admin/resource-paths.ts'
import type { AdoptGroupAnswer, LinkGroupDataList } from '../../../rest/schemas/groups.ts'
import type { CommandAction } from '../../command-row.ts'
import { confirm } from '../../context.ts'
import { printReport } from '../../output.ts'
import { counted } from '../../words.ts'

interface Options {
  readonly link: string
  readonly force?: boolean
}

export const adoptGroup: CommandAction<Options> = async (context, [group = ''], { link, force }) => {
  await confirm(context, force, async () => {
    const { data } = await context.rest.get<LinkGroupDataList>(`${linkPath(link)}/groups`)
    const conflicts = data.filter(row => row.group_id === group && row.state === 'CONFLICT').length
    return `The source's offsets will overwrite ${counted(conflicts, 'offset')} of group "${group}" that link "${link}" did not write. Continue?`
  })
  const answer = await context.rest.post<AdoptGroupAnswer>(
    `${linkPath(link)}/groups/${encodeURIComponent(group)}:adopt`,
  )
  const { adopted_offsets: count } = answer
  printReport(context, {
    lines: [`Group "${group}": ${count} offset(s) will be synced from now on.`],
    data: { link_name: link, group, adopted_offsets: count },
  })
}
