/** The files that `lockstep import mirror-maker` reads and writes. What the settings mean is tested in mirror-maker/. */
import { deepEqual, doesNotMatch, match } from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { lockstepAt, type Result } from '../fakes/run-command.ts'

async function imported(content: string | Buffer, ...flags: string[]): Promise<Result> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'lockstep-import-'))
  const file = join(folder.path, 'f')
  await writeFile(file, content)
  return await lockstepAt('http://127.0.0.1:1', ['import', 'mirror-maker', file, ...flags], { columns: 400 })
}

const DEDICATED = 'clusters=A,B\nA.bootstrap.servers=a:1\nA->B.enabled=true\n'

test('the links file has the same values in YAML 1.1 and 1.2, and only characters that every reader accepts', async () => {
  const odd = String.raw`x\u0085y,x\u2028y,x\u007fy,x\u0000y,x\ufffey,x\ufeffy,x\ny,x\n?`
  const file = `${DEDICATED}groups=on,no,1e3,0123,12:30,=,<<,~,a:b,colou?r,${odd}\nB.${odd}=1`
  const [{ out }, json] = [await imported(file), await imported(file, '-o', 'json')]
  for (const version of ['1.1', '1.2'] as const) deepEqual(parse(out, { version }), JSON.parse(json.out))
  doesNotMatch(out, /[^\n -~]/)
  // PyYAML ends an unquoted value inside braces at a question mark.
  match(out, /\{name: 'colou\?r', /)
})
