/** What a recopy adds to truncate-and-restore: its preview, the reads of the export, and the ranges that were saved. */
import { type Static, Type } from 'typebox'
import { item, MirrorParams, nullable, PathNumber } from './envelope.ts'

const range = {
  partition: Type.Integer({ minimum: 0 }),
  from_offset: Type.Integer({ minimum: 0 }),
  to_offset: Type.Integer({ minimum: 0, description: 'exclusive' }),
}

export const ExportedRange = Type.Object({ topic_id: Type.String(), ...range }, { additionalProperties: false })
export type ExportedRange = Static<typeof ExportedRange>

export const RecopyData = Type.Object({
  topic_id: Type.String({ description: 'of the topic that is deleted' }),
  bytes: nullable(Type.Integer({ description: 'the estimated size of the new copy' })),
  seconds: nullable(Type.Number({ description: 'the estimated duration of the new copy' })),
  ranges: Type.Array(
    Type.Object({
      ...range,
      kind: Type.Union([Type.Literal('stranded'), Type.Literal('history')]),
    }),
    { description: 'what only this cluster has' },
  ),
})
export type RecopyData = Static<typeof RecopyData>

export const BatchesParams = Type.Object({ ...MirrorParams.properties, partition_id: PathNumber })

const QueryOffset = Type.String({ pattern: '^[0-9]{1,16}$' })
export const BatchesQuery = Type.Object({ topic_id: Type.String(), from_offset: QueryOffset, to_offset: QueryOffset })

export const BatchesData = item('KafkaRecordBatchesData', {
  batches: Type.String({
    description: 'in Base64, unchanged record batches of up to 4 MiB, or one larger batch; empty in an offset gap',
  }),
  next_offset: Type.Integer({ description: 'the from_offset of the next request' }),
  log_start_offset: Type.Integer(),
  log_end_offset: Type.Integer(),
})
export type BatchesData = Static<typeof BatchesData>
