/** Runs one periodic task of a link, and keeps its errors and the time of its last success. */

import type { Clock, Timer } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { TaskError } from '../api/statuses.ts'
import { SourceError, type SourceFailure } from '../ports/index.ts'

export interface SyncTaskOptions {
  readonly name: string
  /** Called before every wait, because the period can change. */
  readonly periodMs: () => number
  /** Resolves to the errors of the items that failed. The other items were still processed. */
  readonly work: (signal: AbortSignal) => Promise<readonly TaskError[]>
  /** Called before every run, which is skipped if it returns false. The default is true. */
  readonly isConfigured?: () => boolean
  /** False while another node runs the task. A run is then skipped, and is no success. The default is true. */
  readonly runsHere?: () => boolean
  /** The backoff after `failures` consecutive runs with errors. The period caps it, and the default is 5 seconds. */
  readonly retryMs?: (errors: readonly TaskError[], failures: number) => number
  readonly clock: Clock
  readonly logger: Logger
}

/** The default backoff after a run with errors. */
export const retryAfterErrorsMs = 5000

/** Errors that are kept for display. */
const errorsMax = 100

export class SyncTask {
  readonly name: string
  readonly #options: SyncTaskOptions
  readonly #stopping = new AbortController()
  #errors: readonly TaskError[] = []
  #lastSuccessMs: number | undefined
  /** Runs with errors since the last one without. */
  #failures = 0
  #running: Promise<void> | undefined
  /** True if a run was requested during the current one, which may have read its input before the request. */
  #again = false
  #timer: Timer | undefined

  constructor(options: SyncTaskOptions) {
    this.name = options.name
    this.#options = options
  }

  /** The errors of the last run. */
  get errors(): readonly TaskError[] {
    return this.#errors
  }

  /** Wall clock of the end of the last run without errors. */
  get lastSuccessMs(): number | undefined {
    return this.#lastSuccessMs
  }

  /** False if the link's properties do not enable the task. */
  get isConfigured(): boolean {
    return this.#options.isConfigured?.() ?? true
  }

  /** Runs the task now, or as soon as the run in flight has ended, and then once per period. */
  start(): void {
    if (this.#stopping.signal.aborted) return
    this.#again = this.#running !== undefined
    if (this.#running) return
    this.#timer?.cancel()
    this.#running = this.#run()
  }

  /** Resolves when a run that began after this call has ended. */
  async runNow(): Promise<void> {
    const earlier = this.#running
    this.start()
    await earlier
    await this.#running
  }

  /** Resolves when the run in flight has ended. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#timer?.cancel()
    await this.#running
  }

  async #run(): Promise<void> {
    const { work, clock } = this.#options
    const { signal } = this.#stopping
    let isDue = false
    let round: Promise<readonly TaskError[]>
    try {
      isDue = this.isConfigured && (this.#options.runsHere?.() ?? true)
      round = isDue ? work(signal) : Promise.resolve([])
    } catch (error) {
      round = Promise.reject(error)
    }
    // Every path awaits, so that `start` assigns `#running` before this method clears it.
    const errors = await round.catch(error => [taskErrorOf(error)])
    this.#running = undefined
    if (signal.aborted) return
    this.#logChanges(bounded(errors))
    if (errors.length === 0 && isDue) this.#lastSuccessMs = clock.nowMs()
    this.#failures = errors.length === 0 ? 0 : this.#failures + 1
    if (this.#again) return this.start()
    const { periodMs, retryMs = () => retryAfterErrorsMs } = this.#options
    const waitMs = errors.length === 0 ? periodMs() : Math.min(periodMs(), retryMs(errors, this.#failures))
    this.#timer = clock.after(waitMs, () => this.start())
  }

  /** Logs changes only. */
  #logChanges(errors: readonly TaskError[]): void {
    const before = this.#errors.map(error => error.message).join()
    this.#errors = errors
    if (errors.map(error => error.message).join() === before) return
    if (!errors[0]) return this.#options.logger.info('a sync task has recovered', { task: this.name })
    // A group can read thousands of topics.
    const { localTopics: _, ...first } = errors[0]
    this.#options.logger.warn('a sync task has errors', { task: this.name, count: errors.length, first })
  }
}

/** Limits the list. Its last entry then counts the omitted errors. */
function bounded(errors: readonly TaskError[]): readonly TaskError[] {
  if (errors.length <= errorsMax) return errors
  const message = `${errors.length - errorsMax + 1} more errors are not shown`
  return [...errors.slice(0, errorsMax - 1), { code: 'SUPPRESSED_ERRORS', message }]
}

const codes: Partial<Record<SourceFailure, string>> = {
  login: 'AUTHENTICATION_ERROR',
  authorization: 'AUTHORIZATION_ERROR',
  'unknown-topic': 'UNKNOWN_TOPIC_OR_PARTITION_ERROR',
}

/** This cluster has refused the nodes, which lack a permission. */
export class NodesDenied extends Error {}

/** Converts an exception into a task error, whose message starts with the topic or group that failed. */
export function taskErrorOf(error: unknown, subject: Pick<TaskError, 'topic' | 'group'> = {}): TaskError {
  const ofSource = error instanceof SourceError ? codes[error.failure] : undefined
  const code = ofSource ?? (error instanceof NodesDenied ? 'AUTHORIZATION_ERROR' : 'INTERNAL_ERROR')
  const name = subject.group === undefined ? subject.topic : `group ${subject.group}`
  return { code, message: name === undefined ? messageOf(error) : `${name}: ${messageOf(error)}`, ...subject }
}

export const topicError = (code: string, topic: string, problem: string): TaskError => ({
  code,
  message: `${topic}: ${problem}`,
  topic,
})
