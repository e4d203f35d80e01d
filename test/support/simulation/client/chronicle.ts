/** The time, the randomness and the plan of one history, and the record of what has happened in it. */
import { AssertionError } from 'node:assert'
import { type Clock, sleep } from '../../../../src/core/clock.ts'
import { seededRandom } from '../../../../src/core/fakes/seeded-random.ts'
import type { Random } from '../../../../src/core/random.ts'
import { Plan } from './plan.ts'

export class Chronicle {
  readonly time: Clock
  readonly random: Random
  readonly plan: Plan
  readonly trace: string[] = []
  readonly counts: Record<string, number> = {}
  /** When each fault last ended. Infinite while it lasts. */
  readonly faultEndsMs = new Map<string, number>()

  constructor(seed: number, time: Clock) {
    this.time = time
    this.random = seededRandom(seed)
    this.plan = new Plan(this.random)
  }

  get elapsedMs(): number {
    return this.time.monotonicMs()
  }

  /** True if a fault whose name begins like this has lasted until that time, or longer. */
  hadFault(prefix: string, sinceMs = 0): boolean {
    return [...this.faultEndsMs].some(([name, endMs]) => name.startsWith(prefix) && endMs >= sinceMs)
  }

  /** Ends the history from inside a call of the product, which must not see the error. */
  fail(message: string): void {
    void Promise.reject(new AssertionError({ message }))
  }

  note(text: string): void {
    this.trace.push(`${this.elapsedMs} ms: ${text}`)
  }

  count(name: string, amount = 1): void {
    this.counts[name] = (this.counts[name] ?? 0) + amount
  }

  pass(ms: number): Promise<void> {
    return sleep(this.time, ms)
  }

  below(bound: number): number {
    return Math.floor(this.random() * bound)
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T
  }
}
