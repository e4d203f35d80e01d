/** The commands that need a node's code or a Kafka client. All others are REST clients. */
import { flushCompileCache } from 'node:module'
import type { CommandRow } from '../cli/command-row.ts'
import { ACCEPT, DRY_RUN, FORCE, SELECTION } from '../cli/table/options.ts'
import { printableText } from '../core/printable.ts'

/** Node's default of four is too few: every partition that is written to waits for the disk in a thread of its own. */
const FILE_THREADS = '16'

const CLUSTER_OPTIONS = [
  { flags: '--bootstrap-server <host:port>', text: 'Kafka brokers of the cluster, comma-separated', required: true },
  { flags: '--command-config <file>', text: 'Kafka client properties for TLS and SASL', completes: 'files' },
] as const

interface ServerOptions {
  readonly config?: string
  readonly set?: readonly string[]
  readonly check?: boolean
}

interface DemoOptions {
  readonly once?: boolean
  readonly cutover?: boolean
  readonly exactlyOnce?: boolean
  readonly source?: string
  readonly topic?: string
}

async function runServer(options: ServerOptions): Promise<number> {
  // Read by libuv when its first thread is needed.
  process.env['UV_THREADPOOL_SIZE'] ??= FILE_THREADS
  const { runServer: run } = await import('../node/run-server.ts')
  // Node writes the cache at exit, which a killed node never reaches.
  flushCompileCache()
  return run({ config: options.config, set: [...(options.set ?? [])], check: options.check === true })
}

async function runDemo({ once, cutover, exactlyOnce, source, topic }: DemoOptions): Promise<number> {
  const { runDemo: run } = await import('../tools/demo/run-demo.ts')
  return run(
    { once: once === true, cutover: cutover === true, exactlyOnce: exactlyOnce === true, source, topic },
    {
      out: text => process.stdout.write(text),
      err: text => process.stderr.write(printableText(text)),
      interactive: process.stdout.isTTY === true,
      columns: () => process.stdout.columns ?? 80,
      rows: () => process.stdout.rows ?? 24,
    },
  )
}

export const RUN_NODES: readonly CommandRow[] = [
  {
    path: 'plan',
    text: 'read two clusters, choose a mode, and write the files and the runbook of a move; needs no node',
    options: [
      {
        flags: '--for <purpose>',
        text: 'migration or disaster-recovery (default: migration)',
        completes: ['migration', 'disaster-recovery'],
      },
      { flags: '--source-bootstrap-server <host:port,...>', text: 'Kafka brokers of the source', required: true },
      {
        flags: '--source-command-config <file>',
        text: 'Kafka client properties that the link will use',
        completes: 'files',
      },
      {
        flags: '--source-principal <User:NAME>',
        text: "the link's principal in the source's ACLs (default: derived from its credentials)",
      },
      { flags: '--destination-bootstrap-server <host:port,...>', text: 'Kafka brokers of the destination' },
      {
        flags: '--destination-command-config <file>',
        text: 'Kafka client properties for the destination, which nodes in client mode will use',
        completes: 'files',
      },
      {
        flags: '--destination-principal <User:NAME>',
        text: "the principal of nodes in client mode in the destination's ACLs (default: derived from their credentials)",
      },
      ...SELECTION,
      {
        flags: '--mode <mode>',
        text: 'client, joined or standalone (default: the one that fits)',
        completes: ['client', 'joined', 'standalone'],
      },
      {
        flags: '--node <host[:port],...>',
        text: 'the host of each node, and its REST port; its Kafka listeners take the next ports (default: this machine, from 8090)',
        repeatable: true,
      },
      {
        flags: '--source-node <host[:port],...>',
        text: 'the same for the nodes at the source, which a switchover and a failback need (default: one on this machine)',
        repeatable: true,
      },
      {
        flags: '--rest-keystore <file>',
        text: "the path of the PEM file with each host's private key and certificate chain (default: a generated certificate, if other hosts must reach the nodes)",
        completes: 'files',
      },
      {
        flags: '--rest-ca <file>',
        text: 'the PEM file of the CA that has issued those certificates (default: the public CAs)',
        completes: 'files',
      },
      {
        flags: '--data-directory <path>',
        text: "where joined and standalone nodes keep their data (default: the plan's directory)",
        completes: 'files',
      },
      { flags: '--link <name>', text: 'the name of the link (default: from-source)' },
      {
        flags: '--source-allows-everyone <bool>',
        text: "the source's allow.everyone.if.no.acl.found",
        completes: ['true', 'false'],
      },
      { flags: '--bandwidth <MB/s>', text: 'the rate of the line, for the estimates (default: 100)' },
      { flags: '--sample <time>', text: 'how long to observe the write rates (default: 5s)' },
      { flags: '--directory <path>', text: 'where to write the plan (default: lockstep-plan)', completes: 'files' },
      { flags: '--force', text: 'replace an earlier plan there, except its secret key, users and certificates' },
      {
        flags: '--granted-for <mode>',
        text: 'passed by grants.sh: keep this mode and edited files, and report grants that had no effect',
        completes: ['client', 'joined', 'standalone'],
      },
    ],
    examples: [
      'plan --source-bootstrap-server old:9092 --destination-bootstrap-server new:9092',
      'plan --for disaster-recovery --source-bootstrap-server old:9092 --mode standalone',
    ],
    load: async () => (await import('./plan-command.ts')).plan,
  },
  {
    path: 'server',
    text: 'run a node',
    options: [
      {
        flags: '--config <file>',
        text: "properties file in the format of Kafka's server.properties",
        completes: 'files',
      },
      { flags: '--set <name=value>', text: 'override one property; repeatable', repeatable: true },
      {
        flags: '--check',
        text: 'validate the configuration, report all problems and exit; creates nothing but a scratch topic in client mode',
      },
    ],
    examples: ['server --config lockstep.properties --check', 'server --config lockstep.properties'],
    load: async () => (_context, _args, options: ServerOptions) => runServer(options),
  },
  {
    path: 'demo',
    text: 'run a source and a destination cluster on this machine',
    options: [
      { flags: '--once', text: 'mirror 200,000 records, kill the source, fail over, compare and exit' },
      { flags: '--cutover', text: 'forward two producers, cut over while they write, check every record and exit' },
      { flags: '--exactly-once', text: 'run transfers, kill the source, fail over, check the books and exit' },
      { flags: '--source <host:port>', text: 'mirror from your own Kafka cluster instead' },
      { flags: '--topic <name>', text: 'the topic to mirror from it' },
    ],
    load: async () => (_context, _args, options: DemoOptions) => runDemo(options),
  },
  {
    path: 'kill-switch',
    text: 'make mirror topics writable through the Kafka brokers when no Lockstep node is running (joined mode only)',
    argument: '[topic...]',
    options: [
      ...CLUSTER_OPTIONS,
      { flags: '--link <name>', text: 'select all mirror topics of this link' },
      { flags: '--all', text: 'select all mirror topics of the cluster' },
      { flags: '--keep-retention', text: 'leave retention unlimited (-1) until you change it' },
      { flags: '--keep-allow-acl', text: 'keep an ALLOW ALL for User:* on the topic that you created yourself' },
      ACCEPT,
      DRY_RUN,
      FORCE,
    ],
    examples: [
      'kill-switch --all --bootstrap-server broker1:9092 --dry-run',
      'kill-switch orders --bootstrap-server broker1:9093 --command-config admin.properties',
    ],
    load: async () => (await import('./kill-switch-command.ts')).killSwitch,
  },
  {
    path: 'uninstall',
    text: "remove Lockstep's topics, group, ACLs and registrations from a Kafka cluster after the last node has stopped",
    options: [
      ...CLUSTER_OPTIONS,
      { flags: '--node-ids <id,...>', text: 'the ids of the stopped nodes, if several have joined the cluster' },
      DRY_RUN,
      FORCE,
    ],
    examples: ['uninstall --bootstrap-server broker1:9092 --dry-run'],
    load: async () => (await import('./uninstall-command.ts')).uninstall,
  },
  {
    path: 'import record-offsets',
    text: "write the positions of groups in MirrorMaker 2's topics to a new file, as offsets of the source",
    argument: '<file>',
    completes: ['files'],
    options: [
      ...CLUSTER_OPTIONS,
      { flags: '--source-bootstrap-server <host:port>', text: "Kafka brokers of MirrorMaker's source", required: true },
      { flags: '--source-command-config <file>', text: 'Kafka client properties for the source', completes: 'files' },
      { flags: '--prefix <text>', text: 'what MirrorMaker has added to the names of topics, such as east.' },
      { flags: '--pattern <regex>', text: 'select only the source topics whose whole name matches' },
      { flags: '--skip-synced-groups', text: 'leave a group that is at least as far at the source to the offset sync' },
    ],
    examples: ['import record-offsets offsets.json --source-bootstrap-server east:9092 --bootstrap-server west:9092'],
    load: async () => (await import('./offsets-commands.ts')).recordOffsetsCommand,
  },
  {
    path: 'import commit-offsets',
    text: "commit recorded offsets on the mirrors that have replaced MirrorMaker 2's topics",
    argument: '<file>',
    completes: ['files'],
    options: [
      ...CLUSTER_OPTIONS,
      { flags: '--prefix <text>', text: "the link's cluster.link.prefix, if it differs from MirrorMaker's" },
      DRY_RUN,
    ],
    examples: ['import commit-offsets offsets.json --bootstrap-server west:9092'],
    load: async () => (await import('./offsets-commands.ts')).commitOffsetsCommand,
  },
  {
    path: 'tail produce',
    text: 'write the committed records of exports to the new primary, each record once; needs no node',
    argument: '<file-or-directory...>',
    completes: ['files'],
    options: [
      ...CLUSTER_OPTIONS,
      { flags: '--topic <name>', text: 'write to this topic (default: the topic that was exported)' },
      {
        flags: '--overwrite-newer-values',
        text: 'write to a compacted topic, where old values then replace newer ones',
      },
      {
        flags: '--skip-transactions',
        text: 'leave out the records of transactions, which the application of a consistency set repeats',
      },
      {
        flags: '--except <id:epoch,...>',
        text: 'with --skip-transactions, still write these transactions, which the result of a failover names',
      },
      { flags: '--repeat-uncertain', text: 'also write records that an interrupted run may have written' },
      DRY_RUN,
    ],
    examples: [
      'tail produce exports/orders-*/*/*.log --bootstrap-server west:9092 --dry-run',
      'tail produce exports/orders-*/*/*.log --bootstrap-server west:9092 --topic orders.stranded',
    ],
    load: async () => (await import('./tail-produce-command.ts')).produceTails,
  },
  {
    path: 'repair-reset-markers',
    text:
      "repair the reset markers of earlier releases, which stop Kafka's log cleaner, " +
      'in the files of a stopped broker',
    argument: '<partition-directory...>',
    completes: ['files'],
    options: [DRY_RUN],
    examples: ['repair-reset-markers /var/lib/kafka/orders-0 /var/lib/kafka/orders-1 --dry-run'],
    load: async () => (await import('./repair-reset-markers-command.ts')).repairResetMarkersCommand,
  },
]
