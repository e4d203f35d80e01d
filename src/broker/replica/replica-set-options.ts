/** The options of a ReplicaSet. */
import type { Clock } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import type { Logger } from '../../core/logger.ts'
import type { LogStore } from '../log/log-store.ts'
import type { HeldTopicsFile } from './held-topics.ts'
import type { ExportFiles } from './hidden-exports.ts'
import type { ReplicaPeers } from './replica-peers.ts'

/** Where partition logs come from. */
export type PartitionLogs = Pick<
  LogStore,
  'openLog' | 'reopenLog' | 'deleteLog' | 'savedHighWatermark' | 'noteHighWatermark'
>

export interface ReplicaSetOptions {
  readonly brokerId: number
  /** The owner closes the logs after the ReplicaSet. */
  readonly logs: PartitionLogs
  /** The server's properties file: defaults of topic configs come from it. */
  readonly file: ReadonlyMap<string, string>
  /**
   * Topics whose damaged logs stay offline on a standalone node, because truncating them would lose durable records.
   */
  readonly refusesDamage?: (topic: string) => boolean
  /** Receives every failure of an open log. */
  readonly storageFailed?: (error: unknown) => void
  /** Without it, no hold outlasts the process. */
  readonly heldTopics?: HeldTopicsFile
  readonly exportFiles?: ExportFiles
  /** Absent on a standalone node, which leads all its partitions. */
  readonly peers?: ReplicaPeers
  readonly clock: Clock
  /** For the jitter of retries. */
  readonly random?: Random
  readonly logger: Logger
}
