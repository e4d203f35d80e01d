/** The connection of the commands that need no node. */
import { rejects } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { UsageError } from '../cli/usage-error.ts'
import { withCluster } from './open-cluster.ts'

test('an invalid client property is reported with its file', async t => {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-'))
  t.after(() => rm(directory, { recursive: true }))
  const commandConfig = join(directory, 'old.properties')
  await writeFile(commandConfig, 'security.protocol=TLS\n')
  await rejects(
    withCluster({ bootstrapServer: '127.0.0.1:1', commandConfig }, async () => {}),
    error => error instanceof UsageError && /old\.properties\. .*'security\.protocol'/.test(error.message),
  )
})
