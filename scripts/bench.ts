/** `npm run bench -- NAME`: runs bench/NAME.ts with the remaining arguments. */
import { globSync } from 'node:fs'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { exitAfterHelp, exitWithUsage, takeName } from '../test/support/usage.ts'

const folder = join(import.meta.dirname, '../bench')
const COST: readonly string[] = ['wan', '--line', 'none', '--cold', '--mirror-maker']
const names = [...globSync('*.ts', { cwd: folder }).map(file => basename(file, '.ts')), 'cost'].sort()
const usage = `usage: npm run bench -- NAME [options]
bench/README.md describes the benchmarks and their options. The names are:
  ${names.join('\n  ')}`

exitAfterHelp(usage)
const name = takeName(usage, names)
const [script, ...options] = name === 'cost' ? COST : [name]
const file = join(folder, `${script}.ts`)
// A benchmark reads these arguments, and may start itself again with them.
process.argv.splice(1, 1, file, ...options)
await import(pathToFileURL(file).href).catch((error: NodeJS.ErrnoException) => {
  if (String(error.code).startsWith('ERR_PARSE_ARGS_')) exitWithUsage(usage, error.message)
  throw error
})
