/** A virtual environment in the cache for each Python client. */
import { strictEqual } from 'node:assert/strict'
import { join } from 'node:path'
import { cached } from '../cache.ts'
import { runTool } from '../child-process.ts'

/** Resolves to the path of a Python that has the requirements. */
export async function pythonWith(name: string, ...requirements: string[]): Promise<string> {
  const run = async (command: string, ...args: string[]) => {
    const { status, stdout, stderr } = await runTool(command, args)
    strictEqual(status, 0, `${command} ${args.join(' ')}:\n${stdout}${stderr}`)
  }
  const build = async (folder: string) => {
    await run('python3', '-m', 'venv', folder)
    await run(join(folder, 'bin/python'), '-m', 'pip', 'install', '-q', ...requirements)
  }
  return join(await cached(`python/${name}`, build, { relocatable: false }), 'bin/python')
}
