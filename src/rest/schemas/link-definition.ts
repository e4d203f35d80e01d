/** The requests and responses behind `lockstep export` and `lockstep apply`. */
import { type Static, Type } from 'typebox'
import { ConfigEntries, nullable } from './envelope.ts'
import { CreateMirrorBody } from './mirrors.ts'

export const LinkDefinitionData = Type.Object({
  /** The properties that are set, in canonical form. A secret that is no reference is `${stored}`. */
  configs: Type.Record(Type.String(), Type.String()),
  synced_topic_configs: Type.Array(Type.String()),
})
export type LinkDefinitionData = Static<typeof LinkDefinitionData>

export const CheckDefinitionBody = Type.Object(
  {
    configs: ConfigEntries,
    new_mirrors: Type.Array(CreateMirrorBody),
    /** Topics of this cluster that the caller deletes before it creates the new mirrors. */
    deleted_topics: Type.Optional(Type.Array(Type.String())),
    /** The overrides that the caller sets on existing mirrors. */
    mirror_configs: Type.Optional(
      Type.Array(Type.Object({ mirror_topic_name: Type.String(), configs: Type.Record(Type.String(), Type.String()) })),
    ),
  },
  { additionalProperties: false },
)

export const CheckedDefinitionData = Type.Object({
  ...LinkDefinitionData.properties,
  /** Why each of `new_mirrors` cannot be created, or null. */
  mirror_errors: Type.Array(nullable(Type.String())),
  /** The records that `mirror_configs` would delete. In client mode also whether each new mirror can be exact, and what it costs. */
  mirror_previews: Type.Optional(Type.Array(Type.String())),
  /** The warning code of each of `mirror_previews`. */
  mirror_preview_codes: Type.Optional(Type.Array(Type.String())),
  /** Those of `deleted_topics` that the link would auto-create again with these properties. */
  recreated_topics: Type.Array(Type.String()),
  /** Topics of this cluster that keep auto-creation from mirroring a selected topic. Null if the source was not listed. */
  conflicting_topics: nullable(Type.Array(Type.String())),
})
export type CheckedDefinitionData = Static<typeof CheckedDefinitionData>
