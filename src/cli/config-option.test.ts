/** Backslashes of REGEX filters in a properties file. */
import { equal, throws } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { readConfigOptions } from './config-option.ts'

test('a backslash that a properties file would drop from a REGEX filter is refused', t => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-config-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const key = 'auto.create.mirror.topics.filters'
  const read = (name: string): string => {
    const path = join(folder, 'link.properties')
    const filters = `{"topicFilters"\\:[ \\\n{"patternType":"REGEX",\n"name":"${name}"}]}`
    writeFileSync(path, `a=\\d\n${key}=${filters}\n# C:\\dir\nb=\\d\n`)
    return JSON.parse(readConfigOptions({ configFile: [path] }).configs.get(key) ?? '').topicFilters[0].name
  }
  equal(read(String.raw`tmp-\\\\d+`), String.raw`tmp-\d+`)
  throws(() => read(String.raw`tmp-\d+`), /link\.properties:2: .* backslash of \\d .* Write \\{4}d$/)
  throws(() => read(String.raw`a\.b`), /backslash of \\\. /)
})
