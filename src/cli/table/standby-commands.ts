/** The rows of the commands that act on a whole link, and find the right cluster by themselves. */
import { mirrorActionOptions, mirrorActions } from '../../core/vocabulary/mirror-actions.ts'
import type { CommandRow, OptionRow } from '../command-row.ts'
import { actionOption, DETAILS } from './mirror-commands.ts'
import { ACCEPT, DRY_RUN, FORCE, maybeLink } from './options.ts'

const LINK = maybeLink('the link (default: the only one)')
const timeout = (what: string): OptionRow => ({ flags: '--timeout <time>', text: `${what} (default: 5m)` })

export const STANDBY_COMMANDS: readonly CommandRow[] = [
  {
    path: 'status',
    text: 'show the primary, whether it is protected, and what needs action; exit code 3 if anything does',
    options: [maybeLink('only this link')],
    load: async () => (await import('../commands/standby/status.ts')).status,
  },
  {
    path: 'failover',
    text: 'make the standby writable now, without the records that are not mirrored yet',
    options: [
      LINK,
      DRY_RUN,
      FORCE,
      { flags: '--allow-fallback', text: 'let a consistency set fall back, like --accept CUT_NOT_USED' },
      { flags: '--to <cluster>', text: 'the name or id of the cluster to make writable, if both have mirrors' },
      ...mirrorActions.failover.options
        .filter(name => name !== 'requireCut' && name !== 'together')
        .map(name => actionOption(mirrorActionOptions[name])),
      ACCEPT,
      DETAILS,
      timeout('how long to wait for the topics to become writable'),
    ],
    examples: ['failover --dry-run', 'failover'],
    load: async () => (await import('../commands/standby/failover.ts')).failover,
  },
  {
    path: 'switchover',
    text: 'run a drill, and then swap the primary and the standby without losing records',
    options: [
      LINK,
      DRY_RUN,
      FORCE,
      {
        flags: '--to <cluster>',
        text: 'the name or id of the new primary; --force needs it if the context names both clusters',
      },
      { ...ACCEPT, text: 'accept the findings of the drill and the losses with these codes; repeatable' },
      timeout('time limit of the drill, and of the switch'),
    ],
    examples: ['switchover', 'switchover --to west --force'],
    load: async () => (await import('../commands/standby/switchover.ts')).switchover,
  },
  {
    path: 'failback',
    text: 'make the old primary the standby after a failover, and wait until it protects the new primary',
    options: [
      LINK,
      DRY_RUN,
      FORCE,
      {
        flags: '--export-dir <dir>',
        text: 'the directory on this machine for the stranded records (default: stranded)',
        completes: 'files',
      },
      { flags: '--export-history', text: 'also export the old records that the new primary does not have' },
      {
        flags: '--standby <cluster>',
        text: 'the name or id of the cluster to make the standby (default: the one that did not fail over last)',
      },
      ACCEPT,
      timeout('how long to wait for a copy that makes no progress'),
    ],
    examples: ['failback --dry-run', 'failback'],
    load: async () => (await import('../commands/standby/failback.ts')).failback,
  },
]
