/** Files that hold what restores cut off. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { tailExports } from './tail-exports.ts'

test('a tail is there as a whole or not at all, under the name that Kafka gives a segment', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'tails-'))
  t.after(() => rm(folder, { recursive: true }))
  const exports = tailExports(join(folder, 'made', 'when-needed'))
  const tail = { topic: 'orders', partition: 3, baseOffset: 17, timeMs: 0 }
  const path = exports.pathOf(tail)
  equal(path, join(folder, 'made/when-needed/orders-1970-01-01T00-00-00-000Z/3/00000000000000000017.log'))
  for (const text of ['first', 'second try']) {
    await exports.write(tail, [Buffer.from(text.slice(0, 3)), Buffer.from(text.slice(3))])
    equal(await readFile(path, 'utf8'), text)
  }
  function* unreadable() {
    yield Buffer.from('third')
    throw new Error('the leader has changed')
  }
  await rejects(exports.write(tail, unreadable()), /the leader has changed/)
  equal(await readFile(path, 'utf8'), 'second try')
  deepEqual(await readdir(dirname(path)), ['00000000000000000017.log'])
})

test('the check of the directory creates nothing, and finds a file in its place', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'tails-'))
  t.after(() => rm(folder, { recursive: true }))
  const check = async (path: string) => await tailExports(join(folder, path)).assertWritable?.()
  await check('a/b')
  deepEqual(await readdir(folder), [])
  await writeFile(join(folder, 'a'), '', { mode: 0o777 })
  for (const path of ['a', 'a/b']) await rejects(check(path), /ENOTDIR/)
})

test('an export fails if the disk takes only a part of its last batches', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'tails-'))
  t.after(() => rm(folder, { recursive: true }))
  const script = `
    const { tailExports } = await import(process.argv[1])
    const tail = { topic: 'a', partition: 0, baseOffset: 0, timeMs: 0 }
    await tailExports(process.argv[2]).write(tail, [Buffer.alloc(100_000)])`
  const node = [process.execPath, '--input-type=module', '-e', script, import.meta.resolve('./tail-exports.ts'), folder]
  match(spawnSync('sh', ['-c', 'ulimit -f 8 && exec "$@"', 'sh', ...node], { encoding: 'utf8' }).stderr, /EFBIG/)
})

test('only the owner can read an export, also if an earlier attempt has left an open file', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'tails-'))
  const umask = process.umask(0)
  t.after(() => process.umask(umask))
  t.after(() => rm(folder, { recursive: true }))
  const exports = tailExports(join(folder, 'exports'))
  const tail = { topic: 'orders', partition: 3, baseOffset: 17, timeMs: 0 }
  await exports.write(tail, [Buffer.from('first')])
  await writeFile(`${exports.pathOf(tail)}.part`, 'interrupted', { mode: 0o644 })
  await exports.write(tail, [Buffer.from('second')])
  const names = (await readdir(folder, { recursive: true })).sort()
  const modes = await Promise.all(names.map(async name => (await stat(join(folder, name))).mode & 0o777))
  deepEqual(modes, [0o700, 0o700, 0o700, 0o600])
})
