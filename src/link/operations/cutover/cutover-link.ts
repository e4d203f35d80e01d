/** What the readiness checks and the steps of a cutover use of one running link. */
import type { Clock } from '../../../core/async/clock.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { AlterMirrorRow } from '../../api/engine-api.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { Destination, SourceCluster } from '../../ports/index.ts'
import { hasStopped, phaseOf } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { GroupActivity } from '../../tasks/groups/group-activity.ts'
import type { LinkSchemas } from '../../tasks/schemas/link-schemas.ts'
import type { AclCreations } from './acl-creations.ts'

/** Longer than the default transaction.timeout.ms, after which the source aborts the transaction of a dead producer. */
export const TIMEOUT_MS = 120_000
/** Shortened if the block is seen to bind the producers. */
export const QUIET_PERIOD_MS = 10_000

export interface CutoverLink {
  readonly linkId: Uuid
  readonly source: SourceCluster
  readonly destination: Destination
  readonly configs: LinkConfigs
  readonly groupActivity: GroupActivity
  readonly schemas: Pick<LinkSchemas, 'isEnabled' | 'status'>
  readonly clock: Clock
  readonly signal: AbortSignal
  /** The selected mirrors that exist. */
  readonly mirrors: readonly MirrorRecord[]
  /** Absent unless the link forwards Produce requests. */
  readonly forwarding?: CutoverForwarding | undefined
  /** The dry run of a promote of those that are not stopped. */
  previewPromote(options: { isPoll: boolean }): Promise<AlterMirrorRow[]>
}

export interface CutoverForwarding {
  /** A source topic that may have received a record directly in the last `forMs`. Undefined if there is none. */
  writtenDirectly(forMs: number): string | undefined
  /** Resolves when no node has a forwarded write in flight. The cutover's state must already hold new ones. */
  drain(): Promise<void>
}

/** What only the steps of a running cutover use. */
export interface DrivenLink extends CutoverLink {
  readonly creations: AclCreations
  /** Requests the promote of the mirrors that are not stopped, together. */
  promote(): Promise<void>
  /** An error that blocks the pending promote. */
  promoteError(): TaskError | undefined
  /** Says why a producer may still be writing to one of the cutover's `awaitedTopics`. */
  recentProducer(): Promise<string | undefined>
  /** Runs the partition sync now. */
  syncPartitions(): void
  /** Warnings that name the source topics which match the selection but are not cut over. Never rejects. */
  leftBehind(): Promise<string[]>
}

/** Everything that changes the write blocks of a link runs in this queue. */
export const cutoverQueue = (linkId: string): string => `cutover/${linkId}`

/** A fault that waiting cannot fix. The cutover rolls back at once. */
export class CutoverFailure extends Error {}

export const hasBegunToStop = (record: MirrorRecord): boolean => phaseOf(record) === 'promoting' || hasStopped(record)

export const sourceTopicsOf = ({ mirrors }: CutoverLink): string[] => mirrors.map(({ sourceTopic }) => sourceTopic)
