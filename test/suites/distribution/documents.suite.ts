/**
 * Every command block of README.md and docs/ that is not marked as not run, or as another suite's, in its order, on
 * nodes of this machine.
 */
import { match } from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { documents } from '../../support/documents/command-blocks.ts'
import {
  NodeEnded,
  RUNBOOKS,
  runBlocks,
  runOnTwoNodes,
  toRun,
  withFolder,
} from '../../support/documents/run-document.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'

async function tour(own: LockstepNode): Promise<void> {
  const [west, westRest, east, eastRest] = await freePorts(4)
  await withFolder(async folder => {
    await writeFile(join(folder, 'client.properties'), 'security.protocol=PLAINTEXT\n')
    const names = {
      'kafka:9093': own.bootstrap,
      '/tmp/lockstep-tour': join(folder, 'tour'),
      '127.0.0.1:19192': `127.0.0.1:${west}`,
      '127.0.0.1:18190': `127.0.0.1:${westRest}`,
      '127.0.0.1:19292': `127.0.0.1:${east}`,
      '127.0.0.1:18290': `127.0.0.1:${eastRest}`,
    }
    await runBlocks('docs/quickstart.md', { folder, names, env: {} })
    match(await readFile(join(folder, 'lockstep-plan/RUNBOOK.md'), 'utf8'), /in standalone mode/)
  })
}

test('the quickstart does what it says', { skip: skipWithout('kcat') }, async t => {
  // This node stands for the reader's own Kafka.
  const own = await LockstepNode.start()
  t.after(() => own.close())
  await own.rest.call('POST', '/topics', { topic_name: 'orders', partitions_count: 2, replication_factor: 1 })
  await tour(own).catch(error => {
    if (!(error instanceof NodeEnded)) throw error
    return tour(own)
  })
})

for (const file of documents().filter(name => !['docs/quickstart.md', ...RUNBOOKS].includes(name)))
  if (toRun(file).length > 0) test(`the commands of ${file} do what it says`, () => runOnTwoNodes(file))
