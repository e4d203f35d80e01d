/** When a disk counts as failed, and when as recovered. */

import { deepStrictEqual, match, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { DiskMonitor } from './disk-monitor.ts'
import { MemoryFileSystem } from './fakes/memory-file-system.ts'
import { LogError } from './log-error.ts'

const systemError = (code: string): Error => Object.assign(new Error(code), { code })

async function monitored() {
  const clock = new ManualClock()
  const fs = new MemoryFileSystem()
  await fs.createDirectory('/data')
  const volume = { free: async (): Promise<number> => 500 }
  const changes: boolean[] = []
  const space = async () => ({ totalBytes: 1000, freeBytes: await volume.free() })
  const changed = (hasFailed: boolean): void => void changes.push(hasFailed)
  const disk = new DiskMonitor({ directory: '/data', fs, space, changed, clock, logger: silentLogger })
  const wait = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) await clock.advance(1000)
  }
  await wait(1)
  return { disk, volume, changes, wait }
}

test('a full disk recovers only when it has headroom', async () => {
  const { disk, volume, changes, wait } = await monitored()
  volume.free = async () => 10
  disk.report(new LogError('storage', 'orders-0', { cause: systemError('ENOSPC') }))
  await wait(10)
  match(disk.problem ?? '', /is full \(ENOSPC\)/)
  volume.free = async () => 100
  await wait(4)
  deepStrictEqual([disk.problem, changes], [undefined, [true, false]])
})

test('the probe finds a failing disk and a hanging disk without any traffic', async () => {
  const { disk, volume, wait } = await monitored()
  volume.free = () => Promise.reject(systemError('EIO'))
  await wait(4)
  match(disk.problem ?? '', /has failed \(EIO\)/)
  volume.free = () => new Promise(() => {})
  await wait(35)
  match(disk.problem ?? '', /has not completed a write for 30 s/)
})

test('errors that the disk did not cause are ignored', async () => {
  const { disk } = await monitored()
  for (const error of [systemError('EMFILE'), systemError('ERR_ASSERTION'), new Error('other')]) disk.report(error)
  strictEqual(disk.problem, undefined)
})
