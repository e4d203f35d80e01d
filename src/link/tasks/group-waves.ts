/** Runs the same work for many groups so that they share their requests and state writes. */

/** Bounds memory, and the number of commits that a stopping mirror waits for. */
const GROUPS_PER_WAVE = 1000

/**
 * The groups of a wave start in the same turn. A pool would start them one by one as others finish, each with its own
 * requests. Rejects with the first failure after its wave has ended.
 */
export async function inWaves<Group>(groups: readonly Group[], work: (group: Group) => Promise<void>): Promise<void> {
  for (let from = 0; from < groups.length; from += GROUPS_PER_WAVE)
    for (const result of await Promise.allSettled(groups.slice(from, from + GROUPS_PER_WAVE).map(work)))
      if (result.status === 'rejected') throw result.reason
}
