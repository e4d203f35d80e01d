/** PyYAML as an independent reader of YAML 1.1, in a venv of its own. */
import { equal } from 'node:assert/strict'
import { join } from 'node:path'
import { cached } from '../cache.ts'
import { runTool } from '../child-process.ts'

const VERSION = '6.0.5'
const LOAD = 'import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.stdin.buffer), default=repr))'

export async function loadWithPyYaml(text: string): Promise<unknown> {
  const build = async (folder: string): Promise<void> => {
    await run('python3', ['-m', 'venv', folder])
    await run(join(folder, 'bin/python'), ['-m', 'pip', 'install', '-q', `PyYAML==${VERSION}`])
  }
  const folder = await cached(`python/pyyaml-${VERSION}`, build, { relocatable: false })
  return JSON.parse(await run(join(folder, 'bin/python'), ['-c', LOAD], text))
}

async function run(command: string, args: readonly string[], input = ''): Promise<string> {
  const { status, stdout, stderr } = await runTool(command, args, { input, timeoutMs: 120_000 })
  equal(status, 0, stderr)
  return stdout
}
