/** The client's one check of a node's version. The HTTP transport calls it. */
import { OLDEST_RELEASE, releaseProblem } from '../core/oldest-release.ts'
import { RestFailure } from './rest-failure.ts'

const UPGRADE_REQUIRED = 426

/** Refuses a node whose responses the client could misread. An unknown version passes. */
export function assertSupported(url: string, version: string | undefined): void {
  const problem = version === undefined ? undefined : releaseProblem(`the node at ${url}`, version)
  if (problem !== undefined)
    throw new RestFailure(UPGRADE_REQUIRED, problem, 'Until then, use the CLI or the admin client of that release.')
}

/** The codes of the errors for an unknown field and an unknown route. */
const UNKNOWN_REQUEST = [400, 404]

const minorOf = (version: string): string => version.split('.', 2).join('.')

/**
 * During a rolling upgrade, the link coordinator can run the previous release. The client keeps working with it, so
 * that a failover stays possible, and only adds the upgrade step to the refusal of a request that may be new.
 */
export function withUpgradeStep(
  message: string,
  {
    errorCode,
    version = OLDEST_RELEASE,
  }: { readonly errorCode: number | undefined; readonly version: string | undefined },
): string {
  if (!UNKNOWN_REQUEST.includes(errorCode ?? 0) || minorOf(version) !== minorOf(OLDEST_RELEASE)) return message
  return (
    `${message.replace(/\.?$/, '.')} A node of the previous release has responded. ` +
    'If this request or one of its options is new, leave the option out, or upgrade all nodes first.'
  )
}
