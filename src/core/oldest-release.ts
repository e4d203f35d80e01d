/** The one check of the version: which releases may run beside this one, as a node of its cluster or as a link's peer. */

/** The previous release. Stored data of every release opens, whatever this is. */
export const OLDEST_RELEASE = '0.6.0'

/** The REST response header with the release of the node that has handled the request, such as the link coordinator. */
export const VERSION_HEADER = 'x-lockstep-version'

/** What is known of a release that identifies itself only by lacking something that `OLDEST_RELEASE` sends. */
export const UNNAMED_RELEASE = null

/**
 * Why `who` must not run beside this release, with the upgrade step. Undefined if it may. A newer release passes,
 * because only that release knows whether it supports this one.
 */
export function releaseProblem(who: string, release: string | typeof UNNAMED_RELEASE): string | undefined {
  if (release !== UNNAMED_RELEASE && release.localeCompare(OLDEST_RELEASE, 'en', { numeric: true }) >= 0)
    return undefined
  const runs = release === UNNAMED_RELEASE ? `a release before ${OLDEST_RELEASE}` : `release ${release}`
  return `${who} runs ${runs}, which cannot work with this release: upgrade to ${OLDEST_RELEASE} first`
}
