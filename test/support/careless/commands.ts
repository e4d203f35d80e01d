/**
 * What the careless operator types, in the simulator and in the year. A line has only the options without which the
 * command would not run in a script, or that the manual shows for it. Words in capitals stand for the site's names.
 */

/** What a request gives up by its own meaning. Every other loss needs an `--accept` code. */
export type Meaning = 'failover' | 'unblock' | 'standby' | 'deletion' | 'exclusion'

export interface CommandLine {
  /** A command, or a method with a path below the cluster. A line without TOPIC or TOPICS concerns every topic. */
  readonly line: string
  readonly body?: object
  readonly means?: Meaning
}

export interface WeightedLine extends CommandLine {
  /** How often it is drawn, relative to the others. */
  readonly weight: number
}

const OF_TOPIC = { mirror_topic_names: ['TOPIC'] }

/** They change nothing, so they share the weight of one other command. */
const READING = [
  'status',
  'export',
  'explain TOPIC',
  'verify TOPICS',
  'link list',
  'link describe LINK',
  'link preflight LINK',
  'link source-topics LINK',
  'link configuration list LINK',
  'link task list LINK',
  'mirror list',
  'mirror describe TOPIC',
  'mirror history TOPIC',
  'mirror failover-report',
  'mirror state-transition-error list TOPIC',
  'group list',
  'consumer-group list',
  'consumer-group lag GROUP',
  'acl list',
  'schema list',
  'topic list',
  'topic describe TOPIC',
  'node list',
  'node placement',
]

export const COMMAND_LINES: readonly WeightedLine[] = [
  { weight: 6, line: 'failover --force', means: 'failover' },
  { weight: 8, line: 'switchover --force --to CLUSTER' },
  { weight: 6, line: 'failback --force --export-dir EXPORTS' },
  { weight: 3, line: 'failback --force --export-dir EXPORTS --export-history' },
  { weight: 4, line: 'failback --force --export-dir EXPORTS --standby CLUSTER', means: 'standby' },
  { weight: 3, line: 'cutover --force' },
  { weight: 1, line: 'cutover --force --block-writes' },
  { weight: 1, line: 'cutover --force --abort' },
  { weight: 1, line: 'cutover --force --unblock', means: 'unblock' },
  { weight: 1, line: 'drill' },
  { weight: 1, line: 'drill --canary TOPIC' },
  { weight: 2, line: 'apply -f FILE' },

  { weight: 2, line: 'mirror create TOPIC' },
  { weight: 1, line: 'mirror update TOPIC --config segment.ms=86400000' },
  { weight: 4, line: 'mirror promote TOPICS --force' },
  { weight: 3, line: 'mirror failover TOPICS --force', means: 'failover' },
  { weight: 2, line: 'mirror pause TOPICS --link LINK' },
  { weight: 3, line: 'mirror resume TOPICS --link LINK' },
  { weight: 4, line: 'mirror reverse-and-start TOPICS --force' },
  { weight: 1, line: 'mirror reverse-and-pause TOPICS --force' },
  { weight: 2, line: 'mirror truncate-and-restore TOPICS --force' },
  { weight: 4, line: 'mirror truncate-and-restore TOPICS --force --recopy --export-dir EXPORTS' },

  { weight: 1, line: 'link update LINK --config cluster.link.paused=true' },
  { weight: 2, line: 'link configuration update LINK --config cluster.link.paused=false' },
  { weight: 1, line: 'link update LINK --groups GROUP' },
  { weight: 0.5, line: 'link update LINK --exclude-groups GROUP', means: 'exclusion' },
  { weight: 1, line: 'link task run LINK ConsumerOffsetSync' },
  { weight: 1, line: 'link task run LINK AutoCreateMirror' },
  { weight: 1, line: 'link delete LINK --force' },
  { weight: 1, line: 'link delete LINK --force --fail-over-mirrors', means: 'failover' },
  { weight: 1, line: 'group adopt GROUP --force' },
  { weight: 0.5, line: 'group move GROUP --link LINK', means: 'exclusion' },
  { weight: 1, line: 'topic update TOPIC --config max.message.bytes=500000' },
  { weight: 1, line: 'topic delete TOPIC --force', means: 'deletion' },
  ...READING.map(line => ({ weight: 3 / READING.length, line })),

  // The routes have none of the commands' own checks.
  { weight: 2, line: 'POST /links/LINK/mirrors:failover', body: OF_TOPIC, means: 'failover' },
  { weight: 2, line: 'POST /links/LINK/mirrors:promote', body: OF_TOPIC },
  { weight: 2, line: 'POST /links/LINK/mirrors:reverse-and-start-mirror', body: OF_TOPIC },
  { weight: 2, line: 'POST /links/LINK/mirrors:truncate-and-restore', body: OF_TOPIC },
  { weight: 2, line: 'POST /links/LINK/mirrors:truncate-and-restore', body: { ...OF_TOPIC, recopy: true } },
  { weight: 1, line: 'POST /links/LINK/cutover', body: {} },
]

/**
 * What a standby is for, as run at the cluster that has no applications. Among all lines, a history would seldom get from
 * a failover back to a planned switch.
 */
export const ROUTINES = {
  withStandby: [
    { weight: 3, line: 'failover --force', means: 'failover' },
    { weight: 4, line: 'switchover --force --to CLUSTER' },
    { weight: 1, line: 'mirror reverse-and-start --pattern=.* --force' },
  ],
  scheduled: [{ weight: 1, line: 'drill' }],
  afterFailover: [
    { weight: 1, line: 'failback --force --export-dir EXPORTS --export-history --standby CLUSTER', means: 'standby' },
  ],
} as const satisfies Record<string, readonly WeightedLine[]>

export const FAILOVERS = COMMAND_LINES.filter(({ means }) => means === 'failover')

/** The commands of the CLI's table that the operator never runs, by the reason. */
export const UNDRAWN: Readonly<Record<string, readonly string[]>> = {
  '`apply` creates a deleted link again.': ['link create'],
  'An ordinary topic under a new name concerns no link.': ['topic create'],
  'They place partitions on nodes, as the swarm and the chaos test do.': [
    'mirror move',
    'node drain',
    'node unregister',
  ],
  'It grants access on purpose, and only the administrators decide that.': ['acl restore'],
  'It needs a lost key file.': ['link reset-secret-key'],
  'They only read, until they are interrupted.': ['top', 'events'],
  'They send no request.': [
    'import mirror-maker',
    'tail read',
    'user hash',
    'completion',
    'context create',
    'context use',
    'context list',
    'context delete',
  ],
}

const FAILOVER = { line: 'mirror failover TOPIC --force', means: 'failover' } as const

/** The operator tries these in turn at a cluster whose copy of a topic must become writable. */
export const REMEDIES: readonly (CommandLine & { readonly isAtPeer?: true })[] = [
  FAILOVER,
  { line: 'cutover --force --abort', isAtPeer: true },
  { line: 'cutover TOPIC --force --unblock', means: 'unblock', isAtPeer: true },
  // A cutover that is promoting keeps its write block until its mirrors have stopped.
  { line: 'mirror failover --pattern=.* --force', means: 'failover', isAtPeer: true },
  { line: 'cutover TOPIC --force --unblock', means: 'unblock', isAtPeer: true },
  // The topics of a consistency set fail over only together.
  { line: 'mirror failover --pattern=.* --force', means: 'failover' },
  // The old source of an unfinished reverse must first become a mirror.
  { line: 'mirror truncate-and-restore TOPIC --force --recopy --export-dir EXPORTS --export-history --wait=30s' },
  FAILOVER,
  // A cutover needs the source to end, and a connection can take a while to recover from a fault.
  { line: 'cutover TOPIC --force --unblock', means: 'unblock', isAtPeer: true },
]
