/** The wait of a long poll: it ends when the partitions together may have enough bytes. */
import type { Clock } from '../../core/async/clock.ts'
import { boundOf, type FetchQuery, type ReadSnapshot } from './fetch-query.ts'

/** Why a wait ended: there may be enough bytes, or the response is due now. */
export type News = 'bytes' | 'respond'

/**
 * Resolves to 'bytes' when enough bytes may have become readable since the snapshots. Resolves to 'respond' on timeout,
 * on disconnect, or when a partition is unavailable, truncated or in a new leader epoch. For a follower, a new high
 * watermark or log start offset also counts.
 */
export function awaitNews(
  snapshots: readonly ReadSnapshot[],
  wait: { readonly query: FetchQuery; readonly readBytes: number; readonly remainingMs: number; readonly clock: Clock },
): Promise<News> {
  return new Promise(resolve => {
    const { query } = wait
    let missingBytes = Math.max(1, Math.min(query.minBytes, query.bytesMax) - wait.readBytes)
    const stops: (() => void)[] = []
    let finished = false
    const finish = (news: News) => {
      if (finished) return
      finished = true
      for (const stop of stops) stop()
      resolve(news)
    }
    const timer = wait.clock.after(wait.remainingMs, () => finish('respond'))
    stops.push(() => timer.cancel())
    const leave = () => finish('respond')
    query.signal.addEventListener('abort', leave, { once: true })
    stops.push(() => query.signal.removeEventListener('abort', leave))
    if (query.onWake) stops.push(query.onWake(leave))
    if (finished) return finishLate(stops)
    for (const snapshot of snapshots) {
      let counted = 0
      const check = () => {
        if (needsResponse(snapshot, query)) return finish('respond')
        if (snapshot.isReadReady) return snapshot.isReadReady() ? finish('bytes') : undefined
        const bytes = newBytes(snapshot, query)
        missingBytes -= bytes - counted
        counted = bytes
        if (missingBytes <= 0) finish('bytes')
      }
      stops.push(snapshot.partition.watch(check))
      // The watcher has missed any change between the read and now.
      check()
      if (finished) return finishLate(stops)
    }
  })
}

/** Removes all watchers if the initial check has already ended the wait. */
function finishLate(stops: readonly (() => void)[]): void {
  for (const stop of stops) stop()
}

function needsResponse(snapshot: ReadSnapshot, query: FetchQuery): boolean {
  const { partition } = snapshot
  if (partition.unavailable || partition.isStopping) return true
  if (partition.leaderEpoch !== snapshot.leaderEpoch) return true
  if (partition.log.logEndOffset < snapshot.fetchOffset || partition.log.logStartOffset > snapshot.fetchOffset)
    return true
  // Followers learn both offsets only from responses. Waiting would delay the consumers that read from them.
  return (
    query.replicaId >= 0 &&
    (partition.highWatermark !== snapshot.highWatermark || partition.log.logStartOffset !== snapshot.logStartOffset)
  )
}

/** An estimate: bytes appended since the read, if the readable end has moved at all. It can also pass older bytes. */
const newBytes = (snapshot: ReadSnapshot, query: FetchQuery): number =>
  boundOf(snapshot.partition, query) > snapshot.bound
    ? Math.max(1, snapshot.partition.appendedBytes - snapshot.appendedBytes)
    : 0
