/**
 * What wants an operator's attention, the worst first; read from links as the node tells them. Pure; the overview and
 * the title show it.
 */

import { listed } from '../../core/listed.ts'
import type { NodeData } from '../../rest/schemas/clusters.ts'
import type { CutoverSummaryData } from '../../rest/schemas/cutover-status.ts'
import type { LinkHealthReason } from '../../rest/schemas/health.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import { hasEnded } from '../../rest/text/cutover-text.ts'
import { isCatchingUp, isProgress } from '../../rest/text/health-text.ts'
import { withoutEffects } from '../../rest/text/protection-text.ts'
import { healthText, toneOfHealth } from '../text/health.ts'
import { counted, statusWords } from '../text/numbers.ts'

export interface Problem {
  readonly tone: 'bad' | 'warn'
  readonly title: string
  readonly detail: string | null
  readonly sinceMs: number | null
  /** Of the page: where to look. */
  readonly href: string
  /** The first of the affected mirrors, and the number of others. */
  readonly mirrors?: readonly { readonly name: string; readonly reason: string; readonly href: string }[]
  readonly moreMirrors?: number
}

/** The tabs that explain a cause. The others are a filter of the link's mirrors. */
const TABS: Readonly<Record<string, string>> = {
  TASK_FAILING: '/tasks',
  ACLS_LOST: '/acls',
  CUTOVER_IN_PROGRESS: '/cutover',
  RECOVERY_POINT_TOO_OLD: '',
  NO_CONSISTENCY_SET: '',
}

const LINK_ERRORS: Readonly<Record<string, string>> = { FAILED: 'has failed', UNAVAILABLE: 'is unavailable' }

/** A choice in the table of mirrors beside their statuses and the codes of reasons: ACTIVE, but not healthy. */
export const TROUBLED = 'TROUBLED'

export function problemsOf(links: readonly LinkData[], nodes: readonly NodeData[]): Problem[] {
  const found = [...links.flatMap(linkProblems), ...nodes.flatMap(nodeProblems)]
  return found.sort((a, b) => Number(a.tone === 'warn') - Number(b.tone === 'warn'))
}

export const runningCutover = ({ cutover }: LinkData): CutoverSummaryData | undefined =>
  cutover && !hasEnded(cutover) ? cutover : undefined

/** The badge of a link: its state, in the colour of its health. */
export function linkStatus(link: LinkData): { readonly value: string; readonly text: string } {
  const { link_state: state } = link
  const [worst] = link.health_reasons
  if (!worst || (state !== 'ACTIVE' && state !== 'PAUSED')) return { value: state, text: statusWords(state) }
  if (isCatchingUp(link.health_reasons, link.catch_up))
    return { value: 'CATCHING_UP', text: `${statusWords(state)}, catching up` }
  if (worst.code === 'CUTOVER_IN_PROGRESS')
    return {
      value: 'WARNING',
      text: link.cutover?.blocked_since_ms ? 'cutover with write block' : statusWords(worst.code),
    }
  const detail =
    worst.code === 'MIRROR_FAILED' ? `${counted(worst.mirror_count, 'mirror')} failed` : healthText(worst.health)
  return {
    value: toneOfHealth(worst.health) === 'bad' ? 'FAILED' : 'WARNING',
    text: `${statusWords(state)}, ${detail}`,
  }
}

function linkProblems(link: LinkData): Problem[] {
  const { link_name: name } = link
  const reasons = withoutEffects(link.health_reasons.filter(reason => !isProgress(reason, link.catch_up)))
  const errors = (link.tasks ?? [])
    .flatMap(task => task.errors)
    .filter(({ error_code }) => error_code !== 'SUPPRESSED_ERRORS')
  const conflicts = errors.filter(({ error_code }) => error_code === 'TOPIC_EXISTS_ERROR')
  if (conflicts.length === 0) return reasons.map(reason => problemOf(link, reason))
  const topics = conflicts.map(error => error.topic_name ?? error.error_message)
  const blocked: Problem = {
    tone: 'warn',
    title: `Link "${name}": existing topics block auto-created mirrors`,
    detail:
      `This cluster already has topics for ${listed(topics)}. ` +
      'Delete such a topic here, or exclude it in auto.create.mirror.topics.filters.',
    sinceMs: null,
    href: `${linkHref(name)}/tasks`,
  }
  const others = reasons.filter(({ code }) => code !== 'TASK_FAILING' || conflicts.length < errors.length)
  return [blocked, ...others.map(reason => problemOf(link, reason))]
}

function problemOf(link: LinkData, reason: LinkHealthReason): Problem {
  const { link_name: name } = link
  const { code, message, mirror_count: count } = reason
  const common = { tone: toneOfHealth(reason.health), sinceMs: null, href: linkHref(name) }
  if (message === link.link_error_message)
    return {
      ...common,
      title: `Link "${name}" ${LINK_ERRORS[link.link_state] ?? 'has an error'}`,
      detail: `${link.link_error}: ${message}${affected(link, count)}`,
      sinceMs: link.link_error_time_ms,
    }
  const href = common.href + (TABS[code] ?? `?status=${code}`)
  if (count === 0) return { ...common, href, title: `Link "${name}": ${statusWords(code)}`, detail: message }
  const title = `Link "${name}": ${counted(count, 'mirror')} ${reason.summary}`
  // A cause that all share is stated once.
  const isShared = count > 1 && reason.mirrors.every(mirror => mirror.message === reason.mirrors[0]?.message)
  if (isShared) return { ...common, href, title, detail: message }
  const mirrors = reason.mirrors.map(({ mirror_topic_name: topic, message }) => ({
    name: topic,
    reason: message,
    href: mirrorHref(name, topic),
  }))
  return { ...common, href, title, detail: null, mirrors, moreMirrors: count - mirrors.length }
}

/** What the error of a link keeps from going on; told once, and not mirror by mirror and task by task. */
function affected(link: LinkData, mirrors: number): string {
  const tasks = (link.tasks ?? []).filter(({ errors }) => errors.length > 0).length
  const held = [...(mirrors > 0 ? [counted(mirrors, 'mirror')] : []), ...(tasks > 0 ? [counted(tasks, 'task')] : [])]
  return held.length === 0 ? '' : `. This affects ${held.join(' and ')}.`
}

const nodeProblems = (node: NodeData): Problem[] =>
  node.health === 'HEALTHY'
    ? []
    : [
        {
          tone: 'bad',
          title: `Node ${node.node_id} is ${statusWords(node.health)}`,
          detail: node.health_message,
          sinceMs: null,
          href: '#/nodes',
        },
      ]

export const linkHref = (link: string): string => `#/links/${encodeURIComponent(link)}`
export const mirrorHref = (link: string, topic: string): string =>
  `${linkHref(link)}/mirrors/${encodeURIComponent(topic)}`
