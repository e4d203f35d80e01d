/** Decides what a Fetch response without records says about the log. Every reader of single partitions calls it. */
import type { Fetched } from './partition-requests.ts'

export type EmptyFetch =
  /** The broker has no batch between the fetch offset and `endOffset`. */
  | { readonly kind: 'no-records'; readonly endOffset: number }
  /** The response says nothing about the log. The reason includes the remedy. */
  | { readonly kind: 'withheld'; readonly reason: string }

/** `localStart` requests the first offset on the broker's own disk. */
export async function explainEmptyFetch(
  { highWatermark, preferredReadReplica }: Pick<Fetched, 'highWatermark' | 'preferredReadReplica'>,
  { offset, localStart }: { readonly offset: number; readonly localStart: () => Promise<number> },
): Promise<EmptyFetch> {
  if (highWatermark < 0) return { kind: 'withheld', reason: 'because of a client quota. Try again, or raise it' }
  if (preferredReadReplica >= 0)
    return { kind: 'withheld', reason: `because it refers to broker ${preferredReadReplica}. Try again` }
  if (offset < highWatermark && offset < (await localStart())) {
    const reason = 'which is in tiered storage. Try again, or raise remote.log.manager.fetch.max.bytes.per.second'
    return { kind: 'withheld', reason }
  }
  return { kind: 'no-records', endOffset: highWatermark }
}
