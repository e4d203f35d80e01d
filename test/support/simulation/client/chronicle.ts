/** The time, the randomness and the plan of one history, and the record of what has happened in it. */
import { AssertionError } from 'node:assert'
import { type Clock, sleep } from '../../../../src/core/async/clock.ts'
import type { Random } from '../../../../src/core/async/random.ts'
import { messageOf } from '../../../../src/core/errors.ts'
import { seededRandom } from '../../../../src/core/fakes/seeded-random.ts'
import type { Plan } from './plan.ts'
import { VirtualTime } from './virtual-time.ts'

/** How long the nodes may take to settle once the faults have ended. */
const SETTLE_MS_MAX = 5 * 60_000
/** The last entries of the trace in the message of a failure. The environment variable STEPS asks for more. */
const STEPS_SHOWN = Number(process.env['STEPS'] ?? 40)

export type Outcome = Pick<Chronicle, 'trace' | 'counts'>

/** Runs one history under a virtual clock. A rejection names the seed, the plan and the last steps. */
export async function runHistory<World extends Chronicle<unknown>>(
  seed: number,
  create: (time: VirtualTime) => World,
  script: (world: World) => Promise<void>,
): Promise<Outcome> {
  const time = new VirtualTime()
  let world!: World
  try {
    await time.run(seededRandom(~seed), async () => {
      world = create(time)
      await script(world)
    })
  } catch (cause) {
    const steps = world.trace.slice(-STEPS_SHOWN).join('\n  ')
    const where = cause instanceof Error && cause.name !== 'AssertionError' ? cause.stack : messageOf(cause)
    throw new Error(`seed ${seed} at ${world.elapsedMs} ms: ${where}\n  ${world.plan}\n  ${steps}`, { cause })
  }
  world.count('seconds', Math.round(world.elapsedMs / 1000))
  return { trace: world.trace, counts: world.counts }
}

export class Chronicle<HistoryPlan = Plan> {
  readonly time: Clock
  readonly random: Random
  readonly plan: HistoryPlan
  readonly trace: string[] = []
  readonly counts: Record<string, number> = {}
  /** When each fault last ended. Infinite while it lasts. */
  readonly faultEndsMs = new Map<string, number>()

  constructor(seed: number, time: Clock, drawPlan: (random: Random) => HistoryPlan) {
    this.time = time
    this.random = seededRandom(seed)
    this.plan = drawPlan(this.random)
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

  /** Lets time pass until nothing is missing. */
  async until(missing: () => string | undefined | Promise<string | undefined>): Promise<void> {
    const untilMs = this.elapsedMs + SETTLE_MS_MAX
    for (let waitMs = 250; ; waitMs = Math.min(2 * waitMs, 2000)) {
      const text = await missing()
      if (text === undefined) return
      if (this.elapsedMs > untilMs) throw new AssertionError({ message: `${SETTLE_MS_MAX} ms without faults: ${text}` })
      await this.pass(waitMs)
    }
  }

  below(bound: number): number {
    return Math.floor(this.random() * bound)
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T
  }
}
