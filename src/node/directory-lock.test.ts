/** One node per data directory. */
import { deepStrictEqual, match, rejects, strictEqual } from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { lockDirectory } from './directory-lock.ts'

test('a directory is held by one process until it is unlocked', async () => {
  const directory = join(await mkdtemp(join(tmpdir(), 'lockstep-lock-')), 'data')
  try {
    const unlock = await lockDirectory(directory)
    strictEqual((await stat(directory)).mode & 0o777, 0o700)
    match(await readFile(join(directory, '.lock'), 'utf8'), new RegExp(`^${process.pid} `))
    await rejects(lockDirectory(directory), new RegExp(`in use by process ${process.pid}`))
    await unlock()
    await (await lockDirectory(directory))()
  } finally {
    await rm(directory, { recursive: true })
  }
})

test('a lock left by a process that is gone is taken over, also when its id is in use again', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-lock-'))
  const child = spawn(process.execPath, ['-e', ''])
  await new Promise(resolve => child.on('exit', resolve))
  try {
    await writeFile(join(directory, '.lock'), `${child.pid} 123`)
    await (await lockDirectory(directory))()
    await writeFile(join(directory, '.lock'), `${process.pid} 1`)
    await (await lockDirectory(directory))()
    await writeFile(join(directory, '.lock'), '')
    await (await lockDirectory(directory))()
  } finally {
    await rm(directory, { recursive: true })
  }
})

async function temporaryDirectory(context: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-lock-'))
  context.after(() => rm(directory, { recursive: true }))
  return directory
}

test('a running node of an earlier release, which takes no kernel lock, keeps its directory', async context => {
  const directory = await temporaryDirectory(context)
  const child = spawn(process.execPath, ['-e', 'process.stdin.resume()'])
  context.after(() => child.kill())
  const stat = await readFile(`/proc/${child.pid}/stat`, 'utf8').catch(() => '')
  const content = `${child.pid} ${stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? ''}`
  await writeFile(join(directory, '.lock'), content)
  await rejects(lockDirectory(directory), new RegExp(`in use by process ${child.pid}\\.`))
  strictEqual(await readFile(join(directory, '.lock'), 'utf8'), content)
  child.kill('SIGKILL')
  await once(child, 'exit')
  await (await lockDirectory(directory))()
})

test('the lock holds whatever the file says', async context => {
  const directory = await temporaryDirectory(context)
  const unlock = await lockDirectory(directory)
  await writeFile(join(directory, '.lock'), '')
  await rejects(lockDirectory(directory), /in use by a Kafka broker or another node/)
  await unlock()
})

test('a file from before a reboot that names this very process is taken over', async context => {
  const directory = await temporaryDirectory(context)
  const unlock = await lockDirectory(directory)
  const content = await readFile(join(directory, '.lock'))
  await unlock()
  await writeFile(join(directory, '.lock'), content)
  await (await lockDirectory(directory))()
})

test('contenders that lock and unlock at the same time never hold the directory together', async context => {
  const directory = await temporaryDirectory(context)
  const holderCounts = new Set<number>()
  let holders = 0
  const contend = async (): Promise<void> => {
    for (let round = 0; round < 100; round++) {
      const unlock = await lockDirectory(directory).catch(error => match(error.message, /is in use by/))
      if (!unlock) continue
      holderCounts.add(++holders)
      await readFile(join(directory, '.lock'))
      holders--
      await unlock()
    }
  }
  await Promise.all([contend(), contend(), contend(), contend()])
  deepStrictEqual([...holderCounts], [1])
})
