/** The listeners of one kind of change. */
export class Listeners {
  readonly #listeners = new Set<() => void>()

  /** Returns the function that unsubscribes. */
  add(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  notify(): void {
    for (const listener of [...this.#listeners]) listener()
  }
}
