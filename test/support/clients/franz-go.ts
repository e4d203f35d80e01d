/** franz-go as a reader and a producer. The programs in `franz-go/` are built once. */
import { strictEqual } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { cached } from '../cache.ts'
import { runTool } from '../child-process.ts'
import type { BoundedRead } from './client-record.ts'

const cwd = join(import.meta.dirname, 'franz-go')

async function run(command: string, args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await runTool(command, args, { cwd, timeoutMs: 300_000 })
  strictEqual(status, 0, stderr)
  return stdout
}

const FOLDERS = { 'franz-go-reader': '.', producer: './producer' }

/** Resolves to the path of the executable. */
export async function franzGoProgram(name: keyof typeof FOLDERS): Promise<string> {
  const hash = createHash('sha256')
  for (const source of [join(FOLDERS[name], 'main.go'), 'go.mod']) hash.update(readFileSync(join(cwd, source)))
  const folder = await cached(`franz-go/${hash.digest('hex').slice(0, 16)}`, async to => {
    await run('go', ['build', '-buildvcs=false', '-o', to, FOLDERS[name]])
  })
  return join(folder, name)
}

export async function readWithFranzGo({
  bootstrap,
  auth,
  topic,
  isolation,
  lastOffset,
}: BoundedRead): Promise<string[]> {
  const { user, password } = auth ?? {}
  const flags = { bootstrap, topic, user, password, last: lastOffset, committed: isolation === 'read_committed' }
  const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`)
  return (await run(await franzGoProgram('franz-go-reader'), args)).trimEnd().split('\n')
}
