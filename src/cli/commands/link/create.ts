/** `lockstep link create` */
import type { CommandAction } from '../../command-row.ts'
import { locating } from '../../config-option.ts'
import { filterText } from '../../filter-text.ts'
import { printReport } from '../../output.ts'
import { type LinkOptions, linkRequest, printable } from './link-request.ts'

interface Options extends LinkOptions {
  readonly dryRun?: boolean
  readonly validate: boolean
}

export const createLink: CommandAction<Options> = async (context, [name = ''], options) => {
  const { configs, origins, request } = linkRequest(options)
  const isDry = options.dryRun === true
  const creation = context.admin.createLink(name, { ...request, validateOnly: isDry, validateLink: options.validate })
  const report = await locating(origins, creation)
  const shown = printable(configs)
  printReport(context, {
    lines: [
      `${isDry ? '[DRY RUN] ' : ''}Created cluster link "${name}" with configs:`,
      ...shown.map(([key, value]) => {
        const filters = filterText(key, value)
        return filters === undefined ? `"${key}"="${value}"` : `"${key}": ${filters}`
      }),
      ...(isDry ? ['[DRY RUN] Nothing was changed.'] : []),
    ],
    data: {
      link_name: name,
      ...(report.cluster_link_id === undefined || isDry ? {} : { link_id: report.cluster_link_id }),
      dry_run: isDry,
      configs: Object.fromEntries(shown),
    },
    warnings: report.warnings,
    codes: report.warning_codes,
  })
}
