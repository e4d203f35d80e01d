/** `lockstep acl list` */

import { linkPath } from '../../../admin/resource-paths.ts'
import { printableLine } from '../../../core/printable.ts'
import type { AclEntry, LinkAclDataList, WithheldAclChange } from '../../../rest/schemas/acls.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printData, printError, printRows, printText, printWarnings } from '../../output.ts'

export const ACL_COLUMNS: readonly Column<AclEntry>[] = [
  { heading: 'Principal', key: 'principal', fit: 'section', value: row => row.principal },
  { heading: 'Permission', key: 'permission', value: row => row.permission },
  { heading: 'Operation', key: 'operation', value: row => row.operation },
  { heading: 'Resource Type', key: 'resource_type', value: row => row.resource_type },
  { heading: 'Resource Name', key: 'resource_name', value: row => row.resource_name },
  { heading: 'Pattern Type', key: 'pattern_type', value: row => row.pattern_type },
  { heading: 'Host', key: 'host', value: row => row.host },
]

const UNKNOWN =
  "the withheld changes are unknown until the link has read the source's ACLs; see lockstep link task list"

export const listAcls: CommandAction<{ link: string; withheld?: boolean }> = async (context, _args, options) => {
  const { data, withheld_changes: changes } = await context.rest.get<LinkAclDataList>(`${linkPath(options.link)}/acls`)
  if (options.withheld) {
    if (changes === null) throw new Error(UNKNOWN)
    return context.format === 'human' ? printWithheld(context, changes) : printData(context, changes)
  }
  printRows(context, data, { columns: ACL_COLUMNS, empty: 'No ACLs.' })
  if (context.format !== 'human') return
  if (changes?.length) {
    context.terminal.out('\n')
    printWithheld(context, changes)
  }
  if (changes === null) printWarnings(context, [UNKNOWN])
  const strangers = [...new Set(data.filter(row => row.has_login === false).map(row => row.principal))]
  if (strangers.length > 0)
    printError(
      context.terminal,
      `These principals have no SCRAM credentials on this cluster: ${strangers.map(printableLine).join(', ')}\n`,
    )
}

function printWithheld({ terminal }: CommandContext, changes: readonly WithheldAclChange[]): void {
  if (changes.length === 0) return printText(terminal, 'No changes are withheld.')
  printText(
    terminal,
    `The link withholds ${changes.length} change(s) of the source. ` +
      'If one is meant for this cluster too, run its command.',
  )
  for (const row of changes) {
    const label = row.change === 'CREATE' ? 'Not created' : 'Not deleted'
    const resource = `${row.pattern_type === 'PREFIXED' ? 'prefixed ' : ''}${row.resource_type} "${row.resource_name}"`
    terminal.out('\n')
    printText(
      terminal,
      printableLine(`${label}: ${row.permission} ${row.operation} for ${row.principal} on ${resource}. ${row.reason}`),
    )
    // A command is never wrapped, so that it can be copied. A line break in a name must not start another one.
    terminal.out(`  ${printableLine(row.command)}\n`)
  }
}
