/** One serial queue per key, kept only while it has work. It serializes the operations on one mirror or link. */
import { SerialQueue } from '../../core/async/serial-queue.ts'

export class KeyedQueues {
  readonly #queues = new Map<string, SerialQueue>()
  /** The shared jobs at the end of each queue, until they start. */
  readonly #shared = new Map<string, (() => Promise<void>)[]>()

  /** Runs `job` after every job that was given earlier for the same key. */
  async run<T>(key: string, job: () => Promise<T>): Promise<T> {
    this.#shared.delete(key)
    const queue = this.#queues.getOrInsertComputed(key, () => new SerialQueue())
    try {
      return await queue.run(job)
    } finally {
      if (queue.length === 0 && this.#queues.get(key) === queue) this.#queues.delete(key)
    }
  }

  /** Like `run`, but consecutive shared jobs start together, so that their state writes share an append. */
  runShared<T>(key: string, job: () => Promise<T>): Promise<T> {
    const jobs = this.#shared.get(key) ?? []
    if (jobs.length === 0) {
      void this.run(key, async () => {
        if (this.#shared.get(key) === jobs) this.#shared.delete(key)
        await Promise.all(jobs.map(start => start()))
      })
      this.#shared.set(key, jobs)
    }
    return new Promise((resolve, reject) => jobs.push(() => Promise.resolve().then(job).then(resolve, reject)))
  }

  /** Resolves when all jobs that were queued so far have ended. */
  async idle(): Promise<void> {
    await Promise.all([...this.#queues.values()].map(queue => queue.idle()))
  }
}
