/** Runs a job on demand, one run at a time. Every wake-up is followed by a run that begins after it. */
export class WakeLoop {
  readonly #job: () => Promise<void>
  #running: Promise<void> | undefined
  #isWoken = false

  constructor(job: () => Promise<void>) {
    this.#job = job
  }

  /** Resolves when no run is left, and rejects if the job does. An idle loop starts the job before this returns. */
  wake(): Promise<void> {
    this.#isWoken = true
    if (this.#running) return this.#running
    // The job may call `wake` before its first await, so the loop must count as running already.
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#running = promise
    resolve(this.#run())
    return promise
  }

  async idle(): Promise<void> {
    await this.#running
  }

  async #run(): Promise<void> {
    try {
      while (this.#isWoken) {
        this.#isWoken = false
        await this.#job()
      }
    } finally {
      // In the same microtask as the last check. `Promise.finally` runs later, and would lose a wake-up in between.
      this.#running = undefined
    }
  }
}
