/**
 * `lockstep topic update` and `lockstep mirror update`: configs of a topic; what a link syncs is refused by the node.
 */

import { updateBody } from '../../../admin/admin-client.ts'
import { topicPath } from '../../../admin/resource-paths.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import type { LinkReport } from '../../../rest/schemas/links.ts'
import type { CommandAction } from '../../command-row.ts'
import { configChanges, locating, type UpdateOptions } from '../../config-option.ts'
import { printReport } from '../../output.ts'

export const updateTopic: CommandAction<UpdateOptions & Acceptance & { link?: string }> = async (
  context,
  [name = ''],
  options,
) => {
  const isDry = options.dryRun === true
  const { changes, origins } = configChanges(options)
  if (options.link !== undefined) await context.admin.describeMirror(options.link, name)
  const body = { ...updateBody(changes), validate_only: options.dryRun, accept: options.accept }
  const request = context.admin.rest.post<LinkReport>(`${topicPath(name)}/configs:alter`, {
    body,
    query: { report: true },
  })
  const report = await locating(origins, request)
  printReport(context, {
    lines: [`${isDry ? '[DRY RUN] Would update' : 'Updated'} topic "${name}".`],
    data: { topic_name: name, dry_run: isDry },
    warnings: report.warnings,
    codes: report.warning_codes,
  })
}
