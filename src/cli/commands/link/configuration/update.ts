/** `lockstep link configuration update`, also spelled `lockstep link update`. */

import type { Acceptance } from '../../../../core/vocabulary/losses.ts'
import type { CommandAction } from '../../../command-row.ts'
import { configChanges, locating, type UpdateOptions } from '../../../config-option.ts'
import { printReport } from '../../../output.ts'
import { hasSelection, type SelectionOptions, selectionConfigs } from '../../../selection-options.ts'

export const updateLinkConfiguration: CommandAction<UpdateOptions & SelectionOptions & Acceptance> = async (
  context,
  [link = ''],
  options,
) => {
  const isDry = options.dryRun === true
  const stored = hasSelection(options) ? await context.admin.describeLinkConfigs(link) : []
  const { changes, origins } = configChanges(options, given => {
    const present = stored.flatMap(({ name, value }) =>
      value === null || options.reset?.includes(name) ? [] : [[name, value] as const],
    )
    return selectionConfigs(options, new Map([...present, ...given]))
  })
  const request = context.admin.alterLinkConfigs(link, changes, { validateOnly: isDry, accept: options.accept })
  const report = await locating(origins, request)
  const cleared = report.cleared_configs ?? []
  printReport(context, {
    lines: [
      `${isDry ? '[DRY RUN] Would update' : 'Updated'} cluster link "${link}".`,
      ...(report.is_connected ? ['A connection with the new properties works.'] : []),
      ...cleared.map(name => `Cleared "${name}", because its feature was disabled.`),
    ],
    data: {
      link_name: link,
      dry_run: isDry,
      cleared_configs: cleared,
      ...(report.is_connected !== undefined && { is_connected: report.is_connected }),
    },
    warnings: report.warnings,
    codes: report.warning_codes,
  })
}
