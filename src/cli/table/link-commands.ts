/** Rows of `lockstep link ...`. */
import type { CommandRow, OptionRow } from '../command-row.ts'
import { ACCEPT, CONFIG_FILE, config, DRY_RUN, FORCE, RESET, SELECTION } from './options.ts'

const END = { source: 'the source cluster', destination: 'the destination cluster', remote: 'the remote cluster' }

const ENDS: readonly OptionRow[] = [
  ...(Object.keys(END) as (keyof typeof END)[]).flatMap(end => [
    { flags: `--${end}-bootstrap-server <host:port,...>`, text: `bootstrap servers of ${END[end]}` },
    {
      flags: `--${end}-cluster <id>`,
      text: `expected id of ${END[end]} (default: pin the id found at the first connection)`,
    },
    { flags: `--${end}-api-key <key>`, text: `user of ${END[end]}: SASL_SSL with PLAIN; needs --${end}-api-secret` },
    { flags: `--${end}-api-secret <secret>`, text: `password of that user` },
  ]),
  { flags: '--local-api-key <key>', text: 'user for this cluster, stored in the local.* properties' },
  { flags: '--local-api-secret <secret>', text: 'password of that user' },
]

const SYNCS: readonly OptionRow[] = [
  ...SELECTION,
  { flags: '--sync-acls', text: 'sync all ACLs, or those of acl.filters' },
]

const FILTER_FILES: readonly OptionRow[] = [
  { flags: '--topic-filters-json-file <file>', text: 'read the topic filters for auto-creation from a JSON file' },
  { flags: '--consumer-group-filters-json-file <file>', text: 'read consumer.offset.group.filters from a JSON file' },
  { flags: '--acl-filters-json-file <file>', text: 'read acl.filters from a JSON file' },
].map(option => ({ ...option, completes: 'files' }))

const UPDATE: Omit<CommandRow, 'path'> = {
  text: 'change the properties of a link, or add to its filters; its mirrors keep their position',
  argument: '<link>',
  completes: ['links'],
  options: [...SYNCS, config('properties to set'), CONFIG_FILE, ...FILTER_FILES, RESET, ACCEPT, DRY_RUN],
  load: async () => (await import('../commands/link/configuration/update.ts')).updateLinkConfiguration,
}

export const LINK_COMMANDS: readonly CommandRow[] = [
  {
    path: 'link create',
    text: 'create a link to another cluster',
    argument: '<link>',
    options: [
      ...ENDS,
      {
        flags: '--connection-from <link>',
        text: 'copy the addresses, security settings and secrets of this link',
        completes: 'links',
      },
      ...SYNCS,
      config('link properties'),
      CONFIG_FILE,
      ...FILTER_FILES,
      { flags: '--dry-run', text: 'check everything and change nothing' },
      { flags: '--no-validate', text: 'create the link without connecting to the source' },
    ],
    examples: [
      'link create west --source-bootstrap-server west-1:9092,west-2:9092',
      'link create west --source-bootstrap-server west:9092 --dry-run',
      "link create west --source-bootstrap-server w:9092 --topics 'shop.*'",
    ],
    load: async () => (await import('../commands/link/create.ts')).createLink,
  },
  {
    path: 'link list',
    text: 'list links',
    options: [{ flags: '--include-topics', text: 'one row for every mirror topic of each link' }],
    examples: ['link list --include-topics'],
    load: async () => (await import('../commands/link/list.ts')).listLinks,
  },
  {
    path: 'link describe',
    text: 'show one link',
    argument: '<link>',
    completes: ['links'],
    examples: ['link describe west'],
    load: async () => (await import('../commands/link/describe.ts')).describeLink,
  },
  {
    path: 'link update',
    ...UPDATE,
    examples: ['link update west --config consumer.offset.sync.ms=5000', 'link update west --exclude-topics clicks'],
  },
  {
    path: 'link delete',
    text: 'delete links; refused while a mirror is not STOPPED',
    argument: '<link...>',
    completes: ['links'],
    options: [
      FORCE,
      { flags: '--fail-over-mirrors', text: 'first fail over every mirror of the link that is not STOPPED' },
      ACCEPT,
      { flags: '--dry-run', text: 'check and change nothing' },
    ],
    examples: ['link delete west --dry-run'],
    load: async () => (await import('../commands/link/delete.ts')).deleteLinks,
  },
  {
    path: 'link preflight',
    text: 'check a new link, or an existing one if only its name is given',
    argument: '[link]',
    options: [...ENDS, ...SYNCS, config('link properties'), CONFIG_FILE, ...FILTER_FILES],
    examples: ['link preflight west --source-bootstrap-server west-1:9092', 'link preflight west'],
    load: async () => (await import('../commands/link/preflight.ts')).preflightLink,
  },
  {
    path: 'link source-topics',
    text: 'list the source topics, with the reason if one is not mirrored',
    argument: '<link>',
    completes: ['links'],
    options: [{ flags: '--not-mirrored', text: 'only topics that are not mirrored' }],
    load: async () => (await import('../commands/link/source-topics.ts')).listSourceTopics,
  },
  {
    path: 'link configuration list',
    text: 'list the properties of a link',
    argument: '<link>',
    completes: ['links'],
    load: async () => (await import('../commands/link/configuration/list.ts')).listLinkConfiguration,
  },
  { path: 'link configuration update', ...UPDATE },
  {
    path: 'link task list',
    text: 'list the periodic tasks of a link',
    argument: '<link>',
    completes: ['links'],
    load: async () => (await import('../commands/link/task/list.ts')).listLinkTasks,
  },
  {
    path: 'link task run',
    text: 'run a periodic task of a link now',
    argument: '<link> <task>',
    completes: ['links', 'tasks'],
    load: async () => (await import('../commands/link/task/run.ts')).runLinkTask,
  },
]
