/** Writes that bypass the page cache, on the real disk: they mix with cached I/O, and every failure leaves a prefix. */

import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { closeSync, openSync, readFileSync, writeSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { BLOCK_BYTES, type DirectCalls, systemDirectCalls } from './direct-writer.ts'
import { systemError } from './fakes/memory-file-system.ts'
import type { LogFile } from './file-system.ts'
import { defaultLogConfig } from './log-config.ts'
import { nodeFileSystem } from './node-file-system.ts'
import { PartitionLog } from './partition-log.ts'

const MIB = 1024 * 1024
const data = randomBytes(8 * MIB)

/** Works on any file system. */
const plainCalls: DirectCalls = {
  open: path => openSync(path, 'r+'),
  write: async (descriptor, bytes, position) => writeSync(descriptor, bytes, 0, bytes.length, position),
  close: closeSync,
}

async function newDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-direct-'))
  t.after(() => rm(directory, { recursive: true }))
  return directory
}

async function newFile(t: TestContext, directCalls: DirectCalls): Promise<LogFile> {
  const file = await nodeFileSystem({ directCalls }).create(join(await newDirectory(t), 'a'))
  t.after(() => file.close())
  return file
}

const holdsData = (file: LogFile, bytes: number): boolean => readFileSync(file.path).equals(data.subarray(0, bytes))

test('direct writes mix with cached writes, reads and truncations at any alignment', async t => {
  const system = systemDirectCalls
  if (!system) return t.skip('the operating system has no O_DIRECT')
  let directBytes = 0
  const file = await newFile(t, {
    ...system,
    async write(descriptor, bytes, position) {
      const count = await system.write(descriptor, bytes, position)
      directBytes += count
      return count
    },
  })
  try {
    system.close(system.open(file.path))
  } catch {
    return t.skip('the temporary directory rejects O_DIRECT')
  }
  await file.write([Buffer.alloc(MIB + 9, 'stale')], 0)
  await file.truncate(0)
  let end = 0
  for (const bytes of [MIB, MIB + 1, 100, MIB - 101, 4 * MIB + 4095]) {
    await file.writeUncached(data.subarray(end, end + bytes), end)
    end += bytes
    ok(holdsData(file, end), `after ${end} bytes`)
  }
  // Misaligned memory would fall back to the page cache unnoticed.
  strictEqual(directBytes, 7 * MIB - BLOCK_BYTES)
})

test('the file is a prefix of the data before each direct write, so a killed process leaves no gap', async t => {
  const positions: number[] = []
  const file = await newFile(t, {
    ...plainCalls,
    write(descriptor, bytes, position) {
      ok(holdsData(file, position))
      positions.push(position)
      return plainCalls.write(descriptor, bytes, position)
    },
  })
  await file.write([data.subarray(0, 7)], 0)
  await file.writeUncached(data.subarray(7, 3 * MIB + 7), 7)
  deepStrictEqual(positions, [BLOCK_BYTES, BLOCK_BYTES + 2 * MIB])
})

for (const [call, code, attemptsExpected] of [
  ['open', 'EINVAL', 1],
  ['write', 'EINVAL', 1],
  ['open', 'EMFILE', 2],
] as const)
  test(`the page cache takes over if ${call} fails with ${code}`, async t => {
    let attempts = 0
    const fail = (): never => {
      attempts++
      throw systemError(code, call)
    }
    const file = await newFile(t, { ...plainCalls, [call]: fail })
    for (const from of [0, MIB + 1]) await file.writeUncached(data.subarray(from, from + MIB + 1), from)
    ok(holdsData(file, 2 * MIB + 2))
    strictEqual(attempts, attemptsExpected)
  })

test('a short direct write is completed through the page cache', async t => {
  const write: DirectCalls['write'] = (descriptor, bytes, at) =>
    plainCalls.write(descriptor, bytes.subarray(0, 512), at)
  const file = await newFile(t, { ...plainCalls, write })
  await file.writeUncached(data.subarray(0, 3 * MIB), 0)
  ok(holdsData(file, 3 * MIB))
})

test('concurrent writes wait for a buffer and keep their own bytes', async t => {
  const write: DirectCalls['write'] = async (...call) => {
    await new Promise(resolve => setImmediate(resolve))
    return await plainCalls.write(...call)
  }
  const file = await newFile(t, { ...plainCalls, write })
  const starts = Array.from({ length: 8 }, (_, index) => index * MIB)
  await Promise.all(starts.map(from => file.writeUncached(data.subarray(from, from + MIB), from)))
  ok(holdsData(file, 8 * MIB))
})

test('a log is unchanged by a failed direct write, and recovers the append that follows', async t => {
  let failures = 0
  const write: DirectCalls['write'] = async (...call) => {
    const count = await plainCalls.write(...call)
    if (failures-- > 0) throw systemError('EIO', 'write')
    return count
  }
  const options = {
    directory: join(await newDirectory(t), 't-0'),
    topic: 't',
    partition: 0,
    config: defaultLogConfig,
    fs: nodeFileSystem({ directCalls: { ...plainCalls, write } }),
    clock: new ManualClock(),
    logger: silentLogger,
    recover: true,
  }
  const batchAt = (baseOffset: number): Buffer =>
    buildBatch({ baseOffset, leaderEpoch: 0, records: [{ timestamp: 1n, key: null, value: data.subarray(0, MIB) }] })
  const log = await PartitionLog.open(options)
  const append = async (offset: number): Promise<unknown> =>
    log.appendMirror(batchAt(offset), { leaderEpoch: 0, expectedEndOffset: offset, unawaited: true })
  await append(0)
  // More failures than there are buffers: each must return its own.
  failures = 5
  while (failures > 0) await rejects(append(1), /EIO/)
  strictEqual(readFileSync(join(options.directory, `${'0'.repeat(20)}.log`)).length, batchAt(0).length)
  await append(1)
  await log.close()
  const recovered = await PartitionLog.open(options)
  const read = await recovered.read({ offset: 0, maxBytes: 4 * MIB, maxOffset: 2, minOneBatch: true })
  await recovered.close()
  ok(read.kind === 'batches' && read.records.equals(Buffer.concat([batchAt(0), batchAt(1)])))
})
