/** Prints the reasons that the node gives for the health of mirrors and links, as warnings below a table. */
import type { HealthReason } from '../../rest/schemas/health.ts'
import { healthWords, linkHealthOf, mirrorHealthOf } from '../../rest/schemas/health-text.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import type { AlterRow, MirrorData } from '../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../context.ts'
import { printWarnings } from '../output.ts'
import { counted } from '../words.ts'

/** Thousands of mirrors can share a cause. */
const NAMED_MAX = 5

type Reason = Pick<HealthReason, 'code' | 'health' | 'message'>

const warningOf = (topic: string, link: string | undefined, { code, health, message }: Reason): string =>
  `Mirror topic "${topic}"${link === undefined ? '' : ` of link "${link}"`} ` +
  `${code === 'MIRROR_FAILED' ? 'has failed' : `is ${healthWords(health)}`}: ${message}`

/** One warning per cause and message, for the first few messages of each cause. */
function warningsOf(found: readonly { topic: string; link?: string; reason: Reason }[]): string[] {
  const byCode = new Map<string, { readonly named: Map<string, string>; others: number }>()
  for (const { topic, link, reason } of found) {
    const group = byCode.get(reason.code) ?? { named: new Map(), others: 0 }
    byCode.set(reason.code, group)
    if (group.named.size >= NAMED_MAX || group.named.has(reason.message)) group.others++
    else group.named.set(reason.message, warningOf(topic, link, reason))
  }
  return [...byCode].flatMap(([code, { named, others }]) => [
    ...named.values(),
    ...(others > 0 ? [`${code} also affects ${counted(others, 'more mirror topic')}.`] : []),
  ])
}

/** The worst reason of each mirror. */
export function warnOfMirrors(context: CommandContext, mirrors: readonly MirrorData[]): void {
  const found = mirrors.flatMap(mirror => {
    const [reason] = mirrorHealthOf(mirror).reasons
    return reason ? [{ topic: mirror.mirror_topic_name, link: mirror.link_name, reason }] : []
  })
  printWarnings(context, warningsOf(found))
}

/** The cause is usually the same for all mirrors, so the first one stands for them. */
export function warnOfUnfenced(context: CommandContext, mirrors: readonly MirrorData[]): void {
  const [first, ...others] = mirrors.flatMap(mirror => mirror.write_fence_warning ?? [])
  const more = others.length > 0 ? ` Clients can also write to ${counted(others.length, 'more mirror topic')}.` : ''
  if (first !== undefined) printWarnings(context, [first + more])
}

/** Every reason in the rows of a dry run. */
export const dryRunWarnings = (rows: readonly AlterRow[]): string[] =>
  warningsOf(rows.flatMap(row => (row.health_reasons ?? []).map(reason => ({ topic: row.mirror_topic_name, reason }))))

export function warnOfLinkProblems(context: CommandContext, link: LinkData): void {
  const { link_name: name } = link
  const warnings = linkHealthOf(link).reasons.flatMap(reason => {
    const { code, health, message, mirror_count: count, mirrors } = reason
    const [first] = mirrors
    const isOfLink = first?.message !== message
    // The table already shows the link's error.
    const own = message === link.link_error_message ? [] : [`Link "${name}" is ${healthWords(health)}: ${message}`]
    const others = isOfLink ? count : count - 1
    return [
      ...(first && !isOfLink ? [warningOf(first.mirror_topic_name, name, reason)] : own),
      ...(others > 0
        ? [
            `${code} affects ${counted(others, isOfLink ? 'mirror topic' : 'more mirror topic')}. ` +
              `Run: lockstep mirror list --link ${name}`,
          ]
        : []),
    ]
  })
  printWarnings(context, warnings)
}
