/** The arguments of a long run's command. A run that has misread them could pass without checking anything. */
import { type ParseArgsOptionsConfig, parseArgs } from 'node:util'
import { messageOf } from '../../src/core/errors.ts'

export function exitWithUsage(usage: string, problem: string): never {
  process.stderr.write(`${problem}\n${usage}\n`)
  process.exit(2)
}

/** Exits after `--help` or an unknown option. */
export function parsedOrUsage<const Options extends ParseArgsOptionsConfig>(usage: string, options: Options) {
  if (process.argv.includes('--help')) {
    console.log(usage)
    process.exit(0)
  }
  try {
    return parseArgs({ options }).values
  } catch (error) {
    return exitWithUsage(usage, messageOf(error))
  }
}
