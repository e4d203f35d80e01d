/** `npm start -- --client --once`, as a new user runs it. */
import { match, strictEqual } from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool } from '../../support/child-process.ts'
import { skipWithout } from '../../support/requirements.ts'

const play = (...options: string[]) =>
  runTool(process.execPath, [join(repositoryRoot, 'scripts/kafka-demo.ts'), '--client', ...options], {
    timeoutMs: 240_000,
  })

test('mirrors, promotes and compares a transactional, a compacted and an old topic', {
  skip: skipWithout('java'),
}, async () => {
  const { status, stdout, stderr } = await play('--once')
  strictEqual(status, 0, `${stdout}\n${stderr}`)
  match(stdout, /^29,\d{3} committed records in [\d,]+ offsets, .*: every record is at its source offset\n$/)
  match(stderr, /13 searches by time in clicks return the source's offsets, from 1000 to 22999/)
})

test('refuses options that it does not have', async () => {
  for (const options of [[], ['--once', '--join'], ['--once', '--records', '5']]) {
    const { status, stderr } = await play(...options)
    strictEqual(status, 2)
    match(stderr, /npm start -- --client --once/)
  }
})
