/**
 * One life of our node in the simulation: every effect takes time, may fail, may happen without its answer arriving, or
 * never end.
 */

import type { Clock, Timer } from '../../../src/core/async/clock.ts'
import { sleep } from '../../../src/core/async/clock.ts'
import type { Random } from '../../../src/core/async/random.ts'
import type { ManualClock } from '../../../src/core/fakes/manual-clock.ts'
import { CrashingProcess } from '../../../src/link/fakes/crashing-process.ts'
import { NotLinkCoordinator } from '../../../src/link/ports/index.ts'

/** What is wrong with our own disks at the moment; rates are per effect. */
export interface LocalFaults {
  /** Effects fail without having happened. */
  failureRate: number
  /** Effects happen, and whoever asked is told that they failed. */
  lostResponseRate: number
  /** Longest time of an effect. */
  latencyMsMax: number
}

export const soundDisk: LocalFaults = { failureRate: 0, lostResponseRate: 0, latencyMsMax: 5 }

/** After `kill` nothing of it goes on: its timers never fire, its effects never happen, its promises never settle. */
export class SimulatedProcess extends CrashingProcess {
  readonly clock: Clock
  readonly random: Random
  readonly startedMs: number
  readonly #faults: LocalFaults

  constructor(options: { clock: ManualClock; random: Random; faults: LocalFaults }) {
    super()
    this.clock = clockOf(options.clock, this)
    this.random = options.random
    this.startedMs = options.clock.monotonicMs()
    this.#faults = options.faults
  }

  override async effect<T>(name: string, happen: () => T): Promise<T> {
    await this.pass()
    if (this.random() < this.#faults.failureRate) throw new Error(`simulated: ${name} failed`)
    // Whoever is killed at this very moment must not learn of anything.
    const result = await super
      .effect(name, happen)
      .catch((error: unknown) => (this.killed ? forever() : Promise.reject(error)))
    await this.pass()
    if (this.random() < this.#faults.lostResponseRate) throw new Error(`simulated: the answer to ${name} was lost`)
    return result
  }

  /** Time that an effect takes. */
  async pass(): Promise<void> {
    await sleep(this.clock, Math.round(this.random() ** 3 * this.#faults.latencyMsMax))
  }
}

/** Refuses an effect unless its epoch, such as a leader epoch, is defined and the same as when it was requested. */
export class FencedProcess extends CrashingProcess {
  readonly #process: SimulatedProcess
  readonly #epochOf: (effect: string) => number | undefined

  constructor(process: SimulatedProcess, epochOf: (effect: string) => number | undefined) {
    super()
    this.#process = process
    this.#epochOf = epochOf
  }

  override effect<T>(name: string, happen: () => T): Promise<T> {
    const epoch = this.#epochOf(name)
    return this.#process.effect(name, () => {
      if (epoch === undefined || epoch !== this.#epochOf(name))
        throw new NotLinkCoordinator(`simulated: ${name} is fenced`)
      return happen()
    })
  }
}

const forever = () => new Promise<never>(() => {})

/** The clock as one process sees it. */
function clockOf(clock: ManualClock, process: { readonly killed: boolean }): Clock {
  return {
    nowMs: () => clock.nowMs(),
    monotonicMs: () => clock.monotonicMs(),
    after(delayMs: number, action: () => void): Timer {
      if (process.killed) return { cancel: () => {} }
      return clock.after(delayMs, () => {
        if (!process.killed) action()
      })
    },
  }
}
