/** Rows of `lockstep mirror ...`. */
import {
  type MirrorAction,
  mirrorActionNames,
  mirrorActionOptions,
  mirrorActions,
} from '../../core/vocabulary/mirror-actions.ts'
import type { CommandRow, OptionRow } from '../command-row.ts'
import { ACCEPT, CONFIG_FILE, config, DRY_RUN, FORCE, link, maybeLink, RESET } from './options.ts'

const OF_MIRRORS = link('the link that the mirrors belong to')
const OF_MIRROR = link('the link that the mirror belongs to')

const PATTERN: OptionRow = {
  flags: '--pattern <regex>',
  text: 'select the mirror topics whose whole name matches this regular expression',
}

const WAIT: OptionRow = {
  flags: '--wait [timeout]',
  text: 'show progress until the action completes or the timeout expires (90s, 5m, 1h; default 5m)',
}

const INCLUDE_PARTITIONS: OptionRow = {
  flags: '--include-partitions',
  text: 'show the truncation offset of each partition',
}

const EXPORT_OPTIONS: readonly OptionRow[] = [
  {
    flags: '--export-dir <dir>',
    text: 'with --recopy, the directory on this machine for the stranded records',
    completes: 'files',
  },
  {
    flags: '--export-history',
    text: 'with --recopy, also export the old records that the other cluster does not have',
  },
]

export const DETAILS: OptionRow = {
  flags: '--details',
  text: 'show every partition, group and warning instead of the summary',
}

const EXAMPLES: Partial<Record<MirrorAction, readonly string[]>> = {
  promote: ['orders payments --link west --together --wait', '--pattern ".*" --link west'],
  failover: ['orders --link west --dry-run', '--pattern ".*" --link west --wait=10m'],
  'reverse-and-start-mirror': ['orders --link twin --wait'],
  'reverse-and-pause-mirror': ['orders --link twin --wait'],
  'truncate-and-restore': ['orders --link twin --wait', 'orders --link twin --recopy --dry-run'],
}

export const actionOption = ({ field, summary }: { readonly field: string; readonly summary: string }): OptionRow => ({
  flags: `--${field.replaceAll('_', '-')}`,
  text: summary,
})

function actionCommand(action: MirrorAction): CommandRow {
  const path = `mirror ${action.replace(/-mirror$/, '')}`
  const own = mirrorActions[action].options.map(name => mirrorActionOptions[name])
  return {
    path,
    text: mirrorActions[action].summary,
    argument: '[topic...]',
    completes: ['mirrors'],
    options: [
      OF_MIRRORS,
      PATTERN,
      DRY_RUN,
      ...(action === 'truncate-and-restore' ? [INCLUDE_PARTITIONS] : []),
      ...(action === 'failover' ? [DETAILS] : []),
      ...own.map(actionOption),
      ...(action === 'truncate-and-restore' ? EXPORT_OPTIONS : []),
      ...(action === 'pause' || action === 'resume' ? [] : [ACCEPT, FORCE, WAIT]),
    ],
    examples: (EXAMPLES[action] ?? ['orders --link west']).map(args => `${path} ${args}`),
    load: async () => (await import('../commands/mirror/alter.ts')).mirrorActionCommand(action),
  }
}

export const MIRROR_COMMANDS: readonly CommandRow[] = [
  {
    path: 'mirror create',
    text: 'create a mirror topic of a source topic',
    argument: '<topic>',
    completes: ['source-topics'],
    options: [
      link('the link to the source cluster'),
      {
        flags: '--source-topic <name>',
        text: 'name of the source topic, if the link has a prefix',
        completes: 'source-topics',
      },
      { flags: '--replication-factor <n>', text: "replication factor (default: at least the source topic's)" },
      config('overrides for topic configs that the link does not sync'),
      DRY_RUN,
    ],
    examples: ['mirror create orders --link west'],
    load: async () => (await import('../commands/mirror/create.ts')).createMirror,
  },
  {
    path: 'mirror list',
    text: 'list mirror topics',
    options: [
      maybeLink('only mirrors of this link'),
      {
        flags: '--mirror-status <status>',
        text: 'active, failed, paused, stopped, pending_stopped or another status',
        completes: ['active', 'failed', 'paused', 'stopped', 'pending_stopped'],
      },
    ],
    examples: ['mirror list --link west --mirror-status failed'],
    load: async () => (await import('../commands/mirror/list.ts')).listMirrors,
  },
  {
    path: 'mirror describe',
    text: 'show one mirror topic, a row for each partition',
    argument: '<topic>',
    completes: ['mirrors'],
    options: [OF_MIRROR],
    examples: ['mirror describe orders --link west'],
    load: async () => (await import('../commands/mirror/describe.ts')).describeMirror,
  },
  {
    path: 'mirror update',
    text: 'change configs of a mirror topic; those that its link syncs are refused',
    argument: '<topic>',
    completes: ['mirrors'],
    options: [
      maybeLink('the link that the mirror belongs to; it is checked if given'),
      config('topic configs to set'),
      CONFIG_FILE,
      RESET,
      ACCEPT,
      { flags: '--dry-run', text: 'check everything and change nothing' },
    ],
    load: async () => (await import('../commands/topic/update.ts')).updateTopic,
  },
  {
    path: 'mirror move',
    text: 'move the leadership of mirror topics to another node; the old leader becomes a follower (joined mode only)',
    argument: '<topic...>',
    completes: ['mirrors'],
    options: [
      OF_MIRRORS,
      {
        flags: '--to <node-id>',
        text: 'the new leader, to which the partitions stay pinned; "any" removes the pins',
        required: true,
      },
      { flags: '--partition <n>', text: 'only this partition' },
      DRY_RUN,
    ],
    load: async () => (await import('../commands/mirror/move.ts')).moveMirrors,
  },
  ...mirrorActionNames.map(actionCommand),
  {
    path: 'mirror failover-report',
    text: 'show what the failover of a link has lost and repeated',
    options: [OF_MIRRORS, DETAILS],
    examples: ['mirror failover-report --link west --details'],
    load: async () => (await import('../commands/mirror/failover-report.ts')).showFailoverReport,
  },
  {
    path: 'mirror history',
    text: 'show the recent state changes and incidents of a mirror topic, newest first',
    argument: '<topic>',
    completes: ['mirrors'],
    options: [OF_MIRROR],
    load: async () => (await import('../commands/mirror/history.ts')).showHistory,
  },
  {
    path: 'mirror state-transition-error list',
    text: 'show the errors that block a state transition',
    argument: '<topic>',
    completes: ['mirrors'],
    options: [OF_MIRROR],
    load: async () => (await import('../commands/mirror/state-transition-errors.ts')).listTransitionErrors,
  },
]
