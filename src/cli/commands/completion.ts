/** `lockstep completion` */
import type { CommandAction } from '../command-row.ts'
import { COMPLETION_SCRIPTS } from '../completion/scripts.ts'
import { UsageError } from '../usage-error.ts'

export const printCompletion: CommandAction = async ({ terminal }, [shell = '']) => {
  const script = COMPLETION_SCRIPTS[shell]
  if (script === undefined)
    throw new UsageError(`unsupported shell "${shell}"; use one of ${Object.keys(COMPLETION_SCRIPTS).join(', ')}`)
  terminal.out(script)
}
