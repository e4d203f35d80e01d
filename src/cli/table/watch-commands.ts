/** Rows of the commands that look at what links do: explain, verify, top, events. */
import type { CommandRow } from '../command-row.ts'
import { link, maybeLink } from './options.ts'

export const WATCH_COMMANDS: readonly CommandRow[] = [
  {
    path: 'explain',
    text: 'explain why a topic is or is not mirrored',
    argument: '<topic>',
    completes: ['source-topics'],
    options: [
      maybeLink('the link to check (default: all links)'),
      { flags: '--mirror', text: 'treat the name as a mirror topic instead of a source topic' },
    ],
    examples: ['explain orders --link west'],
    load: async () => (await import('../commands/explain.ts')).explainTopic,
  },
  {
    path: 'verify',
    text: 'compare mirror topics with their source; exit code 3 if they differ',
    argument: '[topic...]',
    completes: ['mirrors'],
    options: [
      link('the link that the mirrors belong to'),
      { flags: '--pattern <regex>', text: 'select the mirror topics whose whole name matches this regular expression' },
      { flags: '--partition <n>', text: 'only this partition of each topic; repeatable', repeatable: true },
      {
        flags: '--from-offset <offset>',
        text: 'first offset to compare (default: the first that source and mirror both have)',
      },
      { flags: '--to-offset <offset>', text: 'end offset, exclusive (default: the lower of the two end offsets)' },
      { flags: '--max-bytes-per-second <n>', text: 'maximum rate at which the source is read' },
      { flags: '--strict', text: 'exit with code 3 also if groups or access differ, or could not be compared' },
    ],
    examples: ['verify orders --link west', 'verify --pattern ".*" --link west -o json'],
    load: async () => (await import('../commands/verify/verify.ts')).verifyMirrors,
  },
  {
    path: 'tail read',
    text: 'print the records that a restore or a failover exported, with the outcome of their transactions',
    argument: '<file-or-directory...>',
    completes: ['files'],
    options: [
      { flags: '--from-offset <offset>', text: 'first offset to print' },
      { flags: '--max <n>', text: 'maximum number of records (default: 1000)' },
    ],
    examples: ['tail read orders-*/0/*.log', 'tail read --max 1000000 -o json orders-*/0/*.log'],
    load: async () => (await import('../commands/tail/read.ts')).readTails,
  },
  {
    path: 'top',
    text: 'show live lag and throughput (press ? for keys)',
    options: [
      maybeLink('only mirrors of one link'),
      {
        flags: '--sort <column>',
        text: 'name, status, lag, time or rate (default: lag)',
        completes: ['name', 'status', 'lag', 'time', 'rate'],
      },
      { flags: '--partitions', text: 'a row for each partition' },
      { flags: '--interval <time>', text: 'poll interval (500ms, 5s; default 1s)' },
      { flags: '--once', text: 'print the table once and exit' },
    ],
    examples: ['top --link west'],
    load: async () => (await import('../commands/top.ts')).showTop,
  },
  {
    path: 'events',
    text: 'stream the events of links, mirrors and tasks',
    options: [
      maybeLink('only events of one link'),
      {
        flags: '--type <type>',
        text: 'only state, task, lag, link or cutover events; repeatable',
        repeatable: true,
        completes: ['state', 'task', 'lag', 'link', 'cutover'],
      },
      { flags: '--after <id>', text: 'start after this event, if the node still retains it' },
      { flags: '--max <n>', text: 'exit after this number of events' },
    ],
    examples: ['events --type state --type link', 'events -o json | jq .'],
    load: async () => (await import('../commands/events.ts')).followEvents,
  },
]
