/**
 * Things made on demand by name and forgotten again, so that names chosen by clients cost bounded memory, such as
 * the measurements of quotas and the coordinators of groups.
 */

export interface RecentEntriesOptions<T> {
  /** Entries kept; the one not asked for the longest goes first. */
  readonly max: number
  /** Monotonic milliseconds without a question after which an entry goes. */
  readonly forgetMs: number
  readonly create: (name: string) => T
}

export class RecentEntries<T> {
  readonly #options: RecentEntriesOptions<T>
  /** In the order of the last question. */
  readonly #entries = new Map<string, { readonly value: T; readonly requestedMs: number }>()

  constructor(options: RecentEntriesOptions<T>) {
    this.#options = options
  }

  get size(): number {
    return this.#entries.size
  }

  /** The entry of that name, made if there is none. */
  get(name: string, nowMs: number): T {
    const value = this.#entries.get(name)?.value ?? this.#options.create(name)
    this.#entries.delete(name)
    this.#entries.set(name, { value, requestedMs: nowMs })
    const { max, forgetMs } = this.#options
    for (const [oldest, { requestedMs }] of this.#entries) {
      if (this.#entries.size <= max && nowMs - requestedMs < forgetMs) break
      this.#entries.delete(oldest)
    }
    return value
  }
}
