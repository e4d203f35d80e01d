/** Prints the reasons that the node gives for the health of mirrors and links, as warnings below a table. */
import { messageOf } from '../../core/errors.ts'
import type { HealthReason } from '../../rest/schemas/health.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import type { AlterRow, MirrorData } from '../../rest/schemas/mirrors.ts'
import { healthWords, isCatchingUp, isProgress } from '../../rest/text/health-text.ts'
import type { CommandContext } from '../context.ts'
import { printNotes, printWarnings } from '../output.ts'
import { catchUpDetails, counted } from '../words.ts'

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
    const group = byCode.getOrInsertComputed(reason.code, () => ({ named: new Map(), others: 0 }))
    if (group.named.size >= NAMED_MAX || group.named.has(reason.message)) group.others++
    else group.named.set(reason.message, warningOf(topic, link, reason))
  }
  return [...byCode].flatMap(([code, { named, others }]) => [
    ...named.values(),
    ...(others > 0 ? [`${code} also affects ${counted(others, 'more mirror topic')}.`] : []),
  ])
}

const LIMITS = {
  LINK_RATE_LIMIT: " The link's mirror.max.bytes.per.second limits the rate.",
  SOURCE_QUOTA: ' A client quota at the source limits the rate.',
} as const

/** There is no estimate while the lag is unknown or 0, as when client mode fills the start offsets. */
const progressNote = (subject: string, catchUp: MirrorData['catch_up'], reason: Reason | undefined): string =>
  `${subject} is catching up: ${catchUp ? catchUpDetails(catchUp) : reason?.message}.` +
  (catchUp?.limited_by ? LIMITS[catchUp.limited_by] : '')

function progressNotes(mirrors: readonly MirrorData[]): string[] {
  const copying = mirrors.filter(mirror => isCatchingUp(mirror.health_reasons, mirror.catch_up))
  return [...Map.groupBy(copying, mirror => mirror.link_name)].map(([link, [first, ...others]]) =>
    first && others.length === 0
      ? progressNote(`Mirror topic "${first.mirror_topic_name}"`, first.catch_up, first.health_reasons[0])
      : `${counted(others.length + 1, 'mirror topic')} of link "${link}" are catching up. To watch them, run: lockstep top`,
  )
}

/** The worst reason of each mirror. */
export function warnOfMirrors(context: CommandContext, mirrors: readonly MirrorData[]): void {
  const found = mirrors.flatMap(mirror => {
    const reason = mirror.health_reasons.find(each => !isProgress(each, mirror.catch_up))
    return reason ? [{ topic: mirror.mirror_topic_name, link: mirror.link_name, reason }] : []
  })
  printNotes(context, progressNotes(mirrors))
  printWarnings(context, warningsOf(found))
}

/** The cause is usually the same for all mirrors, so the first one stands for them. */
export function warnOfUnfenced(context: CommandContext, mirrors: readonly MirrorData[]): void {
  const [first, ...others] = mirrors.flatMap(mirror => mirror.write_fence_warning ?? [])
  const more = others.length > 0 ? ` Clients can also write to ${counted(others.length, 'more mirror topic')}.` : ''
  if (first !== undefined) printWarnings(context, [first + more])
}

/** A mirror whose creation waits for a quota is in no list yet. `link` is a name, or `-` for all links. */
export async function warnOfCreations(context: CommandContext, link: string): Promise<void> {
  const reading = link === '-' ? context.admin.listLinks() : context.admin.describeLink(link).then(one => [one])
  const warnings = await reading.then(
    links =>
      links.flatMap(({ link_name: name, health_reasons: reasons }) =>
        reasons
          .filter(({ code }) => code === 'CREATION_THROTTLED')
          .map(({ message }) => `Link "${name}" has mirrors that are not listed yet: ${message}`),
      ),
    error => [`Mirrors that are still being created could not be listed: ${messageOf(error)}`],
  )
  printWarnings(context, warnings)
}

/** Every reason in the rows of a dry run. */
export const dryRunWarnings = (rows: readonly AlterRow[]): string[] =>
  warningsOf(rows.flatMap(row => (row.health_reasons ?? []).map(reason => ({ topic: row.mirror_topic_name, reason }))))

export function warnOfLinkProblems(context: CommandContext, link: LinkData): void {
  const { link_name: name } = link
  const { health_reasons: reasons } = link
  const problems = reasons.filter(reason => !isProgress(reason, link.catch_up))
  const progress = reasons.find(reason => isProgress(reason, link.catch_up))
  if (progress) printNotes(context, [progressNote(`Link "${name}"`, link.catch_up, progress)])
  const stuck = link.catch_up?.stuck_mirror_count
  const warnings = problems.flatMap(reason => {
    const { code, health, message, mirror_count: count, mirrors } = reason
    // The reason's first mirror may be one that makes progress.
    if (code === 'NOT_CAUGHT_UP' && stuck)
      return (
        `${counted(stuck, 'mirror topic')} of link "${name}" ${stuck === 1 ? 'is' : 'are'} not catching up. ` +
        `Run: lockstep mirror list --link ${name}`
      )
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
