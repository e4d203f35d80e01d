/** The row of `lockstep drill`. */
import type { CommandRow } from '../command-row.ts'
import { ACCEPT, maybeLink } from './options.ts'

export const DRILL_COMMAND: CommandRow = {
  path: 'drill',
  text: 'report whether a failover would work now, and its cost; exit code 3 if a check fails or is unknown',
  options: [
    maybeLink('the link whose mirrors are the standby (default: the only one)'),
    { flags: '--report-dir <dir>', text: 'write a dated report there, as Markdown and JSON', completes: 'files' },
    {
      flags: '--canary <topic>',
      text: 'also clone this mirror topic and its groups, time a failover of the clone, and delete the clone',
      completes: 'mirrors',
    },
    { flags: '--clean-up', text: 'also delete what the canaries of other drills have left behind' },
    { flags: '--sample <n>', text: 'compare this many offsets at the end of each partition (default: 1000)' },
    { flags: '--timeout <time>', text: 'time limit of the comparison, and of the canary (default: 10m)' },
    {
      ...ACCEPT,
      text: "count the drill's findings with these codes as warnings, and say so in the report; repeatable",
    },
  ],
  examples: ['drill --report-dir drills', 'drill --link west --canary orders'],
  load: async () => (await import('../commands/drill/drill.ts')).drill,
}
