/** Distinguishes an operator's second request to stop from another copy of the first. The CLI and the node use it. */

/** `timeout` signals its child and then the process group, and a launcher or npx forwards what it receives. */
const COPY_MS = 1000

export class StopSignals {
  #first: { readonly signal: string; readonly atMs: number } | undefined

  /** Records a signal. `nowMs` is monotonic. */
  isSecond(signal: string, nowMs: number): boolean {
    this.#first ??= { signal, atMs: nowMs }
    return signal !== this.#first.signal || nowMs - this.#first.atMs >= COPY_MS
  }
}
