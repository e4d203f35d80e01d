/** The subjects that a link syncs between schema registries. */
import { type Static, Type } from 'typebox'
import { subjectStates } from '../../core/vocabulary/link-states.ts'
import { item, list, nullable } from './envelope.ts'
import { openState, type SubjectState } from './states.ts'

export const SchemaSyncData = Type.Object({
  /** When the last round began in which every subject was in sync. Null if no such round is known. */
  last_sync_time_ms: nullable(Type.Integer()),
  /** Why the last round has no result. */
  reason: nullable(Type.String()),
  subject_counts: Type.Array(Type.Object({ state: openState<SubjectState>(), count: Type.Integer() })),
})
export type SchemaSyncData = Static<typeof SchemaSyncData>

export const LinkSubjectData = item('KafkaLinkSubjectData', {
  link_name: Type.String(),
  subject: Type.String(),
  /** Null unless the last round has reported the subject. */
  destination_subject: nullable(Type.String()),
  /** Null if the subject belongs to no mirror of the link. */
  mirror_topic_name: nullable(Type.String()),
  state: openState<SubjectState>(),
  /** At the source, including soft-deleted ones. Null if unknown. */
  version_count: nullable(Type.Integer()),
  synced_version_count: nullable(Type.Integer()),
  reason: nullable(Type.String()),
})
export type LinkSubjectData = Static<typeof LinkSubjectData>

export const LinkSubjectDataList = Type.Object({
  ...list('KafkaLinkSubjectDataList', LinkSubjectData).properties,
  /** The `page_token` of the next page. Null on the last one. */
  next_page_token: nullable(Type.String()),
})
export type LinkSubjectDataList = Static<typeof LinkSubjectDataList>

export const SubjectsQuery = Type.Object({
  state: Type.Optional(Type.String({ pattern: `^(${subjectStates.join('|')})$` })),
  page_size: Type.Optional(Type.String({ pattern: '^[1-9][0-9]{0,3}$', description: '1 to 9999; default 1000' })),
  page_token: Type.Optional(Type.String()),
})
