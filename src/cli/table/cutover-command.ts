/** The row of `lockstep cutover`. */
import type { CommandRow } from '../command-row.ts'
import { ACCEPT, FORCE, link } from './options.ts'

export const CUTOVER_COMMAND: CommandRow = {
  path: 'cutover',
  text: 'migrate topics: check readiness, drain the source, verify and promote together',
  argument: '[topic...]',
  completes: ['mirrors'],
  options: [
    link('the link to migrate; without names or a pattern, all its mirror topics'),
    { flags: '--pattern <regex>', text: 'the mirror topics whose whole name matches, instead of names' },
    { flags: '--dry-run', text: 'only print the readiness report; exit code 3 if not ready' },
    { flags: '--details', text: 'show every finding of the report, including those of status INFO' },
    { flags: '--strict', text: 'treat warnings of the report as failures' },
    { flags: '--max-lag <time>', text: 'the largest lag that counts as ready (default: 10s)' },
    { flags: '--block-writes', text: 'block producers at the source with a DENY ACL (default: where that is safe)' },
    { flags: '--no-block-writes', text: 'set no write block, and wait until the producers have stopped' },
    {
      flags: '--source-allows-everyone <bool>',
      text: "the source's allow.everyone.if.no.acl.found; required to block a topic that has no ACL",
      completes: ['true', 'false'],
    },
    { flags: '--allow-lockout', text: 'proceed although active clients lose their access' },
    {
      flags: '--quiet-period <time>',
      text: 'time without writes and commits (default: 10s, or from 1s if the block stops steady producers)',
    },
    { flags: '--timeout <time>', text: 'roll back if the promote is not decided by then (default: 2m)' },
    { flags: '--status', text: "only show the link's last cutover and, after a success, its groups" },
    { flags: '--abort', text: "roll back the link's cutover and lift the write block" },
    {
      flags: '--unblock',
      text: 'lift the write block of the named topics, or of the last cutover, after it has ended',
    },
    ACCEPT,
    FORCE,
  ],
  examples: [
    'cutover --link west --dry-run -o json',
    'cutover --link west --block-writes',
    'cutover --link west --status',
  ],
  load: async () => (await import('../commands/cutover/cutover.ts')).cutOver,
}
