/** Runs the same job for many items, a bounded number at a time. */

/** Resolves when every job has ended; rejects with the first failure after the running jobs have ended. */
export async function forEachBounded<T>(
  items: Iterable<T>,
  parallel: number,
  job: (item: T) => Promise<void>,
): Promise<void> {
  const iterator = items[Symbol.iterator]()
  const worker = async () => {
    for (let next = iterator.next(); !next.done; next = iterator.next()) await job(next.value)
  }
  const results = await Promise.allSettled(Array.from({ length: parallel }, worker))
  for (const result of results) if (result.status === 'rejected') throw result.reason
}

/** Like `forEachBounded`, with the results in the order of the items. No job starts after a failure. */
export async function mapBounded<T, R>(
  items: readonly T[],
  parallel: number,
  job: (item: T, index: number) => Promise<R>,
): Promise<R[]> {
  const results: R[] = new Array(items.length)
  let failed = false
  await forEachBounded(items.entries(), Math.min(parallel, items.length), async ([index, item]) => {
    try {
      if (!failed) results[index] = await job(item, index)
    } catch (error) {
      failed = true
      throw error
    }
  })
  return results
}

/** Starts all jobs in one turn, so that their calls share requests. Unlike `Promise.all`, it leaves no job running. */
export const mapAll = <T, R>(items: readonly T[], job: (item: T, index: number) => Promise<R>): Promise<R[]> =>
  mapBounded(items, items.length, job)
