/** docs/generated/mirror-states.md: the state table of mirror topics, as a table and as a diagram. */

import {
  allowedActions,
  followsSource,
  hasMirrorLog,
  isWritable,
  type MirrorTopicEvent,
  type MirrorTopicState,
  mirrorTopicErrors,
  mirrorTopicTable,
  type Outcome,
  outcomeOf,
} from '../../src/link/state/records/mirror-topic-state.ts'
import { code, type Page, table, yesNo } from './markdown.ts'

/** Every event and what it is; the compiler sees to it that none is missing. */
const EVENTS: Record<MirrorTopicEvent, string> = {
  create: 'the operator or auto-creation creates a mirror of a source topic',
  pause: 'the operator pauses fetching',
  resume: 'the operator resumes fetching',
  promote: 'the operator stops mirroring once the mirror has caught up',
  caughtUp: 'the pending work has completed',
  failover: 'the operator stops mirroring immediately, regardless of lag',
  fail: 'mirroring cannot continue without operator action',
  reverse: 'the operator reverses the direction of mirroring',
  restore: 'the operator truncates the topic to the last common offset and mirrors it again',
  peerReverses: 'the cluster that mirrors this topic starts a reverse',
  peerWithdraws: 'a reverse is cancelled, and the source remains the source',
  withdraw: 'a cutover is rolled back before its promote is decided',
  delete: 'the topic is deleted',
}

const OUTCOMES: Record<Exclude<Outcome['kind'], 'to'>, { readonly cell: string; readonly meaning: string }> = {
  same: { cell: 'same', meaning: 'accepted without effect' },
  suspend: { cell: 'held', meaning: 'sets the flag `held` and keeps the state' },
  continue: { cell: 'continues', meaning: 'clears the flag `held` and keeps the state' },
  'active-or-paused': { cell: 'ACTIVE or PAUSED', meaning: 'PAUSED if the original action requested it' },
  'as-before': { cell: 'previous state', meaning: 'STOPPED if the topic was a mirror before, otherwise none' },
  'failed-from': {
    cell: 'state before the failure',
    meaning: 'the state before the failure; a failed promote resumes as ACTIVE',
  },
  'already-stopped': {
    cell: 'rejected: already stopped',
    meaning: 'rejected, because the action has already completed',
  },
}

const states = Object.keys(mirrorTopicTable) as MirrorTopicState[]
const events = Object.keys(EVENTS) as MirrorTopicEvent[]

/** The page. */
export function mirrorStatesPage(): Page {
  return {
    name: 'mirror-states.md',
    title: 'Mirror topic states',
    sources: ['src/link/state/records/mirror-topic-state.ts'],
    body: [
      '`none` means an ordinary topic or no topic. ' +
        'An empty cell means that the action is rejected, with an error that lists the allowed actions.',
      table(['state', ...events.map(code)], states.map(stateRow)),
      table(
        ['event', 'description'],
        events.map(event => [code(event), EVENTS[event]]),
      ),
      table(
        ['outcome', 'meaning'],
        Object.values(OUTCOMES).map(({ cell, meaning }) => [cell, meaning]),
      ),
      '## Diagram\n\nThe diagram omits `delete`, which is allowed in every state.',
      `\`\`\`mermaid\n${diagram()}\n\`\`\``,
      '## What a state means',
      table(
        ['state', 'clients may write', 'follows its source', 'its log is a copy', '`allowed_actions`'],
        states.map(state => [
          code(state),
          yesNo(isWritable(state)),
          yesNo(followsSource(state)),
          yesNo(hasMirrorLog(state)),
          state === 'none' ? '' : allowedActions(state).map(code).join(', '),
        ]),
      ),
      'The statuses `LINK_PAUSED`, `LINK_FAILED` and `SOURCE_UNAVAILABLE` are shown instead of ' +
        'ACTIVE while they apply.',
      `## Mirror topic errors\n\n\`mirror_topic_error\` is one of ${mirrorTopicErrors.map(code).join(', ')}.`,
    ].join('\n\n'),
  }
}

function stateRow(state: MirrorTopicState): string[] {
  return [
    code(state),
    ...events.map(event => {
      const outcome = outcomeOf(state, event)
      if (outcome === undefined) return ''
      return outcome.kind === 'to' ? outcome.state : OUTCOMES[outcome.kind].cell
    }),
  ]
}

/** Events between the same two states share one arrow. */
function diagram(): string {
  const arrows = new Map<string, string[]>()
  for (const state of states)
    for (const event of events)
      for (const { target, when } of event === 'delete' ? [] : targets(outcomeOf(state, event))) {
        const arrow = `${nodeOf(state)} --> ${nodeOf(target)}`
        arrows.set(arrow, [...(arrows.get(arrow) ?? []), when === '' ? event : `${event} (${when})`])
      }
  return ['stateDiagram-v2', ...[...arrows].map(([arrow, labels]) => `  ${arrow}: ${labels.join(', ')}`)].join('\n')
}

const nodeOf = (state: MirrorTopicState): string => (state === 'none' ? '[*]' : state)

function targets(outcome: Outcome | undefined): { target: MirrorTopicState; when: string }[] {
  switch (outcome?.kind) {
    case 'to':
      return [{ target: outcome.state, when: '' }]
    case 'active-or-paused':
      return [
        { target: 'ACTIVE', when: '' },
        { target: 'PAUSED', when: 'if requested' },
      ]
    case 'as-before':
      return [
        { target: 'STOPPED', when: 'was a mirror' },
        { target: 'none', when: 'was not a mirror' },
      ]
    case 'failed-from':
      return [{ target: 'ACTIVE', when: 'or the state before the failure' }]
    default:
      return []
  }
}
