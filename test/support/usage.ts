/** The arguments of a long run's command. A run that has misread them could pass without checking anything. */
import { type ParseArgsOptionsConfig, parseArgs } from 'node:util'
import { messageOf } from '../../src/core/errors.ts'

export function exitWithUsage(usage: string, problem: string): never {
  process.stderr.write(`${problem}\n${usage}\n`)
  process.exit(2)
}

export function exitAfterHelp(usage: string): void {
  if (!process.argv.includes('--help')) return
  console.log(usage)
  process.exit(0)
}

/** Exits after `--help` or an unknown option. */
export function parsedOrUsage<const Options extends ParseArgsOptionsConfig>(
  usage: string,
  options: Options,
  { allowPositionals = false } = {},
) {
  exitAfterHelp(usage)
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals })
    return { ...values, positionals: positionals as string[] }
  } catch (error) {
    return exitWithUsage(usage, messageOf(error))
  }
}

export const integerOrUsage = (usage: string, flag: string, text: string, min = 1): number =>
  /^\d{1,15}$/.test(text) && Number(text) >= min
    ? Number(text)
    : exitWithUsage(usage, `${flag} must be an integer of at least ${min}, not "${text}"`)

/** Removes the first argument, which must be one of `names`. */
export function takeName<const Name extends string>(usage: string, names: readonly Name[]): Name {
  const given = process.argv[2]
  const name = names.find(each => each === given)
  if (name === undefined) {
    exitAfterHelp(usage)
    exitWithUsage(usage, given === undefined ? 'NAME is missing' : `"${given}" is not one of the names`)
  }
  process.argv.splice(2, 1)
  return name
}
