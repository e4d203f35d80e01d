/** `lockstep switchover`: swaps the primary and the standby while both work, without losing a record. */
import { durationText } from '../../../core/duration-text.ts'
import { listed } from '../../../core/listed.ts'
import { shellWord } from '../../../core/shell-words.ts'
import { RESTART_CLIENTS } from '../../../core/vocabulary/mirror-actions.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import { isStandbyStatus } from '../../../rest/text/protection-text.ts'
import type { CommandAction } from '../../command-row.ts'
import { Interrupted, PartlyFailed } from '../../failure.ts'
import { printNotes, printReport } from '../../output.ts'
import { UsageError } from '../../usage-error.ts'
import { counted } from '../../words.ts'
import { isBlocking } from '../drill/drill-report.ts'
import { findingText, printDrill } from '../drill/drill-text.ts'
import { runDrill, SAMPLE_DEFAULT } from '../drill/run-drill.ts'
import { isRefused, warningsOf, withRefusals } from '../mirror/alter-rows.ts'
import { blockedWritesText } from '../mirror/wait.ts'
import { ask, awaitTopics, type ChangeOptions, checkChange, forPeople } from './dialogue.ts'
import {
  findPair,
  groupsIn,
  hasStandby,
  isReversing,
  isStandby,
  mirrorsOf,
  msSinceSwitch,
  namedSide,
  neededNodes,
  otherText,
  type Pair,
  restartText,
  type Side,
  sideText,
  wordOf,
} from './pair.ts'

interface Options extends ChangeOptions {
  readonly to?: string
}

interface Target {
  readonly side: Side
  readonly mirrors: readonly MirrorData[]
}

const REVERSE = 'reverse-and-start-mirror'
/** An operator who switches again this soon may only want to repeat an interrupted command. */
const RECENT_MS = 600_000

const namesOf = (mirrors: readonly Pick<MirrorData, 'mirror_topic_name'>[]): string[] =>
  mirrors.map(({ mirror_topic_name: name }) => name)

/** A cluster without running mirrors can also be an old primary, which is stale and writable. */
const isMirroredByPeer = (pair: Pair, mirrors: readonly MirrorData[]): boolean =>
  mirrors.every(({ mirror_status: status }) => status === 'STOPPED') &&
  (pair.sides.length > 1 ? hasStandby(pair) : mirrors.some(({ reversal }) => reversal?.peer_status === 'ACTIVE'))

export const switchover: CommandAction<Options> = async (context, _args, options) => {
  const timeoutMs = checkChange(context, options)
  const pair = await findPair(context, options, { isEnough: ({ silent }) => silent.length === 0 })
  const { side, mirrors } = await targetOf(pair, options)
  if (side.link.link_mode !== 'BIDIRECTIONAL')
    throw new Error(
      `link "${pair.name}" is one-way, so its source cannot become a standby. Run lockstep cutover instead`,
    )
  const reversing = mirrors.filter(isReversing)
  const waiting = mirrors.filter(mirror => isStandbyStatus(mirror.mirror_status) && !isReversing(mirror))
  const topics = namesOf([...reversing, ...waiting])
  const report = (result: string, lines: string[], warnings: string[] = []): void =>
    printReport(context, {
      lines,
      warnings,
      data: { link_name: pair.name, cluster_id: side.clusterId, result, topics },
    })
  if (topics.length === 0) {
    if (!isMirroredByPeer(pair, mirrors))
      throw new PartlyFailed(`${sideText(side)} is not a standby, and not known to have one. Run: lockstep status`)
    const unchanged = `The primary is already ${sideText(side)}. Nothing was changed.`
    return report('UNCHANGED', [unchanged, `If a client has not moved yet: ${RESTART_CLIENTS}`])
  }
  const plan = `${counted(topics.length, 'topic')} from ${otherText(pair, side)} to ${sideText(side)}`
  const warnings = reversing.length > 0 ? [] : await check(pair, side, options, timeoutMs)
  // A pattern also selects a mirror that the link creates meanwhile, but it would select a stopped one too.
  const selection = waiting.length === mirrors.length ? { pattern: '.*' } : namesOf(waiting)
  const reverse = async (validateOnly: boolean): Promise<string[]> => {
    if (waiting.length === 0) return []
    const request = {
      together: true,
      accept: options.accept,
      validateOnly,
      retryTimeoutMs: validateOnly ? undefined : timeoutMs,
    }
    const rows = await side.context.admin.alterMirrors(pair.name, REVERSE, selection, request)
    const refusals = withRefusals(rows.filter(isRefused))
    if (refusals.length > 0) throw new PartlyFailed(`the switchover was refused.\n${listed(warningsOf(refusals), 3)}`)
    topics.push(...namesOf(rows).filter(topic => !topics.includes(topic)))
    return warningsOf(rows)
  }
  warnings.push(...(await reverse(true)), ...recentSwitch(waiting))
  if (options.dryRun) return report('DRY_RUN', [`[DRY RUN] Would switch ${plan}.`], warnings)
  if (waiting.length > 0)
    await ask(side, options, {
      warnings,
      question: `Both clusters reject writes until the lag is 0. Stop the transactional applications first.\nSwitch ${plan}?`,
    })
  const late = (await reverse(false)).filter(text => !warnings.includes(text))
  const repeat = `lockstep switchover --to ${shellWord(wordOf(side))}`
  const ended = await awaitTopics(side, { action: REVERSE, topics, timeoutMs, repeat })
  report(
    'COMPLETED',
    [`Switched ${plan}, with the offsets of their groups.`, blockedWritesText(ended), restartText(side)],
    late,
  )
}

async function targetOf(pair: Pair, { to, force, dryRun }: Options): Promise<Target> {
  const sides = to === undefined ? pair.sides : [namedSide(pair, to, '--to')]
  const targets = await Promise.all(sides.map(async side => ({ side, mirrors: await mirrorsOf(side) })))
  const [own] = targets
  if (own && (to !== undefined || sides.length + pair.silent.length === 1)) return own
  const [silent] = pair.silent
  if (silent) throw neededNodes(silent)
  const unfinished = targets.find(({ mirrors }) => mirrors.some(isReversing))
  if (unfinished) return unfinished
  const [standby, second] = targets.filter(({ side }) => isStandby(side))
  if (!standby) throw new Error('neither cluster is a standby. To see why, run: lockstep status')
  if (second)
    throw new UsageError(`both clusters have mirrors. Choose one with --to ${sides.map(wordOf).join(' or --to ')}`)
  // A script that repeats an interrupted command must not switch back.
  if (force && !dryRun)
    throw new UsageError(`--force needs the new primary. Add: --to ${shellWord(wordOf(standby.side))}`)
  return standby
}

/** Settles the groups and runs the drill. Returns its warnings, and throws PartlyFailed if it does not pass. */
async function check(pair: Pair, side: Side, options: Options, timeoutMs: number): Promise<string[]> {
  const { admin, terminal } = side.context
  const link = side.link.link_name
  const ofPrimary = pair.sides.find(other => other !== side)?.link.tasks ?? []
  const [problem] = ofPrimary.find(({ task_name: task }) => task === 'PeerCheck')?.errors ?? []
  if (problem?.error_code === 'AUTHORIZATION_ERROR')
    throw new PartlyFailed(`no topic was switched, because ${problem.error_message}`)
  await settleGroups(side, options)
  const accepted = new Set(options.accept)
  const progress = (step: string): void => void (terminal.errIsScreen && terminal.err(`${step}…\n`))
  const { report, error } = await terminal.interruptible(async signal => {
    const outcome = await runDrill({ admin, link, sample: SAMPLE_DEFAULT, timeoutMs, accepted, signal, progress })
    if (signal.aborted) throw new Interrupted('The drill was interrupted. No topic was switched.')
    return outcome
  })
  if (error !== undefined) throw error
  if (isBlocking(report.result)) {
    printDrill(forPeople(side.context).terminal, report)
    throw new PartlyFailed('the drill has not passed, so no topic was switched')
  }
  const findings = report.checks.flatMap(({ findings }) => findings)
  return findings.flatMap(finding => (finding.status === 'WARNING' ? findingText(finding) : []))
}

/** A client that has committed at the standby keeps the link from syncing its group, and the reverse would be refused. */
async function settleGroups(side: Side, options: Options): Promise<void> {
  const { admin } = side.context
  const link = side.link.link_name
  const groups = groupsIn(await admin.listGroups(link), 'CONFLICT')
  if (groups.length === 0 || options.dryRun) return
  await ask(side, options, {
    warnings: [
      `A client has committed at the standby for ${listed(groups)}. The primary's offsets replace its commits.`,
    ],
    question: `Replace these offsets on ${sideText(side)}?`,
  })
  for (const group of groups) await admin.adoptGroup(link, group)
  printNotes(forPeople(side.context), [
    `The link syncs ${counted(groups.length, 'group')} again, even if no topic is switched.`,
  ])
}

function recentSwitch(mirrors: readonly MirrorData[]): string[] {
  const ageMs = msSinceSwitch(mirrors)
  return ageMs < RECENT_MS ? [`A switchover completed ${durationText(ageMs)} ago. This one switches back.`] : []
}
