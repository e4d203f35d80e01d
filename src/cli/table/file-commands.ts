/** Rows of the commands that manage links as code. */
import type { CommandRow } from '../command-row.ts'
import { ACCEPT, maybeLink } from './options.ts'

export const FILE_COMMANDS: readonly CommandRow[] = [
  {
    path: 'apply',
    text: 'create and update links and mirror topics to match a file',
    options: [
      {
        flags: '-f, --file <file>',
        text: 'a links file in YAML or JSON, or - for standard input; repeatable',
        required: true,
        repeatable: true,
        completes: 'files',
      },
      { flags: '--dry-run', text: 'validate the file and show the difference, without changing anything' },
      { flags: '--check', text: 'like --dry-run, but exit with code 3 if there is a difference' },
      { flags: '--allow-promote', text: 'promote the mirrors that are declared as promoted' },
      { flags: '--allow-failover', text: 'fail over the mirrors that are declared as failed-over' },
      {
        flags: '--allow-delete',
        text: 'delete the links and mirror topics that are declared as deleted, and the records that a changed retention no longer keeps',
      },
      ACCEPT,
      { flags: '--timeout <time>', text: 'how long to wait for each state change (90s, 5m, 1h; default 5m)' },
      { flags: '--details', text: 'show a message for each mirror, also if several have the same cause' },
    ],
    examples: ['apply -f links.yaml --dry-run', 'apply -f links.yaml'],
    load: async () => (await import('../commands/apply/apply.ts')).applyLinks,
  },
  {
    path: 'export',
    text: 'print links and their mirror topics as a file for apply',
    options: [maybeLink('only this link')],
    examples: ['export > links.yaml'],
    load: async () => (await import('../commands/apply/export.ts')).exportLinks,
  },
  {
    path: 'import mirror-maker',
    text: "print a file for apply from MirrorMaker 2's properties, connector JSON or Strimzi resource",
    argument: '<file...>',
    completes: ['files'],
    options: [
      { flags: '--target <alias>', text: 'import the flows to this cluster; required if there are several targets' },
      {
        flags: '--kafka-version <version>',
        text: "Kafka version of MirrorMaker, which determines its defaults and parsing (default: the resource's version, or 4)",
      },
      {
        flags: '--secrets-dir <dir>',
        text: 'directory on the nodes that references to secrets name (default: /etc/lockstep/links)',
      },
    ],
    examples: [
      'import mirror-maker mm2.properties > links.yaml',
      'import mirror-maker source.json checkpoint.json --kafka-version 3.9',
      'import mirror-maker mirror-maker.yaml --target east',
    ],
    load: async () => (await import('../commands/import-mirror-maker.ts')).importMirrorMaker,
  },
]
