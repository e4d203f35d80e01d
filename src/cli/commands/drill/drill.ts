/** `lockstep drill`: reports whether a failover would work now, and what it would cost. */
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../../../core/errors.ts'
import { CANARY_PREFIX } from '../../../core/vocabulary/canary-names.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { resolvePair } from '../../endpoint.ts'
import { EXIT, Interrupted } from '../../failure.ts'
import { lengthOfTime, wholeNumber } from '../../number-option.ts'
import { printData } from '../../output.ts'
import { UsageError } from '../../usage-error.ts'
import { findPair, hasStandby, isStandby, type PairOptions } from '../standby/pair.ts'
import { type DrillReport, isBlocking } from './drill-report.ts'
import { drillMarkdown, printDrill } from './drill-text.ts'
import { runDrill, SAMPLE_DEFAULT } from './run-drill.ts'

interface Options extends PairOptions {
  readonly reportDir?: string
  readonly sample?: string
  readonly timeout?: string
  readonly canary?: string
  readonly cleanUp?: boolean
  readonly accept?: readonly string[]
}

export const drill: CommandAction<Options> = async (context, _args, options) => {
  const { terminal } = context
  const { reportDir, canary: topic } = options
  const request = {
    sample: wholeNumber('--sample', options.sample, 1) ?? SAMPLE_DEFAULT,
    timeoutMs: lengthOfTime('--timeout', options.timeout ?? '10m'),
    accepted: new Set(options.accept),
    canary: topic === undefined ? undefined : { topic, name: CANARY_PREFIX + randomBytes(6).toString('hex') },
    cleansUp: options.cleanUp,
    progress: (step: string): void => void (terminal.errIsScreen && terminal.err(`${step}…\n`)),
  }
  if (reportDir !== undefined)
    await mkdir(reportDir, { recursive: true }).catch(error => {
      throw new UsageError(`--report-dir: ${messageOf(error)}`)
    })
  const { admin, link } = await standbyOf(context, options)
  return await terminal.interruptible(async signal => {
    const { report, error } = await runDrill({ ...request, admin, link, signal })
    if (context.format !== 'human') printData(context, report)
    else if (error === undefined) printDrill(terminal, report)
    // A drill that could not run leaves a report too. Otherwise an earlier pass would be the newest one.
    if (reportDir !== undefined) for (const path of await save(reportDir, report)) terminal.err(`Wrote ${path}\n`)
    if (error !== undefined) throw error
    if (signal.aborted) throw new Interrupted('The drill was interrupted.')
    return isBlocking(report.result) ? EXIT.partly : EXIT.ok
  }, request.canary && `The canary may still exist. To remove it, run: lockstep drill --link ${link} --clean-up`)
}

/** A named link that cannot be read is left to the drill, so that it writes a report. */
async function standbyOf(
  context: CommandContext,
  options: Options,
): Promise<Pick<CommandContext, 'admin'> & { link: string }> {
  const named = options.link === undefined ? undefined : { admin: context.admin, link: options.link }
  if (named && (await resolvePair(options, context.env).catch(() => [])).length < 2) return named
  try {
    const { name, sides } = await findPair(context, options, { isEnough: hasStandby, isUrgent: hasStandby })
    return { admin: (sides.find(isStandby)?.context ?? context).admin, link: name }
  } catch (error) {
    if (named) return named
    throw error
  }
}

/** It overwrites no file. */
async function save(directory: string, report: DrillReport): Promise<string[]> {
  const name = `drill-${report.link_name.replace(/[^\w.-]/g, '_')}-${report.start_time.replace(/[-:]/g, '')}`
  const [markdown, json] = [join(directory, `${name}.md`), join(directory, `${name}.json`)]
  await writeFile(markdown, drillMarkdown(report), { flag: 'wx' })
  await writeFile(json, `${JSON.stringify(report, null, 2)}\n`, { flag: 'wx' })
  return [markdown, json]
}
