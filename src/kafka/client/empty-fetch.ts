/** Decides what a Fetch response without records says about the log. Every reader of single partitions calls it. */
import type { Fetched } from './partition-requests.ts'

export type EmptyFetch =
  /** The broker has no batch between the fetch offset and `endOffset`. */
  | { readonly kind: 'no-records'; readonly endOffset: number }
  /** The response says nothing about the log. The reason includes the remedy. */
  | { readonly kind: 'withheld'; readonly reason: string }

interface FetchedLog {
  readonly offset: number
  /** Requests the first offset on the broker's own disk. */
  readonly localStart: () => Promise<number>
  /** An offset that the log is known to have reached. A new leader's high watermark can lag behind it. */
  readonly knownEnd?: number
}

export async function explainEmptyFetch(
  { highWatermark, preferredReadReplica }: Pick<Fetched, 'highWatermark' | 'preferredReadReplica'>,
  { offset, localStart, knownEnd = 0 }: FetchedLog,
): Promise<EmptyFetch> {
  if (highWatermark < 0) return { kind: 'withheld', reason: 'because of a client quota. Try again, or raise it' }
  if (preferredReadReplica >= 0)
    return { kind: 'withheld', reason: `because it refers to broker ${preferredReadReplica}. Try again` }
  if (offset < knownEnd && highWatermark < knownEnd)
    return { kind: 'withheld', reason: `because its high watermark is ${highWatermark}, below ${knownEnd}. Try again` }
  if (offset < highWatermark && offset < (await localStart())) {
    const reason = 'which is in tiered storage. Try again, or raise remote.log.manager.fetch.max.bytes.per.second'
    return { kind: 'withheld', reason }
  }
  return { kind: 'no-records', endOffset: highWatermark }
}
