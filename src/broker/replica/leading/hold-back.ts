/** The offset from which a leader shows its log to neither consumers nor followers. */
import type { VisibleEnd } from '../../../core/vocabulary/visible-end.ts'

/** `unknown`: the topic was held back before a restart, and the link state is not replayed yet. */
export type Hold = VisibleEnd | 'present' | 'unknown'

export class HoldBack {
  #hold: Hold | undefined
  /** Copies of the hold's offsets, because every append reads them several times. */
  #end = 0
  #stableEnd: number | undefined
  /** A consumer or a follower may have seen everything below it. No hold can take that back. */
  #shownEnd: number
  #appends: { readonly endOffset: number; readonly bytes: number }[] = []

  constructor(hold: Hold | undefined, log: { readonly logEndOffset: number; readonly highWatermark: number }) {
    this.#take(hold)
    this.#shownEnd = hold === 'present' ? log.logEndOffset : log.highWatermark
  }

  get isActive(): boolean {
    return this.#hold !== undefined
  }

  get isKnown(): boolean {
    return this.#hold !== 'unknown'
  }

  /** Infinite without a hold. */
  get limit(): number {
    return this.#hold === undefined ? Number.POSITIVE_INFINITY : Math.max(this.#shownEnd, this.#end)
  }

  /** A log that was reopened no longer knows which transactions end in its hidden part, so the hold states that. */
  get stableLimit(): number {
    return this.#stableEnd ?? Number.POSITIVE_INFINITY
  }

  /** The size of the hidden records. Those from before a restart count by whole segments. */
  get bytes(): number {
    return this.#appends.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  change(hold: Hold | undefined, logEndOffset: number): void {
    const showsAll = !this.isKnown && hold === 'present'
    this.#shownEnd = showsAll ? logEndOffset : Math.min(this.limit, logEndOffset)
    this.#take(hold)
    this.#keepAppendsUpTo(logEndOffset)
  }

  appended(endOffset: number, bytes: number): void {
    if (endOffset > this.limit) this.#appends.push({ endOffset, bytes })
  }

  /** A follower has the log up to this offset. */
  shown(offset: number): void {
    this.#shownEnd = Math.max(this.#shownEnd, offset)
  }

  truncated(logEndOffset: number): void {
    this.#shownEnd = Math.min(this.#shownEnd, logEndOffset)
    this.#keepAppendsUpTo(logEndOffset)
  }

  #take(hold: Hold | undefined): void {
    const cut = typeof hold === 'object' ? hold : undefined
    this.#hold = hold
    this.#end = cut?.end ?? 0
    this.#stableEnd = hold === 'unknown' ? 0 : cut?.stableEnd
  }

  #keepAppendsUpTo(logEndOffset: number): void {
    const { limit } = this
    this.#appends = this.#appends.filter(({ endOffset }) => endOffset > limit && endOffset <= logEndOffset)
  }
}
