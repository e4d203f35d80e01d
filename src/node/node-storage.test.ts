/** The node's own files in its data directory. */
import { deepEqual } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { nodeFileSystem } from '../broker/log/node-file-system.ts'
import { randomUuid } from '../core/uuid.ts'
import { openExportFiles } from './node-storage.ts'

test('the list of exports from release 0.5.0 opens whole, and stays so after a write', async t => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'lockstep-storage-'))
  t.after(() => rm(dataDirectory, { recursive: true }))
  const open = () => openExportFiles(nodeFileSystem(), { dataDirectory, exportDirectory: undefined })
  const topicId = randomUuid()
  await writeFile(join(dataDirectory, 'lockstep-hidden-exports'), `0\n1\norders ${topicId} 9f3c 2 10 15 700\n`)
  const old = {
    topic: 'orders',
    topicId,
    digest: '9f3c',
    partition: 2,
    baseOffset: 10,
    endOffset: 15,
    timeMs: 700,
    content: 'unknown',
  } as const
  const files = await open()
  deepEqual(files.pending, [old])
  const both = [old, { ...old, partition: 3, content: 'plain' }] as const
  await files.savePending(both)
  deepEqual((await open()).pending, both)
})
