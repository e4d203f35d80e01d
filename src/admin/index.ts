/** The public API of the npm package. */
export type { MirrorAction, MirrorActionOptions } from '../core/vocabulary/mirror-actions.ts'
export type { ConsistencySetData, FailoverConsistencyData } from '../rest/schemas/consistency.ts'
export type { CutoverData, ReadinessData, UnblockData } from '../rest/schemas/cutover.ts'
export type { CutoverGroupData } from '../rest/schemas/cutover-status.ts'
export type { LinkGroupData } from '../rest/schemas/groups.ts'
export type { LinkConfigData, LinkData, LinkReport } from '../rest/schemas/links.ts'
export type { AlterRow, MirrorData } from '../rest/schemas/mirrors.ts'
export type { BatchesData, ExportedRange, RecopyData } from '../rest/schemas/recopy.ts'
export type { SourceTopicData } from '../rest/schemas/source-topics.ts'
export type {
  ConsistencyState,
  GroupSyncState,
  Health,
  LinkState,
  MirrorStatus,
  SubjectState,
  VerificationOutcome,
  VerificationState,
} from '../rest/schemas/states.ts'
export type { LinkSubjectData } from '../rest/schemas/subjects.ts'
export type { VerificationData } from '../rest/schemas/verification.ts'
export {
  AdminClient,
  type AdminClientOptions,
  type AlterMirrorsOptions,
  type ChangeOptions,
  type Configs,
  type ConfigUpdates,
  type CreateLinkOptions,
  type CreateMirrorOptions,
  type EventOptions,
  type LinkEvent,
  type TopicSelection,
  type VerifyOptions,
} from './admin-client.ts'
export { CutoverFailed, type CutoverOptions } from './cutover.ts'
export type { PollOptions } from './poll-until.ts'
export { NodeUnreachable, RestFailure } from './rest-failure.ts'
export { MirrorWaitFailed, type WaitOptions } from './wait-for-mirrors.ts'
