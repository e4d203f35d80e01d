/** Pipelined frames share system calls, and each is completed only before its own deadline. */
import { deepEqual } from 'node:assert/strict'
import { Duplex } from 'node:stream'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Deadline } from '../../core/async/deadline.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { FrameWriter } from './frame-writer.ts'

/** Writes one frame per text, with the time left until its deadline. Resolves to the texts of the system calls. */
async function written(frames: Record<string, number>, tls: { encrypted?: true } = {}) {
  const calls: string[] = []
  const socket = new Duplex({
    read() {},
    writev(chunks, done) {
      calls.push(chunks.map(({ chunk }) => String(chunk).replace(/[^a-z]/g, '')).join(''))
      done()
    },
  })
  const clock = new ManualClock()
  let lateCount = 0
  const writer = new FrameWriter(Object.assign(socket, tls), () => lateCount++)
  for (const [text, leftMs] of Object.entries(frames)) writer.write([Buffer.from(text)], new Deadline(clock, leftMs))
  await nextTurn()
  return { calls, lateCount }
}

test("a frame's last byte leaves with the next frame", async () => {
  deepEqual(await written({ abc: 1, def: 1, ghi: 1 }), { calls: ['ab', 'cde', 'fgh', 'i'], lateCount: 0 })
})

test('over TLS, a last byte has a record of its own', async () => {
  deepEqual((await written({ abc: 1, def: 1 }, { encrypted: true })).calls, ['ab', 'c', 'de', 'f'])
})

test('a late frame is not completed, and no frame follows it', async () => {
  deepEqual(await written({ abc: 1, def: 0, ghi: 1 }), { calls: ['ab', 'cde'], lateCount: 1 })
})
