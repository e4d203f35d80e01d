/**
 * `lockstep events`: follows what happens, a line for each event, and goes on where it was when the node comes back.
 */
import { durationText } from '../../core/duration-text.ts'
import type { LinkEngineEvent } from '../../rest/schemas/events.ts'
import type { CommandAction } from '../command-row.ts'
import type { CommandContext } from '../context.ts'
import { wholeNumber } from '../number-option.ts'
import { paint } from '../output.ts'
import { UsageError } from '../usage-error.ts'
import { counted, dateText, grouped } from '../words.ts'

interface Options {
  readonly link?: string
  readonly type?: readonly LinkEngineEvent['type'][]
  readonly after?: string
  readonly max?: string
}

const TYPES = ['state', 'task', 'lag', 'link', 'cutover']

export const followEvents: CommandAction<Options> = async (context, _args, options) => {
  const unknown = (options.type ?? []).find(type => !TYPES.includes(type))
  if (unknown !== undefined) throw new UsageError(`--type must be one of ${TYPES.join(', ')}, not "${unknown}"`)
  const max = wholeNumber('--max', options.max, 1) ?? Number.POSITIVE_INFINITY
  await context.terminal.interruptible(async interrupted => {
    const signal = AbortSignal.any([interrupted, context.terminal.outClosed])
    let shown = 0
    const { link, type: types, after } = options
    const onUnavailable = ({ message }: Error): void => context.terminal.err(`${message}; trying again\n`)
    for await (const event of context.admin.events({ link, types, after, signal, onUnavailable })) {
      context.terminal.out(lineOf(context, event))
      shown++
      if (shown >= max) return
    }
  })
}

/** A line of text or JSON, or a document of YAML. */
function lineOf({ format, toYaml, terminal }: CommandContext, event: LinkEngineEvent): string {
  if (format === 'human') return `${humanLine(event, text => paint(terminal, text))}\n`
  return toYaml ? `---\n${toYaml(event)}` : `${JSON.stringify(event)}\n`
}

function humanLine(event: LinkEngineEvent, painted: (text: string) => string): string {
  const parts = [dateText(event.time_ms), event.type.padEnd(6), ...factsOf(event, painted)]
  return parts
    .filter(part => part !== '')
    .join('  ')
    .replaceAll('\n', ' ')
}

function factsOf(event: LinkEngineEvent, painted: (text: string) => string): string[] {
  const of = (topic: string) => ('link_name' in event ? `${event.link_name}/${topic}` : topic)
  switch (event.type) {
    case 'state': {
      const before = event.previous_status === null ? '' : `${painted(event.previous_status)} → `
      const change = event.previous_status === event.mirror_status ? '' : before
      const status = event.mirror_status === null ? 'no longer a mirror' : painted(event.mirror_status)
      return [
        of(event.mirror_topic_name),
        change + status,
        painted(event.health ?? event.event ?? ''),
        event.reason ?? '',
      ]
    }
    case 'task':
      return [
        of(event.task_name),
        painted(event.state),
        event.errors.map(error => `${error.error_code}: ${error.error_message}`).join('; '),
      ]
    case 'link': {
      const error = event.link_error === 'NO_ERROR' ? '' : (event.link_error ?? '')
      return [event.link_name, painted(event.link_state ?? 'deleted'), error, event.link_error_message ?? '']
    }
    case 'cutover':
      return [event.link_name, event.message]
    case 'lag': {
      const lag = event.max_lag === null ? 'lag unknown' : `lag ${grouped(event.max_lag)}`
      const time = event.max_lag_ms === null ? '' : durationText(event.max_lag_ms)
      return [event.link_name, lag, time, counted(event.topics.length, 'topic')]
    }
    case 'missed':
      return [event.message]
    default:
      return [JSON.stringify(event)]
  }
}
