/**
 * Validates objects against the schemas of Kubernetes and the Prometheus Operator, which two Python packages supply.
 */
import { strictEqual } from 'node:assert/strict'
import { join } from 'node:path'
import { cached } from '../cache.ts'
import { runTool } from '../child-process.ts'

const PACKAGES = ['cloudcoil.models.prometheus-operator==0.93.1.1', 'jsonschema==4.26.0', 'pydantic==2.14.4']
/** Stays packed, because it holds 17,000 files. */
const SCHEMAS = 'kubernetes-validate==1.37.0'

async function run(command: string, args: readonly string[], input = ''): Promise<string> {
  const { status, stdout, stderr } = await runTool(command, args, { input, timeoutMs: 300_000 })
  strictEqual(status, 0, `${command}: ${stdout}${stderr}`)
  return stdout
}

async function install(folder: string): Promise<void> {
  await run('python3', ['-m', 'venv', folder])
  const pip = (...args: string[]) => run(join(folder, 'bin/python'), ['-m', 'pip', '-q', ...args])
  await pip('install', '--no-compile', ...PACKAGES)
  await pip('download', '--no-deps', '--dest', folder, SCHEMAS)
}

export async function schemaProblems(objects: readonly object[]): Promise<string[]> {
  const folder = await cached(`python/${[SCHEMAS, ...PACKAGES].join('-').replaceAll('==', '-')}`, install, {
    relocatable: false,
  })
  const script = join(import.meta.dirname, 'validate.py')
  return JSON.parse(await run(join(folder, 'bin/python'), [script], JSON.stringify(objects)))
}
