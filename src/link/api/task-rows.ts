/** The periodic tasks of a link. `runtime/link-tasks.ts` must implement each row. Views and checks read it too. */

interface TaskRow {
  /** REST neither lists nor starts it. */
  readonly isHidden?: boolean
  /** It runs on every node. The other tasks run on the link coordinator. */
  readonly isLocal?: boolean
  /** Why it is NOT_CONFIGURED on a running link. */
  readonly whenOff?: string
  /** While it fails, a failover finds outdated mirrors. Their health reports such tasks in this order. */
  readonly healthOrder?: number
  /** A promote waits until it succeeds, except for configs that this cluster does not support. */
  readonly isFinalSync?: boolean
}

const groupSync = { whenOff: 'consumer.offset.sync.enable is false.', isFinalSync: true }
const withPeer = { whenOff: 'The link is not bidirectional.' }

const rows = {
  AclSync: { whenOff: 'acl.sync.enable is false.', healthOrder: 5 },
  AutoCreateMirror: { whenOff: 'auto.create.mirror.topics.enable is false.' },
  ConsumerOffsetSync: { ...groupSync, healthOrder: 3 },
  ShareGroupOffsetSync: { ...groupSync, healthOrder: 4 },
  SchemaSync: { whenOff: 'schema.sync.enable is false.', healthOrder: 6 },
  TopicConfigsSync: { isFinalSync: true, healthOrder: 2 },
  PartitionSync: { isFinalSync: true, healthOrder: 1 },
  ChainCheck: {},
  PeerCheck: withPeer,
  Reversal: withPeer,
  GroupOffsetUpkeep: { isHidden: true },
  RecoveryPoints: { isHidden: true },
  ConsistentCuts: { isHidden: true },
  MissingSets: { isHidden: true },
  Watchdog: { isHidden: true, isLocal: true },
  SourceActivity: { isHidden: true },
  StrandedRecords: { isHidden: true },
  RecordComparison: { isHidden: true },
  Promotion: { isHidden: true },
} satisfies Record<string, TaskRow>

export type TaskName = keyof typeof rows
export const taskRows: Readonly<Record<TaskName, TaskRow>> = rows

export const tasksWhere = (matches: (row: TaskRow) => unknown): TaskName[] =>
  (Object.keys(rows) as TaskName[]).filter(name => matches(taskRows[name]))

export const listedTasks: readonly TaskName[] = tasksWhere(row => !row.isHidden)

export const GROUP_SYNCS: readonly TaskName[] = ['ConsumerOffsetSync', 'ShareGroupOffsetSync']
