/** `lockstep mirror create` */
import type { CommandAction } from '../../command-row.ts'
import { locating, readConfigOptions } from '../../config-option.ts'
import { wholeNumber } from '../../number-option.ts'
import { printReport } from '../../output.ts'

interface Options {
  readonly link: string
  readonly replicationFactor?: string
  readonly config?: string[]
  readonly sourceTopic?: string
  readonly dryRun?: boolean
}

export const createMirror: CommandAction<Options> = async (context, [topic = ''], options) => {
  const { link, sourceTopic, dryRun } = options
  const factor = wholeNumber('--replication-factor', options.replicationFactor, 1)
  const { configs, origins } = readConfigOptions(options)
  const request = context.admin.createMirror(link, sourceTopic ?? topic, {
    mirrorTopic: sourceTopic === undefined ? undefined : topic,
    replicationFactor: factor,
    configs: Object.fromEntries(configs),
    validateOnly: dryRun,
  })
  const report = await locating(origins, request)
  const created = report.mirror_topic_name
  printReport(context, {
    lines: [
      dryRun
        ? `[DRY RUN] Mirror topic "${created}" can be created. Nothing was changed.`
        : `Created mirror topic "${created}".`,
    ],
    data: {
      link_name: link,
      mirror_topic_name: created,
      source_topic_name: sourceTopic ?? topic,
      ...(dryRun && { dry_run: true }),
    },
    warnings: report.warnings,
    codes: report.warning_codes,
  })
}
