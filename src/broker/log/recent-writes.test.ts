/** A read that is served from the copy of a write has the same bytes as the file. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { nodeFileSystem } from './node-file-system.ts'
import { RecentWrites } from './recent-writes.ts'

test('a copy is returned intact until later writes have replaced any of it', () => {
  const recent = new RecentWrites()
  const writes = Array.from({ length: 1000 }, (_, index) => Buffer.alloc(1 + ((index * 617) % 4096), `${index},`))
  const places = writes.map(bytes => recent.keep(bytes))
  const kept = writes.filter((bytes, index) => {
    const target = Buffer.alloc(bytes.length)
    const isKept = recent.copy(places[index] ?? 0, target)
    if (isKept) deepEqual(target, bytes)
    return isKept
  })
  ok(kept.length > 200 && kept.length < 300)
  deepEqual(kept, writes.slice(-kept.length))
  equal(recent.copy(recent.keep(Buffer.alloc(5000)), Buffer.alloc(5000)), false)
})

test("a file's last write is read from its copy, until another write or a truncation", async t => {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-recent-'))
  const file = await nodeFileSystem({ clock: new ManualClock() }).create(join(folder, 'log'))
  t.after(() => file.close().then(() => rm(folder, { recursive: true })))
  const read = (bytes = 3) => {
    const buffer = Buffer.alloc(bytes)
    return file.tryRead?.(buffer, 0) && buffer.toString()
  }
  equal(read(), false)
  ok(file.tryWrite?.(Buffer.from('one'), 0))
  await writeFile(file.path, 'disk')
  deepEqual([read(), read(4)], ['one', 'disk'])
  await file.write([Buffer.from('two')], 0)
  equal(read(), 'two')
  ok(file.tryWrite?.(Buffer.from('end'), 0))
  await file.truncate(0)
  equal(read(), false)
})
