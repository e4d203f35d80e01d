/** Rows of `lockstep topic ...`. */
import type { CommandRow } from '../command-row.ts'
import { ACCEPT, CONFIG_FILE, config, FORCE, RESET } from './options.ts'

export const TOPIC_COMMANDS: readonly CommandRow[] = [
  {
    path: 'topic list',
    text: 'list topics',
    load: async () => (await import('../commands/topic/list.ts')).listTopics,
  },
  {
    path: 'topic describe',
    text: 'show one topic: partitions, and configs that are not defaults',
    argument: '<topic>',
    completes: ['topics'],
    options: [{ flags: '--all-configs', text: 'include default values' }],
    load: async () => (await import('../commands/topic/describe.ts')).describeTopic,
  },
  {
    path: 'topic create',
    text: 'create an ordinary topic',
    argument: '<topic>',
    options: [
      { flags: '--partitions <n>', text: "number of partitions (default: the cluster's default)" },
      { flags: '--replication-factor <n>', text: "replication factor (default: the cluster's default)" },
      config('topic configs'),
    ],
    examples: ['topic create orders --partitions 6'],
    load: async () => (await import('../commands/topic/create.ts')).createTopic,
  },
  {
    path: 'topic update',
    text: 'change configs of a topic',
    argument: '<topic>',
    completes: ['topics'],
    options: [
      config('topic configs to set'),
      CONFIG_FILE,
      RESET,
      ACCEPT,
      { flags: '--dry-run', text: 'check everything and change nothing' },
    ],
    load: async () => (await import('../commands/topic/update.ts')).updateTopic,
  },
  {
    path: 'topic delete',
    text: 'delete a topic and all its data, and end its mirror',
    argument: '<topic>',
    completes: ['topics'],
    options: [FORCE, ACCEPT],
    load: async () => (await import('../commands/topic/delete.ts')).deleteTopic,
  },
]
