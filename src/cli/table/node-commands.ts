/** Rows of `lockstep node ...`, `user ...` and `completion`. */
import type { CommandRow } from '../command-row.ts'
import { DRY_RUN, FORCE } from './options.ts'

export const NODE_COMMANDS: readonly CommandRow[] = [
  {
    path: 'node list',
    text: 'list Lockstep nodes: mode, version, partitions led, traffic, health',
    load: async () => (await import('../commands/node/list.ts')).listNodes,
  },
  {
    path: 'node drain',
    text: 'move all partitions off a node and place no new mirrors on it (joined mode only)',
    argument: '<node-id>',
    options: [DRY_RUN, { flags: '--resume', text: 'let a drained node take its share of the partitions again' }, FORCE],
    examples: ['node drain 1001 --dry-run'],
    load: async () => (await import('../commands/node/drain.ts')).drainNode,
  },
  {
    path: 'node placement',
    text: 'list misplaced partitions (joined mode only)',
    load: async () => (await import('../commands/node/placement.ts')).showPlacement,
  },
  {
    path: 'node unregister',
    text: 'unregister a permanently stopped node (joined and client mode)',
    argument: '<node-id>',
    options: [FORCE],
    load: async () => (await import('../commands/node/unregister.ts')).unregisterNode,
  },
  {
    path: 'link reset-secret-key',
    text: "replace a lost secret key with the link coordinator's key, and list the passwords to set again",
    options: [DRY_RUN, FORCE],
    load: async () => (await import('../commands/link/reset-secret-key.ts')).resetSecretKey,
  },
  {
    path: 'user hash',
    text: 'print an entry for the rest.users file; the password is read from standard input',
    argument: '<user>',
    load: async () => (await import('../commands/user/hash.ts')).hashUser,
  },
  {
    path: 'completion',
    text: 'print a shell completion script, which also completes link and topic names',
    argument: '<shell>',
    completes: [['bash', 'zsh', 'fish']],
    examples: ['completion bash > ~/.local/share/bash-completion/completions/lockstep'],
    load: async () => (await import('../commands/completion.ts')).printCompletion,
  },
]
