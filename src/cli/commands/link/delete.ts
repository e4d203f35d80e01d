/** `lockstep link delete` */

import { RestFailure } from '../../../admin/rest-failure.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import type { LinkReport } from '../../../rest/schemas/links.ts'
import type { CommandAction } from '../../command-row.ts'
import { type CommandContext, confirm } from '../../context.ts'
import { failureText, PartlyFailed, withFlags } from '../../failure.ts'
import { printData, printError, printWarnings } from '../../output.ts'
import { counted } from '../../words.ts'

interface Options extends Acceptance {
  readonly force?: boolean
  readonly failOverMirrors?: boolean
  readonly dryRun?: boolean
}

interface Outcome {
  readonly link_name: string
  readonly deleted: boolean
  readonly failed_over?: readonly string[]
  readonly warnings?: readonly string[]
  readonly error_message?: string
}

export const deleteLinks: CommandAction<Options> = async (context, names, options) => {
  const { dryRun: isDry = false } = options
  if (!isDry) await confirm(context, options.force, () => question(context, names, options))
  const outcomes: Outcome[] = []
  for (const name of names) {
    try {
      outcomes.push(await deleteLink(context, name, options))
    } catch (error) {
      if (!(error instanceof RestFailure) || names.length === 1) throw error
      outcomes.push({ link_name: name, deleted: false, error_message: withFlags(error.message) })
      printError(context.terminal, failureText(error))
    }
  }
  if (context.format !== 'human') printData(context, outcomes)
  const failed = outcomes.filter(outcome => outcome.error_message !== undefined).length
  const message = `${failed} of ${names.length} links were not deleted`
  if (failed > 0) throw failed === names.length ? new Error(message) : new PartlyFailed(message)
}

async function deleteLink(context: CommandContext, name: string, options: Options): Promise<Outcome> {
  const { dryRun: isDry = false } = options
  const report = await queryNode(context, name, { ...options, dryRun: isDry })
  if (context.format === 'human') {
    const also = report.failed_over?.length
      ? `, ${isDry ? 'failing' : 'failed'} over: ${report.failed_over.join(', ')}`
      : ''
    context.terminal.out(`${isDry ? '[DRY RUN] Would delete' : 'Deleted'} cluster link "${name}"${also}.\n`)
    printWarnings(context, report.warnings)
  }
  return { link_name: name, deleted: !isDry, failed_over: report.failed_over ?? [], warnings: report.warnings }
}

function queryNode(context: CommandContext, name: string, options: Options): Promise<LinkReport> {
  return context.admin.deleteLink(name, {
    force: options.failOverMirrors,
    validateOnly: options.dryRun,
    accept: options.accept,
  })
}

/** Names what goes, in numbers; a link that cannot be deleted is refused here, before anybody is asked. */
async function question(context: CommandContext, names: readonly string[], options: Options): Promise<string> {
  const losses: string[] = []
  for (const name of names) {
    const dry = await queryNode(context, name, { ...options, dryRun: true }).catch(error => {
      if (names.length === 1) throw error
      return undefined
    })
    if (dry) losses.push(...(await lossesOf(context, name, dry)))
  }
  const quoted = names.map(name => `"${name}"`).join(', ')
  const what = `Are you sure you want to delete cluster link${names.length > 1 ? 's' : ''} ${quoted}?`
  return [...losses, what].join(' ')
}

async function lossesOf(context: CommandContext, name: string, dry: LinkReport): Promise<string[]> {
  const failedOver = new Set(dry.failed_over ?? [])
  if (failedOver.size === 0) return dry.warnings
  const data = await context.admin.listMirrors(name)
  const lags = data.filter(mirror => failedOver.has(mirror.mirror_topic_name)).flatMap(mirror => mirror.mirror_lags)
  const missing = lags.reduce((sum, { lag }) => sum + (lag ?? 0), 0)
  return [
    `${counted(failedOver.size, 'mirror topic')} of link "${name}" will be failed over, ` +
      'which stops mirroring permanently and allows writes.',
    `The last known lag is ${counted(missing, 'record')}.`,
    ...dry.warnings,
  ]
}
