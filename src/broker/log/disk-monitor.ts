/**
 * Tracks whether the data directory can be written, from failed log operations and a periodic probe. A node runs one.
 */
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { Logger } from '../../core/logger.ts'
import type { FileSystem } from './file-system.ts'
import { systemCode } from './log-error.ts'

export interface DiskSpace {
  readonly totalBytes: number
  readonly freeBytes: number
}

export interface DiskMonitorOptions {
  readonly directory: string
  readonly fs: FileSystem
  readonly space: () => Promise<DiskSpace>
  /** Called when the disk fails and when it has recovered. */
  readonly changed?: (hasFailed: boolean) => void
  readonly clock: Clock
  readonly logger: Logger
}

const PROBE_INTERVAL_MS = 2000
const PROBE_TIMEOUT_MS = 30_000
const PROBE = Buffer.alloc(4096, 1)
/** A failed disk counts as recovered after this long without errors. The time doubles if the disk fails again soon. */
const QUIET_MS = 1000
const QUIET_MS_MAX = 60_000
/** A full disk needs this much free space to count as recovered, or it would be full again at once. */
const HEADROOM_SHARE = 0.05
const HEADROOM_BYTES_MAX = 256 * 1024 * 1024
/** These errors describe the process, not the disk. */
const PROCESS_ERRORS: ReadonlySet<string> = new Set(['EMFILE', 'ENFILE', 'EBADF', 'ENOMEM'])

/** Writes, syncs and deletes a small file. Rejects with the system's error. */
export async function probeDirectory(fs: FileSystem, directory: string): Promise<void> {
  const file = await fs.create(`${directory}/.lockstep-disk-probe`)
  try {
    await file.write([PROBE], 0)
    await file.sync()
  } finally {
    await file.close()
    await fs.remove(file.path)
  }
}

export class DiskMonitor {
  space: DiskSpace | undefined
  errorsTotal = 0
  readonly #options: DiskMonitorOptions
  readonly #closing = new AbortController()
  readonly #running: Promise<void>
  #problem: string | undefined
  #failedMs = 0
  #recoveredMs = Number.NEGATIVE_INFINITY
  #quietMs = QUIET_MS

  constructor(options: DiskMonitorOptions) {
    this.#options = options
    this.#running = this.#run()
  }

  /** The cause and the remedy while the disk has failed. */
  get problem(): string | undefined {
    return this.#problem
  }

  /** Takes any error of a log operation. Errors that the file system did not cause are ignored. */
  report(error: unknown): void {
    const code = diskErrorCode(error)
    if (code === 'ENOSPC' || code === 'EDQUOT') this.#fail(`is full (${code}): free space or enlarge the volume`)
    else if (code !== undefined) this.#fail(`has failed (${code}): repair or replace the volume`)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#running
  }

  async #run(): Promise<void> {
    const { clock, fs, directory, space } = this.#options
    const { signal } = this.#closing
    while (!signal.aborted) {
      const timeout = clock.after(PROBE_TIMEOUT_MS, () =>
        this.#fail(`has not completed a write for ${PROBE_TIMEOUT_MS / 1000} s: check the volume`),
      )
      try {
        this.space = await space()
        await probeDirectory(fs, directory)
        this.#recover(this.space)
      } catch (error) {
        this.report(error)
      }
      timeout.cancel()
      await sleep(clock, PROBE_INTERVAL_MS, signal)
    }
  }

  #fail(what: string): void {
    const { clock, directory, logger, changed } = this.#options
    const hadFailed = this.#problem !== undefined
    this.errorsTotal++
    this.#failedMs = clock.monotonicMs()
    this.#problem = `the disk of the data directory ${what}`
    if (hadFailed) return
    const isRelapse = this.#failedMs - this.#recoveredMs < QUIET_MS_MAX
    this.#quietMs = isRelapse ? Math.min(2 * this.#quietMs, QUIET_MS_MAX) : QUIET_MS
    logger.error(this.#problem, { directory })
    changed?.(true)
  }

  #recover({ totalBytes, freeBytes }: DiskSpace): void {
    const { clock, directory, logger, changed } = this.#options
    if (this.#problem === undefined || clock.monotonicMs() - this.#failedMs < this.#quietMs) return
    if (freeBytes < Math.min(totalBytes * HEADROOM_SHARE, HEADROOM_BYTES_MAX)) return
    this.#problem = undefined
    this.#recoveredMs = clock.monotonicMs()
    logger.info('the disk of the data directory has recovered', { directory })
    changed?.(false)
  }
}

function diskErrorCode(error: unknown): string | undefined {
  const code = systemCode(error)
  if (code !== undefined && /^E[A-Z]+$/.test(code)) return PROCESS_ERRORS.has(code) ? undefined : code
  return error instanceof Error ? diskErrorCode(error.cause) : undefined
}
