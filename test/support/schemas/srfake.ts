/** The in-memory schema registry of franz-go as a process. The program in `srfake/` is built once. */
import { ok, strictEqual } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { cached } from '../cache.ts'
import { runTool, startProcess } from '../child-process.ts'
import { eventually } from '../eventually.ts'

export interface Srfake {
  readonly url: string
  /** Resolves to the JSON of a successful response. */
  readonly call: (method: string, path: string, body?: object) => Promise<unknown>
  readonly close: () => Promise<void>
}

const cwd = join(import.meta.dirname, 'srfake')

/** Without `imports`, it is unchanged, and refuses every schema with an id. */
export async function startSrfake({ imports }: { imports: boolean }): Promise<Srfake> {
  const hash = createHash('sha256')
  for (const source of ['main.go', 'go.mod']) hash.update(readFileSync(join(cwd, source)))
  const folder = await cached(`srfake/${hash.digest('hex').slice(0, 16)}`, async to => {
    const { status, stderr } = await runTool('go', ['build', '-buildvcs=false', '-o', to, '.'], {
      cwd,
      timeoutMs: 300_000,
    })
    strictEqual(status, 0, stderr)
  })
  const child = await startProcess(join(folder, 'srfake-server'), [`-imports=${imports}`])
  await eventually(() => ok(child.output().endsWith('\n')))
  const url = child.output().trim()
  return {
    url,
    async call(method, path, body) {
      const response = await fetch(url + path, { method, ...(body && { body: JSON.stringify(body) }) })
      const text = await response.text()
      ok(response.ok, `${method} ${path}: ${text}`)
      return JSON.parse(text)
    },
    close: child.kill,
  }
}
