/** Warnings about mirrors that copy nothing although their status, or their link's, is ACTIVE. */
import type { LinkData } from '../../rest/schemas/links.ts'
import type { MirrorData } from '../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../context.ts'
import { printWarnings } from '../output.ts'
import { counted } from '../words.ts'

type Problem = Pick<MirrorData, 'mirror_topic_name' | 'reason'> & { readonly mirror_status: string }

/** A mirror stays ACTIVE while it retries an error, for up to `cluster.link.retry.timeout.ms`. */
export const isDegraded = ({ mirror_status: status, reason }: Problem): boolean =>
  status === 'ACTIVE' && reason !== null

const problemText = (link: string, problem: Problem): string =>
  `Mirror topic "${problem.mirror_topic_name}" of link "${link}" ${isDegraded(problem) ? 'is degraded' : 'has failed'}: ${problem.reason}`

export function warnOfDegradedMirrors(context: CommandContext, mirrors: readonly MirrorData[]): void {
  printWarnings(
    context,
    mirrors.filter(isDegraded).map(mirror => problemText(mirror.link_name, mirror)),
  )
}

export function warnOfLinkProblems(context: CommandContext, link: LinkData): void {
  const { link_name: name, mirror_problems: problems = [] } = link
  const named = problems.filter(problem => isDegraded(problem) || problem.mirror_status === 'FAILED')
  const failed = link.mirror_status_counts.find(({ mirror_status: status }) => status === 'FAILED')?.count ?? 0
  const more = failed + link.troubled_mirror_count - named.length
  const warnings = named.map(problem => problemText(name, problem))
  if (more > 0)
    warnings.push(
      `Link "${name}" has errors in ${counted(more, 'more mirror topic')}. Run: lockstep mirror list --link ${name}`,
    )
  printWarnings(context, warnings)
}
