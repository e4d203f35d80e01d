/** `lockstep acl restore` */

import { linkPath } from '../../../admin/resource-paths.ts'
import type { AclEntry, DeletedLinkAcl, DeletedLinkAcls, RestoredAcls } from '../../../rest/schemas/acls.ts'
import type { CommandAction } from '../../command-row.ts'
import { confirm } from '../../context.ts'
import { lengthOfTime } from '../../number-option.ts'
import { type Column, printNotes, printRows } from '../../output.ts'
import { counted } from '../../words.ts'
import { ACL_COLUMNS } from './list.ts'

interface Options {
  readonly link: string
  readonly principal?: string
  readonly since?: string
  readonly all?: boolean
  readonly dryRun?: boolean
  readonly force?: boolean
}

const COLUMNS: readonly Column<DeletedLinkAcl>[] = [
  ...ACL_COLUMNS,
  {
    heading: 'Deleted',
    key: 'deleted_at',
    value: row => new Date(row.deleted_time_ms).toISOString().replace(/\.\d+/, ''),
  },
]
const ACLS_PER_REQUEST = 1000

/** Most deletions are intended, so the command restores nothing unless an option selects ACLs. */
export const restoreAcls: CommandAction<Options> = async (context, _args, options) => {
  const { link, principal, since } = options
  const fromMs = since === undefined ? 0 : Date.now() - lengthOfTime('--since', since)
  const { data: deleted } = await context.rest.get<DeletedLinkAcls>(`${linkPath(link)}/deleted-acls`)
  const chosen = deleted.filter(row => row.deleted_time_ms >= fromMs && (principal ?? row.principal) === row.principal)
  const selects = options.all === true || principal !== undefined || since !== undefined
  if (!selects || options.dryRun || chosen.length === 0) {
    const empty = deleted.length === 0 ? 'The link has deleted no ACLs.' : 'No deleted ACL matches.'
    printRows(context, chosen, { columns: COLUMNS, empty })
    if (!selects && chosen.length > 0 && context.format === 'human')
      printNotes(context, ['To restore ACLs, select them with --principal, --since or --all.'])
    return
  }
  const question = `Restore ${counted(chosen.length, 'ACL')}, although the source no longer has them?`
  await confirm(context, options.force, async () => question)
  const restored: AclEntry[] = []
  for (let from = 0; from < chosen.length; from += ACLS_PER_REQUEST) {
    const data = chosen.slice(from, from + ACLS_PER_REQUEST).map(({ deleted_time_ms: _, ...entry }) => entry)
    restored.push(...(await context.rest.post<RestoredAcls>(`${linkPath(link)}/acls:restore`, { body: { data } })).data)
  }
  printRows(context, restored, { columns: ACL_COLUMNS, empty: 'No ACL was restored.' })
  if (restored.length > 0 && context.format === 'human')
    printNotes(context, [`Restored ${counted(restored.length, 'ACL')}. The link does not delete a restored ACL again.`])
}
