/** Lets a test assert that something finishes, so that a regression fails with a message instead of hanging. */
import { ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'

const DEADLINE_MS = 20_000

export async function completes(work: Promise<unknown>, what: string): Promise<void> {
  ok(await Promise.race([work.then(() => true), delay(DEADLINE_MS, false, { ref: false })]), `${what} did not complete`)
}
