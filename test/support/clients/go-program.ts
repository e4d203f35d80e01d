/** Builds a Go program of this folder once, into the cache. */
import { strictEqual } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { cached } from '../cache.ts'
import { runTool } from '../child-process.ts'

/** `main` is the folder of `main.go` within the module. Resolves to the path of the executable. */
export async function goProgram(module: string, main = '.'): Promise<string> {
  const cwd = join(import.meta.dirname, module)
  const name = basename(join(cwd, main))
  const hash = createHash('sha256')
  for (const source of [join(main, 'main.go'), 'go.mod']) hash.update(readFileSync(join(cwd, source)))
  const folder = await cached(`${module}/${hash.digest('hex').slice(0, 16)}`, async to => {
    const args = ['build', '-buildvcs=false', '-o', join(to, name), `./${main}`]
    const { status, stderr } = await runTool('go', args, { cwd, timeoutMs: 300_000 })
    strictEqual(status, 0, stderr)
  })
  return join(folder, name)
}
