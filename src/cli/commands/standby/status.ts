/** `lockstep status`: which cluster is the primary, whether it is protected, and what needs action. */
import { pause } from '../../../admin/pause.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { shellWord } from '../../../core/shell-words.ts'
import { type Protection, protectionOf } from '../../../rest/text/protection-text.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { EXIT } from '../../failure.ts'
import { printData, printFacts } from '../../output.ts'
import { styled } from '../../printable-terminal.ts'
import type { Terminal } from '../../terminal.ts'
import { singleLine, wrapMessage } from '../../text-width.ts'
import { counted } from '../../words.ts'
import {
  type Clusters,
  clusterText,
  isStandby,
  mirrorsOf,
  msSinceSwitch,
  type Pair,
  type PairOptions,
  pairsOf,
  readClusters,
} from './pair.ts'
import {
  type ClusterName,
  type Direction,
  type LinkStatus,
  ownCause,
  readStatus,
  type StatusCause,
} from './read-status.ts'
import { silentRemedy } from './remedies.ts'

const ANSWERS: Readonly<Record<Protection, string>> = {
  PROTECTED: 'YES',
  AT_RISK: 'Yes, but something needs action',
  UNKNOWN: 'UNKNOWN',
  NOT_PROTECTED: 'NO',
}
const TOPICS_SHOWN = 3
const INDENT = '   '
const UNMEASURED = ['LAG_UNKNOWN', 'NOT_CAUGHT_UP', 'RECOVERY_POINT_TOO_OLD']
const SETTLING_MS = 30_000
const POLL_MS = 1000

export const status: CommandAction<PairOptions> = async (context, _args, options) => {
  const { terminal } = context
  const { clusters, links } = await readSettled(context, options)
  const causes = links.length > 0 ? [] : withoutLink(clusters, options.link)
  const protection = protectionOf([...causes, ...links.flatMap(link => link.causes)])
  if (context.format !== 'human') printData(context, { protection, links, causes })
  else {
    for (const [index, link] of links.entries()) {
      if (index > 0) terminal.out('\n')
      printStatus(terminal, link)
    }
    if (causes.length > 0) printFacts(terminal, [['Protected', ANSWERS[protection]]])
    printCauses(terminal, causes)
  }
  return protection === 'PROTECTED' ? EXIT.ok : EXIT.partly
}

/** A cluster that has just become the standby needs some seconds for its first fetch and its first recovery point. */
async function readSettled(
  context: CommandContext,
  options: PairOptions,
): Promise<{ clusters: Clusters; links: LinkStatus[] }> {
  const deadlineMs = performance.now() + SETTLING_MS
  for (; ; await pause(POLL_MS, undefined)) {
    const clusters = await readClusters(context, options)
    const pairs = pairsOf(clusters, options.link)
    if (pairs.some(awaitsPeerCheck) && performance.now() < deadlineMs) continue
    const links = await Promise.all(pairs.map(readStatus))
    const codes = links.flatMap(({ causes }) => causes.map(({ code }) => code))
    const maySettle = codes.length > 0 && codes.every(code => UNMEASURED.includes(code))
    const standbys =
      maySettle && performance.now() < deadlineMs ? pairs.flatMap(({ sides }) => sides.filter(isStandby)) : []
    const mirrors = await Promise.all(standbys.map(side => mirrorsOf(side).catch(() => [])))
    if (msSinceSwitch(mirrors.flat()) >= SETTLING_MS) return { clusters, links }
  }
}

/** The half that was created first reports the other as missing until its next check. */
const awaitsPeerCheck = ({ sides }: Pair): boolean =>
  sides.length > 1 &&
  sides.some(({ link }) => link.tasks?.some(({ errors }) => errors[0]?.error_code === 'REMOTE_LINK_NOT_FOUND_ERROR'))

function withoutLink({ silent }: Clusters, name: string | undefined): StatusCause[] {
  if (silent.length > 0)
    return silent.map(({ endpoint, error }) => {
      const whose = endpoint.name === undefined ? 'The nodes' : `The nodes of "${endpoint.name}"`
      const remedy = `${silentRemedy(error)} To select other nodes, use --context or --url.`
      return ownCause('NODES_UNREACHABLE', 'UNKNOWN', [`${whose} cannot be read`, messageOf(error), remedy])
    })
  const message = name === undefined ? 'The cluster has no link' : `The cluster has no link "${name}"`
  return [ownCause('NO_LINK', 'NOT_PROTECTED', ['No link', message, 'To set one up, run: lockstep plan --help'])]
}

const nameText = ({ name, cluster_id: id }: ClusterName): string => clusterText(name ?? undefined, id)

function factsOf(direction: Direction): [string, string][] {
  const { primary, standby, mirror_count: count, lost, recovery_point_age_ms: ageMs } = direction
  const facts: [string, string | false | null][] = [
    [
      'Primary',
      nameText(primary) + (direction.is_primary_confirmed ? '' : ', unless the other cluster has taken over since'),
    ],
    ['Standby', standby && `${nameText(standby)}, with ${counted(count ?? 0, 'mirror')}`],
    ['A failover loses', lost],
    ['Recovery point', ageMs !== null && `${durationText(ageMs)} old`],
  ]
  return facts.flatMap(([heading, text]) => (text ? [[heading, text]] : []))
}

export function printStatus(terminal: Terminal, status: LinkStatus): void {
  const { link_name: name, has_failback: hasFailback, protection, directions, causes } = status
  const link = hasFailback ? name : `${name} (one-way, so it has no failback)`
  printFacts(terminal, [['Link', link], ['Protected', ANSWERS[protection]], ...directions.flatMap(factsOf)])
  printCauses(terminal, causes)
}

function printCauses(terminal: Terminal, causes: readonly StatusCause[]): void {
  for (const [index, { title, code, message, topics, remedy, context }] of causes.entries()) {
    const lines = [
      // A title counts all mirrors, and the link names only some.
      topics.length > 0 &&
        `${topics.length > TOPICS_SHOWN ? 'Such as' : 'Topics:'} ${listed(topics.slice(0, TOPICS_SHOWN))}`,
      message,
      remedy,
      context !== null && `Add --context ${shellWord(context)} to commands for this cause.`,
    ]
    const heading = wrapMessage(singleLine(`${index + 1}. ${title} (${code})`), terminal.columns())
    terminal.out(`\n${styled(terminal, 'bold', heading)}\n`)
    for (const line of lines) if (line) terminal.out(`${wrapMessage(INDENT + singleLine(line), terminal.columns())}\n`)
  }
}
